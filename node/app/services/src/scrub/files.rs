//! The checks that read this node's own files. Each returns a description of the faults that it finds.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_checkpoint::StoreError;
use ringtail_metadata::METADATA_GROUP;
use ringtail_partition::PartitionError;
use ringtail_proto::{ErrorKind, GroupId, HourStart, SiteGeneration};
use ringtail_runtime::{spawn_background, spawn_blocking};

use super::{ScrubService, Throttle};

/// The bytes of rows that are read in one step.
const STEP_BYTES: u64 = 1 << 20;
/// The most findings of one check.
pub(super) const FINDINGS_MAX: usize = 100;

impl ScrubService {
    pub(super) async fn check_log(&self, throttle: &mut Throttle) -> Vec<String> {
        let mut findings = Vec::new();
        for id in self.deps.raft.log().segment_ids() {
            let log = Arc::clone(self.deps.raft.log());
            let step = spawn_background(move || log.check_segment(id));
            // The task is only cancelled when the node stops.
            if let Ok(Err(error)) = throttle.run(step).await {
                findings.push(error.to_string());
            }
        }
        findings.truncate(FINDINGS_MAX);
        findings
    }

    pub(super) async fn check_group(
        &self,
        group: GroupId,
        reads_archive: bool,
        throttle: &mut Throttle,
    ) -> Vec<String> {
        let mut findings = match self.read_rows(group, throttle).await {
            Ok(()) => self.check_rollups(group, throttle).await,
            Err(error) => vec![error.to_string()],
        };
        if group == METADATA_GROUP {
            // Rewriting the copy repairs it, and costs no more than checking it.
            let store = Arc::clone(&self.deps.store);
            if let Ok(Err(error)) = throttle
                .run(spawn_blocking(move || store.rewrite_named_copy()))
                .await
            {
                findings.push(error.to_string());
            }
        }
        if reads_archive {
            findings.extend(self.read_objects(group, throttle).await);
        }
        findings.truncate(FINDINGS_MAX);
        findings
    }

    async fn read_rows(&self, group: GroupId, throttle: &mut Throttle) -> Result<(), StoreError> {
        let mut last: Option<Bytes> = None;
        while group == METADATA_GROUP || self.deps.partitions.group(group).is_ok() {
            let store = Arc::clone(&self.deps.store);
            // Each step takes a new snapshot, because an old one would keep erased rows on disk.
            let step = move || {
                let snapshot = store.group(group)?.snapshot();
                snapshot.rows_after(last.as_deref(), STEP_BYTES)
            };
            let Ok(rows) = throttle.run(spawn_background(step)).await else {
                break;
            };
            last = rows?.pop().map(|(key, _)| key);
            if last.is_none() {
                break;
            }
        }
        Ok(())
    }

    async fn check_rollups(&self, group: GroupId, throttle: &mut Throttle) -> Vec<String> {
        let mut findings = Vec::new();
        for id in self.sites_of(group) {
            for site in self.deps.partitions.active_generations(id) {
                match self.check_rollups_of(site, throttle).await {
                    Ok(0) => {}
                    Ok(rows) => findings.push(format!(
                        "site {id}: replaced {rows} wrong rollups or indexes"
                    )),
                    // The replica is moving or being replaced.
                    Err(error) if error.kind() == ErrorKind::Unavailable => {}
                    Err(error) => findings.push(error.to_string()),
                }
            }
        }
        findings
    }

    /// Returns the number of wrong rows.
    async fn check_rollups_of(
        &self,
        site: SiteGeneration,
        throttle: &mut Throttle,
    ) -> Result<usize, PartitionError> {
        let (partitions, mut from, mut wrong) = (&self.deps.partitions, HourStart(i64::MIN), 0);
        while let Some((rows, next)) = throttle.run(partitions.check_rollups(site, from)).await? {
            (from, wrong) = (next, wrong + rows);
        }
        Ok(wrong)
    }

    async fn read_objects(&self, group: GroupId, throttle: &mut Throttle) -> Vec<String> {
        let (partitions, mut findings) = (&self.deps.partitions, Vec::new());
        let Some(archive) = self.deps.archive.archive() else {
            return Vec::from_iter(self.deps.archive.failure());
        };
        let missing = partitions.missing_objects(group).unwrap_or_default();
        let lost = self.deps.archive.lost_objects(group);
        let has_peers = partitions.group(group).is_ok_and(|raft| {
            let members = raft.members();
            members.voters.len() + members.learners.len() != 1
        });
        for object in partitions.archive_objects(group).unwrap_or_default() {
            // The archiver fetches an absent object, and the status shows if that fails. After a start, the present objects also count
            // as missing until the archiver has found them.
            let may_be_fetched = has_peers && missing.contains(&object) && !lost.contains(&object);
            if may_be_fetched && !matches!(archive.contains(&object).await, Ok(true)) {
                continue;
            }
            if let Err(error) = throttle.run(archive.scrub(&object)).await {
                // The object may have been merged in the meantime.
                let manifest = partitions.archive_manifest(group).unwrap_or_default();
                if manifest.objects.contains_key(&object.path) {
                    findings.push(error.to_string());
                }
            }
        }
        findings
    }
}
