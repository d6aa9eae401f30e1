//! The visits of an hour, for the archive and for SQL.

use ringtail_proto::{HourStart, Text, UnixMillis, VisitAttributes, VisitPart, VisitorId};

use super::{error::RowError, stored_hour::StoredHour};
use crate::{
    Dimension, HitSelection, SiteView, ValueId, Values,
    visit::{
        derive::{VisitFacts, visits},
        segment::VisitSegment,
        sums::EventSums,
    },
};

/// Returns the visit segments of an hour from its stored [`ringtail_proto::SiteRow::Rows`]. Values that were folded
/// into the hour's remainder are unknown.
///
/// # Errors
///
/// Fails if the row is corrupt or has a newer version.
pub fn archived_visits(row: &[u8]) -> Result<Vec<VisitPart>, RowError> {
    let hour = StoredHour::decode(row)?;
    let values = hour.interner.values();
    // A visit with only engagement events does not count.
    let segments = hour.rows.iter().filter_map(|row| {
        let (sums, facts) = row.sums_and_facts(values, HitSelection::Of(Dimension::Total))?;
        Some(export_segment(&row.segment, &sums, &facts, values))
    });
    Ok(segments.collect())
}

impl SiteView {
    /// Returns the visit segments of the hours in memory, like [`archived_visits`].
    pub fn hot_visits(&self) -> impl Iterator<Item = (HourStart, VisitPart)> + '_ {
        self.runs().flat_map(visits).flat_map(move |visit| {
            let segments = visit.segments.clone().into_iter().enumerate();
            let visit = visit.with_sums(self.values(), HitSelection::Of(Dimension::Total));
            let hot = segments.filter(|(_, segment)| segment.hour >= self.hot_from());
            hot.filter_map(move |(position, segment)| {
                let (sums, facts) = (visit.sums(position)?, visit.facts(position)?);
                Some((
                    segment.hour,
                    export_segment(segment, sums, &facts, self.values()),
                ))
            })
        })
    }
}

fn export_segment(
    segment: &VisitSegment,
    sums: &EventSums,
    facts: &VisitFacts,
    values: &Values,
) -> VisitPart {
    let page = |id: ValueId| -> Option<Text> { values.text(id).cloned() };
    VisitPart {
        // A visit that crosses midnight continues under another visitor id. This is the id of the hour's events.
        visitor: VisitorId(segment.first.visitor),
        first: UnixMillis(segment.first.time_ms),
        last: UnixMillis(segment.last_ms),
        events: sums.events,
        pageviews: sums.pageviews,
        engaged_ms: sums.engaged_ms,
        attributes: VisitAttributes {
            entry_page: page(facts.entry_page),
            exit_page: page(facts.exit_page),
            client: values.client(facts.client).cloned().unwrap_or_default(),
            geo: values.geo(facts.geo).cloned().unwrap_or_default(),
            acquisition: values
                .acquisition(facts.acquisition)
                .cloned()
                .unwrap_or_default(),
        },
        start: facts.start.totals(),
    }
}
