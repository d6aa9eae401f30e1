//! Closes the files of deleted keyspaces. The engine removes a directory once its last reader has ended, but keeps the
//! tables in its cache of descriptors, where they stay readable and occupy the disk.

use std::{fs, path::PathBuf, sync::Arc};

use fjall::Keyspace;
use lsm_tree::{
    AbstractTree, DescriptorTable, SequenceNumberCounter, Table, TableId, TreeId,
    file::CURRENT_VERSION_FILE,
};

use super::engine::tree_of;

/// The keyspaces that were deleted since the engine was opened.
#[derive(Default)]
pub(super) struct DeletedKeyspaces {
    pub(super) count: u64,
    open: Vec<OpenTables>,
}

struct OpenTables {
    directory: PathBuf,
    descriptors: Option<Arc<DescriptorTable>>,
    tree: TreeId,
    /// The ids of all tables lie between these two, even if a compaction is still running.
    first_id: TableId,
    next_id: SequenceNumberCounter,
}

impl OpenTables {
    fn is_removed(&self) -> bool {
        // The engine removes this file first, and does not retry the rest after a failure.
        if matches!(
            self.directory.join(CURRENT_VERSION_FILE).try_exists(),
            Ok(false)
        ) {
            let _ = fs::remove_dir_all(&self.directory);
        }
        matches!(self.directory.try_exists(), Ok(false))
    }
}

impl DeletedKeyspaces {
    pub(super) fn add(&mut self, keyspace: &Keyspace) {
        let tree = tree_of(keyspace);
        self.count += 1;
        self.open.push(OpenTables {
            directory: keyspace.path().into(),
            descriptors: tree.config.descriptor_table.clone(),
            tree: tree.id,
            first_id: tree
                .current_version()
                .iter_tables()
                .map(Table::id)
                .min()
                .unwrap_or_default(),
            next_id: tree.table_id_counter.clone(),
        });
    }

    /// Closes the tables of the removed directories. Returns true if no directory is left.
    pub(super) fn close_removed(&mut self) -> bool {
        for removed in self.open.extract_if(.., |it| it.is_removed()) {
            if let Some(descriptors) = removed.descriptors {
                (removed.first_id..removed.next_id.get())
                    .for_each(|id| descriptors.remove_for_table(&(removed.tree, id).into()));
            }
        }
        self.open.is_empty()
    }
}
