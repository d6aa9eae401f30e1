//! The subject of an erasure, as rules and readers of rows know it.

use std::sync::Arc;

use ringtail_analytics::{ExclusionFilter, ExclusionSubject, Exclusion};
use ringtail_archive::{RowView, TableKind};
use ringtail_history::{Removal, RemovedRows};
use ringtail_metadata::{Erasure, ErasureStage, ErasureSubject};
use ringtail_proto::{Generation, UnixMillis};

/// Whom the rules of a site's generations have to leave out; nobody when the site itself is deleted.
pub fn withouts(erasure: &Erasure) -> Vec<Exclusion> {
    let until = Some(erasure.until);
    let without = |subject| Exclusion { subject, until };
    match &erasure.subject {
        ErasureSubject::Visitor(visitors) => {
            let visitors = visitors.iter().copied();
            visitors.map(ExclusionSubject::Visitor).map(without).collect()
        }
        ErasureSubject::User(id) => vec![without(ExclusionSubject::User {
            id: *id,
            visitors: erasure.visitors.clone(),
        })],
        ErasureSubject::Site => Vec::new(),
    }
}

/// What the archive has to lose while the places of an erasure are cleared.
pub(crate) fn removal(erasure: &Erasure) -> Option<Removal> {
    if erasure.stage != ErasureStage::Clearing {
        return None;
    }
    let rows = match erasure.subject {
        ErasureSubject::Site => RemovedRows::All,
        _ => chosen(erasure)?,
    };
    Some(Removal {
        site: erasure.site,
        name: erasure.id.0,
        // Until when events go the rules say; visits that went on behind that go as a whole.
        before: UnixMillis(i64::MAX),
        rows,
        is_urgent: true,
    })
}

/// None when the erasure's rules are more than may be, and so hold nowhere.
fn chosen(erasure: &Erasure) -> Option<RemovedRows> {
    let left_out = ExclusionFilter::new(&withouts(erasure)).ok()?;
    let first = Generation(erasure.generation);
    let is_chosen = move |row: &RowView<'_>| match row.table {
        TableKind::Events => row.visitor.is_some_and(|visitor| {
            let (previous, user) = (row.visitor_previous, row.user_id);
            left_out.contains(visitor, previous, user, row.time)
        }),
        // Nobody asks generations that have ended, and those since know nothing of the subject.
        TableKind::Visits => row.generation.is_some_and(|generation| generation < first),
        TableKind::Changes => false,
    };
    Some(RemovedRows::Matching(Arc::new(is_chosen)))
}
