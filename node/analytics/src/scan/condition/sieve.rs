//! A filter over all parts of a block at once, before visits are put together.
//!
//! If an event of a visit passes, some part of that visit is left. Others may be left, too.

use std::sync::Arc;

use super::{
    super::{
        block::{VisitBlock, VisitPart},
        event_set::EventSet,
        goals::Goals,
        seen::At,
    },
    Condition, Node, Test, decide,
};

/// By part, whether it is left; none when all are.
pub(in super::super) type Left = Option<Vec<bool>>;

struct Sieve<'a> {
    block: u32,
    blocks: &'a [Arc<VisitBlock>],
    parts: &'a [VisitPart],
    tests: &'a mut [Test],
    goals: &'a mut Goals,
}

impl Condition {
    /// What this leaves of the parts of a block that another condition has left.
    pub(in super::super) fn sieve(
        &mut self,
        left: Left,
        block: usize,
        blocks: &[Arc<VisitBlock>],
        goals: &mut Goals,
    ) -> Left {
        let mut sieve = Sieve {
            block: block as u32,
            blocks,
            parts: blocks.get(block)?.parts(),
            tests: &mut self.tests,
            goals,
        };
        sieve.and(left, &self.root, true)
    }
}

impl Sieve<'_> {
    /// Where a node may come out as `wanted`.
    fn left(&mut self, node: &Node, wanted: bool) -> Left {
        let (block, blocks, parts) = (self.block, self.blocks, self.parts);
        match (node, wanted) {
            (Node::All(nodes), true) | (Node::Any(nodes), false) => {
                let mut left = None;
                for node in nodes {
                    left = self.and(left, node, wanted);
                }
                left
            }
            (Node::Any(nodes), true) | (Node::All(nodes), false) => {
                let mut left = vec![false; parts.len()];
                for node in nodes {
                    for (is_left, also) in left.iter_mut().zip(self.left(node, wanted)?) {
                        *is_left |= also;
                    }
                }
                Some(left)
            }
            (Node::Not(node), _) => self.left(node, !wanted),
            (Node::HasDone(_, node), true) => self.left(node, true),
            (Node::HasDone(..) | Node::Goals(_), false) => None,
            (Node::Goals(goals), true) => Some(with_events(parts, block, |events| {
                let is_met = |goal: &usize| !self.goals.among(*goal, events, blocks).is_empty();
                goals.iter().any(is_met)
            })),
            (Node::Value(test), _) => self.tested(*test, wanted),
        }
    }

    fn and(&mut self, left: Left, node: &Node, wanted: bool) -> Left {
        match (left, self.left(node, wanted)) {
            (Some(mut left), Some(also)) => {
                // Two parts of a longer visit may each meet one of the conditions: there the first one decides.
                for ((is_left, also), part) in left.iter_mut().zip(also).zip(self.parts) {
                    *is_left &= also || !part.has_whole_chain();
                }
                Some(left)
            }
            (left, also) => left.or(also),
        }
    }

    fn tested(&mut self, test: usize, wanted: bool) -> Left {
        let (block, blocks) = (self.block, self.blocks);
        let test = self.tests.get_mut(test)?;
        if let Some(column) = test.field.column() {
            // Nearly every visit has some event without a value.
            return wanted.then(|| {
                with_events(self.parts, block, |events| {
                    !test.marked(column, events, blocks).is_empty()
                })
            });
        }
        let attribute = test.field.attribute()?;
        let left = self.parts.iter().map(|part| {
            let at = At {
                block,
                id: part.attribute(attribute),
            };
            let decide = || decide(&test.field, &test.matcher, at, blocks);
            test.memo.get(at, decide) == wanted
        });
        Some(left.collect())
    }
}

/// By part, whether some of its events are wanted.
fn with_events(
    parts: &[VisitPart],
    block: u32,
    mut is_wanted: impl FnMut(EventSet) -> bool,
) -> Vec<bool> {
    let has_any = |part: &VisitPart| EventSet::at(block, part.positions()).any(&mut is_wanted);
    parts.iter().map(has_any).collect()
}
