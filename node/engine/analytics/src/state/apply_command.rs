//! The application of a site's commands, such as a change of its settings.

use std::sync::Arc;

use ringtail_proto::{
    LogIndex, RowReader, UnixMillis,
    stored::{self, SiteCommand},
};

use super::{error::StateError, site_state::SiteState};
use crate::{AppliedSettings, zone::MINUTE_MS};

impl SiteState {
    /// Applies a change of the site's settings, the end of an import, an expiry or a change of imported totals.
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
        self.load_hot_state(rows)?;
        self.begin(index, leader_time);
        match &command.change {
            Some(stored::site_command::Change::Settings(settings)) => {
                self.change_settings(settings, rows)
            }
            Some(stored::site_command::Change::ImportFinished(source)) => {
                Arc::make_mut(&mut self.imports).finish(source);
                self.is_checkpoint_requested = true;
                Ok(())
            }
            Some(stored::site_command::Change::Expiry(expiry)) => self.expire(expiry, rows),
            Some(stored::site_command::Change::ImportedTotals(totals)) => {
                self.is_checkpoint_requested = true;
                self.ledger_mut().imported.add(totals, rows)
            }
            Some(stored::site_command::Change::RemoveTotals(import)) => {
                self.is_checkpoint_requested = true;
                self.ledger_mut().imported.remove(*import, rows)
            }
            // An erasure changes the rules, so the `GenerationState` applies it.
            Some(
                stored::site_command::Change::Erasure(_)
                | stored::site_command::Change::StoreExclusions(_),
            )
            | None => Ok(()),
        }
    }

    fn change_settings(
        &mut self,
        command: &stored::SiteSettings,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if command.revision < self.settings.revision {
            return Ok(());
        }
        let mut settings = AppliedSettings::from_command(command);
        if command.keeps_property_slots {
            settings.keep_property_slots(&self.settings.property_keys);
        }
        let has_events = self.first_hour.is_some();
        let soon = UnixMillis(self.leader_time.0.saturating_add(2 * MINUTE_MS));
        if has_events && !settings.zone.agrees_until(&self.settings.zone, soon) {
            settings.zone = self.settings.zone.clone();
        }
        if has_events {
            // Keep the key with which existing events were hashed. A new key would count every visitor twice.
            settings.sketch_key = self.settings.sketch_key;
        }
        let is_timeout_changed = settings.visit_timeout_ms != self.settings.visit_timeout_ms;
        if is_timeout_changed {
            // On every replica, an event must join visits under the timeout that was in effect when it was accepted.
            self.merge_late(rows)?;
        }
        let is_longer = settings.visit_timeout_ms > self.settings.visit_timeout_ms;
        self.timeout_ms_max = self.timeout_ms_max.max(self.settings.visit_timeout_ms);
        self.ever_kept_source |= settings.keeps_source;
        self.settings = Arc::new(settings);
        if is_longer {
            self.load_reachable_runs(rows)?;
        }
        Ok(())
    }
}
