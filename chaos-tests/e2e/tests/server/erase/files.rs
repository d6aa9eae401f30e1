//! Searches a node's files for a person's data.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use bytes::Bytes;
use reqwest::Method;
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey,
};
use ringtail_proto::GroupId;

use crate::support::{TestNode, data_search::DataSearch, wait_long_for};

/// Returns the matches, grouped by top-level folder of the data directory.
pub(crate) fn matches_by_folder(
    search: &DataSearch,
    node: &TestNode,
) -> BTreeMap<String, BTreeSet<usize>> {
    let root = node.data.path();
    let mut folders: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for (path, found) in search.find(root) {
        let folder = path.strip_prefix(root).unwrap().iter().next().unwrap();
        let folder = folder.to_string_lossy().into_owned();
        folders.entry(folder).or_default().extend(found);
    }
    folders
}

pub(crate) fn assert_clean(search: &DataSearch, node: &TestNode) {
    let found = search.find(node.data.path());
    assert!(found.is_empty(), "{found:#?}");
}

/// Waits until the archive, log and store of every node contain all searched values. Archiving is triggered on all
/// nodes because only leaders archive.
pub(crate) async fn wait_until_stored(search: &DataSearch, nodes: &[&TestNode], token: &str) {
    wait_long_for(async || {
        for node in nodes {
            let path = "/api/v1/archive/seal";
            node.send(Method::POST, path, Some(token), "{}").await;
        }
        let found: Vec<_> = nodes
            .iter()
            .map(|node| matches_by_folder(search, node))
            .collect();
        let is_complete = |matches: &BTreeSet<usize>| matches.len() == search.count;
        let is_everywhere = found.iter().all(|found| {
            let mut folders = ["archive", "log", "store"].into_iter();
            folders.all(|folder| found.get(folder).is_some_and(is_complete))
        });
        ensure!(is_everywhere, "{found:?}");
        Ok(())
    })
    .await;
}

#[test]
fn search_finds_all_values_in_a_compacted_store() {
    let directory = tempfile::tempdir().unwrap();
    let store = EmbeddedStore::open(directory.path(), EmbeddedOptions::default()).unwrap();
    let pages: Vec<String> = (0..9).map(|number| format!("/secret/{number}")).collect();
    let visitor = |number: u64| number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let visitors: Vec<u64> = (1..9).map(visitor).collect();
    let mut batch = GroupBatch::new();
    for (number, page) in pages.iter().enumerate() {
        let visitors = visitors.iter().flat_map(|visitor| visitor.to_le_bytes());
        let row: Vec<u8> = page.bytes().chain(visitors).collect();
        let key = GroupKey::Group(Bytes::from(vec![b'r', number as u8]));
        batch.put(&key, zstd::bulk::compress(&row, 3).unwrap().into());
    }
    let rows = store.group(GroupId(1)).unwrap();
    rows.commit(batch).unwrap();
    assert!(store.purge_removed(&[GroupId(1)]).unwrap());
    let pages: Vec<&str> = pages.iter().map(String::as_str).collect();
    let search = DataSearch::new(&pages, &visitors);
    let found = search.find(directory.path()).into_iter();
    let found: BTreeSet<usize> = found.flat_map(|(_, found)| found).collect();
    assert_eq!(found.len(), search.count, "{found:?}");
}
