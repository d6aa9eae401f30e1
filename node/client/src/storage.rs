//! Holds the records of queued batches, in memory or on disk.

use std::{collections::HashMap, io};

use crate::disk::DiskQueue;

/// The records of each batch, by the batch's number.
pub(crate) enum Storage {
    Memory(HashMap<u64, Vec<u8>>),
    Disk(DiskQueue),
}

impl Storage {
    pub(crate) fn memory() -> Self {
        Self::Memory(HashMap::new())
    }

    pub(crate) fn append(&mut self, number: u64, record: &[u8]) -> io::Result<()> {
        match self {
            Self::Memory(batches) => batches.entry(number).or_default().extend(record),
            Self::Disk(disk) => disk.append(number, record)?,
        }
        Ok(())
    }

    /// Returns the records of a complete batch. Each batch is loaded successfully only once.
    pub(crate) fn load(&mut self, number: u64) -> io::Result<Vec<u8>> {
        match self {
            Self::Memory(batches) => Ok(batches.remove(&number).unwrap_or_default()),
            Self::Disk(disk) => disk.read(number),
        }
    }

    /// Deletes a batch that was loaded.
    pub(crate) fn remove(&mut self, number: u64) {
        if let Self::Disk(disk) = self {
            disk.remove(number);
        }
    }
}
