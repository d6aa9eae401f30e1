//! Attribution: the division of each conversion among the visits and campaign clicks that led to it.

use std::{collections::BTreeSet, ops::Range};

use hashbrown::HashMap;
use ringtail_analytics::{
    Dimension, ExpiredVisit,
    block::{Attribute, CAMPAIGN_DIMENSIONS, EventColumn, HitKind, IdSet, campaign_field},
};

use super::{
    analyzer::Analyzer,
    by_person::{VisitRecord, WindowRecords, people_with},
    conversions::{Conversion, ConversionReader, RevenueTotals},
    labels::{GroupLabeler, Grouping, Labels},
    matcher::EventMatcher,
    visit::VisitKey,
    visit::{ALL_TIME, Visit, VisitEvent},
    window::Window,
};
use crate::{Field, Filter, Matcher, ScanError};

/// A conversion is counted as this many parts, so that sums of fractions do not depend on their order.
pub const CONVERSION_PARTS: i128 = 1_000_000_000_000;
/// The number of latest visits that share a conversion. It bounds the work for a user id that many people share.
const TOUCHES_MAX: usize = 1_000;

/// The conversions to attribute.
pub struct AttributionQuery<'a> {
    /// The period of the conversions.
    pub period: Range<i64>,
    /// Selects the events that are conversions.
    pub conversion: Filter,
    /// How long before a conversion a credited visit may start.
    pub lookback_ms: i64,
    /// A field of visits.
    pub grouping: Grouping<'a>,
    /// The model and group whose credited visits are returned.
    pub cell: Option<(TouchModel, String)>,
}

impl AttributionQuery<'_> {
    /// The longest lookback.
    pub const LOOKBACK_DAYS_MAX: usize = 365;
}

/// A rule that selects the visits that share a conversion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TouchModel {
    /// The earliest touch.
    First,
    /// The latest touch.
    Last,
    /// The latest touch with a source, or else the latest one.
    LastNonDirect,
    /// All touches.
    Linear,
}

/// The result of an attribution.
#[derive(Default)]
pub struct AttributionCounts {
    /// The credit of each group under each [`TouchModel`], in the order of its variants.
    pub groups: Vec<(String, [Credit; 4])>,
    /// All conversions.
    pub total: Credit,
    /// The conversions with several touches.
    pub multi_touch: u64,
    /// The visits of the query's cell.
    pub cell_visits: BTreeSet<VisitKey>,
}

/// Conversions and their revenue.
#[derive(Default)]
pub struct Credit {
    /// The conversions multiplied by [`CONVERSION_PARTS`].
    pub parts: i128,
    /// Their revenue.
    pub revenue: RevenueTotals,
}

struct TouchingVisit {
    start: Touch,
    /// Events without a visit are credited only if the person has no visit.
    is_attended: bool,
    /// The clicks on further campaigns during the visit.
    clicks: Box<[Touch]>,
    conversions: Box<[Conversion]>,
}

/// The start of a visit, or a click on a campaign.
#[derive(Clone, Copy)]
struct Touch {
    time_ms: i64,
    group: u32,
    has_source: bool,
    /// An expired visit is credited, but cannot be listed.
    is_expired: bool,
}

#[derive(Default)]
struct AttributionFold {
    groups: HashMap<u32, [Credit; 4]>,
    counts: AttributionCounts,
}

impl Analyzer<'_> {
    /// Attributes conversions under all models.
    pub fn attribution(
        &self,
        query: &AttributionQuery<'_>,
    ) -> Result<AttributionCounts, ScanError> {
        let labels = Labels::new(self);
        let read = |bins: &Range<usize>| self.read_touches(query, &labels, bins);
        let cell = query
            .cell
            .clone()
            .map(|(model, label)| (model, labels.number(label)));
        let folds = self.fold_in_passes(false, read, |fold: &mut AttributionFold, visits| {
            let groups = fold.groups.len();
            for (index, visit) in visits.iter().enumerate() {
                // One user id can have very many visits. The caller repeats the check and returns its error.
                if index % 64 == 63 && self.check().is_err() {
                    return;
                }
                for conversion in &visit.record.conversions {
                    let first = visits.partition_point(|it| {
                        it.key.start_ms < conversion.event.time_ms - query.lookback_ms
                    });
                    let first = first.clamp(index.saturating_sub(TOUCHES_MAX - 1), index);
                    let visits = visits.get(first..=index).unwrap_or_default();
                    fold.add(
                        conversion,
                        &touches_until(conversion.event.time_ms, visits),
                        cell,
                    );
                }
            }
            self.track_rows(fold.groups.len() - groups);
        })?;
        let AttributionFold { groups, counts } = folds
            .into_iter()
            .reduce(AttributionFold::merge)
            .unwrap_or_default();
        Ok(AttributionCounts {
            groups: labels.name_rows(groups),
            ..counts
        })
    }

    /// Reads the visits with a conversion, and then all visits of their people.
    fn read_touches(
        &self,
        query: &AttributionQuery<'_>,
        labels: &Labels<'_, String>,
        bins: &Range<usize>,
    ) -> Result<Vec<WindowRecords<TouchingVisit>>, ScanError> {
        let (view, earlier) = (
            self.source.scan.view,
            query.period.start - query.lookback_ms..query.period.start,
        );
        let mut windows = self.read(&query.period, |window| {
            window.prefilter(&query.conversion);
            read_window(window, query, labels, None, bins)
        })?;
        let people = people_with(&windows, |visit| !visit.conversions.is_empty());
        if people.is_empty() {
            return Ok(windows);
        }
        self.release_records(std::mem::take(&mut windows));
        if earlier.start < view.expired_before().0 {
            windows.push(self.read_summaries(&people, |history| {
                let expired = history
                    .recent_visits
                    .iter()
                    .filter(|it| it.end_ms < view.visits_from_ms());
                expired
                    .map(|it| (it.start_ms, restore_touches(it, &query.grouping, labels)))
                    .collect()
            })?);
        }
        windows.extend(
            self.read_ranges(&[earlier, query.period.clone()], |window| {
                read_window(window, query, labels, Some(&people), bins)
            })?,
        );
        Ok(windows)
    }
}

fn read_window(
    window: &mut Window<'_>,
    query: &AttributionQuery<'_>,
    labels: &Labels<'_, String>,
    people: Option<&IdSet<u64>>,
    bins: &Range<usize>,
) -> Result<WindowRecords<TouchingVisit>, ScanError> {
    let is_direct = Filter::Value(
        Field::Dimension(Dimension::Source),
        Matcher::new(str::is_empty),
    );
    let (mut scope, mut is_direct) = (
        EventMatcher::for_scope(window),
        EventMatcher::new(window, &is_direct),
    );
    let mut reader = ConversionReader::new(window, &query.conversion);
    let mut labeler = GroupLabeler::new(window, &query.grouping, labels);
    let (mut kept, mut events) = (WindowRecords::in_bins(bins.clone()), Vec::new());
    let is_needed = |person: u64| people.is_none_or(|people| people.contains(&person));
    window.narrow_to(bins);
    window.for_each_visit(|visit| {
        let is_shared = visit.is_on_shared_device();
        if is_shared || is_needed(visit.person()) {
            let conversions = if scope.search(visit) {
                reader.read(visit, &query.period)?
            } else {
                Box::default()
            };
            let start = Touch {
                time_ms: visit.key.start_ms,
                group: labeler.group(visit, None),
                has_source: !is_direct.search(visit),
                is_expired: false,
            };
            let clicks =
                campaign_clicks(visit, &mut events)?
                    .into_iter()
                    .map(|(time_ms, campaign)| {
                        let value = match query.grouping.field {
                            Field::Dimension(dimension) => campaign_field(campaign, dimension),
                            _ => None,
                        };
                        let group = value.map_or(start.group, |value| {
                            labels.number((query.grouping.label)(Some(value)))
                        });
                        Touch {
                            time_ms,
                            group,
                            has_source: true,
                            is_expired: false,
                        }
                    });
            let clicks: Box<[Touch]> = clicks.collect();
            let mut keep = |person: u64, clicks: Box<[Touch]>, conversions: Box<[Conversion]>| {
                let bytes = size_of_val(&*conversions) + size_of_val(&*clicks);
                let touch = TouchingVisit {
                    start,
                    is_attended: visit.attributes.is_attended,
                    clicks,
                    conversions,
                };
                kept.push(person, visit.key, touch, bytes);
            };
            if is_shared {
                let mut by_person = HashMap::<u64, Vec<Touch>>::new();
                for click in &clicks {
                    by_person
                        .entry(visit.person_at(click.time_ms))
                        .or_default()
                        .push(*click);
                }
                for (person, own) in reader.by_buyer(visit, &conversions)? {
                    if is_needed(person) {
                        let clicks = by_person.remove(&person).unwrap_or_default();
                        keep(person, clicks.into(), own.into());
                    }
                }
            } else {
                keep(visit.person(), clicks, conversions);
            }
        }
        Ok(())
    })?;
    Ok(kept.finish(window.analyzer))
}

/// Returns the touches of an expired visit. They belong to the remainder of every field that does not describe campaigns.
fn restore_touches(
    visit: &ExpiredVisit,
    grouping: &Grouping<'_>,
    labels: &Labels<'_, String>,
) -> TouchingVisit {
    let touch = |time_ms, campaign: Option<&str>| {
        let field = |dimension| campaign_field(campaign?, dimension);
        let value = match grouping.field {
            Field::Dimension(dimension) => field(dimension),
            _ => None,
        };
        Touch {
            time_ms,
            group: labels.number((grouping.label)(value)),
            has_source: field(Dimension::Source) != Some(""),
            is_expired: true,
        }
    };
    let clicks = visit.clicks.iter().map(|(time_ms, campaign)| Touch {
        has_source: true,
        ..touch(*time_ms, Some(campaign))
    });
    TouchingVisit {
        start: touch(visit.start_ms, visit.campaign.as_deref()),
        is_attended: true,
        clicks: clicks.collect(),
        conversions: Box::default(),
    }
}

/// Returns the time and the campaign of each click after the visit's start. Only a page view can return to an earlier
/// campaign, because other events repeat the campaign of a page that is still open.
pub(super) fn campaign_clicks<'w>(
    visit: &Visit<'_, 'w>,
    events: &mut Vec<VisitEvent>,
) -> Result<Vec<(i64, &'w str)>, ScanError> {
    let mut details = visit.segments.iter().flat_map(|it| {
        it.block
            .segment_values(EventColumn::Details, it.segment)
            .filter_map(|id| it.block.values()?.details(id))
    });
    let own = visit.attributes.attribute(Attribute::Acquisition);
    let values = own.values(visit.blocks());
    let Some(values) =
        values.filter(|_| details.any(|it| it.values_of(HitKind::CAMPAIGN).next().is_some()))
    else {
        return Ok(Vec::new());
    };
    // Later events on the landing page may lack the referrer, on which the channel can depend.
    let [_, source, _, parameters @ ..] = CAMPAIGN_DIMENSIONS;
    let dimensions = || std::iter::once(source).chain(parameters);
    let mut current = Vec::from_iter(dimensions().map(|it| values.value(it, own.id)));
    let mut known = BTreeSet::from([current.clone()]);
    visit.list_events(&ALL_TIME, events)?;
    let clicks = events.iter().filter_map(|event| {
        let campaign = visit.extras(event, HitKind::CAMPAIGN).next()?;
        let fields = dimensions().map(|it| Some(campaign_field(campaign, it)?.into()));
        let fields = fields.collect::<Option<Vec<_>>>()?;
        let is_new = known.insert(fields.clone());
        let is_click = is_new || event.is_pageview && fields != current;
        if is_click {
            current = fields;
        }
        is_click.then_some((event.time_ms, campaign))
    });
    Ok(clicks.collect())
}

/// Returns the touches of a conversion in order. It occurred in the last of the visits.
fn touches_until(time_ms: i64, visits: &[&VisitRecord<TouchingVisit>]) -> Vec<(VisitKey, Touch)> {
    let mut touches = Vec::new();
    for VisitRecord { key, record, .. } in visits.iter().filter(|it| it.record.is_attended) {
        let clicks = record
            .clicks
            .iter()
            .filter(|click| click.time_ms <= time_ms);
        touches.extend(
            std::iter::once(&record.start)
                .chain(clicks)
                .map(|touch| (*key, *touch)),
        );
    }
    // An imported order can state its source.
    let own = visits
        .last()
        .filter(|it| !it.record.is_attended && (touches.is_empty() || it.record.start.has_source));
    touches.extend(own.map(|it| (it.key, it.record.start)));
    touches
}

impl AttributionFold {
    /// Credits a conversion to its touches.
    fn add(
        &mut self,
        conversion: &Conversion,
        touches: &[(VisitKey, Touch)],
        cell: Option<(TouchModel, u32)>,
    ) {
        self.counts.total.add_share(conversion, 0, 1);
        self.counts.multi_touch += u64::from(touches.len() > 1);
        let last = touches.len().saturating_sub(1);
        let with_source = touches
            .iter()
            .rposition(|(_, touch)| touch.has_source)
            .unwrap_or(last);
        for (model, credited) in [
            (TouchModel::First, 0..=0),
            (TouchModel::Last, last..=last),
            (TouchModel::LastNonDirect, with_source..=with_source),
            (TouchModel::Linear, 0..=last),
        ] {
            let credited = touches.get(credited).unwrap_or_default();
            for (index, (visit, touch)) in (0..).zip(credited) {
                if let Some(credit) = self
                    .groups
                    .entry(touch.group)
                    .or_default()
                    .get_mut(model as usize)
                {
                    credit.add_share(conversion, index, credited.len() as i128);
                }
                if cell == Some((model, touch.group)) && !touch.is_expired {
                    self.counts.cell_visits.insert(*visit);
                }
            }
        }
    }

    fn merge(mut self, other: Self) -> Self {
        for (group, credits) in other.groups {
            for (sum, credit) in self
                .groups
                .entry(group)
                .or_default()
                .iter_mut()
                .zip(credits)
            {
                sum.merge(credit);
            }
        }
        self.counts.total.merge(other.counts.total);
        self.counts.multi_touch += other.counts.multi_touch;
        self.counts.cell_visits.extend(other.counts.cell_visits);
        self
    }
}

impl Credit {
    /// Adds one of `count` nearly equal shares of a conversion. Together they are exactly the whole.
    fn add_share(&mut self, conversion: &Conversion, index: i128, count: i128) {
        let share = |whole: i128| whole * (index + 1) / count - whole * index / count;
        self.parts += share(CONVERSION_PARTS);
        self.revenue.add(
            conversion
                .amount
                .map(|(currency, micros)| (currency, share(micros))),
        );
    }

    fn merge(&mut self, other: Self) {
        self.parts += other.parts;
        self.revenue.add(other.revenue.0);
    }
}
