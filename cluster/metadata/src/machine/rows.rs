//! The rows of group 0 in its checkpoint store.
//!
//! | name | value |
//! |---|---|
//! | `head` | applied position, next ids, bounds of the audit log |
//! | `membership` | the group's membership, as the raft adapter encodes it |
//! | `cluster` | the ring |
//! | `site/` id | a site; in its second version while its sales keep sources or a goal has a maker |
//! | `key/` id | a key |
//! | `node/` id | a node; this row begins with version 2 |
//! | `ring` | last node and token, replication factor, feature gate; absent in a ring that never had a second node |
//! | `token/` id | a join token |
//! | `group/` id | where a group is; absent while it is where the ring began, on its first node alone |
//! | `past/` id | the generations of a site that was reprocessed; in its second version while it has a successor |
//! | `retention/` id | how long the archive keeps a site's past; absent for ever |
//! | `erasure/` id | who is or was erased, and how far that is |
//! | `record/` site | how often the site's records have changed |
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
    error::MetadataError,
    ids::{ErasureId, JoinTokenId, KeyId},
    records::record::SiteRecords,
    ring::node::Node,
    site::{Site, site_past::SitePast},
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
const PAST: &[u8] = b"past/";
const RETENTION: &[u8] = b"retention/";
const ERASURE: &[u8] = b"erasure/";
const RECORD: &[u8] = b"record/";
const CLUSTER_RECORD: &[u8] = b"cluster-record/";
const AUDIT: &[u8] = b"audit/";

/// The version of a node's row.
const NODE_VERSION: u8 = 2;
/// The version of rows with last fields that the first version does not have.
const GROWN_VERSION: u8 = 2;

/// The row that every batch writes: what has been applied, and what comes next.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Head {
    /// Position of the last entry applied.
    pub(crate) position: Option<StoredPosition>,
    /// Ids are assigned from 1 and never used again.
    pub(crate) last_site: u64,
    pub(crate) last_goal: u64,
    pub(crate) last_key: u64,
    /// The audit log holds the records `audit_first..audit_next`.
    pub(crate) audit_first: u64,
    pub(crate) audit_next: u64,
    /// Time of the last entry; it never falls.
    pub(crate) at: UnixMillis,
}

/// A log position in the form that is stored.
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

pub(crate) fn past_row(site: SiteId) -> GroupKey {
    numbered(PAST, site.0)
}

pub(crate) fn retention_row(site: SiteId) -> GroupKey {
    numbered(RETENTION, site.0)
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

/// The row with the revision of a site's records, which stands before them.
pub(crate) fn records_row(site: SiteId) -> GroupKey {
    numbered(RECORD, site.0)
}

pub(crate) fn record_row(site: SiteId, kind: &str, id: u64) -> GroupKey {
    let prefix = [RECORD, &site.0.to_be_bytes(), kind.as_bytes(), b"/"];
    numbered(&prefix.concat(), id)
}

/// The families of numbered rows.
#[derive(Clone, Copy)]
pub(crate) enum Family {
    Sites,
    Keys,
    Nodes,
    Tokens,
    Placements,
    Pasts,
    Retentions,
    Erasures,
    ClusterRecords,
    Audit,
}

impl Family {
    pub(crate) const fn prefix(self) -> &'static [u8] {
        match self {
            Self::Sites => SITE,
            Self::Keys => KEY,
            Self::Nodes => NODE,
            Self::Tokens => TOKEN,
            Self::Placements => PLACEMENT,
            Self::Pasts => PAST,
            Self::Retentions => RETENTION,
            Self::Erasures => ERASURE,
            Self::ClusterRecords => CLUSTER_RECORD,
            Self::Audit => AUDIT,
        }
    }
}

/// Reads one row.
pub(crate) fn read<T: DeserializeOwned>(
    snapshot: &dyn GroupSnapshot,
    what: &str,
    key: &GroupKey,
) -> Result<Option<T>, MetadataError> {
    let value = snapshot.get(key).map_err(MetadataError::storage)?;
    value
        .map(|value| versioned::decode(what, &value))
        .transpose()
}

/// Reads the rows of a family from a number on, until `visit` breaks.
pub(crate) fn read_family<T: DeserializeOwned>(
    snapshot: &dyn GroupSnapshot,
    what: &str,
    family: Family,
    first: u64,
    visit: impl FnMut(u64, T) -> ControlFlow<()>,
) -> Result<(), MetadataError> {
    let decode = |value: &[u8]| versioned::decode(what, value);
    read_family_with(snapshot, family, first, decode, visit)
}

/// Reads all sites, of either version.
pub(crate) fn read_sites(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(Site),
) -> Result<(), MetadataError> {
    read_family_with(snapshot, Family::Sites, 0, site_from_row, |_, site| {
        visit(site);
        ControlFlow::Continue(())
    })
}

/// Reads all nodes.
pub(crate) fn read_nodes(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(Node),
) -> Result<(), MetadataError> {
    let decode = |row: &[u8]| versioned::decode_as(NODE_VERSION, "node row", row);
    read_family_with(snapshot, Family::Nodes, 0, decode, |_, node| {
        visit(node);
        ControlFlow::Continue(())
    })
}

/// Reads the generations of all sites, of either version.
pub(crate) fn read_pasts(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(SitePast),
) -> Result<(), MetadataError> {
    let decode = |row: &[u8]| from_grown::<_, 1>("past row", row);
    read_family_with(snapshot, Family::Pasts, 0, decode, |_, past| {
        visit(past);
        ControlFlow::Continue(())
    })
}

/// Reads the records of all sites.
pub(crate) fn read_records(
    snapshot: &dyn GroupSnapshot,
    mut visit: impl FnMut(SiteId, SiteRecords),
) -> Result<(), MetadataError> {
    let mut found: Option<(SiteId, SiteRecords)> = None;
    let mut fault = None;
    let (from, to) = (numbered(RECORD, 0), numbered(RECORD, u64::MAX));
    let mut take = |key: &GroupKey, value: Bytes| {
        let (site, record) = record_of(key).ok_or_else(|| {
            MetadataError::unreadable("record row", format!("{key:?} names no record"))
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
        let Some((_, records)) = found.as_mut().filter(|(of, _)| *of == site) else {
            let message = format!("site {site} has no revision");
            return Err(MetadataError::unreadable("record row", message));
        };
        records.rows.insert(name, value);
        Ok(())
    };
    snapshot
        .range(&from, &to, &mut |key, value| match take(&key, value) {
            Ok(()) => ControlFlow::Continue(()),
            Err(error) => {
                fault = Some(error);
                ControlFlow::Break(())
            }
        })
        .map_err(MetadataError::storage)?;
    if let Some((site, records)) = found {
        visit(site, records);
    }
    fault.map_or(Ok(()), Err)
}

/// The site of a record's row, and the record's kind and id; none for the revision.
fn record_of(key: &GroupKey) -> Option<(SiteId, Option<(String, u64)>)> {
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
    family: Family,
    first: u64,
    decode: impl Fn(&[u8]) -> Result<T, MetadataError>,
    mut visit: impl FnMut(u64, T) -> ControlFlow<()>,
) -> Result<(), MetadataError> {
    let mut fault = None;
    let from = numbered(family.prefix(), first);
    let to = numbered(family.prefix(), u64::MAX);
    snapshot
        .range(&from, &to, &mut |key, value| match decode(&value) {
            Ok(row) => visit(number_of(&key), row),
            Err(error) => {
                fault = Some(error);
                ControlFlow::Break(())
            }
        })
        .map_err(MetadataError::storage)?;
    fault.map_or(Ok(()), Err)
}

/// The number at the end of a row's name.
fn number_of(key: &GroupKey) -> u64 {
    match key {
        GroupKey::Group(name) => name
            .last_chunk()
            .map_or(0, |bytes| u64::from_be_bytes(*bytes)),
        GroupKey::Site(..) => 0,
    }
}

/// The value of a node's row.
pub(crate) fn node_to_row(node: &Node) -> Bytes {
    versioned::encode_as(NODE_VERSION, node)
}

/// The value of the row of a site's generations. The first version ends before [`SitePast::successor`].
pub(crate) fn past_to_row(past: &SitePast) -> Bytes {
    to_grown::<_, 1>(past, past.successor.is_some())
}

/// The value of a site's row. The first version ends before [`Site::keeps_source`].
pub(crate) fn site_to_row(site: &Site) -> Bytes {
    to_grown::<_, 2>(site, site.keeps_source || !site.goal_makers.is_empty())
}

/// Reads what [`site_to_row`] wrote.
pub(crate) fn site_from_row(row: &[u8]) -> Result<Site, MetadataError> {
    from_grown::<_, 2>("site row", row)
}

/// A value whose last `FIELDS` came with the second version. Where nothing is said there, which the encoding tells by as many
/// zeros, the row is one of the first.
fn to_grown<T: Serialize, const FIELDS: usize>(value: &T, says_last: bool) -> Bytes {
    if says_last {
        return versioned::encode_as(GROWN_VERSION, value);
    }
    let row = versioned::encode(value);
    row.slice(..row.len() - FIELDS)
}

/// Reads what [`to_grown`] wrote.
fn from_grown<T: DeserializeOwned, const FIELDS: usize>(
    what: &str,
    row: &[u8],
) -> Result<T, MetadataError> {
    match row.first() {
        Some(&GROWN_VERSION) => versioned::decode_as(GROWN_VERSION, what, row),
        _ => versioned::decode(what, &[row, &[0; FIELDS]].concat()),
    }
}

/// The membership row's value.
pub(crate) fn membership_to_row(membership: &Bytes) -> Bytes {
    let mut row = BytesMut::with_capacity(1 + membership.len());
    row.put_u8(versioned::FORMAT_VERSION);
    row.put_slice(membership);
    row.freeze()
}

/// Reads what [`membership_to_row`] wrote.
pub(crate) fn membership_from_row(row: Bytes) -> Result<Bytes, MetadataError> {
    match row.first() {
        Some(&versioned::FORMAT_VERSION) => Ok(row.slice(1..)),
        other => Err(MetadataError::unreadable(
            "membership row",
            format!("its version is {other:?}"),
        )),
    }
}

fn numbered(prefix: &[u8], number: u64) -> GroupKey {
    let mut name = BytesMut::with_capacity(prefix.len() + 8);
    name.put_slice(prefix);
    name.put_u64(number);
    GroupKey::Group(name.freeze())
}
