//! Leadership of a group that has no replica on this node.

use futures::{
    FutureExt as _,
    future::{BoxFuture, pending},
};
use parking_lot::Mutex;
use ringtail_proto::NodeId;
use tokio::sync::watch;

use super::{GroupLeadership, Leader};

/// Guesses the leader among the nodes that host a group. A node that is not the leader responds with a hint; without a
/// hint, the next host is tried.
pub struct HintedLeadership {
    state: Mutex<LeaderGuess>,
    /// Counts changes of the hosts.
    changes: watch::Sender<u64>,
}

#[derive(Default)]
struct LeaderGuess {
    hosts: Vec<NodeId>,
    guess: Option<NodeId>,
}

impl HintedLeadership {
    /// Starts with the first host as the guess.
    #[must_use]
    pub fn new(hosts: Vec<NodeId>) -> Self {
        let guess = hosts.first().copied();
        Self {
            state: Mutex::new(LeaderGuess { hosts, guess }),
            changes: watch::Sender::new(0),
        }
    }

    /// Replaces the hosts. The current guess is retained if it is still a host.
    pub fn set_hosts(&self, hosts: Vec<NodeId>) {
        {
            let mut state = self.state.lock();
            if state.hosts == hosts {
                return;
            }
            let retained = state.guess.filter(|guess| hosts.contains(guess));
            state.guess = retained.or(hosts.first().copied());
            state.hosts = hosts;
        }
        self.changes.send_modify(|changes| *changes += 1);
    }
}

impl GroupLeadership for HintedLeadership {
    fn leader(&self) -> Leader {
        self.state
            .lock()
            .guess
            .map_or(Leader::Unknown, Leader::Peer)
    }

    /// Completes only when the hosts change. A batcher checks the leader itself after each response.
    fn changed(&self, seen: Leader) -> BoxFuture<'static, ()> {
        let mut changes = self.changes.subscribe();
        let is_new = self.leader() != seen;
        async move {
            if is_new || changes.changed().await.is_ok() {
                return;
            }
            pending::<()>().await;
        }
        .boxed()
    }

    fn report_miss(&self, tried: NodeId, hint: Option<NodeId>) {
        let mut state = self.state.lock();
        if state.guess != Some(tried) {
            return;
        }
        let position = state.hosts.iter().position(|host| *host == tried);
        let next = position.map_or(0, |position| position + 1);
        let next = state.hosts.get(next).or(state.hosts.first()).copied();
        state.guess = hint.or(next);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(node: u64) -> Leader {
        Leader::Peer(NodeId(node))
    }

    #[test]
    fn follows_hints_and_otherwise_tries_the_next_host() {
        let leadership = HintedLeadership::new(vec![NodeId(4), NodeId(5), NodeId(6)]);
        let mut guesses = vec![leadership.leader()];
        for (tried, hint) in [
            (4, Some(6)),
            (6, None),
            (4, None),
            (4, None),
            (5, Some(9)),
            (9, None),
        ] {
            leadership.report_miss(NodeId(tried), hint.map(NodeId));
            guesses.push(leadership.leader());
        }
        // A report about a node that is no longer the guess changes nothing.
        assert_eq!(guesses, [4, 6, 4, 5, 5, 9, 4].map(peer));
        leadership.set_hosts(vec![NodeId(5), NodeId(4)]);
        assert_eq!(leadership.leader(), peer(4));
        let changed = leadership.changed(peer(4));
        leadership.set_hosts(vec![NodeId(7)]);
        assert_eq!(changed.now_or_never(), Some(()));
        assert_eq!(leadership.changed(peer(4)).now_or_never(), Some(()));
        assert_eq!(leadership.changed(peer(7)).now_or_never(), None);
        assert_eq!(HintedLeadership::new(Vec::new()).leader(), Leader::Unknown);
    }
}
