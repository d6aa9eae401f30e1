//! Adjusts the metadata of a ring that is recovered from surviving nodes. Unlike in a backup, the metadata can be older
//! than the partitions, and lost nodes can return with spooled events.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, GroupBatch};
use ringtail_proto::{Generation, SiteGeneration};

use crate::{
    error::MetadataError,
    machine::{
        self,
        rows::{self, Head},
    },
    ring::group_placement::METADATA_GROUP,
    site::{Site, generation_set::SiteGenerationSet},
    versioned::encode,
    view::MetadataView,
};

/// The number of ids and revisions that are skipped because lost entries may have assigned them.
const SKIPPED_NUMBERS: u64 = 1_000_000;

/// Keeps a new ring from reusing the node ids of `old`, so that spool files of its nodes are not attributed to new
/// ones. Call this after [`begin_new_ring`](crate::begin_new_ring).
///
/// # Errors
/// Fails if rows cannot be read or written.
pub fn reserve_node_ids(
    store: &dyn CheckpointStore,
    old: &MetadataView,
) -> Result<(), MetadataError> {
    let group = store.group(METADATA_GROUP);
    let group = group.map_err(MetadataError::storage)?;
    let state = rows::read_ring(&*group.snapshot())?;
    let mut state = state.unwrap_or_default();
    let greatest = old.nodes().last().map_or(0, |node| node.id.0);
    state.last_node = old.ring_state().last_node.max(greatest);
    let mut batch = GroupBatch::new();
    batch.put(&rows::RING, rows::ring_to_row(&state));
    group.commit(batch).map_err(MetadataError::storage)
}

/// Prepares metadata that may lack its last entries for partitions that already reflect them. `live` contains the
/// partitions' active generations of reprocessed sites, with their rules.
///
/// New sites and goals get unused ids, because they would otherwise inherit the data of lost ones. Settings get a
/// revision that the partitions accept.
///
/// # Errors
/// Fails if rows cannot be read or written.
pub fn skip_lost_entries(
    store: &dyn CheckpointStore,
    live: &BTreeMap<SiteGeneration, Bytes>,
) -> Result<(), MetadataError> {
    let group = store.group(METADATA_GROUP);
    let group = group.map_err(MetadataError::storage)?;
    let (found, view) = (group.snapshot(), MetadataView::new());
    machine::load(&*found, &view)?;
    let head: Option<Head> = rows::read(&*found, "head row", &rows::HEAD)?;
    let mut head = head.ok_or(MetadataError::NotInitialised)?;
    head.last_site += SKIPPED_NUMBERS;
    head.last_goal += SKIPPED_NUMBERS;
    let mut batch = GroupBatch::new();
    batch.put(&rows::HEAD, encode(&head));
    for site in view.sites() {
        let mut site = Site::clone(&site);
        site.settings.revision += SKIPPED_NUMBERS;
        batch.put(&rows::site_row(site.id), rows::site_to_row(&site));
        let first = SiteGeneration::first(site.id);
        let last = SiteGeneration {
            generation: Generation(u32::MAX),
            ..first
        };
        let live = live.range(first..=last);
        let live = live.map(|(at, rules)| (at.generation.0, rules)).collect();
        let known = view.generation_set(site.id).map_or_else(
            || SiteGenerationSet::initial(site.id, site.created),
            |known| SiteGenerationSet::clone(&known),
        );
        if let Some(generations) = with_unknown_generations(known, &live) {
            let row = rows::generation_set_to_row(&generations);
            batch.put(&rows::generation_set_row(site.id), row);
        }
    }
    group.commit(batch).map_err(MetadataError::storage)
}

/// Accounts for generations that only the partition knows, or returns `None` if there are none. They are discarded
/// unless they have replaced the serving generation.
fn with_unknown_generations(
    mut known: SiteGenerationSet,
    live: &BTreeMap<u32, &Bytes>,
) -> Option<SiteGenerationSet> {
    let last = live
        .keys()
        .copied()
        .max()
        .filter(|last| *last > known.last)?;
    if !live.contains_key(&known.serving.generation) {
        known.restrict_to(live);
    }
    known.last = last;
    Some(known)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{SiteId, UnixMillis};

    use super::*;

    #[test]
    fn unknown_generation_serves_only_if_the_known_one_has_ended() {
        let rules = Bytes::from_static(b"rules");
        let adjusted = |live: &[u32]| {
            let live = live.iter().map(|number| (*number, &rules)).collect();
            let known = SiteGenerationSet::initial(SiteId(7), UnixMillis(5));
            with_unknown_generations(known, &live).map(|set| (set.serving.generation, set.last))
        };
        assert_eq!(adjusted(&[]), None);
        assert_eq!(adjusted(&[0]), None);
        assert_eq!(adjusted(&[0, 1]), Some((0, 1)));
        assert_eq!(adjusted(&[2, 3]), Some((2, 3)));
    }
}
