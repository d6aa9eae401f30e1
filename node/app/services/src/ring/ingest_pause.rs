//! The pause of a node's ingest before its removal, after which it could not deliver the events that it acknowledges.

use std::time::Duration;

use ringtail_metadata::Metadata;
use ringtail_peers::PeerState;
use ringtail_proto::{
    ErrorKind, NodeId,
    wire::peer::{PauseIngestReply, PauseIngestRequest, look_client::LookClient},
};
use ringtail_router::IngestPause;
use tokio::time::{sleep, timeout};
use tonic::Code;

use super::{ClusterPoller, NodeStatusService};
use crate::error::ApiError;

/// How long a paused node waits for its events to reach their logs.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit for the node's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// The minimum length of a pause. A removal succeeds or fails well within this time.
const PAUSE_MIN: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl NodeStatusService {
    /// Rejects new events, waits briefly for the accepted ones, and returns the undelivered counts.
    pub(super) async fn pause_for_removal(&self) -> PauseIngestReply {
        tracing::info!("rejecting events because this node is about to be removed");
        let pause = self.router.gate().pause();
        tokio::spawn(resume_unless_removed(
            pause,
            self.metadata.clone(),
            self.node,
        ));
        // Events move from the first count to the second, so this order misses none.
        let undelivered = || PauseIngestReply {
            events_in_flight: self.router.events_in_flight() as u64,
            spool_files: self.router.spool_files_waiting() as u64,
        };
        let delivered = async {
            while undelivered() != PauseIngestReply::default() {
                sleep(POLL_INTERVAL).await;
            }
        };
        match timeout(DELIVERY_TIMEOUT, delivered).await {
            Ok(()) => PauseIngestReply::default(),
            Err(_elapsed) => undelivered(),
        }
    }
}

/// Ends the pause once the metadata's leader has confirmed that the node is still a member.
async fn resume_unless_removed(pause: IngestPause, metadata: Metadata, node: NodeId) {
    sleep(PAUSE_MIN).await;
    let is_member = || {
        metadata
            .view()
            .node(node)
            .is_some_and(|node| node.is_member())
    };
    while metadata.read_barrier().await.is_err() || !is_member() {
        sleep(RETRY_INTERVAL).await;
    }
    tracing::info!("accepting events again because this node was not removed");
    drop(pause);
}

impl ClusterPoller {
    /// Makes a node stop accepting events, and checks that those it has acknowledged are in their logs. Returns a
    /// warning if some may be lost.
    pub(super) async fn pause_ingest(
        &self,
        node: NodeId,
        is_forced: bool,
    ) -> Result<Option<String>, ApiError> {
        let check = |reply| {
            let is_reachable = self.peers.state(node) == PeerState::Reached;
            check_event_loss(node, reply, is_reachable, is_forced)
        };
        // A node with a backlog keeps accepting events, because its removal is rejected anyway.
        let before = self.poll_node(node).await.map(|status| PauseIngestReply {
            spool_files: status.spool_files,
            events_in_flight: 0,
        });
        let warning = check(before)?;
        match self.request_pause(node).await {
            Some(reply) => check(reply),
            None => Ok(warning.or_else(|| {
                Some(format!(
                    "node {node} runs an older version and accepts events until it exits; check its last message \
                     for spooled events"
                ))
            })),
        }
    }

    /// Returns the node's response or the reason why there is none, or `None` if the node is too old to pause.
    async fn request_pause(&self, node: NodeId) -> Option<Result<PauseIngestReply, String>> {
        if node == self.node {
            return Some(Ok(self.own.pause_for_removal().await));
        }
        let Some(channel) = self.peers.channel(node) else {
            return Some(Err("the node's address is unknown".to_owned()));
        };
        let mut client = LookClient::new(channel);
        match timeout(RESPONSE_TIMEOUT, client.pause_ingest(PauseIngestRequest {})).await {
            Ok(Ok(reply)) => Some(Ok(reply.into_inner())),
            Ok(Err(status)) if status.code() == Code::Unimplemented => None,
            Ok(Err(status)) => Some(Err(status.message().to_owned())),
            Err(_elapsed) => Some(Err(format!("no response within {RESPONSE_TIMEOUT:?}"))),
        }
    }
}

/// Checks whether removing a node would lose events. Unless forced, this fails if the node has undelivered events, or
/// if it is reachable but did not respond. Returns a warning if the node is unreachable.
fn check_event_loss(
    node: NodeId,
    reply: Result<PauseIngestReply, String>,
    is_reachable: bool,
    is_forced: bool,
) -> Result<Option<String>, ApiError> {
    let lost = "will be lost unless another node has a copy";
    let conflict = |message| Err(ApiError::new(ErrorKind::Conflict, message));
    let message = match reply.map(|reply| (reply.spool_files, reply.events_in_flight)) {
        Ok((0, 0)) => return Ok(None),
        Ok((0, events)) => {
            format!("{events} events on node {node} are waiting for a leader and {lost}")
        }
        Ok((files, _)) => {
            format!("{files} files of acknowledged events are spooled on node {node} and {lost}")
        }
        Err(reason) if is_reachable && !is_forced => {
            return conflict(format!(
                "node {node} is running but did not report its spool ({reason}); try again, or force the removal"
            ));
        }
        Err(_) => {
            return Ok(Some(format!(
                "node {node} is not responding; any acknowledged events in its spool {lost}"
            )));
        }
    };
    if is_forced {
        Ok(Some(message))
    } else {
        conflict(format!(
            "{message}; wait until they are forwarded, or force the removal"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_with_undelivered_events_is_not_removed() {
        let check = |response: Result<(u64, u64), &str>, is_reachable, is_forced| {
            let reply = response.map(|(spool_files, events_in_flight)| PauseIngestReply {
                spool_files,
                events_in_flight,
            });
            check_event_loss(
                NodeId(3),
                reply.map_err(str::to_owned),
                is_reachable,
                is_forced,
            )
            .map_err(|error| error.to_string())
        };
        assert_eq!(check(Ok((0, 0)), true, false), Ok(None));
        let responses = [Ok((2, 0)), Ok((0, 7)), Err("no response within 1s")];
        let messages = responses.map(|response| {
            let rejected = check(response, true, false).unwrap_err();
            let forced = check(response, true, true).unwrap().unwrap();
            format!("{response:?} => {rejected}\n{response:?}, forced => {forced}")
        });
        ringtail_testkit::assert_wording("undelivered_events", messages.join("\n"));
        assert!(
            check(Err("connection refused"), false, false)
                .unwrap()
                .is_some()
        );
    }
}
