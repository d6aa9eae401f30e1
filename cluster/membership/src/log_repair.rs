//! The votes and log positions that a node collects from its peers before it replaces its damaged log.
//!
//! The node no longer knows its votes or the entries that it acknowledged. Each of them is also known to another node:
//! the candidate, or another member of the quorum. The highest vote and the latest entry of all peers are therefore
//! upper bounds. With them, the node follows no outdated leader and votes for no candidate that lacks an entry.
//!
//! This does not hold for a group whose only voter is the damaged node. It also needs the reply of every peer. A peer
//! with a damaged log does not reply, so two such nodes never vouch for each other.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::future::join_all;
use ringtail_log::{Position, Promises, SegmentLog, Vote};
use ringtail_metadata::{METADATA_GROUP, MetadataView, Node};
use ringtail_proto::{
    GroupId, NodeId,
    wire::peer::{self, GroupLogEnd, LogEndsReply, LogEndsRequest, look_client::LookClient},
};
use ringtail_raft::Channels;
use tokio::time::{Instant, sleep, timeout};

use crate::error::{MembershipError, MembershipErrorKind};

/// The time after which the node exits, so that its supervisor reports the failure and starts it again.
const WAIT_MAX: Duration = Duration::from_secs(30);
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// All binaries of this level or higher record the end of their log.
const RECORDED_END_LEVEL: u32 = 8;

/// The state of the other members' replicas.
#[derive(Debug)]
pub struct PeerReplicas {
    /// The highest vote and the latest entry of each group.
    pub promises: BTreeMap<GroupId, Promises>,
    /// Whether each group with damaged rows on a peer has intact rows on another peer.
    pub have_intact_rows: bool,
}

/// Returns true if a node has recorded the end of its log before. Without that record, its log may lack entries.
#[must_use]
pub fn expects_recorded_end(view: &MetadataView, node: NodeId) -> bool {
    let nodes = view.nodes();
    nodes
        .iter()
        .any(|it| it.id == node && it.feature_level >= RECORDED_END_LEVEL)
}

/// Describes this node's log to a peer whose own log or store is damaged. Damaged rows are reported only for the
/// groups of that peer.
pub fn describe_log(
    log: &Arc<SegmentLog>,
    view: &MetadataView,
    caller: NodeId,
    is_damaged: impl Fn(GroupId) -> bool,
) -> LogEndsReply {
    let mut needed = view.hosted_by(caller);
    needed.insert(METADATA_GROUP);
    let groups = log.groups().into_iter().map(|group| {
        let log = log.group(group);
        GroupLogEnd {
            group: group.0,
            is_damaged: needed.contains(&group) && is_damaged(group),
            last: log.last().map(peer::LogId::from),
            discarded: log.forgotten().map(peer::LogId::from),
            vote: log.vote().map(|vote| peer::Vote {
                term: vote.term,
                node: vote.node.0,
                is_committed: vote.is_committed,
            }),
        }
    });
    let placement = view.placement();
    let groups_of_caller = || {
        placement
            .values()
            .filter(|group| group.voters.contains(&caller))
    };
    // A node that was removed by force can still be the only other one with entries that the caller acknowledged.
    let must_reply = |node: &&Arc<Node>| {
        node.is_member() || groups_of_caller().any(|group| group.voters.contains(&node.id))
    };
    let nodes = view.nodes();
    let (members, former_members): (Vec<_>, Vec<_>) = nodes.iter().partition(must_reply);
    let members = members
        .into_iter()
        .filter(|node| !node.addresses.peer.is_empty());
    LogEndsReply {
        groups: groups.collect(),
        members: members
            .map(|node| (node.id.0, node.addresses.peer.clone()))
            .collect(),
        former_members: former_members.iter().map(|node| node.id.0).collect(),
        is_caller_sole_voter: groups_of_caller().any(|group| group.voters.len() == 1),
    }
}

/// Requests the votes and last entries of all other members. `addresses` are those of the members that this node knows
/// of. The replies complete them. `connect` returns channels to a set of addresses.
///
/// # Errors
///
/// Fails if a member does not reply, or if this node's log may be the only one with some entries.
pub async fn query_peer_replicas(
    node: NodeId,
    connect: impl Fn(&BTreeMap<NodeId, String>) -> Result<Channels, MembershipError>,
    mut addresses: BTreeMap<NodeId, String>,
) -> Result<PeerReplicas, MembershipError> {
    let deadline = Instant::now() + WAIT_MAX;
    let (mut replies, mut former_members) = (BTreeMap::new(), BTreeSet::new());
    let mut is_alone = false;
    loop {
        addresses.retain(|member, _| *member != node && !former_members.contains(&member.0));
        if is_alone || addresses.is_empty() {
            return Err(only_copy());
        }
        let members = addresses.keys().copied();
        let silent: Vec<NodeId> = members.filter(|it| !replies.contains_key(it)).collect();
        if silent.is_empty() {
            let ends = replies
                .values()
                .flat_map(|reply: &LogEndsReply| &reply.groups);
            return Ok(PeerReplicas {
                promises: promises(ends.clone())?,
                have_intact_rows: have_intact_rows(ends),
            });
        }
        if Instant::now() >= deadline {
            return Err(no_reply(&silent));
        }
        let channels = connect(&addresses)?;
        let received = join_all(silent.iter().map(|member| request(&channels, *member))).await;
        if received.iter().any(Option::is_none) {
            sleep(RETRY_INTERVAL).await;
        }
        for (member, reply) in silent.into_iter().zip(received) {
            let Some(reply) = reply else {
                continue;
            };
            is_alone |= reply.is_caller_sole_voter;
            former_members.extend(reply.former_members.iter().copied());
            let members = reply.members.iter();
            addresses.extend(members.map(|(id, address)| (NodeId(*id), address.clone())));
            replies.insert(member, reply);
        }
    }
}

async fn request(channels: &Channels, node: NodeId) -> Option<LogEndsReply> {
    let mut client = LookClient::new(channels(node)?);
    let reply = timeout(REPLY_TIMEOUT, client.log_ends(LogEndsRequest {})).await;
    Some(reply.ok()?.ok()?.into_inner())
}

fn promises<'a>(
    ends: impl Iterator<Item = &'a GroupLogEnd> + Clone,
) -> Result<BTreeMap<GroupId, Promises>, MembershipError> {
    let mut groups: BTreeMap<GroupId, Promises> = BTreeMap::new();
    for end in ends.clone() {
        let promises = groups.entry(GroupId(end.group)).or_default();
        let vote = end.vote.map(|vote| Vote {
            term: vote.term,
            node: NodeId(vote.node),
            // The vote may name this node, which must not take itself for the leader.
            is_committed: false,
        });
        let votes = promises.vote.into_iter().chain(vote);
        promises.vote = votes.max_by_key(|vote| (vote.term, vote.node));
        promises.last = promises.last.max(end.last.map(Position::from));
    }
    for end in ends {
        let last = groups.get(&GroupId(end.group)).and_then(|group| group.last);
        // That peer has discarded entries and counts on getting them from this node.
        if end.discarded.map(Position::from) > last {
            return Err(only_copy());
        }
    }
    Ok(groups)
}

fn have_intact_rows<'a>(mut ends: impl Iterator<Item = &'a GroupLogEnd> + Clone) -> bool {
    let intact = ends.clone().filter(|end| {
        let last = end.last.map(Position::from);
        !end.is_damaged && last.is_some() && last >= end.discarded.map(Position::from)
    });
    let intact: BTreeSet<u32> = intact.map(|end| end.group).collect();
    ends.all(|end| !end.is_damaged || intact.contains(&end.group))
}

fn only_copy() -> MembershipError {
    MembershipError::damaged("no other node has all of its entries")
}

fn no_reply(silent: &[NodeId]) -> MembershipError {
    let names: Vec<String> = silent.iter().map(ToString::to_string).collect();
    let message = format!(
        "a repair from other nodes needs all of them, and node {} did not respond; start or upgrade them and then this \
         node, or replace this node",
        names.join(" and ")
    );
    MembershipError::new(MembershipErrorKind::Address, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a peer's end of group 1. The entries are given as term and index.
    fn end(
        vote: (u64, u64),
        last: Option<(u64, u64)>,
        discarded: Option<(u64, u64)>,
    ) -> GroupLogEnd {
        let id = |(term, index)| peer::LogId {
            term,
            node: 1,
            index,
        };
        GroupLogEnd {
            group: 1,
            vote: Some(peer::Vote {
                term: vote.0,
                node: vote.1,
                is_committed: true,
            }),
            last: last.map(id),
            discarded: discarded.map(id),
            is_damaged: false,
        }
    }

    #[test]
    fn highest_vote_and_latest_entry_are_chosen_separately() {
        let ends = [
            end((5, 2), Some((3, 900)), None),
            end((5, 1), Some((4, 300)), None),
            end((2, 3), None, Some((2, 100))),
        ];
        let Promises { vote, last } = promises(ends.iter()).unwrap()[&GroupId(1)];
        let (vote, last) = (vote.unwrap(), last.unwrap());
        assert_eq!((vote.term, vote.node.0, vote.is_committed), (5, 2, false));
        assert_eq!((last.term, last.index.0), (4, 300));
    }

    #[test]
    fn damaged_peer_needs_another_with_a_complete_replica_of_that_group() {
        let intact = end((4, 1), Some((4, 100)), None);
        let damaged = GroupLogEnd {
            is_damaged: true,
            ..intact
        };
        let check = |other| have_intact_rows([damaged, other].iter());
        assert!(check(intact));
        assert!(!check(damaged));
        assert!(!check(GroupLogEnd { group: 2, ..intact }));
        assert!(!check(end((4, 1), None, None)));
        assert!(!check(end((4, 1), Some((4, 50)), Some((4, 100)))));
    }

    #[test]
    fn log_is_kept_if_a_peer_has_discarded_the_only_other_copy() {
        let ends = [
            end((4, 1), Some((4, 100)), None),
            end((4, 1), None, Some((4, 300))),
        ];
        let error = promises(ends.iter()).unwrap_err();
        assert_eq!(error.kind, MembershipErrorKind::DataDirectory);
    }
}
