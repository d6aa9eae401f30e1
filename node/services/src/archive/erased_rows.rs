//! Conversion of an erasure's subject into rule exclusions and archive removals.

use std::sync::Arc;

use ringtail_analytics::{Exclusion, ExclusionFilter, ExclusionSubject};
use ringtail_archive::{RowView, TableKind};
use ringtail_history::{Removal, RemovedRows};
use ringtail_metadata::{Erasure, ErasureStage, ErasureSubject};
use ringtail_proto::{Generation, UnixMillis};

/// Returns the exclusions to add to the site's rules. A site deletion has none.
pub fn exclusions(erasure: &Erasure) -> Vec<Exclusion> {
    let until = Some(erasure.until);
    let exclusion = |subject| Exclusion { subject, until };
    match &erasure.subject {
        ErasureSubject::Visitor(visitors) => {
            let visitors = visitors.iter().copied();
            visitors
                .map(ExclusionSubject::Visitor)
                .map(exclusion)
                .collect()
        }
        ErasureSubject::User(id) => vec![exclusion(ExclusionSubject::User {
            id: *id,
            visitors: erasure.visitors.clone(),
        })],
        ErasureSubject::Site => Vec::new(),
    }
}

/// Returns the rows to remove from the archive while an erasure is in the purge phase.
pub(crate) fn removal(erasure: &Erasure) -> Option<Removal> {
    if erasure.stage != ErasureStage::Clearing {
        return None;
    }
    let rows = match erasure.subject {
        ErasureSubject::Site => RemovedRows::All,
        _ => row_filter(erasure)?,
    };
    Some(Removal {
        site: erasure.site,
        name: erasure.id.0,
        // The rules define the cutoff for events. Visits that extend past it are removed entirely.
        before: UnixMillis(i64::MAX),
        rows,
        is_urgent: true,
    })
}

/// Returns a filter for the subject's rows, or `None` if the exclusions exceed their limit and therefore never applied.
fn row_filter(erasure: &Erasure) -> Option<RemovedRows> {
    let excluded = ExclusionFilter::new(&exclusions(erasure)).ok()?;
    let first = Generation(erasure.generation);
    let is_removed = move |row: &RowView<'_>| match row.table {
        TableKind::Events => row.visitor.is_some_and(|visitor| {
            let (previous, user) = (row.visitor_previous, row.user_id);
            excluded.contains(visitor, previous, user, row.time)
        }),
        // Ended generations are no longer queried, and later ones do not contain the subject.
        TableKind::Visits => row.generation.is_some_and(|generation| generation < first),
        TableKind::Changes => false,
    };
    Some(RemovedRows::Matching(Arc::new(is_removed)))
}
