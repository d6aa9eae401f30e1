//! A site's state under the rules of its generation.

use std::sync::Arc;

use ringtail_proto::{
    LogIndex, RowReader, RowWrite, SiteId, UnixMillis, Verdict,
    stored::{EventBatch, SiteCommand, SiteEvents, site_command::Change},
};

use super::CompiledRules;
use crate::{SiteState, StateError};

/// A site's state together with the rules of its generation. Every change to the state passes through the rules.
///
/// Without rules, it behaves like the plain state.
#[derive(Clone, Debug)]
pub struct GenerationState {
    rules: Option<Arc<CompiledRules>>,
    state: SiteState,
}

impl GenerationState {
    /// Creates the state of a new site.
    #[must_use]
    pub fn new(site: SiteId, rules: Option<Arc<CompiledRules>>) -> Self {
        let state = match &rules {
            None => SiteState::new(site),
            Some(rules) => SiteState::with_settings(site, rules.initial_settings()),
        };
        Self::from_state(rules, state)
    }

    fn from_state(rules: Option<Arc<CompiledRules>>, mut state: SiteState) -> Self {
        state.flags = rules.as_ref().map_or(0, |rules| rules.flags());
        Self { rules, state }
    }

    /// Loads the state from a generation's rows. Without rows, the site is new. `rules` must be the rules under which
    /// the rows were written.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or decoded.
    pub fn load(
        site: SiteId,
        rules: Option<Arc<CompiledRules>>,
        rows: &dyn RowReader,
    ) -> Result<Self, StateError> {
        let state = SiteState::load(site, rows)?;
        match state.index() == LogIndex(0) {
            true => Ok(Self::new(site, rules)),
            false => Ok(Self::from_state(rules, state)),
        }
    }

    /// Returns the generation's rules.
    #[must_use]
    pub const fn rules(&self) -> Option<&Arc<CompiledRules>> {
        self.rules.as_ref()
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
        let Some(rules) = &self.rules else {
            return self
                .state
                .apply_events(index, leader_time, batch, events, rows);
        };
        // Events without their own time get the leader timestamp that the state will use for them.
        let leader_time = leader_time.max(self.state.leader_time());
        let rewritten = rules.rewrite_events(leader_time, batch, events);
        let verdicts = self
            .state
            .apply_rewritten(index, leader_time, &rewritten, rows)?;
        Ok(rewritten.verdicts(verdicts))
    }

    /// Applies a change of the site's settings, the end of an import or an expiry.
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
        let (Some(rules), Some(Change::Settings(settings))) = (&self.rules, &command.change) else {
            return self.state.apply_command(index, leader_time, command, rows);
        };
        let rewritten = SiteCommand {
            site: command.site,
            change: Some(Change::Settings(rules.rewrite_settings(settings))),
        };
        self.state
            .apply_command(index, leader_time, &rewritten, rows)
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
        self.state.checkpoint(rows)
    }
}
