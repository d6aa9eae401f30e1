//! Visits are told to the archive, hour by hour.
//!
//! An hour is written when it has left a site's hot window. Late events change it again for three days, and a history that is
//! imported for as long as that takes: to write it each time would cost more than the events do. So what changed since goes
//! with the first visits of the next day.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use ringtail_archive::{BuiltObject, ArchiveBuilder, TableKind, VisitRow};
use ringtail_partition::{SiteHour, PendingVisits};
use ringtail_proto::{GroupId, HourStart, LogIndex, UnixMillis, VisitPart};
use ringtail_runtime::spawn_blocking;

use crate::{Archivist, HistoryError, archivist::ArchiveRound, sealing::Change, work::GroupWork};

/// An hour that began longer ago is no news.
const NEWS_MS_MAX: i64 = 6 * 3_600_000;

/// What an archivist remembers of a group's visits.
#[derive(Default)]
pub(crate) struct VisitsWork {
    /// Something was sealed since they were looked at.
    pub(crate) is_due: bool,
    /// The day on which everything was written the last time.
    whole: Option<i64>,
    /// The hours that were written, and the last entry that had changed them.
    written: BTreeMap<SiteHour, LogIndex>,
}

impl Archivist {
    /// Writes visits of hours that are new, and once a day those of all hours that changed; with `now`, at once.
    pub(crate) async fn visits_due(
        &self,
        group: GroupId,
        term: u64,
        now: bool,
        work: &mut GroupWork,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        if self.options.visit_rows_max == 0 {
            return Ok(());
        }
        self.give_up_lost(group, term, work).await?;
        if !(work.visits.is_due || now) {
            return Ok(());
        }
        let Some(turn) = self.partitions.pending_visits(group).await? else {
            return Ok(());
        };
        let archived = self.partitions.archive_manifest(group)?.visits;
        let is_first = archived.is_none();
        if is_first {
            // Which hours change meanwhile is known only since this turn: all of them are of one moment.
            work.visits.written.clear();
        }
        let is_whole = now || is_first || work.visits.is_new_day(turn.leader_time);
        let wanted = work.visits.wanted(&turn.changed, turn.leader_time, is_whole);
        let mut left = wanted.as_slice();
        // Each object has an index of its own. Every change is an entry, so later turns have higher ones.
        for index in (turn.applied.0..).map(LogIndex) {
            let (rows, hours) = self.visit_rows(group, &turn, left, index).await?;
            let (written, rest) = left.split_at(hours);
            left = rest;
            let is_done = is_whole && left.is_empty();
            let through = (is_done && archived < Some(turn.through)).then_some(turn.through.0);
            let count = rows.len();
            if (!rows.is_empty() || through.is_some())
                && !self.write_visits(group, term, &turn, rows, through).await?
            {
                return Ok(());
            }
            round.visits += count;
            work.visits.note(written, turn.leader_time, is_done);
            if left.is_empty() || !(now || is_first) {
                break;
            }
        }
        // The next round goes on with what is left.
        work.visits.is_due = !left.is_empty();
        Ok(())
    }

    /// False when the change is void.
    async fn write_visits(
        &self,
        group: GroupId,
        term: u64,
        turn: &PendingVisits,
        rows: Vec<VisitRow>,
        through: Option<u64>,
    ) -> Result<bool, HistoryError> {
        let count = rows.len();
        let change = Change {
            built: self.visits_object(group, turn, rows).await?,
            visits_index: through,
            ..Change::default()
        };
        let bytes: u64 = change.built.iter().map(|built| built.object.bytes).sum();
        let holds = self.change(group, term, change).await?;
        if holds {
            metrics::counter!("ringtail_archive_visit_rows_total").increment(count as u64);
            metrics::counter!("ringtail_archive_visit_bytes_total").increment(bytes);
        }
        tracing::info!(%group, rows = count, bytes, holds, "archive: visits are written");
        Ok(holds)
    }

    /// Visits that nobody has any more are written again, all of them: which hours a lost object had is not known.
    async fn give_up_lost(
        &self,
        group: GroupId,
        term: u64,
        work: &mut GroupWork,
    ) -> Result<(), HistoryError> {
        let patience = Duration::from_millis(self.options.lost_visits_ms_max);
        let missing = self.partitions.missing_objects(group)?.into_iter();
        let lost = missing.filter(|object| {
            let since = work.unlike.get(&object.path);
            let is_lost = since.is_some_and(|since| since.elapsed() >= patience);
            is_lost && TableKind::from_stored(object.table) == Some(TableKind::Visits)
        });
        let lost: Vec<Bytes> = lost.map(|object| object.path).collect();
        if lost.is_empty() {
            return Ok(());
        }
        tracing::warn!(%group, objects = lost.len(), "archive: visits were lost and are written again");
        let change = Change {
            removed: lost,
            visits_index: Some(0),
            ..Change::default()
        };
        self.change(group, term, change).await?;
        work.visits.is_due = true;
        Ok(())
    }

    /// The visits of the first of some hours, as many as fit into an object, and how many hours these are.
    async fn visit_rows(
        &self,
        group: GroupId,
        turn: &PendingVisits,
        wanted: &[(SiteHour, LogIndex)],
        index: LogIndex,
    ) -> Result<(Vec<VisitRow>, usize), HistoryError> {
        let (mut rows, mut hours) = (Vec::new(), 0);
        for (hour, _) in wanted {
            if rows.len() >= self.options.visit_rows_max {
                break;
            }
            let parts = self.partitions.visits_of(group, turn, *hour).await?;
            rows.extend(rows_of(*hour, index, parts));
            hours += 1;
        }
        Ok((rows, hours))
    }

    async fn visits_object(
        &self,
        group: GroupId,
        turn: &PendingVisits,
        rows: Vec<VisitRow>,
    ) -> Result<Vec<BuiltObject>, HistoryError> {
        let stamp = turn.leader_time;
        let built = spawn_blocking(move || {
            let mut builder = ArchiveBuilder::new(group).with_day(stamp);
            rows.into_iter().for_each(|row| builder.visit(row));
            builder.finish()
        });
        Ok(built.await.map_err(|_| HistoryError::Stopping)??)
    }
}

/// One row says that the hour has no visit.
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

const fn is_news(hour: HourStart, now: UnixMillis) -> bool {
    now.0.saturating_sub(hour.0) <= NEWS_MS_MAX
}

impl VisitsWork {
    fn is_new_day(&self, now: UnixMillis) -> bool {
        self.whole != Some(now.utc_day())
    }

    /// The hours that are to be written; only news unless it is time for all that changed.
    fn wanted(
        &self,
        changed: &BTreeMap<SiteHour, LogIndex>,
        now: UnixMillis,
        is_whole: bool,
    ) -> Vec<(SiteHour, LogIndex)> {
        let changed = changed.iter().map(|(hour, last)| (*hour, *last));
        let wanted = changed.filter(|(hour, last)| match self.written.get(hour) {
            Some(written) => is_whole && written < last,
            None => is_whole || is_news(hour.1, now),
        });
        wanted.collect()
    }

    fn note(&mut self, written: &[(SiteHour, LogIndex)], now: UnixMillis, is_whole: bool) {
        self.written.extend(written.iter().copied());
        if is_whole {
            self.whole = Some(now.utc_day());
            // The manifest tells of all others.
            self.written.retain(|(_, hour), _| is_news(*hour, now));
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{SiteGeneration, SiteId};

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn an_hour_is_written_when_it_is_new_and_once_a_day_when_it_changed() {
        let site = SiteGeneration::first(SiteId(1));
        let mut work = VisitsWork::default();
        // Hours with the last entry that changed them, at an hour of time.
        let mut turn = |now: i64, is_whole: bool, changed: &[(i64, u64)]| -> Vec<i64> {
            let now = UnixMillis(now * HOUR_MS);
            let changed = changed.iter().map(|(hour, last)| {
                let hour = (site, HourStart(hour * HOUR_MS));
                (hour, LogIndex(*last))
            });
            let wanted = work.wanted(&changed.collect(), now, is_whole);
            let hours = wanted.iter().map(|((_, hour), _)| hour.0 / HOUR_MS);
            let hours = hours.collect();
            work.note(&wanted, now, is_whole);
            hours
        };
        assert_eq!(
            turn(12, false, &[(2, 5), (10, 5)]),
            [10],
            "the other is old"
        );
        assert_eq!(turn(13, false, &[(2, 5), (10, 8), (11, 8)]), [11]);
        assert_eq!(
            turn(24, true, &[(2, 5), (10, 8), (11, 8), (22, 9)]),
            [2, 10, 22]
        );
        assert_eq!(turn(25, false, &[(22, 10), (23, 10)]), [23]);
        assert_eq!(turn(26, true, &[(22, 10), (23, 10)]), [22]);
    }
}
