//! Requests from any node to the leader of group 0, with retries and a deadline.

use std::time::Duration;

use bytes::Bytes;
use ringtail_proto::{ErrorKind, LogIndex, NodeId};
use ringtail_raft::RaftError;
use tokio::time::{Instant, timeout, timeout_at};

use crate::{
    error::MetadataError,
    handle::{
        consensus::{AppliedMetadataEntry, from_raft},
        leader_link::{LeaderRequest, MetadataLinkError},
        metadata::Metadata,
    },
    ring::group_placement::METADATA_GROUP,
};

/// The initial and the maximum delay between attempts.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A node without quorum contact for this long is considered isolated.
const CONTACT_AGE_MAX: Duration = Duration::from_secs(3);
/// An isolated node keeps retrying for this long, about two elections. A node that was paused or has just lost the
/// leadership only appears to be isolated.
const ISOLATED_RETRY_MAX: Duration = Duration::from_secs(2);
const NO_MAJORITY: &str = "a majority of the ring's nodes is unreachable; find them with `ringtail status` and start them";

/// The error of a single attempt.
enum AttemptError {
    /// A retry may succeed and is safe.
    Retryable(MetadataError),
    /// A retry would fail in the same way, or the entry may already have been applied.
    Final(MetadataError),
}

impl Metadata {
    /// Sends the request, with retries, until its result is visible in this node's view or the deadline expires.
    pub(crate) async fn request_leader(
        &self,
        request: &LeaderRequest,
    ) -> Result<AppliedMetadataEntry, MetadataError> {
        let deadline = Instant::now() + self.deadline;
        let (mut pause, mut is_in_doubt) = (PAUSE_MIN, false);
        // The number and time of the first of the consecutive attempts during which this node was isolated.
        let mut isolated_since: Option<(usize, Instant)> = None;
        for attempt in 0.. {
            let leader = self.group.leader();
            let (error, is_final) =
                match timeout_at(deadline, self.request_leader_once(request, attempt)).await {
                    Ok(Ok(written)) => {
                        return self.wait_until_applied(request, written, deadline).await;
                    }
                    Ok(Err(AttemptError::Final(error))) => (error, true),
                    Ok(Err(AttemptError::Retryable(error))) => (error, false),
                    Err(_elapsed) => (
                        request.timeout_error("the leader did not respond in time".to_owned()),
                        true,
                    ),
                };
            tracing::debug!(%error, "metadata request attempt failed");
            is_in_doubt |= matches!(request, LeaderRequest::Write { .. })
                && error.kind() == ErrorKind::InDoubt;
            let now = Instant::now();
            isolated_since = self
                .is_isolated()
                .then_some(isolated_since.unwrap_or((attempt, now)));
            // A node that has just started has had no contact yet, so it gets the full contact timeout as well.
            let wait_max = match self.group.leader_contact_age() {
                Some(_) => ISOLATED_RETRY_MAX,
                None => ISOLATED_RETRY_MAX + CONTACT_AGE_MAX,
            };
            let is_exhausted = isolated_since.is_some_and(|(first, since)| {
                attempt - first >= self.voters().len() && now - since >= wait_max
            });
            if is_final || is_exhausted || now + pause >= deadline {
                return Err(final_error(error, is_in_doubt, isolated_since.is_some()));
            }
            // Wait until the leader changes or the retry delay has passed.
            let _ = timeout(pause, self.group.leader_changed(leader)).await;
            pause = PAUSE_MAX.min(pause * 2);
        }
        Err(request.timeout_error("the number of attempts is exhausted".to_owned()))
    }

    /// Returns true if this handle fails fast and the node has lost quorum contact. Always false for startup and
    /// background jobs, which wait for a quorum.
    fn is_isolated(&self) -> bool {
        self.is_fail_fast
            && self
                .group
                .leader_contact_age()
                .is_none_or(|age| age > CONTACT_AGE_MAX)
    }

    fn voters(&self) -> Vec<NodeId> {
        let placement = self.view().placement();
        let group_placement = placement.get(&METADATA_GROUP);
        let voters =
            group_placement.map_or(&*self.seed_nodes, |group_placement| &group_placement.voters);
        voters.to_vec()
    }

    /// Returns a voter to try, in rotation. A leader may exist without this node knowing it: a node that restarted at a
    /// new address is unknown to the others until it has announced that address.
    fn guess_leader(&self, attempt: usize) -> Option<NodeId> {
        let voters = self.voters();
        voters.get(attempt % voters.len().max(1)).copied()
    }

    async fn request_leader_once(
        &self,
        request: &LeaderRequest,
        attempt: usize,
    ) -> Result<AppliedMetadataEntry, AttemptError> {
        let is_isolated = self.is_isolated();
        if self.group.is_leader() {
            // An entry appended now would have an unknown outcome until the other nodes return.
            if is_isolated {
                let message = NO_MAJORITY.to_owned();
                return Err(AttemptError::Retryable(MetadataError::Unavailable {
                    message,
                }));
            }
            let response = match request {
                LeaderRequest::Write { entry, .. } => self.group.propose(entry.clone()).await,
                LeaderRequest::Read => self
                    .group
                    .read_index()
                    .await
                    .map(AppliedMetadataEntry::for_read),
            };
            return response.map_err(|error| request.classify_local_error(error));
        }
        let known_leader = self.group.leader().filter(|_| !is_isolated);
        let Some(leader) = known_leader.or_else(|| self.guess_leader(attempt)) else {
            let message = "group 0 has no leader now".to_owned();
            return Err(AttemptError::Retryable(MetadataError::Unavailable {
                message,
            }));
        };
        let response = match request {
            LeaderRequest::Write { entry, .. } => self.link.propose(leader, entry.clone()).await,
            LeaderRequest::Read => self
                .link
                .read_index(leader)
                .await
                .map(AppliedMetadataEntry::for_read),
        };
        response.map_err(|error| request.classify_link_error(error))
    }

    /// Waits until this node has applied the entry, which happens shortly after the leader has.
    async fn wait_until_applied(
        &self,
        request: &LeaderRequest,
        written: AppliedMetadataEntry,
        deadline: Instant,
    ) -> Result<AppliedMetadataEntry, MetadataError> {
        let mut applied = self.machine.applied();
        let reached = applied.wait_for(|index| *index >= written.index);
        match timeout_at(deadline, reached).await {
            Ok(Ok(_)) => Ok(written),
            _ => Err(request.timeout_error(format!(
                "this node has not applied entry {} yet",
                written.index
            ))),
        }
    }
}

impl LeaderRequest {
    fn classify_local_error(&self, error: RaftError) -> AttemptError {
        let is_retryable = match error {
            RaftError::NotLeader { .. } | RaftError::NoQuorum { .. } => true,
            RaftError::InDoubt { .. } => self.is_idempotent(),
            _ => false,
        };
        AttemptError::new(is_retryable, from_raft(error))
    }

    fn classify_link_error(&self, error: MetadataLinkError) -> AttemptError {
        match error {
            MetadataLinkError::NotWritten(message) => {
                AttemptError::Retryable(MetadataError::Unavailable { message })
            }
            MetadataLinkError::InDoubt(message) => {
                AttemptError::new(self.is_idempotent(), MetadataError::InDoubt { message })
            }
            MetadataLinkError::Rejected(error) => AttemptError::Final(error),
        }
    }

    /// Returns the error for a request that was in flight when the deadline expired.
    fn timeout_error(&self, message: String) -> MetadataError {
        match self {
            Self::Write { .. } => MetadataError::InDoubt { message },
            Self::Read => MetadataError::Unavailable { message },
        }
    }

    const fn is_idempotent(&self) -> bool {
        match self {
            Self::Write { is_idempotent, .. } => *is_idempotent,
            Self::Read => true,
        }
    }
}

impl AttemptError {
    const fn new(is_retryable: bool, error: MetadataError) -> Self {
        if is_retryable {
            Self::Retryable(error)
        } else {
            Self::Final(error)
        }
    }
}

impl AppliedMetadataEntry {
    /// Returns the result of a read, which has no reply.
    const fn for_read(index: LogIndex) -> Self {
        Self {
            reply: Bytes::new(),
            index,
        }
    }
}

/// Combines the last attempt's error with the state of all attempts into the final error.
fn final_error(error: MetadataError, is_in_doubt: bool, is_isolated: bool) -> MetadataError {
    let message = match error {
        MetadataError::Unavailable { message } | MetadataError::InDoubt { message } => message,
        rejection => return rejection,
    };
    let message = match (is_isolated, is_in_doubt) {
        (false, _) => message,
        (true, true) => NO_MAJORITY.to_owned(),
        (true, false) => format!("{NO_MAJORITY}; nothing was changed"),
    };
    if is_in_doubt {
        MetadataError::InDoubt { message }
    } else {
        MetadataError::Unavailable { message }
    }
}
