//! The rows of one generation of a site in a snapshot of its group.

use std::{ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{RowReadError, RowReader, SiteGeneration, SiteRow};

use crate::{
    GroupKey, GroupSnapshot, StoreError,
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

    /// Visits a range of rows of one kind.
    fn range_of_kind(
        &self,
        (from, to): (SiteRow, SiteRow),
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, StoreError> {
        let mut flow = ControlFlow::Continue(());
        self.snapshot.range(
            &GroupKey::Site(self.site, from),
            &GroupKey::Site(self.site, to),
            &mut |key, value| {
                let GroupKey::Site(_, row) = key else {
                    return ControlFlow::Continue(());
                };
                flow = visit(row, value);
                flow
            },
        )?;
        Ok(flow)
    }
}

impl RowReader for SiteReader {
    fn get(&self, row: SiteRow) -> Result<Option<Bytes>, RowReadError> {
        Ok(self.snapshot.get(&GroupKey::Site(self.site, row))?)
    }

    /// A site's rows of different kinds are not adjacent in the group, so each kind is read as a separate range.
    fn range(
        &self,
        from: SiteRow,
        to: SiteRow,
        visit: &mut dyn FnMut(SiteRow, Bytes) -> ControlFlow<()>,
    ) -> Result<(), RowReadError> {
        for kind in kind_of(from)..=kind_of(to) {
            let Some((first, last)) = bounds_of(kind) else {
                continue;
            };
            let bounds = (first.max(from), last.min(to));
            if self.range_of_kind(bounds, visit)?.is_break() {
                break;
            }
        }
        Ok(())
    }
}
