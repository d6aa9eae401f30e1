//! What a node's files hold of somebody.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use reqwest::Method;
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey,
};
use ringtail_proto::GroupId;
use tokio::time::{Instant, sleep};

use super::PATIENCE;
use crate::support::{TestNode, ring::LOOK, traces::Traces};

/// What was found, by the folder of the node's directory.
pub(crate) fn places(traces: &Traces, node: &TestNode) -> BTreeMap<String, BTreeSet<usize>> {
    let root = node.data.path();
    let mut places: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for (path, found) in traces.find(root) {
        let place = path.strip_prefix(root).unwrap().iter().next().unwrap();
        let place = place.to_string_lossy().into_owned();
        places.entry(place).or_default().extend(found);
    }
    places
}

pub(crate) fn assert_clean(traces: &Traces, node: &TestNode) {
    let found = traces.find(node.data.path());
    assert!(found.is_empty(), "{found:#?}");
}

/// Waits until archive, log and store of all nodes hold all of it: only leaders seal.
pub(crate) async fn until_found(traces: &Traces, nodes: &[&TestNode], token: &str) {
    let begin = Instant::now();
    loop {
        for node in nodes {
            let path = "/api/v1/archive/seal";
            node.send(Method::POST, path, Some(token), "{}").await;
        }
        let found: Vec<_> = nodes.iter().map(|node| places(traces, node)).collect();
        let is_whole = |things: &BTreeSet<usize>| things.len() == traces.count;
        let is_everywhere = found.iter().all(|found| {
            let mut places = ["archive", "log", "store"].into_iter();
            places.all(|place| found.get(place).is_some_and(is_whole))
        });
        if is_everywhere {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{found:?}");
        sleep(LOOK).await;
    }
}

#[test]
fn nothing_hides_in_a_store_that_was_compacted() {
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
    assert!(store.purge_removed().unwrap());
    let pages: Vec<&str> = pages.iter().map(String::as_str).collect();
    let traces = Traces::of(&pages, &visitors);
    let found = traces.find(directory.path()).into_iter();
    let found: BTreeSet<usize> = found.flat_map(|(_, found)| found).collect();
    assert_eq!(found.len(), traces.count, "{found:?}");
}
