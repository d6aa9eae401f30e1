//! Builds and caches the excerpts of stored days.

use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
};

use ringtail_analytics::block::{Excerpt, ExcerptWriter, JoinedHours, VisitBlock};
use ringtail_proto::{HourStart, Reservation, UnixMillis};

use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
    site_visits::row_error_for,
    source::memory_bytes,
    stored_blocks::StoredPart,
};

/// Blocks that were derived from stored hours.
pub(crate) struct DerivedBlocks {
    pub(crate) blocks: Vec<Arc<VisitBlock>>,
    memory: Reservation,
}

impl DerivedBlocks {
    fn new(source: &ScanSource<'_>, blocks: Vec<Arc<VisitBlock>>) -> Result<Self, ScanError> {
        let memory = source.reserve(
            ENTRY_BYTES + blocks.len() * size_of::<VisitBlock>() + memory_bytes(&blocks),
        )?;
        Ok(Self { blocks, memory })
    }
}

impl Derived for DerivedBlocks {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

impl ScanSource<'_> {
    /// Returns an excerpt of the stored hours of a local day.
    pub(crate) fn excerpt(
        &self,
        excerpt: Excerpt,
        day: HourStart,
    ) -> Result<Arc<DerivedBlocks>, ScanError> {
        let end = self
            .view
            .zone()
            .day_end(UnixMillis(day.0))
            .min(self.view.hot_from());
        self.cached(
            DerivedKey::Excerpt(excerpt, day.0..end.0, self.view.last_rewrite_before(end)),
            || {
                let mut blocks = Vec::new();
                let load = |joined: &JoinedHours| match joined.row(excerpt) {
                    Some(_) => Ok(self
                        .joined_block(joined, excerpt, None)?
                        .map(|block| vec![block])),
                    None => Ok(Some(Vec::new())),
                };
                _ = self.for_each_part(day.0..end.0, load, |part| {
                    match part {
                        StoredPart::Joined(found) => blocks.extend(found),
                        StoredPart::Hours(hours) => {
                            self.write_excerpt(excerpt, hours, &mut blocks)?
                        }
                    }
                    Ok(ControlFlow::Continue(()))
                })?;
                DerivedBlocks::new(self, blocks)
            },
        )
    }

    /// Adds the excerpt of some hours to `blocks`. An hour that allows no excerpt is added whole.
    fn write_excerpt(
        &self,
        excerpt: Excerpt,
        hours: Range<i64>,
        blocks: &mut Vec<Arc<VisitBlock>>,
    ) -> Result<(), ScanError> {
        let mut writer = ExcerptWriter::new(excerpt);
        _ = self.for_each_hour(hours, |hour| {
            self.check()?;
            let _memory = self.reserve(hour.memory_bytes())?;
            if writer.accepts(&hour) {
                writer.add(&hour).map_err(row_error_for(&hour))?;
            } else {
                let earlier = std::mem::replace(&mut writer, ExcerptWriter::new(excerpt));
                blocks.extend(earlier.finish().map(Arc::new).into_iter().chain([hour]));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        blocks.extend(writer.finish().map(Arc::new));
        Ok(())
    }
}
