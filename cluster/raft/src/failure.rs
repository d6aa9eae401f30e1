//! Detection of groups that stop unexpectedly.

use std::sync::Arc;

use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::watch;

use crate::error::RaftError;
use crate::group::Group;
use crate::raft_node::{Groups, find_group};

/// The error of the first group on this node that stopped unexpectedly.
pub(crate) type FirstFailure = Arc<watch::Sender<Option<RaftError>>>;

impl Group {
    /// Waits until the group stops and returns the cause.
    async fn wait_until_stopped(&self) -> RaftError {
        let mut leadership = self.watch_leadership();
        while leadership.changed().await.is_some() {}
        let metrics = self.raft().metrics();
        let ended = metrics.borrow_watched().running_state.clone().err();
        match ended {
            Some(cause) => self.stopped_error(cause),
            None => self.stopped_error("the Raft task has exited"),
        }
    }
}

/// Waits until a group stops and records the failure, unless the group was closed or the node is shutting down.
pub(crate) async fn watch(
    group: Group,
    groups: Arc<Groups>,
    is_stopping: watch::Receiver<bool>,
    failure: FirstFailure,
) {
    let error = group.wait_until_stopped().await;
    let open = find_group(&groups, group.id());
    let is_open = open.is_some_and(|open| std::ptr::eq(open.raft(), group.raft()));
    if *is_stopping.borrow() || !is_open {
        return;
    }
    tracing::error!(group = %group.id(), %error, "a group stopped unexpectedly");
    failure.send_if_modified(|recorded| {
        let is_first = recorded.is_none();
        recorded.get_or_insert(error);
        is_first
    });
}
