//! Applies rules to a slice of events in a single pass. An unchanged slice is not copied.

use bytes::Bytes;
use ringtail_proto::{
    EventFlags, UnixMillis,
    stored::{Acquisition, EventBatch, SiteEvents, StoredEvent},
};

use super::{
    CompiledRules, RewrittenEvents, bots::AgentClass, position_cache::PositionCache,
    subjects::UserExclusionCache,
};
use crate::state::effective_time;

/// A position that is out of range in every table.
const INVALID_POSITION: u32 = u32::MAX;

pub(super) struct Rewriter<'r, 'a> {
    rules: &'r CompiledRules,
    batch: &'a EventBatch,
    clients: PositionCache<AgentClass>,
    pages: PositionCache<u32>,
    acquisitions: PositionCache<u32>,
    users: UserExclusionCache,
    extra_texts: Vec<Bytes>,
    extra_acquisitions: Vec<Acquisition>,
}

/// The effect of the rules on one event.
enum RuleOutcome {
    Unchanged,
    Excluded,
    Changed(EventChange),
}

#[derive(PartialEq, Eq)]
struct EventChange {
    page: u32,
    acquisition: u32,
    dropped: u32,
}

impl EventChange {
    const fn none(event: &StoredEvent) -> Self {
        Self {
            page: event.page,
            acquisition: event.acquisition,
            dropped: event.dropped,
        }
    }
}

impl<'r, 'a> Rewriter<'r, 'a> {
    pub(super) fn new(rules: &'r CompiledRules, batch: &'a EventBatch, events: usize) -> Self {
        Self {
            rules,
            batch,
            clients: PositionCache::new(batch.clients.len(), events),
            pages: PositionCache::new(batch.texts.len(), events),
            acquisitions: PositionCache::new(batch.acquisitions.len(), events),
            users: PositionCache::new(batch.texts.len(), events),
            extra_texts: Vec::new(),
            extra_acquisitions: Vec::new(),
        }
    }

    pub(super) fn run(
        mut self,
        leader_time: UnixMillis,
        events: &'a SiteEvents,
    ) -> RewrittenEvents<'a> {
        let mut kept: Option<Vec<StoredEvent>> = None;
        let mut excluded = Vec::new();
        for (position, event) in events.events.iter().enumerate() {
            let outcome = self.evaluate(event, leader_time);
            if !matches!(outcome, RuleOutcome::Unchanged) && kept.is_none() {
                let before = events.events.get(..position).unwrap_or_default();
                kept = Some(before.to_vec());
            }
            let Some(kept) = &mut kept else {
                continue;
            };
            match outcome {
                RuleOutcome::Excluded => excluded.push(position),
                RuleOutcome::Unchanged => kept.push(event.clone()),
                RuleOutcome::Changed(change) => kept.push(StoredEvent {
                    page: change.page,
                    acquisition: change.acquisition,
                    dropped: change.dropped,
                    ..event.clone()
                }),
            }
        }
        match kept {
            None => RewrittenEvents::unchanged(self.batch, events),
            Some(kept) => RewrittenEvents::changed(self.batch, events, kept, excluded)
                .with_tables(self.extra_texts, self.extra_acquisitions),
        }
    }

    fn evaluate(&mut self, event: &StoredEvent, leader_time: UnixMillis) -> RuleOutcome {
        let rules = self.rules;
        let time_ms = effective_time(event, leader_time);
        if !rules.subjects.is_empty()
            && rules
                .subjects
                .excludes(event, time_ms, self.batch, &mut self.users)
        {
            return RuleOutcome::Excluded;
        }
        let mut change = EventChange::none(event);
        if self.has_invalid_position(event) {
            // The event is malformed and must stay malformed, but its invalid position could otherwise refer to a row
            // that the rules add.
            change.page = INVALID_POSITION;
        } else if time_ms >= rules.from_ms && !EventFlags(event.flags).is_summary() {
            self.rewrite(event, &mut change);
        }
        if change == EventChange::none(event) {
            RuleOutcome::Unchanged
        } else {
            RuleOutcome::Changed(change)
        }
    }

    fn rewrite(&mut self, event: &StoredEvent, change: &mut EventChange) {
        let (rules, batch) = (self.rules, self.batch);
        if let Some(bots) = &rules.bots {
            let class = self.clients.get_or_insert_with(event.client, || {
                let client = batch.clients.get(event.client as usize);
                client.map_or(AgentClass::Unmatched, |client| {
                    bots.classify(&client.raw_user_agent)
                })
            });
            change.dropped = bots.drop_code(class, event.dropped);
        }
        if let Some(pages) = &rules.pages {
            let extra = &mut self.extra_texts;
            change.page = self.pages.get_or_insert_with(event.page, || {
                let page = batch.texts.get(event.page as usize);
                match page.and_then(|page| pages.rewrite(page)) {
                    Some(page) => push(batch.texts.len(), extra, page),
                    None => event.page,
                }
            });
        }
        if let Some(channels) = &rules.channels {
            let extra = &mut self.extra_acquisitions;
            change.acquisition = self.acquisitions.get_or_insert_with(event.acquisition, || {
                let row = batch.acquisitions.get(event.acquisition as usize);
                let found = row.and_then(|row| Some((row, channels.channel(row)?)));
                match found {
                    Some((row, channel)) if row.channel != *channel => {
                        let channel = channel.clone();
                        let row = Acquisition {
                            channel,
                            ..row.clone()
                        };
                        push(batch.acquisitions.len(), extra, row)
                    }
                    _ => event.acquisition,
                }
            });
        }
    }

    fn has_invalid_position(&self, event: &StoredEvent) -> bool {
        let texts = self.batch.texts.len();
        let is_out_of_range = |position: u32| position as usize >= texts;
        [event.name, event.page, event.hostname]
            .into_iter()
            .chain(
                event
                    .properties
                    .iter()
                    .flat_map(|pair| [pair.key, pair.value]),
            )
            .any(is_out_of_range)
            || event.acquisition as usize >= self.batch.acquisitions.len()
    }
}

/// Appends a row after those of the batch and returns its position.
fn push<T>(rows: usize, extra: &mut Vec<T>, row: T) -> u32 {
    let position = u32::try_from(rows + extra.len()).unwrap_or(INVALID_POSITION);
    extra.push(row);
    position
}
