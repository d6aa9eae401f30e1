//! Goal matching in scans. Goals apply to all events, regardless of when they were created.

use std::sync::Arc;

use ringtail_analytics::{
    Goal, GoalRules, GoalTrigger,
    block::{EventColumn, EventKind, HitKind, VisitBlock, decode_id, kind_code},
};

use crate::event_set::{EventSet, MatchBitmaps};

/// The goals of a query, each with cached bitmaps of its matching events.
pub(crate) struct GoalMatcher {
    goals: Vec<(Goal, MatchBitmaps)>,
}

impl GoalMatcher {
    pub(crate) fn new(goals: &[Goal]) -> Self {
        let goals = goals.iter().cloned();
        Self {
            goals: goals.map(|goal| (goal, MatchBitmaps::default())).collect(),
        }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = u64> {
        self.goals.iter().map(|(goal, _)| goal.id)
    }

    /// Returns the events of a set that meet the goal at `position`.
    pub(crate) fn matching(
        &mut self,
        position: usize,
        events: EventSet,
        blocks: &[Arc<VisitBlock>],
    ) -> EventSet {
        let Some((goal, bitmaps)) = self.goals.get_mut(position) else {
            return events.keep_if(false);
        };
        bitmaps.matching(events, || {
            let block = blocks.get(events.block as usize);
            block.map_or_else(Vec::new, |block| goal_bitmap(goal, block))
        })
    }

    /// Returns the events of a set that meet some goal.
    pub(crate) fn matching_any(
        &mut self,
        events: EventSet,
        blocks: &[Arc<VisitBlock>],
    ) -> EventSet {
        let others = (0..self.len()).fold(events, |rest, goal| {
            rest.difference(self.matching(goal, events, blocks))
        });
        events.difference(others)
    }

    pub(crate) fn has_page_goal(&self) -> bool {
        self.goals
            .iter()
            .any(|(goal, _)| matches!(goal.condition(), GoalTrigger::PagePattern(_)))
    }

    pub(crate) const fn len(&self) -> usize {
        self.goals.len()
    }
}

/// Returns the bitmap of all events in a block that meet a goal.
fn goal_bitmap(goal: &Goal, block: &VisitBlock) -> Vec<u64> {
    let is_kind = |kind: EventKind| move |number: u32| number == u32::from(kind_code(kind));
    let values = block.values();
    let text = |number: u32| values.map_or("", |values| values.text(decode_id(number)));
    let (mut found, kinds) = match goal.condition() {
        GoalTrigger::EventName(_) => (
            block.match_bitmap(EventColumn::Name, |number| {
                goal.matches_name(text(number), GoalRules::Lenient)
            }),
            block.match_bitmap(EventColumn::Kind, |number| {
                !is_kind(EventKind::Engagement)(number)
            }),
        ),
        GoalTrigger::PagePattern(_) => (
            block.match_bitmap(EventColumn::Page, |number| {
                goal.matches_page(text(number), GoalRules::Lenient)
            }),
            block.match_bitmap(EventColumn::Kind, is_kind(EventKind::Pageview)),
        ),
    };
    if matches!(goal.condition(), GoalTrigger::EventName(_)) {
        let renamed = block.details_bitmap(|details| {
            let sent_name = values.zip(details.values_of(HitKind::SENT_NAME).next());
            sent_name.is_some_and(|(values, name)| {
                goal.matches_name(values.text(name), GoalRules::Lenient)
            }) && details.values_of(HitKind::FORMER_NAME).next().is_none()
        });
        found
            .iter_mut()
            .zip(renamed)
            .for_each(|(found, renamed)| *found |= renamed);
    }
    for (found, kinds) in found.iter_mut().zip(kinds) {
        *found &= kinds;
    }
    found
}
