//! Conversions between openraft's messages and the wire format. Input from peers is validated here.

use openraft::raft::{AppendEntriesRequest, StreamAppendError, StreamAppendResult};
use ringtail_log as log;
use ringtail_proto::wire::peer;
use ringtail_runtime::trace::TraceParent;

use crate::convert;
use crate::entry_traces::{set_trace, trace_of};
use crate::error::RaftError;
use crate::types::{LeaderId, LogId, TypeConfig, Vote};

/// The maximum message size of the Raft service: a command of the maximum size plus the other data that can accompany
/// it.
pub(crate) const MESSAGE_BYTES_MAX: usize = 40 << 20;
/// The size at which no further frames are added to a message.
pub(super) const FRAMES_BYTES_MAX: usize = 4 << 20;
/// The approximate overhead of an append or entry, excluding its payload.
const ENTRY_OVERHEAD_BYTES: usize = 48;

pub(crate) fn from_vote(vote: &Vote) -> peer::Vote {
    peer::Vote {
        term: vote.leader_id.term,
        node: vote.leader_id.node_id,
        is_committed: vote.committed,
    }
}

pub(crate) fn to_vote(vote: Option<peer::Vote>) -> Result<Vote, RaftError> {
    let vote = vote.ok_or_else(|| malformed("the message has no vote"))?;
    Ok(Vote {
        leader_id: LeaderId {
            term: vote.term,
            node_id: vote.node,
        },
        committed: vote.is_committed,
    })
}

pub(crate) fn from_log_id(id: &LogId) -> peer::LogId {
    convert::stored_position(id).into()
}

pub(crate) fn to_log_id(id: peer::LogId) -> LogId {
    convert::log_id(id.into())
}

pub(super) fn from_append(
    request: AppendEntriesRequest<TypeConfig>,
) -> Result<peer::Append, RaftError> {
    let entries = request.entries.into_iter().map(|entry| {
        let traceparent = trace_of(&entry)
            .map(TraceParent::to_header)
            .unwrap_or_default();
        let stored = convert::stored_entry(entry)?;
        Ok(peer::LogEntry {
            id: Some(peer::LogId {
                term: stored.position.term,
                node: stored.position.node.0,
                index: stored.position.index.0,
            }),
            kind: u32::from(stored.tag),
            body: stored.payload,
            traceparent,
        })
    });
    Ok(peer::Append {
        vote: Some(from_vote(&request.vote)),
        previous: request.prev_log_id.as_ref().map(from_log_id),
        committed: request.leader_commit.as_ref().map(from_log_id),
        entries: entries.collect::<Result<_, RaftError>>()?,
    })
}

/// Converts an append from a peer. Fails unless the entries consecutively follow the previous entry, which openraft
/// assumes without checking.
pub(super) fn to_append(
    append: peer::Append,
) -> Result<AppendEntriesRequest<TypeConfig>, RaftError> {
    let previous = append.previous.map(to_log_id);
    let mut next = previous.map_or(0, |id| id.index.saturating_add(1));
    let mut entries = Vec::with_capacity(append.entries.len());
    for entry in append.entries {
        let id = entry
            .id
            .ok_or_else(|| malformed("an entry has no position"))?;
        if id.index != next {
            return Err(malformed(format!(
                "found entry {} but expected {next}",
                id.index
            )));
        }
        next = next.saturating_add(1);
        let tag =
            u8::try_from(entry.kind).map_err(|_| malformed("an entry has an invalid kind"))?;
        let mut converted = convert::entry(log::GroupLogEntry {
            position: id.into(),
            tag,
            payload: entry.body,
        })?;
        set_trace(&mut converted, TraceParent::from_peer(&entry.traceparent));
        entries.push(converted);
    }
    Ok(AppendEntriesRequest {
        vote: to_vote(append.vote)?,
        prev_log_id: previous,
        entries,
        leader_commit: append.committed.map(to_log_id),
    })
}

/// Returns the approximate encoded size of an append.
pub(super) fn append_bytes(append: &peer::Append) -> usize {
    let bodies = append
        .entries
        .iter()
        .map(|entry| entry.body.len() + ENTRY_OVERHEAD_BYTES);
    ENTRY_OVERHEAD_BYTES + bodies.sum::<usize>()
}

pub(super) fn from_outcome(outcome: StreamAppendResult<TypeConfig>) -> peer::append_reply::Outcome {
    use peer::append_reply::Outcome;
    match outcome {
        Ok(up_to) => Outcome::Matched(peer::Matched {
            up_to: up_to.as_ref().map(from_log_id),
        }),
        Err(StreamAppendError::Conflict(id)) => Outcome::Conflict(from_log_id(&id)),
        Err(StreamAppendError::HigherVote(vote)) => Outcome::HigherVote(from_vote(&vote)),
    }
}

/// A response from the receiver of a session.
pub(super) enum SessionResponse {
    /// The result of the next pending append.
    Append(StreamAppendResult<TypeConfig>),
    /// All appends have a response, and the session has ended.
    Ended,
    /// The session failed for the given reason.
    Broken(String),
}

pub(super) fn to_response(outcome: Option<peer::append_reply::Outcome>) -> SessionResponse {
    use peer::append_reply::Outcome;
    match outcome {
        Some(Outcome::Matched(matched)) => {
            SessionResponse::Append(Ok(matched.up_to.map(to_log_id)))
        }
        Some(Outcome::Conflict(id)) => {
            SessionResponse::Append(Err(StreamAppendError::Conflict(to_log_id(id))))
        }
        Some(Outcome::HigherVote(vote)) => match to_vote(Some(vote)) {
            Ok(vote) => SessionResponse::Append(Err(StreamAppendError::HigherVote(vote))),
            Err(error) => SessionResponse::Broken(error.to_string()),
        },
        Some(Outcome::Ended(peer::Ended {})) => SessionResponse::Ended,
        Some(Outcome::Closed(reason)) => SessionResponse::Broken(reason),
        None => SessionResponse::Broken("the response has no outcome".to_owned()),
    }
}

pub(super) fn malformed(reason: impl ToString) -> RaftError {
    RaftError::Format {
        subject: "peer message",
        reason: reason.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn id(index: u64) -> peer::LogId {
        peer::LogId {
            term: 2,
            node: 1,
            index,
        }
    }

    fn entry(index: u64, kind: u32, body: &'static [u8]) -> peer::LogEntry {
        peer::LogEntry {
            traceparent: String::new(),
            id: Some(id(index)),
            kind,
            body: Bytes::from_static(body),
        }
    }

    fn append(previous: Option<u64>, entries: Vec<peer::LogEntry>) -> peer::Append {
        peer::Append {
            vote: Some(peer::Vote {
                term: 2,
                node: 1,
                is_committed: true,
            }),
            previous: previous.map(id),
            committed: previous.map(id),
            entries,
        }
    }

    #[test]
    fn appends_round_trip_through_the_wire_format() {
        for sent in [
            append(None, vec![entry(0, 0, b"")]),
            append(Some(4), vec![entry(5, 1, b"command"), entry(6, 0, b"")]),
            append(Some(9), Vec::new()),
        ] {
            let read = to_append(sent.clone()).expect("well formed");
            assert_eq!(from_append(read).expect("just read"), sent);
        }
    }

    #[test]
    fn malformed_appends_are_rejected() {
        let check = |sent: peer::Append, expect: &str| {
            let error = to_append(sent).expect_err(expect).to_string();
            assert!(error.contains(expect), "{error}");
        };
        for index in ["entry 6", "expected 5"] {
            check(append(Some(4), vec![entry(6, 1, b"")]), index);
        }
        check(append(None, vec![entry(0, 7, b"")]), "tag 7");
        check(append(None, vec![entry(0, 999, b"")]), "invalid kind");
        check(append(None, vec![entry(0, 2, b"junk")]), "membership");
        let mut without_vote = append(None, vec![entry(0, 0, b"")]);
        without_vote.vote = None;
        check(without_vote, "no vote");
        let mut without_position = entry(0, 0, b"");
        without_position.id = None;
        check(append(None, vec![without_position]), "no position");
    }
}
