//! Splits a comparison range into buckets and pairs them with the buckets of the main range.

use std::collections::{HashMap, VecDeque};

use ringtail_analytics::Zone;

use crate::{
    buckets::{Bucket, bucket_at, buckets},
    calendar::Calendar,
    comparison::ComparisonRange,
    dimension::Interval,
    error::QueryError,
    shift::{DateShift, Shift},
};

/// The buckets of a comparison range.
pub(crate) struct PairedBuckets {
    pub(crate) buckets: Vec<Bucket>,
    /// For each main bucket, the index of the bucket that it is compared with.
    pub(crate) partners: Vec<Option<usize>>,
}

impl PairedBuckets {
    pub(crate) fn new(
        main: &[Bucket],
        comparison: &ComparisonRange,
        interval: Option<Interval>,
        calendar: &Calendar,
        zone: &Zone,
    ) -> Result<Self, QueryError> {
        match (interval, comparison.shift) {
            (None, _) => Ok(Self {
                buckets: vec![Bucket::whole(&comparison.range)],
                partners: vec![Some(0)],
            }),
            (Some(interval), Shift::Dates(shift)) if interval <= Interval::Day => {
                let buckets = buckets(&comparison.range, interval, calendar, zone)?;
                Self::by_local_time(main, buckets, shift, calendar)
            }
            (Some(interval), _) => Self::by_boundaries(main, comparison, interval, calendar, zone),
        }
    }

    /// Pairs buckets that have the same time of day on the shifted date. A date or hour that exists in only one of the
    /// ranges has no partner.
    fn by_local_time(
        main: &[Bucket],
        buckets: Vec<Bucket>,
        shift: DateShift,
        calendar: &Calendar,
    ) -> Result<Self, QueryError> {
        // When clocks go back, two buckets have the same label.
        let mut unpaired: HashMap<&str, VecDeque<usize>> = HashMap::new();
        for (index, bucket) in buckets.iter().enumerate() {
            unpaired.entry(&bucket.label).or_default().push_back(index);
        }
        let mut partners = Vec::with_capacity(main.len());
        for bucket in main {
            let date = shift.exact_date(calendar.date(bucket.start))?;
            let label = date.map(|date| match bucket.label.split_once(' ') {
                Some((_, time)) => format!("{date} {time}"),
                None => date.to_string(),
            });
            partners.push(label.and_then(|label| unpaired.get_mut(label.as_str())?.pop_front()));
        }
        Ok(Self { buckets, partners })
    }

    /// Shifts the boundaries of the main buckets, so that both buckets of a pair cover the same span.
    fn by_boundaries(
        main: &[Bucket],
        comparison: &ComparisonRange,
        interval: Interval,
        calendar: &Calendar,
        zone: &Zone,
    ) -> Result<Self, QueryError> {
        let ComparisonRange { range, shift } = *comparison;
        // A month that was shifted by days is not a calendar month, so its label is its first day.
        let is_labelled_by_start =
            interval == Interval::Month && !matches!(shift, Shift::Dates(DateShift::Months(_)));
        let (mut buckets, mut partners) = (Vec::new(), Vec::with_capacity(main.len()));
        let mut start = range.start;
        for bucket in main {
            let end = shift.instant(bucket.end, calendar)?.min(range.end);
            if end <= start {
                partners.push(None);
                continue;
            }
            let label = if is_labelled_by_start {
                calendar.date(start).to_string()
            } else {
                bucket_at(start, interval, calendar, zone)?.0
            };
            partners.push(Some(buckets.len()));
            buckets.push(Bucket { start, end, label });
            start = end;
        }
        Ok(Self { buckets, partners })
    }
}
