//! Opening of the node's store, and the check that it is intact and matches the log.

use std::sync::Arc;

use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, JournalTail, StoreError, read_named_copy,
};
use ringtail_log::SegmentLog;
use ringtail_membership::data_directory::DataDirectory;
use ringtail_metadata::{ClusterId, METADATA_GROUP, MetadataMachine, MetadataView};
use ringtail_partition::{PartitionError, StoredPartition};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{LogPosition, SnapshotStaging};

use crate::exit::ExitError;

/// An open store with its metadata.
pub(super) struct OpenStore {
    store: Arc<EmbeddedStore>,
    pub(super) machine: MetadataMachine,
    /// This is the last field, so that it is dropped after the store has closed.
    cut_tail: CutTail,
}

/// Puts the end of the journal back if the node does not start with this store.
pub(super) struct CutTail(Option<JournalTail>);

impl Drop for CutTail {
    fn drop(&mut self) {
        if let Some(tail) = self.0.take() {
            tail.put_back();
        }
    }
}

/// Opens the store's files. The store must be dropped before the tail.
pub(super) fn open_files(
    data: &DataDirectory,
    options: EmbeddedOptions,
) -> Result<(CutTail, Arc<EmbeddedStore>), StoreError> {
    let mut store = EmbeddedStore::open(&data.store(), options)?;
    Ok((CutTail(store.take_cut_tail()), Arc::new(store)))
}

/// The state in which a start finds the store.
pub(super) enum FoundStore {
    Open(OpenStore),
    /// The store is closed, and this describes its damage.
    Damaged(String),
}

impl FoundStore {
    /// Fails for the faults that a new store would not fix, such as data of a newer version.
    pub(super) fn open(data: &DataDirectory, options: EmbeddedOptions) -> Result<Self, ExitError> {
        let (cut_tail, store) = match open_files(data, options) {
            Err(error @ (StoreError::Corrupt { .. } | StoreError::NotAStore { .. })) => {
                return Ok(Self::Damaged(error.to_string()));
            }
            opened => opened.map_err(ExitError::damaged)?,
        };
        let machine = match MetadataMachine::open(store.clone()) {
            Err(error) if store.is_damaged(METADATA_GROUP) => {
                return Ok(Self::Damaged(error.to_string()));
            }
            opened => opened.map_err(ExitError::damaged)?,
        };
        check_cluster(data, &machine.view())?;
        // A log that was replaced cannot show that rows are missing.
        if machine.current_durable_index().position.is_none() && has_copy_of_metadata(data) {
            return Ok(Self::Damaged("the store has lost its metadata".to_owned()));
        }
        Ok(Self::Open(OpenStore {
            store,
            machine,
            cut_tail,
        }))
    }

    /// Closes the store if a group cannot continue from its rows with this log.
    pub(super) async fn check(
        self,
        node: NodeId,
        log: &Arc<SegmentLog>,
        staging: &SnapshotStaging,
    ) -> Result<Self, ExitError> {
        let Self::Open(open) = self else {
            return Ok(self);
        };
        let mut groups = open.machine.view().hosted_by(node);
        groups.insert(METADATA_GROUP);
        // The stored placement can be older than the log.
        groups.extend(
            log.groups()
                .into_iter()
                .filter(|group| log.group(*group).last().is_some()),
        );
        for group in groups {
            let read = open.durable_index(group);
            if open.store.is_damaged(group) {
                return Ok(Self::Damaged(format!(
                    "the store has damaged rows of group {group}"
                )));
            }
            let (log, durable_index) = (log.group(group), read.map_err(ExitError::damaged)?);
            if staging
                .is_state_missing(&log, durable_index)
                .await
                .map_err(ExitError::damaged)?
            {
                return Ok(Self::Damaged(format!(
                    "the store has lost rows of group {group}"
                )));
            }
        }
        Ok(Self::Open(open))
    }
}

impl OpenStore {
    fn durable_index(&self, group: GroupId) -> Result<Option<LogPosition>, PartitionError> {
        let rows = self.store.group(group)?.snapshot();
        // The first persist replaces the copy, so damaged named rows must be found before it.
        rows.named_rows()?;
        if group == METADATA_GROUP {
            return Ok(self.machine.current_durable_index().position);
        }
        Ok(StoredPartition::load(group, rows)?.durable_index())
    }

    /// Returns the store for use by the node. An end that was cut off its journal was a torn write.
    pub(super) fn accept(mut self, data: &DataDirectory) -> (Arc<EmbeddedStore>, MetadataMachine) {
        self.cut_tail.0 = None;
        self.store.keep_named_copy(data.named_rows());
        (self.store, self.machine)
    }
}

fn has_copy_of_metadata(data: &DataDirectory) -> bool {
    read_named_copy(&data.named_rows()).is_ok_and(|named| named.contains_key(&METADATA_GROUP))
}

/// Fails if the metadata and the identity belong to different rings.
pub(super) fn check_cluster(data: &DataDirectory, view: &MetadataView) -> Result<(), ExitError> {
    let cluster = ClusterId(data.identity.cluster.as_u128());
    let Some(found) = view.cluster().filter(|found| found.id != cluster) else {
        return Ok(());
    };
    Err(ExitError::damaged(format!(
        "{} belongs to cluster {cluster}, but its store belongs to cluster {}; files of two data directories were mixed",
        data.path().display(),
        found.id
    )))
}
