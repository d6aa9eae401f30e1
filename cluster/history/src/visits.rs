//! Export of visits to the archive, hour by hour.
//!
//! An hour is written once it has left the site's hot window. Late events can change it for three more days, and an
//! import can change it for as long as it runs. Rewriting the hour on every change would cost more than archiving the
//! events, so changed hours are rewritten with the first visits of the next day.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use ringtail_archive::{ArchiveBuilder, BuiltObject, TableKind, VisitRow};
use ringtail_partition::{PendingVisits, SiteHour};
use ringtail_proto::{GroupId, HourStart, LogIndex, UnixMillis, VisitPart};

use crate::{
    Archiver, HistoryError, archiver::ArchiveRound, group_state::GroupArchiverState,
    own_thread::spawn_on_own_thread, proposal::ProposedChange,
};

/// The maximum age of an hour that counts as recent.
const RECENT_MS_MAX: i64 = 6 * 3_600_000;

/// The archiver's state for exporting a group's visits.
#[derive(Default)]
pub(crate) struct VisitsExportState {
    /// Whether entries were archived since the last check for visits.
    pub(crate) is_due: bool,
    /// The day of the last full export.
    last_full_export_day: Option<i64>,
    /// The hours that were written, each with the last entry that had changed it.
    written: BTreeMap<SiteHour, LogIndex>,
}

impl Archiver {
    /// Writes the visits of recent hours, and once a day those of all changed hours. With `force`, all changed hours
    /// are written immediately.
    pub(crate) async fn export_visits(
        &self,
        group: GroupId,
        term: u64,
        force: bool,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        if self.options.visit_rows_max == 0 {
            return Ok(());
        }
        self.drop_lost_visits(group, term, group_state).await?;
        if !(group_state.visits.is_due || force) {
            return Ok(());
        }
        let Some(pending) = self.partitions.pending_visits(group).await? else {
            return Ok(());
        };
        let archived = self.partitions.archive_manifest(group)?.visits;
        let is_first = archived.is_none();
        if is_first {
            // Changed hours are only tracked from the first export on, so all hours must come from the same snapshot.
            group_state.visits.written.clear();
        }
        let is_full_export =
            force || is_first || group_state.visits.is_new_day(pending.leader_time);
        let selected = group_state.visits.hours_to_write(
            &pending.changed,
            pending.leader_time,
            is_full_export,
        );
        let mut left = selected.as_slice();
        // Each object gets its own index. Every change is a log entry, so later rounds start at a higher index.
        for index in (pending.applied.0..).map(LogIndex) {
            let (rows, hours) = self.visit_rows(group, &pending, left, index).await?;
            let (written, remainder) = left.split_at(hours);
            left = remainder;
            let is_done = is_full_export && left.is_empty();
            let through =
                (is_done && archived < Some(pending.through)).then_some(pending.through.0);
            let count = rows.len();
            if (!rows.is_empty() || through.is_some())
                && !self
                    .write_visits(group, term, &pending, rows, through)
                    .await?
            {
                return Ok(());
            }
            round.visits += count;
            group_state
                .visits
                .mark_written(written, pending.leader_time, is_done);
            if left.is_empty() || !(force || is_first) {
                break;
            }
        }
        // The next round continues with the remaining hours.
        group_state.visits.is_due = !left.is_empty();
        Ok(())
    }

    /// Writes one visits object. Returns false if the change had no effect.
    async fn write_visits(
        &self,
        group: GroupId,
        term: u64,
        pending: &PendingVisits,
        rows: Vec<VisitRow>,
        through: Option<u64>,
    ) -> Result<bool, HistoryError> {
        let count = rows.len();
        let change = ProposedChange {
            built: self.visits_object(group, pending, rows).await?,
            visits_index: through,
            ..ProposedChange::default()
        };
        let bytes: u64 = change.built.iter().map(|built| built.object.bytes).sum();
        let took_effect = self.commit_change(group, term, change).await?;
        if took_effect {
            metrics::counter!("ringtail_archive_visit_rows_total").increment(count as u64);
            metrics::counter!("ringtail_archive_visit_bytes_total").increment(bytes);
        }
        tracing::info!(%group, rows = count, bytes, took_effect, "archive: wrote visits");
        Ok(took_effect)
    }

    /// Drops visit objects that no node has any more and schedules a full export, because the hours in a lost object
    /// are unknown.
    async fn drop_lost_visits(
        &self,
        group: GroupId,
        term: u64,
        group_state: &mut GroupArchiverState,
    ) -> Result<(), HistoryError> {
        let lost_after = Duration::from_millis(self.options.lost_visits_ms_max);
        let missing = self.partitions.missing_objects(group)?.into_iter();
        let lost = missing.filter(|object| {
            let since = group_state.irreproducible.get(&object.path);
            let has_no_copy = self
                .fetches
                .lock()
                .get(&group)
                .is_some_and(|it| it.has_no_copy(object));
            let is_lost = has_no_copy || since.is_some_and(|since| since.elapsed() >= lost_after);
            is_lost && TableKind::from_stored(object.table) == Some(TableKind::Visits)
        });
        let lost: Vec<Bytes> = lost.map(|object| object.path).collect();
        if lost.is_empty() {
            return Ok(());
        }
        tracing::warn!(%group, objects = lost.len(), "archive: visits were lost and will be written again");
        let change = ProposedChange {
            removed: lost,
            visits_index: Some(0),
            ..ProposedChange::default()
        };
        self.commit_change(group, term, change).await?;
        group_state.visits.is_due = true;
        Ok(())
    }

    /// Reads the visits of as many leading hours as fit into one object. Returns the rows and the number of hours.
    async fn visit_rows(
        &self,
        group: GroupId,
        pending: &PendingVisits,
        selected: &[(SiteHour, LogIndex)],
        index: LogIndex,
    ) -> Result<(Vec<VisitRow>, usize), HistoryError> {
        let (mut rows, mut hours) = (Vec::new(), 0);
        for (hour, _) in selected {
            if rows.len() >= self.options.visit_rows_max {
                break;
            }
            let parts = self.partitions.visits_of(group, pending, *hour).await?;
            rows.extend(rows_of(*hour, index, parts));
            hours += 1;
        }
        Ok((rows, hours))
    }

    async fn visits_object(
        &self,
        group: GroupId,
        pending: &PendingVisits,
        rows: Vec<VisitRow>,
    ) -> Result<Vec<BuiltObject>, HistoryError> {
        let leader_time = pending.leader_time;
        let built = spawn_on_own_thread(move || {
            let mut builder = ArchiveBuilder::new(group).with_day(leader_time);
            rows.into_iter().for_each(|row| builder.visit(row));
            builder.finish()
        });
        Ok(built.await.map_err(|_| HistoryError::Stopping)??)
    }
}

/// Returns the rows for an hour. An hour without visits gets a single marker row.
fn rows_of(
    (site, hour): SiteHour,
    index: LogIndex,
    parts: Vec<VisitPart>,
) -> impl Iterator<Item = VisitRow> {
    let none = parts.is_empty().then_some(None);
    let parts = parts.into_iter().map(Some).chain(none);
    parts.map(move |part| VisitRow {
        site: site.site,
        generation: site.generation,
        hour,
        index,
        part,
    })
}

const fn is_recent(hour: HourStart, now: UnixMillis) -> bool {
    now.0.saturating_sub(hour.0) <= RECENT_MS_MAX
}

impl VisitsExportState {
    fn is_new_day(&self, now: UnixMillis) -> bool {
        self.last_full_export_day != Some(now.utc_day())
    }

    /// Returns the hours to write: all changed hours for a full export, and otherwise only new recent ones.
    fn hours_to_write(
        &self,
        changed: &BTreeMap<SiteHour, LogIndex>,
        now: UnixMillis,
        is_full_export: bool,
    ) -> Vec<(SiteHour, LogIndex)> {
        let changed = changed.iter().map(|(hour, last)| (*hour, *last));
        let selected = changed.filter(|(hour, last)| match self.written.get(hour) {
            Some(written) => is_full_export && written < last,
            None => is_full_export || is_recent(hour.1, now),
        });
        selected.collect()
    }

    fn mark_written(
        &mut self,
        written: &[(SiteHour, LogIndex)],
        now: UnixMillis,
        is_full_export: bool,
    ) {
        self.written.extend(written.iter().copied());
        if is_full_export {
            self.last_full_export_day = Some(now.utc_day());
            // The manifest's visits index covers all other hours.
            self.written.retain(|(_, hour), _| is_recent(*hour, now));
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{SiteGeneration, SiteId};

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn hour_is_written_when_recent_and_daily_when_changed() {
        let site = SiteGeneration::first(SiteId(1));
        let mut state = VisitsExportState::default();
        // Runs one export at hour `now`. `changed` lists hours with the last entry that changed them.
        let mut export = |now: i64, is_full_export: bool, changed: &[(i64, u64)]| -> Vec<i64> {
            let now = UnixMillis(now * HOUR_MS);
            let changed = changed.iter().map(|(hour, last)| {
                let hour = (site, HourStart(hour * HOUR_MS));
                (hour, LogIndex(*last))
            });
            let selected = state.hours_to_write(&changed.collect(), now, is_full_export);
            let hours = selected.iter().map(|((_, hour), _)| hour.0 / HOUR_MS);
            let hours = hours.collect();
            state.mark_written(&selected, now, is_full_export);
            hours
        };
        assert_eq!(
            export(12, false, &[(2, 5), (10, 5)]),
            [10],
            "hour 2 is not recent"
        );
        assert_eq!(export(13, false, &[(2, 5), (10, 8), (11, 8)]), [11]);
        assert_eq!(
            export(24, true, &[(2, 5), (10, 8), (11, 8), (22, 9)]),
            [2, 10, 22]
        );
        assert_eq!(export(25, false, &[(22, 10), (23, 10)]), [23]);
        assert_eq!(export(26, true, &[(22, 10), (23, 10)]), [22]);
    }
}
