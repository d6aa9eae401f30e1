//! Compares a node's store with the mirror row by row.

use std::{collections::BTreeMap, ops::ControlFlow, path::Path};

use bytes::Bytes;
use futures::TryStreamExt as _;
use ringtail_cassandra::{Mirror, MirrorError, MirroredRow};
use ringtail_checkpoint::{CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupKey};
use ringtail_proto::{GroupId, SiteGeneration, SiteId, SiteRow};

use crate::{fixture::MirrorFixture, support::block_for};

type Rows = BTreeMap<Bytes, Bytes>;

/// Waits until the mirror has the same deterministic rows as a stopped node, and returns their number.
pub(crate) fn wait_until_rows_match(
    fixture: &MirrorFixture,
    data: &Path,
    mirror: &Mirror,
    sites: u64,
) -> usize {
    let ours = stored_rows(data);
    block_for(|| {
        let theirs = fixture
            .runtime
            .block_on(mirrored_rows(mirror, sites))
            .unwrap();
        compare(&ours, &theirs).map_err(anyhow::Error::msg)
    });
    ours.len()
}

fn compare(ours: &Rows, theirs: &Rows) -> Result<(), String> {
    let unmatched = |these: &Rows, others: &Rows| {
        let unmatched = these.keys().find(|key| !others.contains_key(*key));
        unmatched.map(|key| GroupKey::decode(key))
    };
    let (here, there) = (unmatched(ours, theirs), unmatched(theirs, ours));
    if here.is_some() || there.is_some() {
        return Err(format!(
            "only in the store: {here:?}, only in the mirror: {there:?}"
        ));
    }
    let different = ours.iter().find(|(key, value)| theirs[*key] != **value);
    different.map_or(Ok(()), |(key, _)| {
        Err(format!(
            "row {:?} differs in the mirror",
            GroupKey::decode(key)
        ))
    })
}

/// Returns whether the row depends on the log alone. The layout of other rows differs between replicas.
fn is_deterministic(key: &GroupKey) -> bool {
    matches!(
        key,
        GroupKey::Site(
            _,
            SiteRow::Rows(_)
                | SiteRow::HourRollup(_)
                | SiteRow::Sales(_)
                | SiteRow::Order(_)
                | SiteRow::Person(_)
                | SiteRow::Visitor(_)
                | SiteRow::ExpiredSales(_)
                | SiteRow::Summaries(_)
                | SiteRow::Buyer(_)
                | SiteRow::ExpiredOrder(_)
        )
    )
}

fn stored_rows(data: &Path) -> Rows {
    let store = EmbeddedStore::open(&data.join("store"), EmbeddedOptions::default()).unwrap();
    let mut rows = Rows::new();
    for group in (1..=16).map(GroupId) {
        let snapshot = store.group(group).unwrap().snapshot();
        let first = GroupKey::Group(Bytes::new());
        let last = GroupKey::Site(SiteGeneration::MAX, SiteRow::LAST);
        let read = snapshot.range(&first, &last, &mut |key, value| {
            if is_deterministic(&key) {
                rows.insert(key.encode(), value);
            }
            ControlFlow::Continue(())
        });
        read.unwrap();
    }
    rows
}

async fn mirrored_rows(mirror: &Mirror, sites: u64) -> Result<Rows, MirrorError> {
    let (mut rows, reader) = (Rows::new(), mirror.reader());
    for site in (1..=sites).map(SiteId::from) {
        for generation in reader.generations(site).await? {
            let site = SiteGeneration { site, generation };
            let found: Vec<MirroredRow> = reader.site(site).try_collect().await?;
            for found in found {
                let key = GroupKey::Site(site, found.row);
                if is_deterministic(&key) {
                    rows.insert(key.encode(), found.value.unwrap_or_default());
                }
            }
        }
    }
    Ok(rows)
}
