//! The row that stores a group's durable index.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use ringtail_checkpoint::GroupKey;
use ringtail_proto::{GroupId, LogIndex, NodeId, UnixMillis};
use ringtail_raft::{DurableIndex, LogPosition};

use crate::error::PartitionError;

const VERSION: u8 = 1;

/// A group's durable index, with the leader timestamp and the membership at that point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DurableIndexRow {
    /// The rows of every site include all entries up to and including this one.
    pub(crate) position: LogPosition,
    /// The lower bound for later leader timestamps.
    pub(crate) leader_time: UnixMillis,
    /// The group's membership at `position`, as encoded by Raft.
    pub(crate) membership: Option<Bytes>,
}

impl DurableIndexRow {
    pub(crate) const KEY: GroupKey = GroupKey::named("floor");

    /// Encodes the version, term, node, index and leader timestamp (each big-endian), followed by a presence byte and
    /// the membership.
    pub(crate) fn encode(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(64);
        bytes.put_u8(VERSION);
        bytes.put_u64(self.position.term);
        bytes.put_u64(self.position.node.0);
        bytes.put_u64(self.position.index.0);
        bytes.put_i64(self.leader_time.0);
        bytes.put_u8(u8::from(self.membership.is_some()));
        if let Some(membership) = &self.membership {
            bytes.put_slice(membership);
        }
        bytes.freeze()
    }

    pub(crate) fn decode(group: GroupId, bytes: Bytes) -> Result<Self, PartitionError> {
        let original = bytes.clone();
        match parse(bytes) {
            Ok(row) => Ok(row),
            Err(message) => Err(PartitionError::DurableIndexRow {
                group,
                message: format!("{message} in {original:?}"),
            }),
        }
    }
}

impl From<DurableIndexRow> for DurableIndex {
    fn from(row: DurableIndexRow) -> Self {
        Self {
            position: Some(row.position),
            membership: row.membership,
        }
    }
}

fn parse(mut bytes: Bytes) -> Result<DurableIndexRow, String> {
    let truncated = |_| "the row is truncated".to_owned();
    let version = bytes.try_get_u8().map_err(truncated)?;
    if version != VERSION {
        return Err(format!(
            "version {version} is not supported; this binary supports version {VERSION}"
        ));
    }
    let term = bytes.try_get_u64().map_err(truncated)?;
    let node = NodeId(bytes.try_get_u64().map_err(truncated)?);
    let index = LogIndex(bytes.try_get_u64().map_err(truncated)?);
    let leader_time = UnixMillis(bytes.try_get_i64().map_err(truncated)?);
    let membership = match bytes.try_get_u8().map_err(truncated)? {
        0 if bytes.is_empty() => None,
        1 => Some(bytes),
        other => return Err(format!("invalid membership flag {other}")),
    };
    Ok(DurableIndexRow {
        position: LogPosition { term, node, index },
        leader_time,
        membership,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(membership: Option<&'static [u8]>) -> DurableIndexRow {
        DurableIndexRow {
            position: LogPosition {
                term: 3,
                node: NodeId(1),
                index: LogIndex(0x0102),
            },
            leader_time: UnixMillis(-2),
            membership: membership.map(Bytes::from_static),
        }
    }

    #[test]
    fn encoding_matches_golden_bytes() {
        let golden = b"\x01\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\x01\x02\xff\xff\xff\xff\xff\xff\xff\xfe";
        assert_eq!(row(None).encode(), [golden, &b"\0"[..]].concat());
        assert_eq!(row(Some(b"m")).encode(), [golden, &b"\x01m"[..]].concat());
    }

    #[test]
    fn rows_round_trip() {
        for row in [row(None), row(Some(b"")), row(Some(b"members"))] {
            let decoded = DurableIndexRow::decode(GroupId(1), row.encode()).expect("just encoded");
            assert_eq!(decoded, row);
        }
    }

    #[test]
    fn newer_and_malformed_rows_are_rejected() {
        let good = row(Some(b"m")).encode();
        let check = |bytes: &[u8], expect: &str| {
            let bytes = Bytes::copy_from_slice(bytes);
            let error = DurableIndexRow::decode(GroupId(1), bytes).expect_err("broken");
            assert!(error.to_string().contains(expect), "{error}");
        };
        check(b"", "truncated");
        check(good.get(..20).expect("longer"), "truncated");
        check(b"\x02", "version 2");
        let mut invalid = good.to_vec();
        invalid.splice(33..34, [7]);
        check(&invalid, "flag 7");
    }
}
