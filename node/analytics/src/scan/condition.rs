//! A filter at work: it tells which events of a set pass, and looks at each distinct value of an hour once.

mod sieve;

use std::sync::Arc;

use crate::rows::{event_columns::EventColumn, hour_columns::value_of};

use super::{
    block::{ENGAGEMENT, VisitBlock},
    event_set::{EventSet, Marks},
    field::Field,
    filter::{Filter, Matcher},
    goals::Goals,
    memo::Memo,
    seen::{At, SeenEvent, SeenPage, SeenVisit, Value},
    whole_visits::BlockPart,
};

pub(super) use sieve::{Passes, Sieved};

/// A filter that remembers what it found.
pub(super) struct Condition {
    root: Node,
    tests: Vec<Test>,
    /// What is known of the visit's [`Filter::HasDone`].
    done: Vec<Option<bool>>,
}

struct Test {
    field: Field,
    matcher: Matcher,
    /// For what visits have.
    memo: Memo<bool>,
    /// For what events have.
    marks: Marks,
}

enum Node {
    All(Vec<Node>),
    Any(Vec<Node>),
    Not(Box<Node>),
    HasDone(usize, Box<Node>),
    Value(usize),
    /// Positions of goals.
    Goals(Vec<usize>),
}

/// What a condition looks at beside the events.
pub(super) struct Around<'a> {
    pub(super) blocks: &'a [Arc<VisitBlock>],
    pub(super) visit: &'a SeenVisit,
    /// With all events of the visit.
    pub(super) parts: &'a [BlockPart<'a>],
    /// Stands for the page of each event.
    pub(super) page: Option<SeenPage>,
    pub(super) goals: &'a mut Goals,
}

impl Condition {
    pub(super) fn new(filter: &Filter, goals: &Goals) -> Self {
        let mut condition = Self {
            root: Node::All(Vec::new()),
            tests: Vec::new(),
            done: Vec::new(),
        };
        condition.root = condition.node(filter, goals);
        condition
    }

    fn node(&mut self, filter: &Filter, goals: &Goals) -> Node {
        if let Filter::All(parts) | Filter::Any(parts) = filter
            && let [only] = parts.as_slice()
        {
            return self.node(only, goals);
        }
        match filter {
            Filter::All(parts) => {
                Node::All(parts.iter().map(|part| self.node(part, goals)).collect())
            }
            Filter::Any(parts) => {
                Node::Any(parts.iter().map(|part| self.node(part, goals)).collect())
            }
            Filter::Not(part) => Node::Not(Box::new(self.node(part, goals))),
            Filter::HasDone(part) => {
                let part = self.node(part, goals);
                self.done.push(None);
                Node::HasDone(self.done.len() - 1, Box::new(part))
            }
            Filter::Value(Field::Goal, matcher) => {
                let matching = goals.ids().enumerate();
                let matching = matching.filter(|(_, id)| matcher.matches(&id.to_string()));
                Node::Goals(matching.map(|(position, _)| position).collect())
            }
            Filter::Value(field, matcher) => {
                self.tests.push(Test {
                    field: field.clone(),
                    matcher: matcher.clone(),
                    memo: Memo::default(),
                    marks: Marks::default(),
                });
                Node::Value(self.tests.len() - 1)
            }
        }
    }

    /// Another visit begins.
    pub(super) fn forget_visit(&mut self) {
        self.done.fill(None);
    }

    /// Those of a visit's events that pass.
    #[inline]
    pub(super) fn among(&mut self, events: EventSet, around: &mut Around<'_>) -> EventSet {
        match &self.root {
            Node::All(parts) if parts.is_empty() => events,
            root => among(root, &mut self.tests, &mut self.done, events, around),
        }
    }
}

fn among(
    node: &Node,
    tests: &mut [Test],
    done: &mut [Option<bool>],
    events: EventSet,
    around: &mut Around<'_>,
) -> EventSet {
    match node {
        Node::All(parts) => {
            let mut left = events;
            for part in parts {
                if left.is_empty() {
                    break;
                }
                left = among(part, tests, done, left, around);
            }
            left
        }
        Node::Any(parts) => {
            let mut left = events;
            for part in parts {
                if left.is_empty() {
                    break;
                }
                left = left.without(among(part, tests, done, left, around));
            }
            events.without(left)
        }
        Node::Not(part) => events.without(among(part, tests, done, events, around)),
        Node::Goals(goals) => {
            let mut left = events;
            for goal in goals {
                left = left.without(around.goals.among(*goal, left, around.blocks));
            }
            events.without(left)
        }
        Node::Value(position) => match tests.get_mut(*position) {
            Some(test) => test.among(events, around),
            None => events.keep_if(false),
        },
        Node::HasDone(position, part) => {
            let known = done.get(*position).copied().flatten();
            let has_done = known.unwrap_or_else(|| has_done(part, tests, done, around));
            if let Some(known) = done.get_mut(*position) {
                *known = Some(has_done);
            }
            events.keep_if(has_done)
        }
    }
}

/// True when an event of the visit passes.
fn has_done(
    node: &Node,
    tests: &mut [Test],
    done: &mut [Option<bool>],
    around: &mut Around<'_>,
) -> bool {
    let parts = around.parts;
    let mut around = Around {
        page: None,
        goals: &mut *around.goals,
        ..*around
    };
    parts.iter().any(|part| {
        part.events().any(|events| {
            let passing = among(node, tests, done, events, &mut around);
            let is_counted = |position| part.block.kind(position) != ENGAGEMENT;
            passing.positions().any(is_counted)
        })
    })
}

impl Test {
    fn among(&mut self, events: EventSet, around: &Around<'_>) -> EventSet {
        let (field, matcher, blocks) = (&self.field, &self.matcher, around.blocks);
        let is_told = around.page.is_some() && field.is_of_pages();
        if let Some(column) = field.column().filter(|_| !is_told) {
            return self.marked(column, events, blocks);
        }
        let event = SeenEvent::on(around.page);
        let at = field.at(around.visit, &event, blocks);
        let is_met = self.memo.get(at, || decide(field, matcher, at, blocks));
        events.keep_if(is_met)
    }

    /// Those whose own value in the field's column matches.
    #[inline]
    fn marked(
        &mut self,
        column: EventColumn,
        events: EventSet,
        blocks: &[Arc<VisitBlock>],
    ) -> EventSet {
        self.marks.among(events, || {
            let block = events.block;
            let found = blocks.get(block as usize).map(|found| {
                found.marks(column, |number| {
                    let id = value_of(number);
                    decide(&self.field, &self.matcher, At { block, id }, blocks)
                })
            });
            found.unwrap_or_default()
        })
    }
}

fn decide(field: &Field, matcher: &Matcher, at: At, blocks: &[Arc<VisitBlock>]) -> bool {
    let values = at.values(blocks);
    match values.map(|values| field.value(values, at.id)) {
        Some(Value::Text(text)) => matcher.matches(&text),
        _ => false,
    }
}
