//! What a node's store and the mirror hold, row by row.

use std::{
    collections::BTreeMap,
    ops::ControlFlow,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::TryStreamExt as _;
use ringtail_cassandra::{Mirror, MirrorError, MirroredRow};
use ringtail_checkpoint::{CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupKey};
use ringtail_proto::{GroupId, HourStart, SiteGeneration, SiteId, SiteRow};

use crate::shared::{PATIENCE, Shared};

type Rows = BTreeMap<Bytes, Bytes>;

/// Waits until the mirror has the rows that are alike on all replicas as a node has them that has ended; how many these are.
pub(crate) fn until_same(shared: &Shared, data: &Path, mirror: &Mirror, sites: u64) -> usize {
    let (ours, begin) = (stored(data), Instant::now());
    loop {
        let theirs = shared.runtime.block_on(mirrored(mirror, sites)).unwrap();
        match compare(&ours, &theirs) {
            Ok(()) => return ours.len(),
            Err(different) => assert!(begin.elapsed() < PATIENCE, "{different}"),
        }
        thread::sleep(Duration::from_secs(1));
    }
}

fn compare(ours: &Rows, theirs: &Rows) -> Result<(), String> {
    let alone = |these: &Rows, others: &Rows| {
        let alone = these.keys().find(|key| !others.contains_key(*key));
        alone.map(|key| GroupKey::decode(key))
    };
    let (here, there) = (alone(ours, theirs), alone(theirs, ours));
    if here.is_some() || there.is_some() {
        return Err(format!("only here: {here:?}, only there: {there:?}"));
    }
    let different = ours.iter().find(|(key, value)| theirs[*key] != **value);
    different.map_or(Ok(()), |(key, _)| {
        Err(format!("{:?} is another there", GroupKey::decode(key)))
    })
}

/// Those that follow from the log alone. The others each replica lays out in its own way.
fn is_alike(key: &GroupKey) -> bool {
    matches!(key, GroupKey::Site(_, SiteRow::Rows(_) | SiteRow::HourRollup(_)))
}

fn stored(data: &Path) -> Rows {
    let store = EmbeddedStore::open(&data.join("store"), EmbeddedOptions::default()).unwrap();
    let mut rows = Rows::new();
    for group in (1..=16).map(GroupId) {
        let snapshot = store.group(group).unwrap().snapshot();
        let first = GroupKey::Group(Bytes::new());
        let last = GroupKey::Site(SiteGeneration::MAX, SiteRow::IdFilter(HourStart(i64::MAX)));
        let read = snapshot.range(&first, &last, &mut |key, value| {
            if is_alike(&key) {
                rows.insert(key.encode(), value);
            }
            ControlFlow::Continue(())
        });
        read.unwrap();
    }
    rows
}

async fn mirrored(mirror: &Mirror, sites: u64) -> Result<Rows, MirrorError> {
    let (mut rows, reader) = (Rows::new(), mirror.reader());
    for site in (1..=sites).map(SiteId::from) {
        for generation in reader.generations(site).await? {
            let site = SiteGeneration { site, generation };
            let found: Vec<MirroredRow> = reader.site(site).try_collect().await?;
            for found in found {
                let key = GroupKey::Site(site, found.row);
                if is_alike(&key) {
                    rows.insert(key.encode(), found.value.unwrap_or_default());
                }
            }
        }
    }
    Ok(rows)
}
