//! A backup as those see it who wait for it.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use ringtail_api_model::{BackupDocument, BackupPhase, GroupBackupDocument};
use ringtail_archive::{BackupManifest, GroupBackup};
use ringtail_backup::UploadTotals;
use ringtail_proto::{GroupId, UnixMillis};

use crate::{error::ApiError, wire::api_time};

/// A backup that is being made, or is over.
pub(crate) struct Running {
    /// What it is called once it is one.
    pub(super) name: String,
    pub(super) began: UnixMillis,
    /// Where it goes.
    to: String,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// All groups, once they are known.
    wanted: usize,
    groups: BTreeMap<GroupId, Group>,
    outcome: Option<Result<UnixMillis, ApiError>>,
}

/// How far a group is.
#[derive(Clone, Default)]
struct Group {
    written: UploadTotals,
    backup: Option<GroupBackup>,
}

impl Running {
    pub(super) fn new(began: UnixMillis, to: String) -> Self {
        let mut random = [0; 4];
        // Two that begin within a second have two names; of one that has no randomness the time is enough.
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

    pub(super) fn is_over(&self) -> bool {
        self.state.lock().outcome.is_some()
    }

    pub(super) fn expect_groups(&self, wanted: usize) {
        self.state.lock().wanted = wanted;
    }

    pub(super) fn note_written(&self, group: GroupId, written: UploadTotals) {
        let mut state = self.state.lock();
        state.groups.entry(group).or_default().written = written;
    }

    pub(super) fn note_done(&self, backup: &GroupBackup) {
        let mut state = self.state.lock();
        let group = state.groups.entry(GroupId(backup.group)).or_default();
        group.backup = Some(backup.clone());
    }

    pub(super) fn end(&self, outcome: Result<&BackupManifest, ApiError>) {
        let finished = outcome.map(|catalogue| UnixMillis(catalogue.finished_ms));
        self.state.lock().outcome = Some(finished);
    }

    /// For operators.
    pub(super) fn document(&self) -> BackupDocument {
        let state = self.state.lock();
        let sum = |of: fn(&UploadTotals) -> u64| -> u64 {
            state.groups.values().map(|group| of(&group.written)).sum()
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
            began: api_time(self.began),
            finished: finished.copied().map(api_time),
            groups_wanted: state.wanted,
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
    fn names_tell_the_time_and_differ() {
        let new = || Running::new(UnixMillis(1_797_606_969_123), String::new()).name;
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
