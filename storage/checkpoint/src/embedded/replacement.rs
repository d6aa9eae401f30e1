//! Atomic replacement of a group's rows in the embedded store.

use std::sync::{Arc, atomic::Ordering};

use ringtail_proto::GroupId;

use super::{SharedStoreState, group::METADATA};
use crate::{GroupReplacement, RawRow, StoreError, row_check::RowValidator};

/// Collects the replacement rows in a new keyspace.
pub(super) struct EmbeddedReplacement {
    shared: Arc<SharedStoreState>,
    group: GroupId,
    generation: u64,
    check: RowValidator,
    is_finished: bool,
}

impl EmbeddedReplacement {
    pub(super) fn begin(shared: Arc<SharedStoreState>, group: GroupId) -> Result<Self, StoreError> {
        shared.check_durable()?;
        let generation = shared.generations.next();
        let created = shared.engine()?.keyspace(group, generation);
        created.map_err(|error| shared.fail_if_full(error))?;
        Ok(Self {
            shared,
            group,
            generation,
            check: RowValidator::default(),
            is_finished: false,
        })
    }
}

impl GroupReplacement for EmbeddedReplacement {
    fn put(&mut self, rows: Vec<RawRow>) -> Result<(), StoreError> {
        self.check.check(&rows)?;
        let engine = self.shared.engine()?;
        match self.group {
            METADATA => self.shared.check_poison()?,
            _ => self.shared.check_free_space(&engine)?,
        }
        let value_bytes = rows.iter().map(|(_, value)| value.len() as u64).sum();
        let keyspace = engine.find(self.group, self.generation)?;
        let changes = rows.into_iter().map(|(key, value)| (key, Some(value)));
        self.shared.write(&engine, &keyspace, changes.collect())?;
        self.shared
            .written_bytes
            .fetch_add(value_bytes, Ordering::Relaxed);
        metrics::counter!("ringtail_checkpoint_replaced_bytes_total").increment(value_bytes);
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<(), StoreError> {
        self.shared.check_durable()?;
        // After a failure it is unknown which keyspace is current, so keep both until the store is reopened.
        self.is_finished = true;
        self.shared.switch(self.group, self.generation)
    }
}

impl Drop for EmbeddedReplacement {
    fn drop(&mut self) {
        if !self.is_finished {
            self.shared.drop_rows(self.group, self.generation);
        }
    }
}
