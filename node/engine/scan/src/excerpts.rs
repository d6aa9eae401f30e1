//! Builds and caches the excerpts of stored days.

use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
};

use ringtail_analytics::block::{Excerpt, ExcerptWriter, VisitBlock};
use ringtail_proto::Reservation;

use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
    site_visits::row_error_for,
    source::memory_bytes,
};

/// Blocks that were derived from stored hours.
pub(crate) struct DerivedBlocks {
    pub(crate) blocks: Vec<Arc<VisitBlock>>,
    memory: Reservation,
}

impl Derived for DerivedBlocks {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

impl ScanSource<'_> {
    /// Returns an excerpt of the stored hours that begin on a UTC day. If those hours allow no excerpt, it returns them whole.
    pub(crate) fn excerpt(
        &self,
        excerpt: Excerpt,
        day: i64,
    ) -> Result<Arc<DerivedBlocks>, ScanError> {
        let (range, version) = self.stored_day(day);
        self.cached(DerivedKey::Excerpt(excerpt, range.clone(), version), || {
            let writer_memory = self.reserve(0)?;
            let blocks = match self.write_excerpt(excerpt, day, range.clone(), &writer_memory)? {
                Some(writer) => Vec::from_iter(writer.finish().map(Arc::new)),
                None => self.hours(range)?,
            };
            let memory = self.reserve(
                ENTRY_BYTES + blocks.len() * size_of::<VisitBlock>() + memory_bytes(&blocks),
            )?;
            Ok(DerivedBlocks { blocks, memory })
        })
    }

    /// Returns an excerpt if the cache has it.
    pub(crate) fn cached_excerpt(&self, excerpt: Excerpt, day: i64) -> Option<Arc<DerivedBlocks>> {
        let (range, version) = self.stored_day(day);
        self.cache
            .get(&(self.site(), DerivedKey::Excerpt(excerpt, range, version)))
    }

    /// Returns a writer with the hours of a day, or `None` if they allow no excerpt.
    fn write_excerpt(
        &self,
        excerpt: Excerpt,
        day: i64,
        hours: Range<i64>,
        memory: &Reservation,
    ) -> Result<Option<ExcerptWriter>, ScanError> {
        let (mut writer, mut is_complete) = (ExcerptWriter::new(excerpt), true);
        let has_all_visits = matches!(excerpt, Excerpt::Visits { .. });
        let mut add = |hour: Arc<VisitBlock>| {
            self.check()?;
            is_complete &= writer.accepts(&hour);
            if !is_complete {
                return Ok(ControlFlow::Break(()));
            }
            // The writer of a joined day keeps about as much as the hours take. That of another excerpt keeps little.
            memory.resize(hour.memory_bytes() + if has_all_visits { memory.bytes() } else { 0 })?;
            let added = writer.add(&hour);
            if has_all_visits {
                // Damage and folded values only affect the reports that read their hour, so such a day is not joined.
                is_complete = added.is_ok() && !writer.has_folded_values();
            } else {
                added.map_err(row_error_for(&hour))?;
            }
            Ok(ControlFlow::Continue(()))
        };
        // A joined day has all that an excerpt of sales needs, and is decompressed.
        let joined = Excerpt::Visits {
            with_descriptions: false,
        };
        match (excerpt == Excerpt::Sales)
            .then(|| self.cached_excerpt(joined, day))
            .flatten()
        {
            Some(joined) => joined
                .blocks
                .iter()
                .try_for_each(|block| add(Arc::clone(block)).map(drop))?,
            None => self.for_each_hour(hours, add)?,
        }
        Ok(is_complete.then_some(writer))
    }
}
