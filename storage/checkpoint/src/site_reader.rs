//! The rows of one generation of a site in a snapshot of its group.

use std::{ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{RowReadError, RowReader, SiteGeneration, SiteRow};

use crate::{
    GroupKey, GroupSnapshot,
    group_key::{bounds_of, kind_of},
};

/// Reads the rows of one site generation from a snapshot. It gives no access to other sites or generations.
#[derive(Clone)]
pub struct SiteReader {
    snapshot: Arc<dyn GroupSnapshot>,
    site: SiteGeneration,
}

impl SiteReader {
    /// Creates a reader for the rows of `site` in `snapshot`.
    #[must_use]
    pub fn new(snapshot: Arc<dyn GroupSnapshot>, site: SiteGeneration) -> Self {
        Self { snapshot, site }
    }

    /// Returns the site generation that this reader reads.
    #[must_use]
    pub const fn site(&self) -> SiteGeneration {
        self.site
    }

    /// Returns the key range of each kind of row in `from..=to`. A site's rows of different kinds are not adjacent in the group.
    fn ranges(&self, from: SiteRow, to: SiteRow) -> impl Iterator<Item = [GroupKey; 2]> {
        let kinds = (kind_of(from)..=kind_of(to)).filter_map(bounds_of);
        kinds.map(move |(first, last)| {
            [first.max(from), last.min(to)].map(|row| GroupKey::Site(self.site, row))
        })
    }
}

impl RowReader for SiteReader {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        Ok(self.snapshot.get(&GroupKey::Site(self.site, row))?)
    }

    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        let (mut ranges, mut flow) = (self.ranges(from, to), ControlFlow::Continue(()));
        while flow.is_continue()
            && let Some([first, last]) = ranges.next()
        {
            self.snapshot.range(&first, &last, &mut |key, value| {
                if let GroupKey::Site(_, row) = key {
                    flow = visit(row, value);
                }
                flow
            })?;
        }
        Ok(())
    }

    fn keys(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        let (mut ranges, mut flow) = (self.ranges(from, to), ControlFlow::Continue(()));
        while flow.is_continue()
            && let Some([first, last]) = ranges.next()
        {
            self.snapshot.keys(&first, &last, &mut |key| {
                if let GroupKey::Site(_, row) = key {
                    flow = visit(row);
                }
                flow
            })?;
        }
        Ok(())
    }
}
