//! The rows of group 0 in its checkpoint store.
//!
//! | name | value |
//! |---|---|
//! | `head` | applied position, next ids, bounds of the audit log |
//! | `membership` | the group's membership, as the raft adapter encodes it |
//! | `cluster` | the ring's description; version 2 once a split was requested |
//! | `site/` id | a site; version 2 if `keeps_source` is set or a goal records its creator |
//! | `key/` id | a key |
//! | `node/` id | a node; version 2 or later |
//! | `ring` | last node and token, replication factor, feature gate; absent in a ring that never had a second node |
//! | `token/` id | a join token |
//! | `group/` id | a group's placement; absent while the group has only ever been on the first node |
//! | `past/` id | the generations of a site that was reprocessed; version 2 while it has a successor |
//! | `retention/` id | a site's archive retention; absent if it is unlimited; version 2 if it keeps visits |
//! | `deleted/` id | the former names of a deleted site that can be restored |
//! | `erasure/` id | an erasure's subject and progress |
//! | `record/` site | the revision of the site's records |
//! | `record/` site, kind, `/`, id | a record of a site: version byte, then JSON |
//! | `cluster-record/` id | a cluster record: kind, version, indexed values, then its JSON |
//! | `last-cluster-record` | the last id given to a cluster record; absent before the first |
//! | `audit/` number | a record of the audit log |
//!
//! Ids are eight bytes, big-endian. Each value is a version byte, then postcard; `membership` is a version byte, then
//! the adapter's bytes.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::{BufMut, Bytes, BytesMut};
use ringtail_checkpoint::{GroupKey, GroupSnapshot};
use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};
use ringtail_raft::LogPosition;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    Cluster, Erasure, Growth,
    access::{audit::AuditRecord, key::Key},
    error::MetadataError,
    ids::{ErasureId, JoinTokenId, KeyId},
    records::record::SiteRecords,
    ring::node::Node,
    ring::ring_state::RingState,
    site::{Site, generation_set::SiteGenerationSet, site_retention::SiteRetention},
    versioned,
};

pub(crate) const HEAD: GroupKey = GroupKey::named("head");
pub(crate) const MEMBERSHIP: GroupKey = GroupKey::named("membership");
pub(crate) const CLUSTER: GroupKey = GroupKey::named("cluster");
pub(crate) const RING: GroupKey = GroupKey::named("ring");
pub(crate) const LAST_CLUSTER_RECORD: GroupKey = GroupKey::named("last-cluster-record");

const SITE: &[u8] = b"site/";
const KEY: &[u8] = b"key/";
const NODE: &[u8] = b"node/";
const TOKEN: &[u8] = b"token/";
const PLACEMENT: &[u8] = b"group/";
const GENERATION_SET: &[u8] = b"past/";
const RETENTION: &[u8] = b"retention/";
const DELETED_SITE: &[u8] = b"deleted/";
const ERASURE: &[u8] = b"erasure/";
const RECORD: &[u8] = b"record/";
const CLUSTER_RECORD: &[u8] = b"cluster-record/";
const AUDIT: &[u8] = b"audit/";

/// The version of a node's row.
const NODE_VERSION: u8 = 2;
/// The version of rows that have trailing fields which version 1 lacks.
const EXTENDED_VERSION: u8 = 2;
/// The version of the row of an erasure with shared devices or other user ids.
const SHARED_ERASURE_VERSION: u8 = 3;
/// The encoding of those two lists if they are empty. Rows of the earlier versions end before it.
const EMPTY_ERASURE_LISTS: [u8; 2] = [0, 0];

/// The row that every batch writes: the applied position and the id counters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Head {
    /// Position of the last entry applied.
    pub(crate) position: Option<StoredPosition>,
    /// Ids are assigned from 1 and never reused.
    pub(crate) last_site: u64,
    pub(crate) last_goal: u64,
    pub(crate) last_key: u64,
    /// The audit log holds the records `audit_first..audit_next`, except those that their site has evicted.
    pub(crate) audit_first: u64,
    pub(crate) audit_next: u64,
    /// The time of the last entry, which only a reset decreases.
    pub(crate) at: UnixMillis,
}

/// A log position in its stored form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredPosition {
    term: u64,
    node: u64,
    index: u64,
}

impl From<LogPosition> for StoredPosition {
    fn from(position: LogPosition) -> Self {
        Self {
            term: position.term,
            node: position.node.0,
            index: position.index.0,
        }
    }
}

impl From<StoredPosition> for LogPosition {
    fn from(position: StoredPosition) -> Self {
        Self {
            term: position.term,
            node: NodeId(position.node),
            index: position.index.into(),
        }
    }
}

pub(crate) fn site_row(site: SiteId) -> GroupKey {
    numbered(SITE, site.0)
}

pub(crate) fn key_row(key: KeyId) -> GroupKey {
    numbered(KEY, key.0)
}

pub(crate) fn node_row(node: NodeId) -> GroupKey {
    numbered(NODE, node.0)
}

pub(crate) fn token_row(token: JoinTokenId) -> GroupKey {
    numbered(TOKEN, token.0)
}

pub(crate) fn placement_row(group: GroupId) -> GroupKey {
    numbered(PLACEMENT, u64::from(group.0))
}

pub(crate) fn generation_set_row(site: SiteId) -> GroupKey {
    numbered(GENERATION_SET, site.0)
}

pub(crate) fn retention_row(site: SiteId) -> GroupKey {
    numbered(RETENTION, site.0)
}

pub(crate) fn deleted_site_row(site: SiteId) -> GroupKey {
    numbered(DELETED_SITE, site.0)
}

pub(crate) fn erasure_row(erasure: ErasureId) -> GroupKey {
    numbered(ERASURE, erasure.0)
}

pub(crate) fn cluster_record_row(id: u64) -> GroupKey {
    numbered(CLUSTER_RECORD, id)
}

pub(crate) fn audit_row(number: u64) -> GroupKey {
    numbered(AUDIT, number)
}

/// Returns the key of the row with the revision of a site's records. It sorts before the records.
pub(crate) fn records_row(site: SiteId) -> GroupKey {
    numbered(RECORD, site.0)
}

pub(crate) fn record_row(site: SiteId, kind: &str, id: u64) -> GroupKey {
    let prefix = [RECORD, &site.0.to_be_bytes(), kind.as_bytes(), b"/"];
    numbered(&prefix.concat(), id)
}

/// The families of numbered rows.
#[derive(Clone, Copy)]
pub(crate) enum RowFamily {
    Sites,
    Keys,
    Nodes,
    Tokens,
    Placements,
    GenerationSets,
    Retentions,
    DeletedSites,
    Erasures,
    ClusterRecords,
    Audit,
}

impl RowFamily {
    pub(crate) const fn prefix(self) -> &'static [u8] {
        match self {
            Self::Sites => SITE,
            Self::Keys => KEY,
            Self::Nodes => NODE,
            Self::Tokens => TOKEN,
            Self::Placements => PLACEMENT,
            Self::GenerationSets => GENERATION_SET,
            Self::Retentions => RETENTION,
            Self::DeletedSites => DELETED_SITE,
            Self::Erasures => ERASURE,
            Self::ClusterRecords => CLUSTER_RECORD,
            Self::Audit => AUDIT,
        }
    }
}

/// Reads one row.
pub(crate) fn read<T: DeserializeOwned>(
    snapshot: &dyn GroupSnapshot,
    subject: &str,
    key: &GroupKey,
) -> Result<Option<T>, MetadataError> {
    let value = snapshot.get(key).map_err(MetadataError::storage)?;
    value
        .map(|value| versioned::decode(subject, &value))
        .transpose()
}

/// Reads the rows of a family starting at number `first`, until `visit` breaks.
pub(crate) fn read_family<T: DeserializeOwned>(
    snapshot: &dyn GroupSnapshot,
    subject: &str,
    family: RowFamily,
    first: u64,
    visit: impl FnMut(u64, T) -> ControlFlow<()>,
) -> Result<(), MetadataError> {
    let decode = |value: &[u8]| versioned::decode(subject, value);
    read_family_with(snapshot, family, first, decode, visit)
}

/// Reads all sites, in either row version.
pub(crate) fn read_sites(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(Site),
) -> Result<(), MetadataError> {
    read_family_with(snapshot, RowFamily::Sites, 0, site_from_row, |_, site| {
        visit(site);
        ControlFlow::Continue(())
    })
}

/// Reads a family whose rows have one more field in version 2.
pub(crate) fn read_extended_family<T: DeserializeOwned>(
    snapshot: &dyn GroupSnapshot,
    subject: &str,
    family: RowFamily,
    first: u64,
    mut visit: impl FnMut(u64, T),
) -> Result<(), MetadataError> {
    let decode = |row: &[u8]| decode_extended::<_, 1>(subject, row);
    read_family_with(snapshot, family, first, decode, |number, value| {
        visit(number, value);
        ControlFlow::Continue(())
    })
}

/// Reads all erasures, in any row version.
pub(crate) fn read_erasures(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(Erasure),
) -> Result<(), MetadataError> {
    read_family_with(
        snapshot,
        RowFamily::Erasures,
        0,
        erasure_from_row,
        |_, erasure| {
            visit(erasure);
            ControlFlow::Continue(())
        },
    )
}

/// Reads all nodes.
pub(crate) fn read_nodes(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(Node),
) -> Result<(), MetadataError> {
    let decode = |row: &[u8]| versioned::decode_as(NODE_VERSION, "node row", row);
    read_family_with(snapshot, RowFamily::Nodes, 0, decode, |_, node| {
        visit(node);
        ControlFlow::Continue(())
    })
}

/// Reads the generation sets of all sites, in either row version.
pub(crate) fn read_generation_sets(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(SiteGenerationSet),
) -> Result<(), MetadataError> {
    let decode = |row: &[u8]| decode_extended::<_, 1>("generation set row", row);
    read_family_with(
        snapshot,
        RowFamily::GenerationSets,
        0,
        decode,
        |_, generation_set| {
            visit(generation_set);
            ControlFlow::Continue(())
        },
    )
}

/// Reads the records of all sites.
pub(crate) fn read_records(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(SiteId, SiteRecords),
) -> Result<(), MetadataError> {
    let mut found: Option<(SiteId, SiteRecords)> = None;
    let mut failure = None;
    let (from, to) = (numbered(RECORD, 0), numbered(RECORD, u64::MAX));
    let mut read_row = |key: &GroupKey, value: Bytes| {
        let (site, record) = parse_record_key(key).ok_or_else(|| {
            MetadataError::unreadable("record row", format!("{key:?} is not a valid record key"))
        })?;
        let Some(name) = record else {
            let revision = versioned::decode("records row", &value)?;
            let rows = BTreeMap::new();
            let next = (site, SiteRecords { revision, rows });
            if let Some((site, records)) = found.replace(next) {
                visit(site, records);
            }
            return Ok(());
        };
        let Some((_, records)) = found.as_mut().filter(|(owner, _)| *owner == site) else {
            let message = format!("site {site} has no revision");
            return Err(MetadataError::unreadable("record row", message));
        };
        records.rows.insert(name, value);
        Ok(())
    };
    snapshot
        .range(&from, &to, &mut |key, value| match read_row(&key, value) {
            Ok(()) => ControlFlow::Continue(()),
            Err(error) => {
                failure = Some(error);
                ControlFlow::Break(())
            }
        })
        .map_err(MetadataError::storage)?;
    if let Some((site, records)) = found {
        visit(site, records);
    }
    failure.map_or(Ok(()), Err)
}

/// Parses a record key into the site and the record's kind and id. The latter are `None` for the revision row.
fn parse_record_key(key: &GroupKey) -> Option<(SiteId, Option<(String, u64)>)> {
    let GroupKey::Group(name) = key else {
        return None;
    };
    let (site, record) = name.strip_prefix(RECORD)?.split_first_chunk()?;
    let site = SiteId(u64::from_be_bytes(*site));
    if record.is_empty() {
        return Some((site, None));
    }
    let (kind, id) = record.split_last_chunk()?;
    let kind = std::str::from_utf8(kind).ok()?.strip_suffix('/')?;
    let id = u64::from_be_bytes(*id);
    Some((site, Some((kind.to_owned(), id))))
}

fn read_family_with<T>(
    snapshot: &dyn GroupSnapshot,
    family: RowFamily,
    first: u64,
    decode: impl Fn(&[u8]) -> Result<T, MetadataError>,
    mut visit: impl FnMut(u64, T) -> ControlFlow<()>,
) -> Result<(), MetadataError> {
    let mut failure = None;
    let from = numbered(family.prefix(), first);
    let to = numbered(family.prefix(), u64::MAX);
    snapshot
        .range(&from, &to, &mut |key, value| match decode(&value) {
            Ok(row) => visit(number_of(&key), row),
            Err(error) => {
                failure = Some(error);
                ControlFlow::Break(())
            }
        })
        .map_err(MetadataError::storage)?;
    failure.map_or(Ok(()), Err)
}

/// Returns the number at the end of a row key.
fn number_of(key: &GroupKey) -> u64 {
    match key {
        GroupKey::Group(name) => name
            .last_chunk()
            .map_or(0, |bytes| u64::from_be_bytes(*bytes)),
        GroupKey::Site(..) => 0,
    }
}

/// Encodes a node's row.
pub(crate) fn node_to_row(node: &Node) -> Bytes {
    versioned::encode_as(NODE_VERSION, node)
}

/// Encodes the row of a site's generations. Version 1 ends before [`SiteGenerationSet::successor`].
pub(crate) fn generation_set_to_row(generation_set: &SiteGenerationSet) -> Bytes {
    encode_extended::<_, 1>(generation_set, generation_set.successor.is_some())
}

/// Encodes a site's row. Version 1 ends before [`Site::keeps_source`].
pub(crate) fn site_to_row(site: &Site) -> Bytes {
    encode_extended::<_, 2>(site, site.keeps_source || !site.goal_creators.is_empty())
}

/// Decodes the output of [`site_to_row`].
pub(crate) fn site_from_row(row: &[u8]) -> Result<Site, MetadataError> {
    decode_extended::<_, 2>("site row", row)
}

/// Encodes the ring's row. Version 1 ends before [`RingState::order_records_since`].
pub(crate) fn ring_to_row(ring: &RingState) -> Bytes {
    encode_extended::<_, 1>(ring, ring.order_records_since.is_some())
}

pub(crate) fn read_ring(snapshot: &dyn GroupSnapshot) -> Result<Option<RingState>, MetadataError> {
    let row = snapshot.get(&RING).map_err(MetadataError::storage)?;
    row.map(|row| decode_extended::<_, 1>("ring row", &row))
        .transpose()
}

/// Encodes the cluster's row. Version 1 ends before the four fields of [`Cluster::growth`].
pub(crate) fn cluster_to_row(cluster: &Cluster) -> Bytes {
    encode_extended::<_, 4>(cluster, cluster.growth != Growth::default())
}

pub(crate) fn read_cluster(snapshot: &dyn GroupSnapshot) -> Result<Option<Cluster>, MetadataError> {
    let row = snapshot.get(&CLUSTER).map_err(MetadataError::storage)?;
    row.map(|row| decode_extended::<_, 4>("cluster row", &row))
        .transpose()
}

/// Encodes a retention's row. Version 1 ends before [`SiteRetention::keeps_visits`].
pub(crate) fn retention_to_row(retention: &SiteRetention) -> Bytes {
    encode_extended::<_, 1>(retention, retention.keeps_visits)
}

/// Encodes a key's row. Version 1 ends before [`Key::parent`].
pub(crate) fn key_to_row(key: &Key) -> Bytes {
    encode_extended::<_, 1>(key, key.parent.is_some())
}

/// Encodes an audit row. Version 1 ends before [`AuditRecord::site`].
pub(crate) fn audit_to_row(record: &AuditRecord) -> Bytes {
    encode_extended::<_, 1>(record, record.site.is_some())
}

/// Encodes an erasure's row. Version 1 ends before [`Erasure::in_place`], and version 2 after it.
pub(crate) fn erasure_to_row(erasure: &Erasure) -> Bytes {
    if !erasure.shared_devices.is_empty() || !erasure.other_user_ids.is_empty() {
        return versioned::encode_as(SHARED_ERASURE_VERSION, erasure);
    }
    let row = encode_extended::<_, 1>(erasure, erasure.in_place.is_some());
    row.slice(..row.len() - EMPTY_ERASURE_LISTS.len())
}

/// Decodes the output of [`erasure_to_row`].
pub(crate) fn erasure_from_row(row: &[u8]) -> Result<Erasure, MetadataError> {
    match row.first() {
        Some(&SHARED_ERASURE_VERSION) => {
            versioned::decode_as(SHARED_ERASURE_VERSION, "erasure row", row)
        }
        _ => decode_extended::<_, 1>("erasure row", &[row, &EMPTY_ERASURE_LISTS].concat()),
    }
}

/// Encodes a value whose last `FIELDS` fields were added in version 2. If they are all empty, each encodes as one zero
/// byte; these bytes are dropped to produce a version 1 row.
fn encode_extended<T: Serialize, const FIELDS: usize>(
    value: &T,
    has_extended_fields: bool,
) -> Bytes {
    if has_extended_fields {
        return versioned::encode_as(EXTENDED_VERSION, value);
    }
    let row = versioned::encode(value);
    row.slice(..row.len() - FIELDS)
}

/// Decodes the output of [`encode_extended`].
fn decode_extended<T: DeserializeOwned, const FIELDS: usize>(
    subject: &str,
    row: &[u8],
) -> Result<T, MetadataError> {
    match row.first() {
        Some(&EXTENDED_VERSION) => versioned::decode_as(EXTENDED_VERSION, subject, row),
        _ => versioned::decode(subject, &[row, &[0; FIELDS]].concat()),
    }
}

/// Encodes the membership row.
pub(crate) fn membership_to_row(membership: &Bytes) -> Bytes {
    let mut row = BytesMut::with_capacity(1 + membership.len());
    row.put_u8(versioned::FORMAT_VERSION);
    row.put_slice(membership);
    row.freeze()
}

/// Decodes the output of [`membership_to_row`].
pub(crate) fn membership_from_row(row: Bytes) -> Result<Bytes, MetadataError> {
    match row.first() {
        Some(&versioned::FORMAT_VERSION) => Ok(row.slice(1..)),
        other => Err(MetadataError::unreadable(
            "membership row",
            format!("unsupported version {other:?}"),
        )),
    }
}

fn numbered(prefix: &[u8], number: u64) -> GroupKey {
    let mut name = BytesMut::with_capacity(prefix.len() + 8);
    name.put_slice(prefix);
    name.put_u64(number);
    GroupKey::Group(name.freeze())
}
