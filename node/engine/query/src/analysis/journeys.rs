//! Journeys.

use ringtail_api_model::{
    JourneyLink, JourneyNode, JourneyPoint, JourneysOptions, JourneysResult, PointKind,
};
use ringtail_scan::{JourneyCounts, JourneyQuery, VisitStep};

use super::{context::AnalysisContext, request::bounded, runner::Needs};
use crate::{QueryError, period::TimeRange};

const DEPTH_MAX: usize = 6;
const NAMED_MAX: usize = 50;

impl AnalysisContext<'_> {
    pub(super) fn journeys(
        &self,
        options: &JourneysOptions,
        range: &TimeRange,
    ) -> Result<JourneysResult, QueryError> {
        let counts = self.count_journeys(options, range, None)?;
        let nodes = counts.nodes.iter().map(|node| JourneyNode {
            depth: node.depth,
            point: node.step.as_ref().map(point_of),
            visits: node.visits,
            entries: node.entries,
            exits: node.exits,
        });
        Ok(JourneysResult {
            visits: counts
                .nodes
                .iter()
                .filter(|node| node.depth == 0)
                .map(|node| node.visits)
                .sum(),
            nodes: nodes.collect(),
            links: counts
                .links
                .iter()
                .map(|&((from, to), visits)| JourneyLink { from, to, visits })
                .collect(),
        })
    }

    pub(super) fn count_journeys(
        &self,
        options: &JourneysOptions,
        range: &TimeRange,
        cell: Option<(i32, Option<&JourneyPoint>)>,
    ) -> Result<JourneyCounts, QueryError> {
        let query = JourneyQuery {
            period: range.millis(),
            point: options
                .point
                .as_ref()
                .map(|point| self.condition("point", point))
                .transpose()?,
            before: bounded("before", options.before.unwrap_or(0), 0..=DEPTH_MAX)?,
            after: bounded("after", options.after.unwrap_or(3), 0..=DEPTH_MAX)?,
            with_pages: options.only != Some(PointKind::Event),
            with_events: options.only != Some(PointKind::Page),
            named_max: bounded("limit", options.limit.unwrap_or(6), 1..=NAMED_MAX)?,
            cell: cell.map(|(depth, point)| (depth, point.map(step_of))),
        };
        let needs = Needs {
            filters: query.point.as_slice(),
            links_users: false,
            ..Needs::period(range)
        };
        self.run(&needs, |analyzer| analyzer.journeys(&query))
    }
}

pub(super) fn point_of(step: &VisitStep) -> JourneyPoint {
    let (kind, name) = match step {
        VisitStep::Page(path) => (PointKind::Page, path),
        VisitStep::Event(name) => (PointKind::Event, name),
    };
    JourneyPoint {
        kind,
        name: name.to_string(),
    }
}

pub(super) fn step_of(point: &JourneyPoint) -> VisitStep {
    match point.kind {
        PointKind::Page => VisitStep::Page(point.name.as_str().into()),
        PointKind::Event => VisitStep::Event(point.name.as_str().into()),
    }
}
