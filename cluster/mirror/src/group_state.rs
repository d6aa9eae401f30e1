//! The group-level state in the mirror, which lets a new ring start from the mirrored site rows.

use bytes::Bytes;
use ringtail_checkpoint::{RawRow, StoreError};
use ringtail_partition::Ownership;
use ringtail_proto::{Generation, GroupId, LogIndex, NodeId, SiteGeneration, SiteId, UnixMillis};
use ringtail_raft::LogPosition;
use serde::{Deserialize, Serialize};

const VERSION: u8 = 1;

/// The state of a group as of one entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MirroredGroupState {
    /// The entry's term, node and index.
    position: (u64, u64, u64),
    leader_time_ms: i64,
    /// The site generations that are completely mirrored. Empty for the metadata group.
    sites: Vec<(u64, u32)>,
    pub(crate) rows: Vec<RawRow>,
}

impl MirroredGroupState {
    pub(crate) fn new(
        position: LogPosition,
        leader_time: UnixMillis,
        sites: impl Iterator<Item = SiteGeneration>,
        rows: Vec<RawRow>,
    ) -> Self {
        Self {
            position: (position.term, position.node.0, position.index.0),
            leader_time_ms: leader_time.0,
            sites: sites.map(|site| (site.site.0, site.generation.0)).collect(),
            rows,
        }
    }

    pub(crate) const fn leader_time(&self) -> UnixMillis {
        UnixMillis(self.leader_time_ms)
    }

    pub(crate) fn sites(&self) -> impl Iterator<Item = SiteGeneration> + '_ {
        self.sites.iter().map(|(site, generation)| SiteGeneration {
            site: SiteId(*site),
            generation: Generation(*generation),
        })
    }

    pub(crate) const fn position(&self) -> LogPosition {
        let (term, node, index) = self.position;
        LogPosition {
            term,
            node: NodeId(node),
            index: LogIndex(index),
        }
    }

    /// Returns the groups that had split from this one.
    pub(crate) fn children(&self) -> Result<Vec<GroupId>, StoreError> {
        let row = self
            .rows
            .iter()
            .find(|(key, _)| *key == Ownership::KEY.encode());
        let ownership = row.map(|(_, value)| Ownership::decode(value)).transpose()?;
        Ok(ownership.unwrap_or_default().children.into_keys().collect())
    }

    /// Adds a child's sites and rows.
    pub(crate) fn merge(&mut self, child: Self) {
        self.position.2 = self.position.2.max(child.position.2);
        self.leader_time_ms = self.leader_time_ms.max(child.leader_time_ms);
        self.sites.extend(child.sites);
        self.rows.extend(child.rows);
    }

    pub(crate) fn encode(&self) -> Bytes {
        let encoded = postcard::to_extend(self, vec![VERSION]);
        encoded.expect("serializing to a Vec cannot fail").into()
    }

    pub(crate) fn decode(value: &[u8]) -> Result<Self, String> {
        match value.split_first() {
            Some((&VERSION, body)) => postcard::from_bytes(body).map_err(|error| error.to_string()),
            Some((found, _)) => Err(format!(
                "version {found} is not supported; this binary supports version {VERSION}"
            )),
            None => Err("the value is empty".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoding_matches_golden_bytes() {
        let position = LogPosition {
            term: 2,
            node: NodeId(3),
            index: LogIndex(300),
        };
        let site = SiteGeneration::first(SiteId(7));
        let rows = vec![(Bytes::from_static(b"k"), Bytes::new())];
        let state = MirroredGroupState::new(position, UnixMillis(5), [site].into_iter(), rows);
        let golden = b"\x01\x02\x03\xac\x02\x0a\x01\x07\0\x01\x01k\0";
        assert_eq!(state.encode(), golden[..]);
        assert_eq!(MirroredGroupState::decode(golden), Ok(state.clone()));
        assert_eq!(
            (state.position(), state.leader_time()),
            (position, UnixMillis(5))
        );
        assert!(state.sites().eq([site]));
        for other in [&b""[..], b"\x02", b"\x01\x02"] {
            assert!(MirroredGroupState::decode(other).is_err(), "{other:?}");
        }
    }
}
