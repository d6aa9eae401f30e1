//! A filter over all parts of a block at once, before visits are put together.
//!
//! If an event of a visit passes, some part of that visit is not [`Passes::No`]. Of a visit in several parts nothing more is
//! known.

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

/// Whether the events of a part pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) enum Passes {
    No,
    Maybe,
    /// All of them, by what their visit has, whatever their pages are.
    Yes,
}

/// What passes in a block. Which kind it is depends on the filter alone.
pub(in super::super) enum Sieved {
    Alike(Passes),
    ByPart(Vec<Passes>),
}

impl Sieved {
    /// Where both hold.
    pub(in super::super) fn and(self, other: Self, parts: &[VisitPart]) -> Self {
        match (self, other) {
            (Self::ByPart(mut first), Self::ByPart(second)) => {
                // Two parts of a longer visit may each meet one of the conditions: there the first one decides.
                for ((first, second), part) in first.iter_mut().zip(second).zip(parts) {
                    if part.has_whole_chain() {
                        *first = second.min(*first);
                    }
                }
                Self::ByPart(first)
            }
            (first, second) => first.combine(second, Passes::min),
        }
    }

    fn combine(self, other: Self, both: impl Fn(Passes, Passes) -> Passes) -> Self {
        match (self, other) {
            (Self::Alike(one), Self::Alike(other)) => Self::Alike(both(one, other)),
            (Self::ByPart(all), Self::Alike(other)) | (Self::Alike(other), Self::ByPart(all)) => {
                Self::ByPart(all.into_iter().map(|one| both(one, other)).collect())
            }
            (Self::ByPart(all), Self::ByPart(others)) => {
                let pairs = all.into_iter().zip(others);
                Self::ByPart(pairs.map(|(one, other)| both(one, other)).collect())
            }
        }
    }
}

const UNKNOWN: Sieved = Sieved::Alike(Passes::Maybe);

struct Sieve<'a> {
    block: u32,
    blocks: &'a [Arc<VisitBlock>],
    parts: &'a [VisitPart],
    tests: &'a mut [Test],
    goals: &'a mut Goals,
}

impl Condition {
    /// What passes in an unpacked block.
    pub(in super::super) fn sieve(
        &mut self,
        block: usize,
        blocks: &[Arc<VisitBlock>],
        goals: &mut Goals,
    ) -> Sieved {
        let mut sieve = Sieve {
            block: block as u32,
            blocks,
            parts: blocks.get(block).map_or(&[], |block| block.parts()),
            tests: &mut self.tests,
            goals,
        };
        sieve.node(&self.root, true)
    }
}

impl Sieve<'_> {
    /// Where a node comes out as `wanted`.
    fn node(&mut self, node: &Node, wanted: bool) -> Sieved {
        let (block, blocks, parts) = (self.block, self.blocks, self.parts);
        match (node, wanted) {
            (Node::All(nodes), true) | (Node::Any(nodes), false) => {
                let each = nodes.iter().map(|node| self.node(node, wanted));
                each.fold(Sieved::Alike(Passes::Yes), |all, one| all.and(one, parts))
            }
            (Node::Any(nodes), true) | (Node::All(nodes), false) => {
                let each = nodes.iter().map(|node| self.node(node, wanted));
                each.fold(Sieved::Alike(Passes::No), |any, one| {
                    any.combine(one, Passes::max)
                })
            }
            (Node::Not(node), _) => self.node(node, !wanted),
            (Node::HasDone(_, node), true) => self.node(node, true).and(UNKNOWN, parts),
            (Node::HasDone(..) | Node::Goals(_), false) => UNKNOWN,
            (Node::Goals(goals), true) => {
                let each = goals.iter().map(|goal| {
                    with_events(parts, block, |events| {
                        self.goals.among(*goal, events, blocks)
                    })
                });
                each.fold(Sieved::Alike(Passes::No), |any, one| {
                    any.combine(one, Passes::max)
                })
            }
            (Node::Value(test), _) => self.test(*test, wanted).unwrap_or(UNKNOWN),
        }
    }

    fn test(&mut self, test: usize, wanted: bool) -> Option<Sieved> {
        let (block, blocks) = (self.block, self.blocks);
        let test = self.tests.get_mut(test)?;
        if let Some(column) = test.field.column() {
            let marked = |events| test.marked(column, events, blocks);
            // Nearly every visit has some event with another value.
            return wanted.then(|| with_events(self.parts, block, marked));
        }
        let attribute = test.field.attribute()?;
        let each = self.parts.iter().map(|part| {
            let at = At {
                block,
                id: part.attribute(attribute),
            };
            let decide = || decide(&test.field, &test.matcher, at, blocks);
            match test.memo.get(at, decide) == wanted {
                true => Passes::Yes,
                false => Passes::No,
            }
        });
        Some(Sieved::ByPart(each.collect()))
    }
}

/// Finds the parts with an event that is wanted. Their events follow each other in the block.
fn with_events(
    parts: &[VisitPart],
    block: u32,
    wanted: impl FnMut(EventSet) -> EventSet,
) -> Sieved {
    let all = 0..parts.last().map_or(0, |last| last.positions().end);
    let mut wanted = EventSet::at(block, all)
        .map(wanted)
        .flat_map(EventSet::positions);
    let mut next = wanted.next();
    let each = parts.iter().map(|part| {
        let end = part.positions().end;
        if next.is_none_or(|next| next >= end) {
            return Passes::No;
        }
        next = wanted.find(|position| *position >= end);
        Passes::Maybe
    });
    Sieved::ByPart(each.collect())
}
