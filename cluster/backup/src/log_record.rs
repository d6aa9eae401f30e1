//! Entries of a log as records of a part: index, term and node of the entry and one byte that says what it is are the key
//! (each big-endian), its command is the value. Who was in the group is left out: in the ring to come it is another one.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use ringtail_checkpoint::RawRow;
use ringtail_proto::{LogIndex, NodeId};
use ringtail_raft::{EntryBody, CommittedEntry, LogPosition};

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

/// None when it is no such record.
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
    fn entries_come_back_but_for_who_was_in_the_group() {
        let position = LogPosition {
            term: 2,
            node: NodeId(3),
            index: LogIndex(0x0104),
        };
        let of = |body| CommittedEntry { position, body };
        let command = EntryBody::Command(Bytes::from_static(b"say"));
        let (key, value) = to_record(of(command.clone()));
        let golden = b"\0\0\0\0\0\0\x01\x04\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x03\x01";
        assert_eq!((&key[..], &value[..]), (&golden[..], &b"say"[..]));
        assert_eq!(from_record((key, value)).unwrap(), of(command));
        for body in [EntryBody::Blank, EntryBody::Membership(Bytes::from_static(b"old"))] {
            assert_eq!(from_record(to_record(of(body))).unwrap(), of(EntryBody::Blank));
        }
        let (key, value) = (Bytes::from_static(b"short"), Bytes::new());
        assert_eq!(from_record((key, value)), None);
    }
}
