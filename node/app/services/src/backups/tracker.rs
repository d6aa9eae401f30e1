//! Progress tracking for a backup.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use ringtail_api_model::{BackupDocument, BackupPhase, GroupBackupDocument};
use ringtail_archive::{BackupManifest, GroupBackup};
use ringtail_backup::UploadTotals;
use ringtail_proto::{GroupId, UnixMillis};

use crate::{error::ApiError, wire::api_time};

/// The progress of a running or finished backup.
pub(crate) struct BackupTracker {
    /// The name that the backup has once it is complete.
    pub(super) name: String,
    pub(super) began: UnixMillis,
    /// The destination URL.
    to: String,
    state: Mutex<TrackerState>,
}

#[derive(Default)]
struct TrackerState {
    /// The total number of groups, once it is known.
    group_count: usize,
    groups: BTreeMap<GroupId, GroupProgress>,
    warnings: Vec<String>,
    outcome: Option<Result<UnixMillis, ApiError>>,
}

/// The upload progress of a group.
#[derive(Clone, Default)]
struct GroupProgress {
    written: UploadTotals,
    backup: Option<GroupBackup>,
}

impl BackupTracker {
    pub(super) fn new(began: UnixMillis, to: String) -> Self {
        let mut random = [0; 4];
        // The random suffix distinguishes backups that start at the same time. If randomness is unavailable, the time
        // alone is enough.
        let _ = getrandom::fill(&mut random);
        let milliseconds = began.0.rem_euclid(1_000);
        let time = api_time(UnixMillis(began.0 - milliseconds)).to_string();
        let time = time.replace([':', 'Z'], "").replace('T', "-");
        Self {
            name: format!("{time}-{milliseconds:03}-{}", hex::encode(random)),
            began,
            to,
            state: Mutex::default(),
        }
    }

    pub(super) fn with_suffix(self, suffix: &str) -> Self {
        let name = format!("{}{suffix}", self.name);
        Self { name, ..self }
    }

    pub(super) fn warn(&self, warning: String) {
        tracing::warn!(name = self.name, "backup: {warning}");
        self.state.lock().warnings.push(warning);
    }

    pub(super) fn is_finished(&self) -> bool {
        self.state.lock().outcome.is_some()
    }

    pub(super) fn expect_groups(&self, group_count: usize) {
        self.state.lock().group_count = group_count;
    }

    pub(super) fn record_written(&self, group: GroupId, written: UploadTotals) {
        let mut state = self.state.lock();
        state.groups.entry(group).or_default().written = written;
    }

    pub(super) fn record_done(&self, backup: &GroupBackup) {
        let mut state = self.state.lock();
        let group = state.groups.entry(GroupId(backup.group)).or_default();
        group.backup = Some(backup.clone());
    }

    pub(super) fn finish(&self, outcome: Result<&BackupManifest, ApiError>) {
        let finished = outcome.map(|manifest| UnixMillis(manifest.finished_ms));
        self.state.lock().outcome = Some(finished);
    }

    /// Returns the progress as JSON.
    pub(super) fn document(&self) -> BackupDocument {
        let state = self.state.lock();
        let sum = |field: fn(&UploadTotals) -> u64| -> u64 {
            state
                .groups
                .values()
                .map(|group| field(&group.written))
                .sum()
        };
        let done = state
            .groups
            .values()
            .filter_map(|group| group.backup.as_ref());
        let (name, error) = match &state.outcome {
            None => (BackupPhase::Running, None),
            Some(Ok(_)) => (BackupPhase::Finished, None),
            Some(Err(error)) => (BackupPhase::Failed, Some(error.message.clone())),
        };
        let finished = state
            .outcome
            .as_ref()
            .and_then(|outcome| outcome.as_ref().ok());
        BackupDocument {
            name: self.name.clone(),
            to: self.to.clone(),
            state: name,
            error,
            warnings: state.warnings.clone(),
            began: api_time(self.began),
            finished: finished.copied().map(api_time),
            groups_wanted: state.group_count,
            parts: sum(|written| written.parts),
            bytes: sum(|written| written.bytes),
            new_parts: sum(|written| written.new_parts),
            new_bytes: sum(|written| written.new_bytes),
            groups: done.map(group_document).collect(),
        }
    }
}

fn group_document(group: &GroupBackup) -> GroupBackupDocument {
    GroupBackupDocument {
        group: group.group,
        index: group.through.index,
        as_of: api_time(UnixMillis(group.stamp_ms)),
        parts: group.parts,
        bytes: group.bytes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_contain_the_time_and_are_unique() {
        let new = || BackupTracker::new(UnixMillis(1_797_606_969_123), String::new()).name;
        let (one, other) = (new(), new());
        assert!(
            one.starts_with("2026-12-18-") && one.contains("-123-"),
            "{one}"
        );
        assert_ne!(one, other);
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        assert!(one.bytes().all(is_plain), "{one}");
    }
}
