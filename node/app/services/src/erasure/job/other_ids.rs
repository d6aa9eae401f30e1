//! Finds the other ids that aliases with a key have given an erased user.

use std::collections::BTreeSet;

use ringtail_analytics::{MergedUsers, SiteView, StateError};
use ringtail_archive::IndexKey;
use ringtail_partition::ViewAt;
use ringtail_proto::{LogIndex, RowReader, SiteId, subject_hash};
use ringtail_runtime::spawn_background;

use super::{ErasureError, ErasureJob};

impl ErasureJob {
    /// Returns the hashes of the other ids of the user with this key in the ledger.
    pub(super) async fn other_user_ids(
        &self,
        site: SiteId,
        user: u64,
        end: LogIndex,
    ) -> Result<BTreeSet<[u8; 16]>, ErasureError> {
        let generation = self.metadata.view().serving(site);
        let snapshot: ViewAt<SiteView> = self.partitions.view(generation).await?;
        let search = spawn_background(move || other_users(&snapshot.view, &snapshot.reader, user));
        let (users, visitors) = search.await.map_err(|_| ErasureError::Stopping)??;
        if visitors.is_empty() {
            return Ok(BTreeSet::new());
        }
        // The ledger has only the keys of users, so their ids come from the events of their visitors.
        let index_key = |visitor| IndexKey::visitor(site, subject_hash::visitor(visitor));
        let keys = Vec::from_iter(visitors.into_iter().map(index_key));
        let _permit = self.searches.acquire().await;
        let history = self.history(site, end)?;
        let searched = history.search(&keys, (users, BTreeSet::new()), |(users, found), row| {
            if let Some(id) = row.user_id.map(str::as_bytes)
                && users.remove(&subject_hash::key_of(id))
            {
                found.insert(subject_hash::user(id));
            }
        });
        Ok(searched.await?.1)
    }
}

/// Returns the keys of a user's other ids, and their visitors.
fn other_users(
    view: &SiteView,
    rows: &dyn RowReader,
    user: u64,
) -> Result<(BTreeSet<u64>, Vec<u64>), StateError> {
    // With an unverified alias, anyone could merge a stranger into their own account and then have it erased.
    let aliases = view.counted_links_near(&[user], rows, |(link, key)| {
        link.as_alias(*key).is_some_and(|it| !it.is_unverified)
    })?;
    let users = MergedUsers::resolve(&aliases).other_ids(user);
    if users.is_empty() {
        return Ok((users, Vec::new()));
    }
    let links = view.counted_links_near(&[user], rows, |(link, key)| {
        users.contains(key) && link.as_alias(*key).is_none()
    })?;
    Ok((users, links.iter().map(|(link, _)| link.visitor).collect()))
}
