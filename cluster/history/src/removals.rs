//! What has to go from the archive.

use std::sync::Arc;

use ringtail_archive::{RowView, TableKind};
use ringtail_proto::{SiteId, UnixMillis};

/// What has to go from the archive, site by site. It may be behind what others know: the rest follows.
///
/// A removal stays here as long as rows that it means may still come: what is sealed later is looked through, too. What is
/// not here any more is forgotten, and that it was carried out with it.
pub trait Removals: Send + Sync + 'static {
    /// What has to go of the sites of a group, in a steady order; `now` is its last stamp.
    fn of_group(&self, is_in_group: &dyn Fn(SiteId) -> bool, now: UnixMillis) -> Vec<Removal>;
}

/// Rows of a site that have to go.
#[derive(Clone)]
pub struct Removal {
    /// The site.
    pub site: SiteId,
    /// Names it among all removals that the site ever has. That it was carried out is remembered under this name: it must
    /// not mean other rows later, except by `before`, which may rise.
    pub name: u64,
    /// Rows of this time and later stay.
    pub before: UnixMillis,
    /// Which of the earlier ones go.
    pub rows: RemovedRows,
    /// The objects that held the rows are deleted at once: who reads them finds out and begins again. Otherwise they stay for
    /// the grace that all replaced objects have.
    pub is_urgent: bool,
}

/// Which rows go.
#[derive(Clone)]
pub enum RemovedRows {
    /// Events and visits. Settings and marks of imports stay.
    Past,
    /// All that the site has.
    All,
    /// Those of which this is true, whatever their table. When all newest visits of an hour go, its older ones count again:
    /// they have to go with them.
    Chosen(Arc<dyn Fn(&RowView<'_>) -> bool + Send + Sync>),
}

impl Removal {
    /// The name of what goes because it is old. That it took something from a site is never forgotten.
    pub const RETENTION: u64 = 0;

    pub(crate) const fn full_name(&self) -> (SiteId, u64) {
        (self.site, self.name)
    }

    /// True for a row that has to go.
    pub(crate) fn takes(&self, row: &RowView<'_>) -> bool {
        row.site == self.site
            && row.time < self.before
            && match &self.rows {
                RemovedRows::Past => row.table != TableKind::Changes,
                RemovedRows::All => true,
                RemovedRows::Chosen(is_chosen) => is_chosen(row),
            }
    }

    /// False when it means no row of a table.
    pub(crate) fn means(&self, table: Option<TableKind>) -> bool {
        !matches!(
            (&self.rows, table),
            (RemovedRows::Past, Some(TableKind::Changes))
        )
    }
}
