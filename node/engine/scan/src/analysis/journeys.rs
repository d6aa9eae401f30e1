//! Journeys: the steps of visits before and after a point.

use std::{cmp::Reverse, iter::repeat, ops::Range};

use hashbrown::HashMap;

use super::{
    analyzer::Analyzer,
    labels::{Labels, NO_LABEL, StepLabeler, VisitStep},
    matcher::EventMatcher,
    visit::{VisitEvent, VisitKey},
    window::Window,
};
use crate::{Filter, ScanError};

/// The journeys to count.
pub struct JourneyQuery {
    /// The period that contains all steps.
    pub period: Range<i64>,
    /// Visits are aligned at their first event that matches, or at their first step if this is `None`.
    pub point: Option<Filter>,
    /// The number of steps before the point.
    pub before: usize,
    /// The number of steps after the point.
    pub after: usize,
    /// Whether page views are steps.
    pub with_pages: bool,
    /// Whether other events are steps.
    pub with_events: bool,
    /// The number of steps to name at each depth.
    pub named_max: usize,
    /// The depth and step of the node whose visits are returned.
    pub cell: Option<(i32, Option<VisitStep>)>,
}

/// A flow diagram.
#[derive(Default)]
pub struct JourneyCounts {
    /// The nodes by depth, and then by visits.
    pub nodes: Vec<NodeCounts>,
    /// The indexes of two nodes and the visits that go from the first to the second, in order.
    pub links: Vec<((usize, usize), u64)>,
    /// The visits of the query's cell.
    pub cell_visits: Vec<VisitKey>,
}

/// The visits that have one step at one depth.
#[derive(Default)]
pub struct NodeCounts {
    /// The distance from the point.
    pub depth: i32,
    /// `None` for all steps that are not named.
    pub step: Option<VisitStep>,
    /// The number of visits.
    pub visits: u64,
    /// The visits without an earlier step.
    pub entries: u64,
    /// The visits without a later step.
    pub exits: u64,
}

/// The aligned paths of a window's visits.
#[derive(Default)]
struct Paths {
    /// [`JourneyQuery::width`] steps for each visit, padded with [`NO_LABEL`].
    steps: Vec<u32>,
    /// Filled only if the query has a cell.
    visits: Vec<VisitKey>,
}

impl JourneyQuery {
    /// Returns the length of a path. One more step on each side shows whether the visit continues there.
    const fn width(&self) -> usize {
        self.before + self.after + 3
    }
}

impl Analyzer<'_> {
    /// Counts journeys.
    pub fn journeys(&self, query: &JourneyQuery) -> Result<JourneyCounts, ScanError> {
        let labels = Labels::new(self);
        let windows = self.read(&query.period, |window| read_paths(window, query, &labels))?;
        let labels = labels.into_list();
        let mut counts = JourneyCounts::default();
        let mut columns = Vec::new();
        for (column, depth) in (1..query.width() - 1).zip(-(query.before as i32)..) {
            self.check()?;
            let steps = windows
                .iter()
                .flat_map(|paths| paths.steps.iter().skip(column).step_by(query.width()));
            columns.push(counts.add_nodes(depth, steps.copied(), &labels, query.named_max));
        }
        let is_cell = |node: &NodeCounts| {
            query
                .cell
                .as_ref()
                .is_some_and(|(depth, step)| node.depth == *depth && node.step == *step)
        };
        let cell = counts.nodes.iter().position(is_cell);
        let mut links: HashMap<(usize, usize), u64> = HashMap::new();
        for paths in &windows {
            self.check()?;
            for (number, path) in paths.steps.chunks(query.width()).enumerate() {
                let mut previous = None;
                for ([earlier, step, later], nodes) in path.array_windows().zip(&columns) {
                    let Some(&index) = nodes.get(*step as usize) else {
                        continue;
                    };
                    if let Some(node) = counts.nodes.get_mut(index) {
                        node.visits += 1;
                        node.entries += u64::from(*earlier == NO_LABEL);
                        node.exits += u64::from(*later == NO_LABEL);
                    }
                    if let Some(previous) = previous.replace(index) {
                        *links.entry((previous, index)).or_default() += 1;
                    }
                    if cell == Some(index) {
                        counts.cell_visits.extend(paths.visits.get(number));
                    }
                }
            }
        }
        counts.links.extend(links);
        counts.links.sort_unstable();
        Ok(counts)
    }
}

impl JourneyCounts {
    /// Adds empty nodes for the most common steps at a depth, and one for the rest. Returns the node of each label.
    fn add_nodes(
        &mut self,
        depth: i32,
        steps: impl Iterator<Item = u32>,
        labels: &[VisitStep],
        named_max: usize,
    ) -> Vec<usize> {
        let mut visits = vec![0_u64; labels.len()];
        steps.for_each(|step| {
            if let Some(visits) = visits.get_mut(step as usize) {
                *visits += 1;
            }
        });
        let mut nodes = vec![self.nodes.len() + named_max; labels.len()];
        let mut ranked: Vec<_> = visits
            .into_iter()
            .zip(labels)
            .zip(&mut nodes)
            .filter(|((visits, _), _)| *visits > 0)
            .collect();
        ranked.sort_unstable_by_key(|((visits, step), _)| (Reverse(*visits), *step));
        for (rank, ((_, step), node)) in ranked.into_iter().enumerate().take(named_max + 1) {
            *node = self.nodes.len();
            self.nodes.push(NodeCounts {
                depth,
                step: (rank < named_max).then(|| step.clone()),
                ..NodeCounts::default()
            });
        }
        nodes
    }
}

fn read_paths(
    window: &mut Window<'_>,
    query: &JourneyQuery,
    labels: &Labels<'_, VisitStep>,
) -> Result<Paths, ScanError> {
    window.prefilter(
        query
            .point
            .as_ref()
            .unwrap_or(&window.analyzer.source.filter),
    );
    let mut scope = EventMatcher::for_scope(window);
    let mut point = query
        .point
        .as_ref()
        .map(|point| EventMatcher::new(window, point));
    let mut steps = StepLabeler::new(window, labels);
    let is_step = |event: &&VisitEvent| {
        if event.is_pageview {
            query.with_pages
        } else {
            query.with_events && !event.is_passive
        }
    };
    let (mut paths, mut events) = (Paths::default(), Vec::new());
    window.for_each_visit(|visit| {
        if !visit.attributes.is_attended
            || !point.as_mut().is_none_or(|point| point.search(visit))
            || !scope.search(visit)
        {
            return Ok(());
        }
        visit.list_events(&query.period, &mut events)?;
        let index = events.iter().position(|event| {
            point
                .as_ref()
                .map_or_else(|| is_step(&event), |point| point.matches(event))
        });
        let Some((earlier, [centre, later @ ..])) = index.map(|index| events.split_at(index))
        else {
            return Ok(());
        };
        let (start, centre) = (paths.steps.len(), steps.step(visit, centre));
        let earlier = earlier
            .iter()
            .rev()
            .filter(is_step)
            .map(|event| steps.step(visit, event));
        paths
            .steps
            .extend(without_repeats(centre, earlier).take(query.before + 1));
        paths.steps.split_at_mut(start).1.reverse();
        paths.steps.push(centre);
        let later = later
            .iter()
            .filter(is_step)
            .map(|event| steps.step(visit, event));
        paths
            .steps
            .extend(without_repeats(centre, later).take(query.after + 1));
        paths
            .visits
            .extend(query.cell.is_some().then_some(visit.key));
        Ok(())
    })?;
    window
        .analyzer
        .track_memory(size_of_val(paths.steps.as_slice()) + size_of_val(paths.visits.as_slice()));
    Ok(paths)
}

/// Returns the steps that differ from their predecessors, followed by endless padding.
fn without_repeats(
    mut previous: u32,
    steps: impl Iterator<Item = u32>,
) -> impl Iterator<Item = u32> {
    steps
        .filter(move |step| std::mem::replace(&mut previous, *step) != *step)
        .chain(repeat(NO_LABEL))
}
