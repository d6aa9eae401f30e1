//! The encoding of log entries as records of a backup part. The key consists of the entry's index, term and node (each
//! big-endian) and one byte for its kind. The value is the command. Membership entries are stored as blank entries,
//! because the restored ring has different members.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use ringtail_checkpoint::RawRow;
use ringtail_proto::{LogIndex, NodeId};
use ringtail_raft::{CommittedEntry, EntryBody, LogPosition};

const BLANK: u8 = 0;
const COMMAND: u8 = 1;

pub(crate) fn to_record(entry: CommittedEntry) -> RawRow {
    let (kind, value) = match entry.body {
        EntryBody::Command(command) => (COMMAND, command),
        EntryBody::Blank | EntryBody::Membership(_) => (BLANK, Bytes::new()),
    };
    let mut key = BytesMut::with_capacity(25);
    key.put_u64(entry.position.index.0);
    key.put_u64(entry.position.term);
    key.put_u64(entry.position.node.0);
    key.put_u8(kind);
    (key.freeze(), value)
}

/// Decodes a log entry. Returns `None` if the record is not a valid entry.
pub(crate) fn from_record((key, value): RawRow) -> Option<CommittedEntry> {
    let mut key = key;
    let index = LogIndex(key.try_get_u64().ok()?);
    let term = key.try_get_u64().ok()?;
    let node = NodeId(key.try_get_u64().ok()?);
    let body = match (key.try_get_u8().ok()?, key.is_empty()) {
        (BLANK, true) => EntryBody::Blank,
        (COMMAND, true) => EntryBody::Command(value),
        _ => return None,
    };
    let position = LogPosition { term, node, index };
    Some(CommittedEntry { position, body })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn entries_round_trip_except_for_membership() {
        let position = LogPosition {
            term: 2,
            node: NodeId(3),
            index: LogIndex(0x0104),
        };
        let entry = |body| CommittedEntry { position, body };
        let command = EntryBody::Command(Bytes::from_static(b"say"));
        let (key, value) = to_record(entry(command.clone()));
        let golden = b"\0\0\0\0\0\0\x01\x04\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01";
        assert_eq!((&key[..], &value[..]), (&golden[..], &b"say"[..]));
        assert_eq!(from_record((key, value)).unwrap(), entry(command));
        for body in [
            EntryBody::Blank,
            EntryBody::Membership(Bytes::from_static(b"old")),
        ] {
            assert_eq!(
                from_record(to_record(entry(body))).unwrap(),
                entry(EntryBody::Blank)
            );
        }
        let (key, value) = (Bytes::from_static(b"short"), Bytes::new());
        assert_eq!(from_record((key, value)), None);
    }
}
