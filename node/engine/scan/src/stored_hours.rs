//! Loading of the visits of stored hours, through an optional cache.

use std::{ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_analytics::{SiteView, StateError, block::VisitBlock};
use ringtail_proto::{HourStart, LogIndex, RowReader, SiteRow};

/// A cache key for a range of a site's stored hours. The key changes when the hours are rewritten.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StoredHoursKey {
    /// The log index at which stored hours were last rewritten.
    written: LogIndex,
    /// The first hour.
    from: HourStart,
    /// The end of the last hour, or of its requested part.
    to: HourStart,
}

impl StoredHoursKey {
    pub(crate) fn new(view: &SiteView, from: HourStart, to: HourStart) -> Self {
        Self {
            written: view.last_rewrite_before(to),
            from,
            to,
        }
    }
}

/// Decodes stored hours into visit blocks, possibly with caching.
pub trait ReadHours {
    /// Returns the visits of a row.
    ///
    /// # Errors
    ///
    /// Fails if the row is corrupt.
    fn row(&self, row: SiteRow, bytes: &Bytes) -> Result<Arc<VisitBlock>, StateError>;

    /// Returns the result of `join` for these hours, or `None` if they should stay separate. Joining takes longer than
    /// running a query, so only implementations that cache the block should call `join`.
    ///
    /// # Errors
    ///
    /// Fails if `join` fails.
    fn joined(
        &self,
        _hours: StoredHoursKey,
        _join: &mut dyn FnMut() -> Result<Option<Arc<VisitBlock>>, StateError>,
    ) -> Result<Option<Arc<VisitBlock>>, StateError> {
        Ok(None)
    }
}

impl<F> ReadHours for F
where
    F: Fn(SiteRow, &Bytes) -> Result<Arc<VisitBlock>, StateError>,
{
    fn row(&self, row: SiteRow, bytes: &Bytes) -> Result<Arc<VisitBlock>, StateError> {
        self(row, bytes)
    }
}

/// Loads blocks within a memory limit.
pub(crate) struct BlockLoader<'a> {
    pub(crate) rows: &'a dyn RowReader,
    pub(crate) hour_reader: &'a dyn ReadHours,
    pub(crate) blocks: Vec<Arc<VisitBlock>>,
    /// `None` once the limit is exceeded.
    pub(crate) bytes_left: Option<usize>,
}

impl BlockLoader<'_> {
    /// Loads hours, joined into one block if that is worthwhile.
    pub(crate) fn load_joined(&mut self, hours: StoredHoursKey) -> Result<(), StateError> {
        let (from, to) = (hours.from.0, hours.to.0);
        if from >= to {
            return Ok(());
        }
        let (hour_reader, before, bytes_left) =
            (self.hour_reader, self.blocks.len(), self.bytes_left);
        let joined = hour_reader.joined(hours, &mut || {
            self.load(from, to)?;
            let separate = self.blocks.get(before..).unwrap_or_default();
            if self.bytes_left.is_none() {
                return Ok(None);
            }
            Ok(VisitBlock::join(separate).map(Arc::new))
        })?;
        match joined {
            Some(joined) => {
                self.blocks.truncate(before);
                self.bytes_left = bytes_left;
                self.add(joined);
                Ok(())
            }
            None if self.blocks.len() > before => Ok(()),
            None => self.load(from, to),
        }
    }

    /// Loads the stored hours that begin in `from..to`.
    pub(crate) fn load(&mut self, from: i64, to: i64) -> Result<(), StateError> {
        if from >= to {
            return Ok(());
        }
        let mut outcome = Ok(());
        let hours = (
            SiteRow::Rows(HourStart(from)),
            SiteRow::Rows(HourStart(to - 1)),
        );
        let rows = self.rows;
        rows.range(hours.0, hours.1, &mut |row, bytes| {
            if self.bytes_left.is_none() {
                return ControlFlow::Break(());
            }
            match self.hour_reader.row(row, &bytes) {
                Ok(block) => {
                    self.add(block);
                    ControlFlow::Continue(())
                }
                Err(error) => {
                    outcome = Err(error);
                    ControlFlow::Break(())
                }
            }
        })?;
        outcome
    }

    fn add(&mut self, block: Arc<VisitBlock>) {
        let left = self.bytes_left;
        self.bytes_left = left.and_then(|left| left.checked_sub(block.memory_bytes()));
        self.blocks.push(block);
    }
}
