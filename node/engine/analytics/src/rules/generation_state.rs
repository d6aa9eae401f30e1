//! A site's state under the rules of its generation.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{
    Generation, LogIndex, RowReader, RowWrite, SiteGeneration, SiteRow, UnixMillis, Verdict,
    stored::{
        EventBatch, SiteCommand, SiteErasure, SiteEvents, site_command::Change, site_erasure::Stage,
    },
};

use super::{CompiledRules, Exclusion, RuleSet, exclusion_rows::ExclusionRows};
use crate::{
    ContentHashes, SiteState, StateError, ledger::update_link_index, remove_rollups_covering,
    state::RowChanges,
};

/// A site's state together with the rules of its generation. Every change to the state passes through the rules.
///
/// Without rules and erasures, it behaves like the plain state.
#[derive(Clone, Debug)]
pub struct GenerationState {
    generation: Generation,
    /// The rules with which the generation began.
    initial_rules: Option<Arc<CompiledRules>>,
    /// Those rules with the exclusions of the state's erasures.
    rules: Option<Arc<CompiledRules>>,
    exclusion_rows: ExclusionRows,
    state: SiteState,
    /// The rows that an erasure or a reset of the time has changed since the last checkpoint. A row without a value
    /// is removed.
    unwritten: BTreeMap<SiteRow, Option<Bytes>>,
}

impl GenerationState {
    /// Creates the state of a new site.
    #[must_use]
    pub fn new(site: SiteGeneration, rules: Option<Arc<CompiledRules>>) -> Self {
        let state = match &rules {
            None => SiteState::new(site.site),
            Some(rules) => SiteState::with_settings(site.site, rules.initial_settings()),
        };
        Self::from_state(site.generation, rules, state)
    }

    fn from_state(
        generation: Generation,
        rules: Option<Arc<CompiledRules>>,
        mut state: SiteState,
    ) -> Self {
        state.flags = rules.as_ref().map_or(0, |rules| rules.flags());
        Self {
            generation,
            rules: with_erasures(rules.as_ref(), &state),
            initial_rules: rules,
            exclusion_rows: ExclusionRows::default(),
            state,
            unwritten: BTreeMap::new(),
        }
    }

    /// Loads the state from a generation's rows. Without rows, the site is new. `rules` must be the rules with which the
    /// generation began.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or decoded.
    pub fn load(
        site: SiteGeneration,
        rules: Option<Arc<CompiledRules>>,
        rows: &dyn RowReader,
    ) -> Result<Self, StateError> {
        let state = SiteState::load(site.site, rows)?;
        if state.index() == LogIndex(0) {
            Ok(Self::new(site, rules))
        } else {
            Ok(Self {
                exclusion_rows: ExclusionRows::load(rows)?,
                ..Self::from_state(site.generation, rules, state)
            })
        }
    }

    /// Returns true if an entry has changed stored rows. A view of the state then matches the store only after the next
    /// checkpoint.
    #[must_use]
    pub fn has_unwritten_rows(&self) -> bool {
        !self.unwritten.is_empty()
    }

    /// Returns the site's state for reading.
    #[must_use]
    pub const fn state(&self) -> &SiteState {
        &self.state
    }

    pub(crate) const fn state_mut(&mut self) -> &mut SiteState {
        &mut self.state
    }

    /// Applies the site's events of one entry and returns one verdict per original event, in order.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn apply_events(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.with_rows(
            rows,
            |Self {
                 rules,
                 exclusion_rows,
                 state,
                 ..
             },
             rows| {
                state.follow_time_reset(index, leader_time, rows)?;
                // Events without their own time get the leader timestamp that the state will use for them.
                let effective_leader_time = leader_time.max(state.leader_time());
                let stored = exclusion_rows.find(effective_leader_time, batch, events, rows)?;
                let Some(rules) = with_exclusions(rules.as_ref(), &stored) else {
                    return state.apply_events(index, leader_time, batch, events, rows);
                };
                let leader_time = effective_leader_time;
                let rewritten = rules.rewrite_events(leader_time, batch, events);
                let verdicts = state.apply_rewritten(index, leader_time, &rewritten, rows)?;
                Ok(rewritten.verdicts(verdicts))
            },
        )
    }

    /// Applies a change of the site's settings, the end of an import, an expiry or a part of an erasure.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn apply_command(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        command: &SiteCommand,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let rewritten = match (&self.rules, &command.change) {
            (Some(rules), Some(Change::Settings(settings))) => Some(SiteCommand {
                site: command.site,
                change: Some(Change::Settings(rules.rewrite_settings(settings))),
            }),
            _ => None,
        };
        let command = rewritten.as_ref().unwrap_or(command);
        // An upgrade stores exclusions by itself, which must not expire the event ids of an idle site.
        let leader_time = match command.change {
            Some(Change::StoreExclusions(_)) => self.state.leader_time(),
            _ => leader_time,
        };
        self.with_rows(rows, |generation, rows| {
            generation
                .state
                .follow_time_reset(index, leader_time, rows)?;
            generation
                .state
                .apply_command(index, leader_time, command, rows)?;
            match &command.change {
                Some(Change::Erasure(erasure)) => generation.apply_erasure(erasure, rows),
                Some(Change::StoreExclusions(rules)) => generation.store_exclusions(rules, rows),
                _ => Ok(()),
            }
        })
    }

    /// Treats the erasure that a command begins as completed. This is correct only before the first event, and lets a
    /// generation be rebuilt from the archive, which lacks the steps of erasures.
    pub fn presume_erased(&mut self, erasure: &SiteErasure) {
        if let Some(Stage::Begin(rules)) = &erasure.stage
            && erasure.generation == self.generation.0
        {
            self.state.presume_erased(rules);
            self.rules = with_erasures(self.initial_rules.as_ref(), &self.state);
        }
    }

    fn apply_erasure(
        &mut self,
        erasure: &SiteErasure,
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        if erasure.generation != self.generation.0 {
            return Ok(());
        }
        match &erasure.stage {
            Some(Stage::Begin(rules)) => {
                self.state.begin_erasure(rules);
                self.rules = with_erasures(self.initial_rules.as_ref(), &self.state);
                Ok(())
            }
            Some(Stage::Step(step)) => self.state.apply_erasure_step(step, rows),
            None => Ok(()),
        }
    }

    /// Moves exclusions from memory to rows. An invalid command changes nothing.
    fn store_exclusions(
        &mut self,
        rules: &[u8],
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        let Ok(RuleSet { exclusions, .. }) = RuleSet::decode(rules) else {
            return Ok(());
        };
        self.exclusion_rows.add(&exclusions, rows)?;
        self.state.forget_stored_exclusions(&exclusions);
        self.rules = with_erasures(self.initial_rules.as_ref(), &self.state);
        Ok(())
    }

    /// Calls `change` with the stored rows and the unwritten changes to them.
    fn with_rows<T>(
        &mut self,
        rows: &dyn RowReader,
        change: impl FnOnce(&mut Self, &mut RowChanges<'_>) -> T,
    ) -> T {
        let mut rows = RowChanges::new(rows, std::mem::take(&mut self.unwritten));
        let result = change(self, &mut rows);
        self.unwritten = rows.into_map();
        result
    }

    /// Skips an entry that could not be applied.
    pub fn skip_poisoned(&mut self, index: LogIndex, leader_time: UnixMillis) {
        self.state.skip_poisoned(index, leader_time);
    }

    /// See [`SiteState::checkpoint`].
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn checkpoint(&mut self, rows: &dyn RowReader) -> Result<Vec<RowWrite>, StateError> {
        if self.unwritten.is_empty() {
            return self.state.checkpoint(rows);
        }
        let mut removals = Vec::new();
        for row in self.unwritten.keys() {
            // Days and months may have been rolled up from the stored hours since the erasure.
            if let SiteRow::HourRollup(hour) = row {
                removals.extend(remove_rollups_covering(rows, self.state.zone(), *hour)?);
            }
        }
        let mut changes = RowChanges::new(rows, std::mem::take(&mut self.unwritten));
        changes.extend(removals);
        changes.extend(self.state.checkpoint(&changes)?);
        let changes = changes.into_map().into_iter();
        let mut writes = changes
            .map(|(row, value)| RowWrite { row, value })
            .collect();
        // A step of building the link index may have been stored since the erasure.
        update_link_index(rows, &mut writes)?;
        Ok(writes)
    }

    /// See [`SiteState::checkpoint_and_unload`].
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn checkpoint_and_unload(
        &mut self,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, StateError> {
        if self.unwritten.is_empty() {
            self.state.checkpoint_and_unload(rows)
        } else {
            self.checkpoint(rows)
        }
    }

    /// See [`SiteState::load_hot_state`].
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or decoded. The state must then be discarded.
    pub fn load_hot_state(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        self.state.load_hot_state(rows)
    }

    /// See [`SiteState::merge_late_orders`].
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read. The state must then be discarded.
    pub fn merge_late_orders(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        self.with_rows(rows, |generation, rows| {
            generation.state.merge_late_orders(rows)
        })
    }

    /// See [`SiteState::state_hash`].
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], StateError> {
        self.state
            .state_hash(&RowChanges::new(rows, self.unwritten.clone()))
    }

    /// See [`SiteState::content_hashes`].
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn content_hashes(&self, rows: &dyn RowReader) -> Result<ContentHashes, StateError> {
        self.state
            .content_hashes(&RowChanges::new(rows, self.unwritten.clone()))
    }
}

/// Returns the rules with the exclusions of the state's erasures added.
fn with_erasures(
    rules: Option<&Arc<CompiledRules>>,
    state: &SiteState,
) -> Option<Arc<CompiledRules>> {
    with_exclusions(rules, state.erasures().exclusions())
}

fn with_exclusions<'a>(
    rules: Option<&Arc<CompiledRules>>,
    exclusions: impl IntoIterator<Item = &'a Exclusion>,
) -> Option<Arc<CompiledRules>> {
    let mut rules = rules.cloned();
    for exclusion in exclusions {
        Arc::make_mut(rules.get_or_insert_default())
            .subjects
            .add(exclusion);
    }
    rules
}
