//! Sites whose archive was truncated by a retention that kept their visits, and therefore saved no totals.
//!
//! Such a site cannot be rebuilt until the days that the archive lacks have expired. The manifest does not reliably
//! record which days those are, so they are found by comparing the archive with the store.

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc, time::Duration};

use ringtail_analytics::{HOUR_MS, SiteView};
use ringtail_history::{EventPosition, EventStream, Removal, StreamItem, StreamSource};
use ringtail_metadata::Site;
use ringtail_partition::ViewAt;
use ringtail_proto::{
    EventFlags, GroupId, HourStart, RowReader, SiteId, SiteRow, UnixMillis,
    stored::{ArchiveChange, CarriedRemoval},
};
use ringtail_runtime::spawn_background;
use tokio::{sync::Semaphore, time::Instant};

use super::RetentionJob;
use crate::error::ApiError;

/// How long to wait for the event stream before checking whether it has reached the end.
const STREAM_POLL_TIMEOUT: Duration = Duration::from_secs(1);

impl RetentionJob {
    /// Removes the record of a site's truncation if the archive has events for every day that still has visits.
    pub(super) async fn end_truncation(&self, site: &Site) -> Result<(), ApiError> {
        let group = self.partitions.slots().group_of(site.id);
        let progress = self.partitions.archive_manifest(group)?.removal_progress;
        let state = self.partitions.archive_state(group)?;
        let truncation = progress.get(&(site.id, Removal::RETENTION));
        // After a restore from the mirror, the archive also lacks the site's settings and earlier totals.
        let has_start = state
            .start
            .is_some_and(|start| start.after.0 == 0 || start.leader_time < site.created);
        let (Some(truncation), Some(term), true) = (truncation, state.leading_term, has_start)
        else {
            return Ok(());
        };
        let at = self.serving_view(site.id).await?;
        let end = EventPosition::end_of(at.index);
        let hours = spawn_background(move || hours_with_visits(&at));
        let hours = hours.await.map_err(ApiError::internal)??;
        let days = self.days_with_events(group, site.id, end).await?;
        if !hours.iter().all(|hour| has_events(*hour, &days)) {
            return Ok(());
        }
        let change = ArchiveChange {
            term,
            carried: vec![CarriedRemoval {
                is_over: true,
                ..*truncation
            }],
            ..ArchiveChange::default()
        };
        if self.partitions.change_archive(group, change).await? {
            tracing::info!(site = %site.id, "retention: the site can be rebuilt again");
        }
        Ok(())
    }

    /// Returns the UTC days on which the archive or the log has events of a site.
    async fn days_with_events(
        &self,
        group: GroupId,
        site: SiteId,
        end: EventPosition,
    ) -> Result<BTreeSet<i64>, ApiError> {
        let source = StreamSource {
            partitions: Arc::clone(&self.partitions),
            archive: self.archive_service.archive(),
            permits: Arc::new(Semaphore::new(1)),
        };
        let mut stream = EventStream::new(source, group, Some(site), EventPosition::default());
        let mut days = BTreeSet::new();
        while stream.position() < end {
            let item = stream.next(Instant::now() + STREAM_POLL_TIMEOUT).await;
            let StreamItem::Slice(slice) = item.map_err(ApiError::internal)? else {
                continue;
            };
            let events = slice.events().into_iter().flat_map(|events| &events.events);
            for event in events.filter(|event| !EventFlags(event.flags).is_summary()) {
                let time = match event.time_ms {
                    0 => slice.entry.leader_time,
                    time_ms => UnixMillis(time_ms),
                };
                days.insert(time.utc_day());
            }
        }
        Ok(days)
    }
}

/// Returns the stored hours whose visits are not deleted.
fn hours_with_visits(at: &ViewAt<SiteView>) -> Result<Vec<HourStart>, ApiError> {
    let first = SiteRow::HourRollup(HourStart(at.view.expiry().deleted_before().0));
    let last = SiteRow::HourRollup(HourStart(i64::MAX));
    let mut hours = Vec::new();
    let read = at.reader.keys(first, last, &mut |row| {
        if let SiteRow::HourRollup(hour) = row {
            hours.push(hour);
        }
        ControlFlow::Continue(())
    });
    read.map(|()| hours).map_err(ApiError::internal)
}

/// Returns true if a day that the hour overlaps has events. A truncation removes whole UTC days.
fn has_events(hour: HourStart, days: &BTreeSet<i64>) -> bool {
    let ends = [hour.0, hour.0 + HOUR_MS - 1];
    ends.iter()
        .any(|end| days.contains(&UnixMillis(*end).utc_day()))
}
