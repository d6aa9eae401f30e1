//! Fills a new keyspace with the tables of another one, as hard links or as rewritten files.

use std::{fs, path::PathBuf, sync::Arc};

use fjall::Keyspace;
use lsm_tree::{
    AbstractTree, Checksum, InternalValue, Result, SeqNo, Table, TableId, Tree,
    compaction::MoveDown,
    file::{TABLES_FOLDER, fsync_directory},
    table::Writer,
};

use super::outdated_values::Run;
use crate::embedded::engine::tree_of;

/// Adds tables to a keyspace. The engine compacts a keyspace only after a flush, so nothing may write to it meanwhile.
pub(super) struct TableCopier<'a> {
    target: &'a Tree,
    directory: PathBuf,
    table_bytes: u64,
}

impl<'a> TableCopier<'a> {
    pub(super) fn new(target: &'a Keyspace, source: &[Run], table_bytes: u64) -> Self {
        let directory = target.path().join(TABLES_FOLDER);
        let target = tree_of(target);
        // A table's file contains its id, so a link must keep it.
        for table in source.iter().flat_map(|run| &run.tables) {
            target.table_id_counter.fetch_max(table.id() + 1);
        }
        Self {
            target,
            directory,
            table_bytes,
        }
    }

    /// Shares a table's file. Returns `None` if the file system creates no hard link.
    pub(super) fn link(&self, table: &Table, level: u8) -> Result<Option<Table>> {
        let linked = fs::hard_link(&*table.path, self.path(table.id()))
            .inspect_err(
                |error| tracing::warn!(%error, "checkpoint: copying a table that cannot be linked"),
            )
            .ok();
        linked
            .map(|()| self.open((table.id(), table.checksum()), table.global_seqno(), level))
            .transpose()
    }

    /// Copies the newest version of each of a table's keys, unless it is outdated.
    pub(super) fn rewrite(
        &self,
        table: &Table,
        level: u8,
        is_outdated: impl Fn(&InternalValue) -> Result<bool>,
    ) -> Result<Vec<Table>> {
        // The number of tables in level 0 decides when the engine compacts.
        let bytes_max = if level == 0 {
            u64::MAX
        } else {
            self.table_bytes
        };
        let (mut items, mut previous, mut copies) = (table.scan()?.peekable(), None, Vec::new());
        while items.peek().is_some() {
            let (mut writer, mut bytes) = (self.writer(table, level)?, 0);
            while bytes < bytes_max
                && let Some(item) = items.next().transpose()?
            {
                let is_newest = previous.replace(item.key.user_key.clone()) != previous;
                if is_newest && !is_outdated(&item)? {
                    bytes += (item.key.user_key.len() + item.value.len()) as u64;
                    writer.write(item)?;
                }
            }
            copies.extend(
                writer
                    .finish()?
                    .map(|file| self.open(file, 0, level))
                    .transpose()?,
            );
        }
        Ok(copies)
    }

    /// Durably adds a run that is newer than all earlier ones.
    pub(super) fn add_run(&self, tables: &[Table], level: u8) -> Result<()> {
        fsync_directory(&self.directory)?;
        self.target.register_tables(tables, None, None, &[], 0)?;
        if level > 0 {
            self.target.compact(Arc::new(MoveDown(0, level)), 0)?;
        }
        Ok(())
    }

    fn writer(&self, original: &Table, level: u8) -> Result<Writer> {
        let id = self.target.table_id_counter.next();
        let writer = Writer::new(self.path(id), id, level)?
            .use_data_block_compression(original.metadata.data_block_compression);
        Ok(if level == 0 {
            writer
        } else {
            writer.use_partitioned_index().use_partitioned_filter()
        })
    }

    fn open(
        &self,
        (id, checksum): (TableId, Checksum),
        global_seqno: SeqNo,
        level: u8,
    ) -> Result<Table> {
        let (config, is_pinned) = (self.target.tree_config(), level == 0);
        Table::recover(
            self.path(id),
            checksum,
            global_seqno,
            self.target.id,
            Arc::clone(&config.cache),
            config.descriptor_table.clone(),
            is_pinned,
            is_pinned,
        )
    }

    fn path(&self, id: TableId) -> PathBuf {
        self.directory.join(id.to_string())
    }
}
