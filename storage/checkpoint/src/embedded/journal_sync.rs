//! Syncs the engine's journal without its lock. The engine's own sync blocks all writers, which include the sites' actors.

use std::{
    fs::File,
    path::{Path, PathBuf},
};

use fjall::{Database, PersistMode};
use parking_lot::Mutex;

use super::directory::{journal_numbers, journal_path};

pub(super) struct JournalSync {
    engine: PathBuf,
    /// The newest journal with its number. It stays open, because Linux reports a lost write once to each descriptor that was open then.
    journal: Mutex<Option<(u64, File)>>,
}

impl JournalSync {
    pub(super) fn new(engine: &Path) -> Self {
        Self {
            engine: engine.into(),
            journal: Mutex::default(),
        }
    }

    /// Makes all earlier writes durable. The engine has synced each older journal before it created the next one.
    pub(super) fn run(&self, database: &Database) -> fjall::Result<()> {
        let mut journal = self.journal.lock();
        database.persist(PersistMode::Buffer)?;
        let newest = journal_numbers(&self.engine)
            .ok()
            .and_then(|mut numbers| numbers.pop_last());
        if let Some((number, file)) = journal.take().filter(|(number, _)| Some(*number) == newest) {
            // After a failure, the next call uses the engine's descriptor, which reports the failure again.
            file.sync_data()?;
            *journal = Some((number, file));
        } else {
            let opened = newest.and_then(|number| {
                Some((number, File::open(journal_path(&self.engine, number)).ok()?))
            });
            database.persist(PersistMode::SyncData)?;
            *journal = opened;
        }
        Ok(())
    }
}
