//! An encoded entry in flight, whose delivery may take several attempts.

use bytes::{BufMut as _, Bytes, BytesMut};
use prost::encoding::encode_varint;
use ringtail_proto::{
    GroupId, UnixMillis,
    stored::{BatchWriter, PartitionEntry, partition_entry::Body},
};
use tokio::time::Instant;
use tracing::Span;

use crate::{
    RouteError,
    pending_batch::PendingBatch,
    waiters::{EntryWaiters, EventsWaiter},
};

/// The Protobuf key of `PartitionEntry.stamp_ms`, and the maximum size of that key and its value.
const LEADER_TIME_KEY: u8 = 1 << 3;
const LEADER_TIME_BYTES_MAX: usize = 11;

/// An encoded entry and the submissions that wait for it.
pub(crate) struct OutgoingEntry {
    pub(crate) bytes: UntimedEntry,
    pub(crate) events: usize,
    pub(crate) kind: EntryKind,
    /// The time at which the events were received.
    pub(crate) received: UnixMillis,
    pub(crate) waiting: EntryWaiters,
}

/// The content and origin of an entry, which determine how it is handled when there is no leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EntryKind {
    /// Events from this node's clients. They are retried, and spooled at the deadline.
    Live,
    /// Events with import marks. They are retried but never spooled, because the import resumes by itself. Marks out of
    /// order are rejected, so only one such entry is in flight at a time.
    Import,
    /// A command. It is retried.
    Command,
    /// An entry from another node. It is tried once, and only on this node.
    Peer,
    /// An entry from the spool, which does its own retries.
    Spool,
    /// One group's part of an entry from before a split. It is retried, but only the whole entry is spooled.
    Part,
}

impl EntryKind {
    /// Returns true if the entry may be forwarded. An entry from another node may not.
    pub(crate) const fn is_forwardable(self) -> bool {
        !matches!(self, Self::Peer)
    }

    pub(crate) const fn is_retried(self) -> bool {
        matches!(self, Self::Live | Self::Import | Self::Command | Self::Part)
    }
}

/// An entry that is being delivered, with its retry state.
pub(crate) struct InFlightEntry {
    /// The position in the batcher's order.
    pub(crate) sequence: u64,
    /// The time at which delivery is abandoned if no quorum has the entry.
    pub(crate) deadline: Instant,
    /// True if the outcome of an earlier attempt is unknown.
    pub(crate) may_be_written: bool,
    /// The error of the last attempt.
    pub(crate) failure: Option<RouteError>,
    /// The span of the current step: `forward` or `replicate` during an attempt, and then `apply`.
    pub(crate) span: Span,
    pub(crate) entry: OutgoingEntry,
}

/// A log entry without its leader timestamp, which the leader appends.
///
/// Protobuf fields may come in any order, and concatenated encodings decode as one message, so appending the field is
/// sufficient.
#[derive(Clone, Debug)]
pub(crate) struct UntimedEntry(Bytes);

impl UntimedEntry {
    /// Wraps an entry that has no leader timestamp; see [`PartitionEntry::to_log`].
    pub(crate) const fn new(entry: Bytes) -> Self {
        Self(entry)
    }

    pub(crate) fn bytes(&self) -> &Bytes {
        &self.0
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the entry with the given leader timestamp. Copies the bytes only if they are shared, which is not the
    /// case on the first attempt.
    pub(crate) fn with_leader_time(&mut self, leader_time: UnixMillis) -> Bytes {
        let plain = std::mem::take(&mut self.0);
        let len = plain.len();
        let mut bytes = plain.try_into_mut().unwrap_or_else(|shared| {
            let mut copy = BytesMut::with_capacity(len + LEADER_TIME_BYTES_MAX);
            copy.put_slice(&shared);
            copy
        });
        bytes.put_u8(LEADER_TIME_KEY);
        encode_varint(leader_time.0 as u64, &mut bytes);
        let timed = bytes.freeze();
        self.0 = timed.slice(..len);
        timed
    }
}

impl PendingBatch {
    /// Encodes the entry without a leader timestamp.
    pub(crate) fn encode(self, group: GroupId, received: UnixMillis) -> OutgoingEntry {
        match self {
            Self::Command {
                command,
                mut reply_sender,
            } => {
                reply_sender.mark_proposed();
                let entry = PartitionEntry {
                    stamp_ms: 0,
                    body: Some(Body::Site(command)),
                };
                OutgoingEntry {
                    bytes: UntimedEntry::new(entry.to_log()),
                    events: 0,
                    kind: EntryKind::Command,
                    received,
                    waiting: EntryWaiters::Single(reply_sender),
                }
            }
            Self::Encoded {
                entry,
                mut reply_sender,
            } => {
                reply_sender.mark_proposed();
                OutgoingEntry {
                    bytes: entry.bytes,
                    events: entry.events,
                    kind: entry.kind,
                    received,
                    waiting: EntryWaiters::Single(reply_sender),
                }
            }
            Self::Events(pending) => {
                let mut writer = BatchWriter::new();
                let mut offsets = Vec::with_capacity(pending.slices.len());
                for slice in &pending.slices {
                    offsets.push(writer.events());
                    writer.add_all(slice.site, &slice.chunks, slice.import.clone());
                }
                let bytes = UntimedEntry::new(writer.into_log(UnixMillis(0)));
                let kind = if pending.is_import {
                    EntryKind::Import
                } else {
                    EntryKind::Live
                };
                // The writer identifies attribute groups by their address, so the events must not be dropped earlier.
                drop(pending.slices);
                let waiters = pending.ranges.into_iter().map(|range| {
                    let mut reply_sender = range.reply_sender;
                    reply_sender.mark_proposed();
                    let offset = offsets
                        .get(range.slice)
                        .expect("each range lies in a slice");
                    EventsWaiter {
                        first: offset + range.first,
                        count: range.count,
                        reply_sender,
                    }
                });
                OutgoingEntry {
                    bytes,
                    events: pending.events,
                    kind,
                    received,
                    waiting: EntryWaiters::Events {
                        group,
                        waiters: waiters.collect(),
                        events: pending.events,
                    },
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::stored::{EventBatch, SiteEvents};

    use super::*;

    fn entry(stamp_ms: i64) -> PartitionEntry {
        let sites = (0..3).map(|site| SiteEvents {
            site,
            ..SiteEvents::default()
        });
        let batch = EventBatch {
            sites: sites.collect(),
            ..EventBatch::default()
        };
        PartitionEntry {
            stamp_ms,
            body: Some(Body::Events(batch)),
        }
    }

    #[test]
    fn appended_leader_time_is_decoded() {
        for leader_time in [0, 1, 127, 128, 1_700_000_000_000, i64::MAX, -1, i64::MIN] {
            let mut untimed = UntimedEntry::new(entry(0).to_log());
            let timed = untimed.with_leader_time(UnixMillis(leader_time));
            assert_eq!(PartitionEntry::from_log(timed), Ok(entry(leader_time)));
            let again = untimed.with_leader_time(UnixMillis(leader_time.wrapping_add(1)));
            assert_eq!(
                PartitionEntry::from_log(again),
                Ok(entry(leader_time.wrapping_add(1)))
            );
            assert_eq!(
                untimed.bytes(),
                &entry(0).to_log(),
                "the original entry is unchanged"
            );
        }
    }

    #[test]
    fn last_leader_time_wins() {
        let mut forged = UntimedEntry::new(entry(5).to_log());
        let timed = forged.with_leader_time(UnixMillis(9));
        assert_eq!(PartitionEntry::from_log(timed), Ok(entry(9)));
    }
}
