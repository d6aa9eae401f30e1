//! A/B tests: the conversions of people after they saw a variant.

use std::ops::Range;

use hashbrown::HashMap;

use super::{
    analyzer::Analyzer,
    by_person::{VisitRecord, WindowRecords},
    conversions::{Conversion, ConversionReader, RevenueTotals},
    labels::{GroupLabeler, Grouping, Labels},
    matcher::EventMatcher,
    visit::{VisitEvent, VisitKey},
    window::Window,
};
use crate::{Filter, Matcher, ScanError};

/// An A/B test to count.
pub struct ExperimentQuery<'a> {
    /// The period of the exposures and conversions.
    pub period: Range<i64>,
    /// The property that holds the variant.
    pub variant: Grouping<'a>,
    /// Selects the events that are conversions.
    pub conversion: Filter,
    /// The variant whose visits are returned, and whether they are those of the first conversion or the first exposure.
    pub cell: Option<(String, bool)>,
}

/// The result of an A/B test.
pub struct ExperimentCounts {
    /// The variants, in no particular order.
    pub variants: Vec<(String, VariantCounts)>,
    /// The people who saw several variants.
    pub mixed: u64,
    /// The visits of the query's cell.
    pub cell_visits: Vec<VisitKey>,
}

/// The people who saw one variant.
#[derive(Default)]
pub struct VariantCounts {
    /// Their number.
    pub people: u64,
    /// The number of those who converted.
    pub converted: u64,
    /// The revenue of their conversions.
    pub revenue: RevenueTotals,
}

struct ExperimentVisit {
    /// The time and variant of the first exposure.
    exposure: Option<(i64, u32)>,
    has_several_variants: bool,
    conversions: Box<[Conversion]>,
}

#[derive(Default)]
struct ExperimentFold {
    variants: HashMap<u32, VariantCounts>,
    mixed: u64,
    cell_visits: Vec<VisitKey>,
}

impl Analyzer<'_> {
    /// Counts an A/B test.
    pub fn experiment(&self, query: &ExperimentQuery<'_>) -> Result<ExperimentCounts, ScanError> {
        let labels = Labels::new(self);
        let read = |bins: &Range<usize>| {
            self.read(&query.period, |window| {
                read_window(window, query, &labels, bins)
            })
        };
        let cell = query
            .cell
            .clone()
            .map(|(label, is_conversion)| (labels.number(label), is_conversion));
        let mut sum = ExperimentFold::default();
        for fold in self.fold_in_passes(true, read, |fold: &mut ExperimentFold, visits| {
            fold.add_person(visits, cell)
        })? {
            for (variant, counts) in fold.variants {
                let total = sum.variants.entry(variant).or_default();
                total.people += counts.people;
                total.converted += counts.converted;
                total.revenue.add(counts.revenue.0);
            }
            sum.mixed += fold.mixed;
            sum.cell_visits.extend(fold.cell_visits);
        }
        Ok(ExperimentCounts {
            variants: labels.name_rows(sum.variants),
            mixed: sum.mixed,
            cell_visits: sum.cell_visits,
        })
    }
}

fn read_window(
    window: &mut Window<'_>,
    query: &ExperimentQuery<'_>,
    labels: &Labels<'_, String>,
    bins: &Range<usize>,
) -> Result<WindowRecords<ExperimentVisit>, ScanError> {
    let has_variant = Filter::Value(
        query.variant.field.clone(),
        Matcher::new(|value| !value.is_empty()),
    );
    let (mut scope, mut has_variant) = (
        EventMatcher::for_scope(window),
        EventMatcher::new(window, &has_variant),
    );
    let mut reader = ConversionReader::new(window, &query.conversion);
    let mut variants = GroupLabeler::new(window, &query.variant, labels);
    let (mut kept, mut events) = (WindowRecords::in_bins(bins.clone()), Vec::new());
    window.narrow_to(bins);
    window.for_each_visit(|visit| {
        events.clear();
        if has_variant.search(visit) && scope.search(visit) {
            visit.list_events(&query.period, &mut events)?;
        }
        let conversions = reader.read(visit, &query.period)?;
        let mut keep = |person: u64, events: &[VisitEvent], conversions: Box<[Conversion]>| {
            let exposures = events.iter().filter(|event| has_variant.matches(event));
            let mut exposures =
                exposures.map(|event| (event.time_ms, variants.group(visit, Some(event))));
            let exposure = exposures.next();
            let has_several_variants =
                exposure.is_some_and(|(_, first)| exposures.any(|(_, variant)| variant != first));
            if exposure.is_some() || !conversions.is_empty() {
                let bytes = size_of_val(&*conversions);
                kept.push(
                    person,
                    visit.key,
                    ExperimentVisit {
                        exposure,
                        has_several_variants,
                        conversions,
                    },
                    bytes,
                );
            }
        };
        if visit.is_on_shared_device() {
            let by_person = visit.events_by_person(&events);
            for (person, own) in reader.by_buyer(visit, &conversions)? {
                let events = by_person.get(&person).map(Vec::as_slice);
                keep(person, events.unwrap_or_default(), own.into());
            }
        } else {
            keep(visit.person(), events.as_slice(), conversions);
        }
        Ok(())
    })?;
    Ok(kept.finish(window.analyzer))
}

impl ExperimentFold {
    fn add_person(&mut self, visits: &[&VisitRecord<ExperimentVisit>], cell: Option<(u32, bool)>) {
        let exposures = || {
            visits
                .iter()
                .filter_map(|visit| Some((visit.record.exposure?, visit.key)))
        };
        let Some(((since_ms, variant), exposed_in)) = exposures().min() else {
            return;
        };
        if exposures().any(|((_, other), _)| other != variant)
            || visits.iter().any(|visit| visit.record.has_several_variants)
        {
            self.mixed += 1;
            return;
        }
        let conversions = visits
            .iter()
            .flat_map(|visit| visit.record.conversions.iter().map(|it| (it, visit.key)));
        let conversions =
            conversions.filter(|(conversion, _)| conversion.event.time_ms >= since_ms);
        let first = conversions
            .clone()
            .map(|(conversion, key)| (conversion.event.time_ms, key))
            .min();
        let counts = self.variants.entry(variant).or_default();
        counts.people += 1;
        counts.converted += u64::from(first.is_some());
        counts
            .revenue
            .add(conversions.filter_map(|(conversion, _)| conversion.amount));
        match cell.filter(|(only, _)| *only == variant) {
            Some((_, true)) => self.cell_visits.extend(first.map(|(_, key)| key)),
            Some((_, false)) => self.cell_visits.push(exposed_in),
            None => {}
        }
    }
}
