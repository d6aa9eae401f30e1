//! Suggestion of a funnel from the paths of converting visits.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ringtail_analytics::block::EventColumn;

use super::{
    analyzer::Analyzer,
    labels::{Labels, StepLabeler, VisitStep},
    matcher::EventMatcher,
};
use crate::{Filter, ScanError};

/// The number of latest visits to examine, and of events before the conversion in each.
const PATHS_MAX: usize = 2_000;
const PATH_EVENTS_MAX: usize = 100;
/// Longer funnels are hard to read.
const STEPS_MAX: usize = 8;

/// A step of a suggested funnel.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SuggestedStep {
    /// One page or event.
    Single(VisitStep),
    /// The pages whose paths have this prefix, such as `/products/`.
    Section(String),
}

impl SuggestedStep {
    fn matches(&self, step: &VisitStep) -> bool {
        match (self, step) {
            (Self::Single(own), _) => own == step,
            (Self::Section(prefix), VisitStep::Page(path)) => path.starts_with(prefix),
            (Self::Section(_), VisitStep::Event(_)) => false,
        }
    }
}

impl Analyzer<'_> {
    /// Returns the steps that at least half of the converting visits pass in order, ending with the most common
    /// conversion. Returns no steps if nothing commonly precedes it.
    pub fn suggest_funnel(
        &self,
        period: &Range<i64>,
        conversion: &Filter,
    ) -> Result<Vec<SuggestedStep>, ScanError> {
        let labels = Labels::new(self);
        let windows = self.read(period, |window| {
            window.prefilter(conversion);
            let (mut scope, mut conversion) = (
                EventMatcher::for_scope(window),
                EventMatcher::new(window, conversion),
            );
            let mut steps = StepLabeler::new(window, &labels);
            let (mut paths, mut events) = (BTreeMap::new(), Vec::new());
            window.for_each_visit(|visit| {
                if !conversion.search(visit) || !scope.search(visit) {
                    return Ok(());
                }
                visit.list_events(period, &mut events)?;
                events.retain(|event| !event.is_passive || conversion.matches(event));
                let end = events.iter().position(|event| conversion.matches(event));
                events.truncate(end.map_or(0, |end| end + 1));
                // A confirmation page that sends the conversion as it loads is not a step of its own.
                if let [_, .., view, last] = events.as_slice()
                    && view.is_pageview
                    && last.time_ms - view.time_ms < 5_000
                    && visit.text(view, EventColumn::Page) == visit.text(last, EventColumn::Page)
                {
                    events.remove(events.len() - 2);
                }
                if events.len() > 1 {
                    let path = events
                        .iter()
                        .skip(events.len().saturating_sub(PATH_EVENTS_MAX));
                    paths.insert(
                        visit.key,
                        Vec::from_iter(path.map(|event| steps.step(visit, event))),
                    );
                }
                if paths.len() > PATHS_MAX {
                    paths.pop_first();
                }
                Ok(())
            })?;
            self.track_memory(
                paths
                    .values()
                    .map(|path| size_of_val(path.as_slice()))
                    .sum(),
            );
            Ok(paths)
        })?;
        let labels = labels.into_list();
        let paths = BTreeMap::from_iter(windows.into_iter().flatten())
            .into_values()
            .rev()
            .take(PATHS_MAX);
        Ok(common_steps(
            paths
                .map(|path| {
                    path.iter()
                        .filter_map(|step| labels.get(*step as usize))
                        .collect()
                })
                .collect(),
        ))
    }
}

/// Builds the funnel backwards. Each path is cut off before the last chosen step, and dropped if it lacks that step.
fn common_steps(mut paths: Vec<Vec<&VisitStep>>) -> Vec<SuggestedStep> {
    let mut endings: BTreeMap<&VisitStep, usize> = BTreeMap::new();
    for last in paths.iter().filter_map(|path| path.last()) {
        *endings.entry(last).or_default() += 1;
    }
    let Some((last, converted)) = endings.into_iter().max_by_key(|(_, visits)| *visits) else {
        return Vec::new();
    };
    let (mut steps, mut next) = (Vec::new(), Some(SuggestedStep::Single(last.clone())));
    while let Some(step) = next.filter(|_| steps.len() < STEPS_MAX) {
        paths.retain_mut(|path| {
            path.iter()
                .rposition(|it| step.matches(it))
                .map(|end| path.truncate(end))
                .is_some()
        });
        steps.push(step);
        // An optional step would hide the buyers who skip it, so each step must keep four fifths of the paths.
        next = nearest_common_step(
            &paths,
            &steps,
            converted.div_ceil(2).max((paths.len() * 4).div_ceil(5)),
        );
    }
    steps.reverse();
    if steps.len() > 1 { steps } else { Vec::new() }
}

/// Returns the new step that is nearest to the ends of the paths, among those in at least `paths_min` of them.
fn nearest_common_step(
    paths: &[Vec<&VisitStep>],
    chosen: &[SuggestedStep],
    paths_min: usize,
) -> Option<SuggestedStep> {
    // For each candidate, its number of paths and the sum of its distances from their ends. Only its first
    // occurrence counts, because buyers often go back to an earlier step.
    let mut candidates: BTreeMap<SuggestedStep, (usize, usize)> = BTreeMap::new();
    for path in paths {
        let mut seen = BTreeSet::new();
        for (distance, step) in path
            .iter()
            .rev()
            .enumerate()
            .rev()
            .filter(|(_, step)| !chosen.iter().any(|it| it.matches(step)))
        {
            for candidate in section_of(step)
                .into_iter()
                .chain([SuggestedStep::Single((*step).clone())])
            {
                if seen.insert(candidate.clone()) {
                    let (paths, distances) = candidates.entry(candidate).or_default();
                    *paths += 1;
                    *distances += distance;
                }
            }
        }
    }
    candidates.retain(|_, (paths, _)| *paths >= paths_min);
    let singles = candidates
        .keys()
        .chain(chosen)
        .filter_map(|step| match step {
            SuggestedStep::Single(step) => section_of(step),
            SuggestedStep::Section(_) => None,
        });
    // A section is only used if none of its pages is a step by itself.
    for section in Vec::from_iter(singles) {
        candidates.remove(&section);
    }
    let nearest = candidates
        .into_iter()
        .min_by_key(|(_, (paths, distances))| (distances * 1_000 / paths, Reverse(*paths)));
    nearest.map(|(step, _)| step)
}

fn section_of(step: &VisitStep) -> Option<SuggestedStep> {
    let VisitStep::Page(path) = step else {
        return None;
    };
    let (section, _) = path.strip_prefix('/')?.split_once('/')?;
    Some(SuggestedStep::Section(format!("/{section}/")))
}
