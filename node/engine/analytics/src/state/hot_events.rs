//! The addition of an accepted event to the hot state: to its visit, its minute and the realtime view.

use std::sync::Arc;

use ringtail_proto::{HourStart, UnixMillis};

use super::{hot_runs::AddOutcome, recent::RecentMinutes, site_state::SiteState};
use crate::{
    cell::Uniques,
    rows::minute::minute_number,
    visit::{applied_event::AppliedEvent, attendance::Attendance, event_kind::EventKind},
};

impl SiteState {
    /// Adds an accepted event to the hot state.
    pub(super) fn accept(&mut self, event: AppliedEvent) {
        let settings = self.settings.clone();
        let zone = &settings.zone;
        let hour = zone.hour_of(UnixMillis(event.time_ms));
        if event.kind != EventKind::Engagement
            && event.attendance == Attendance::Present
            && RecentMinutes::is_recent(event.time_ms, self.leader_time)
        {
            let hash = self.visitor_hash(event.visitor);
            self.recent.add(&event, hash, self.leader_time);
        }
        let hot_from = self.hot_from.unwrap_or_else(|| self.hot_window_start());
        self.hot_from = Some(hot_from);
        if event.begins_ms >= hour.0 {
            self.add(hour, event, hot_from)
        } else {
            // A sample of the Web Vitals must count once.
            let details = self
                .interner
                .change_details(event.details, |details| details.values.clear());
            for (hour, hour_event) in event.split_by_hour(zone, details) {
                self.add(hour, hour_event, hot_from);
            }
        }
    }

    /// Adds an event within one hour to the visits, either now or when late events are merged.
    fn add(&mut self, hour: HourStart, event: AppliedEvent, hot_from: HourStart) {
        self.first_hour = Some(self.first_hour.map_or(hour, |first| first.min(hour)));
        let outcome = if hour < hot_from {
            AddOutcome::NeedsStore
        } else {
            self.add_to_runs(hour, &event, false)
        };
        match outcome {
            AddOutcome::NeedsStore => {
                self.incomplete_since.get_or_insert(self.index);
                self.late.push(event);
            }
            AddOutcome::InRun { .. } => {
                if event.keeps_source && self.runs.opens_visit(&event) {
                    // Reports show its source once a checkpoint has looked it up.
                    self.incomplete_since.get_or_insert(self.index);
                }
                self.count(hour, &event, false);
            }
        }
    }

    /// Adds an event to the runs and marks the stored hours that it changed as stale.
    pub(super) fn add_to_runs(
        &mut self,
        hour: HourStart,
        event: &AppliedEvent,
        is_store_loaded: bool,
    ) -> AddOutcome {
        let hot_from = self.hot_from.unwrap_or(HourStart(i64::MIN));
        let timeout_ms = self.settings.visit_timeout_ms;
        let values = self.interner.values();
        let outcome = self
            .runs
            .add(hour, event, timeout_ms, hot_from, is_store_loaded, values);
        if let AddOutcome::InRun { stale } = &outcome {
            if !stale.is_empty() {
                // Reports read those hours from rows that do not include this event yet.
                self.incomplete_since.get_or_insert(self.index);
            }
            self.stale.extend(stale.iter().copied());
        }
        outcome
    }

    /// Counts an event in the minutes of its hour, and its values against the caps.
    pub(super) fn count(&mut self, hour: HourStart, event: &AppliedEvent, is_late: bool) {
        if event.is_join {
            return;
        }
        let hash = self.visitor_hash(event.visitor);
        let sums = self.hours.entry(hour).or_default();
        self.hot_events += 1;
        if event.kind != EventKind::Engagement {
            let is_pageview = event.kind == EventKind::Pageview;
            Arc::make_mut(&mut sums.minutes)
                .get_or_insert(minute_number(hour, event.time_ms))
                .add(
                    (event.attendance == Attendance::Present).then_some(hash),
                    is_pageview,
                );
        }
        if is_late {
            return;
        }
        sums.caps.record_event(event, self.interner.values());
        if sums.caps.tables_over_cap(self.value_limit).next().is_some() {
            self.fold_rarest_values(hour);
        }
    }

    pub(super) fn visitor_hash(&self, visitor: u64) -> u64 {
        Uniques::hash(visitor.into(), self.settings.sketch_key)
    }
}
