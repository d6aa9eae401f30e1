//! Failover of a request across several nodes, until one responds or the deadline passes.

use std::fmt;

use ringtail_proto::{ErrorKind, GroupId, NodeId};
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status};

use crate::error::ApiError;

/// The reason why no node served a request.
#[derive(Debug)]
pub(crate) enum FailoverError {
    /// The request failed with an error that retrying on another node cannot fix.
    Fatal(ApiError),
    /// The deadline passed. No further node is tried, because it would be equally slow.
    TimedOut(GroupId),
    /// Every node rejected the request or was unreachable.
    Exhausted(GroupId, Vec<String>),
}

impl From<FailoverError> for ApiError {
    fn from(reason: FailoverError) -> Self {
        match reason {
            FailoverError::Fatal(error) => error,
            other => Self::new(ErrorKind::Unavailable, other),
        }
    }
}

impl fmt::Display for FailoverError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fatal(error) => error.fmt(formatter),
            Self::TimedOut(group) => {
                write!(formatter, "partition {group} did not respond in time")
            }
            Self::Exhausted(group, rejections) if rejections.is_empty() => {
                write!(formatter, "no other node hosts partition {group}")
            }
            Self::Exhausted(group, rejections) => {
                let rejections = rejections.join("; ");
                write!(
                    formatter,
                    "no replica of partition {group} is available: {rejections}"
                )
            }
        }
    }
}

/// Calls the nodes in order, moving on only if one rejects the request or is unreachable. All attempts share one
/// deadline.
pub(super) async fn call_with_failover<T, F>(
    group: GroupId,
    nodes: Vec<NodeId>,
    deadline: Instant,
    call: impl Fn(NodeId) -> F,
) -> Result<T, FailoverError>
where
    F: Future<Output = Result<T, Status>>,
{
    let mut rejections = Vec::new();
    for node in nodes {
        let status = match timeout_at(deadline, call(node)).await {
            Ok(Ok(response)) => return Ok(response),
            Ok(Err(status)) => status,
            Err(_elapsed) => {
                metrics::counter!("ringtail_query_peer_timeouts_total").increment(1);
                return Err(FailoverError::TimedOut(group));
            }
        };
        match status.code() {
            Code::InvalidArgument => {
                let error = ApiError::new(ErrorKind::InvalidRequest, status.message());
                return Err(FailoverError::Fatal(error));
            }
            Code::NotFound => {
                let error = ApiError::new(ErrorKind::NotFound, status.message());
                return Err(FailoverError::Fatal(error));
            }
            _ => {}
        }
        metrics::counter!("ringtail_query_peer_refusals_total").increment(1);
        rejections.push(format!("node {node}: {}", status.message()));
    }
    Err(FailoverError::Exhausted(group, rejections))
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, future::pending, time::Duration};

    use tokio::time::sleep;

    use super::*;

    /// The simulated behavior of a node.
    #[derive(Clone, Copy)]
    enum Behavior {
        Responds,
        /// Responds after more than the time limit of a single-node call.
        RespondsLate,
        Hangs,
        Rejects(Code),
    }

    use Behavior::{Hangs, Rejects, Responds, RespondsLate};

    const TIMEOUT: Duration = Duration::from_secs(60);

    /// Runs a failover and returns the nodes that were called and the result.
    async fn run_failover(
        behaviors: &[Behavior],
        wait: Duration,
    ) -> (Vec<u64>, Result<u64, FailoverError>) {
        let called = RefCell::new(Vec::new());
        let nodes = (1..=behaviors.len() as u64).map(NodeId).collect();
        let response = call_with_failover(GroupId(4), nodes, Instant::now() + wait, |node| {
            called.borrow_mut().push(node.0);
            let behavior = behaviors.get(node.0 as usize - 1).copied();
            async move {
                match behavior.unwrap_or(Hangs) {
                    Responds => {}
                    RespondsLate => sleep(Duration::from_secs(4)).await,
                    Hangs => pending().await,
                    Rejects(code) => return Err(Status::new(code, "no")),
                }
                Ok(node.0)
            }
        })
        .await;
        (called.into_inner(), response)
    }

    #[tokio::test]
    async fn slow_response_is_awaited_until_the_deadline() {
        let (called, response) = run_failover(&[RespondsLate, Responds], TIMEOUT).await;
        assert_eq!((called, response.ok()), (vec![1], Some(1)));
    }

    #[tokio::test]
    async fn no_further_node_is_called_after_the_deadline() {
        let (called, response) = run_failover(&[Hangs, Responds], Duration::from_millis(20)).await;
        assert!(
            matches!(response, Err(FailoverError::TimedOut(_))),
            "{response:?}"
        );
        assert_eq!(called, [1]);
    }

    #[tokio::test]
    async fn rejection_fails_over_but_invalid_request_does_not() {
        let no = [Rejects(Code::Unavailable), Rejects(Code::Internal)];
        let (called, response) = run_failover(&[no[0], no[1], Responds], TIMEOUT).await;
        assert_eq!((called, response.ok()), (vec![1, 2, 3], Some(3)));
        let (called, response) =
            run_failover(&[Rejects(Code::InvalidArgument), Responds], TIMEOUT).await;
        assert!(
            matches!(response, Err(FailoverError::Fatal(_))),
            "{response:?}"
        );
        assert_eq!(called, [1]);
        let (called, response) = run_failover(&no, TIMEOUT).await;
        let reason = response.unwrap_err();
        assert!(matches!(reason, FailoverError::Exhausted(..)), "{reason:?}");
        ringtail_testkit::assert_wording("no_replica_available", reason.to_string());
        assert_eq!(called, [1, 2]);
    }
}
