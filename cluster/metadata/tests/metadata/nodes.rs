//! Tests of the commands for nodes, join tokens and group placement, mostly with malicious or premature requests.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_metadata::{
    CommandOutcome, GroupPlacement, JOIN_TOKEN_MS_MAX, JOIN_TOKENS_MAX, JoinAttempt, JoinTokenId,
    LEFT_NODES_MAX, Limits, METADATA_GROUP, MetadataCommand, MetadataError, NodeAddresses,
    NodeState, reconcile::drain_progress,
};
use ringtail_proto::{ErrorKind, GroupId, NodeId, UnixMillis};

use crate::support::{Replica, hash};

const HOUR: i64 = 3_600_000;

fn addresses(node: u64) -> NodeAddresses {
    NodeAddresses {
        http: format!("10.0.0.{node}:8080"),
        grpc: format!("10.0.0.{node}:7001"),
        peer: format!("10.0.0.{node}:7000"),
    }
}

fn token(number: u8, expires: i64) -> MetadataCommand {
    MetadataCommand::CreateJoinToken {
        name: "for a test".into(),
        secret_hash: hash(number),
        expires: UnixMillis(expires),
    }
}

fn join(token: u64, secret: u8, attempt: u8, node: u64) -> MetadataCommand {
    MetadataCommand::JoinNode {
        token: JoinTokenId(token),
        secret_hash: hash(secret),
        attempt: JoinAttempt([attempt; 16]),
        addresses: addresses(node),
        zone: String::new(),
        feature_level: 1,
    }
}

const fn set(node: u64, state: NodeState) -> MetadataCommand {
    MetadataCommand::SetNodeState {
        node: NodeId(node),
        state,
        is_forced: false,
    }
}

const fn remove_by_force(node: u64) -> MetadataCommand {
    MetadataCommand::SetNodeState {
        node: NodeId(node),
        state: NodeState::Left,
        is_forced: true,
    }
}

fn describe(node: u64, at: u64, feature_level: u32) -> MetadataCommand {
    MetadataCommand::DescribeNode {
        node: NodeId(node),
        addresses: addresses(at),
        zone: "a".into(),
        feature_level,
    }
}

fn move_group(group: u32, target: &[u64]) -> MetadataCommand {
    MetadataCommand::MoveGroup {
        group: GroupId(group),
        target: ids(target),
    }
}

fn confirm_converged(group: u32, revision: u64, voters: &[u64]) -> MetadataCommand {
    MetadataCommand::ConfirmGroupConverged {
        group: GroupId(group),
        revision,
        voters: ids(voters),
    }
}

fn ids(nodes: &[u64]) -> Vec<NodeId> {
    nodes.iter().copied().map(NodeId).collect()
}

/// Returns a ring that consists of node 1.
fn ring_of_one() -> Replica {
    let mut replica = Replica::initialised(Limits::default());
    let register = MetadataCommand::RegisterNode {
        node: NodeId(1),
        addresses: NodeAddresses::default(),
    };
    replica.run(register).unwrap();
    replica.run(describe(1, 1, 1)).unwrap();
    replica
}

/// Returns a ring with the active nodes `1..=count` and all groups still on node 1.
fn ring_of(count: u64) -> Replica {
    let mut replica = ring_of_one();
    for node in 2..=count {
        let number = (node - 1) as u8;
        replica.run(token(number, HOUR)).unwrap();
        let joined = replica.run(join(node - 1, number, 1, node));
        assert_eq!(joined, Ok(CommandOutcome::Node(NodeId(node))));
        replica.run(set(node, NodeState::Active)).unwrap();
    }
    replica
}

fn placement_of(replica: &Replica, group: u32) -> GroupPlacement {
    replica.view().placement()[&GroupId(group)].clone()
}

/// Runs a command that must fail without changing the state, and returns its error.
#[track_caller]
fn rejection(replica: &mut Replica, command: &MetadataCommand) -> MetadataError {
    let seen = |replica: &Replica| {
        let view = replica.view();
        (view.nodes(), view.join_tokens(), view.placement())
    };
    let before = seen(replica);
    let error = replica.run(command.clone()).unwrap_err();
    assert_eq!(seen(replica), before, "{command}");
    error
}

#[track_caller]
fn assert_rejected(replica: &mut Replica, cases: &[(MetadataCommand, &MetadataError)]) {
    for (command, expect) in cases {
        assert_eq!(rejection(replica, command), **expect, "{command}");
    }
}

/// Checks the field that an error names, and compares its message with a snapshot.
#[track_caller]
fn assert_invalid_field(error: &MetadataError, expect: &str, snapshot: &str) {
    assert!(
        matches!(error, MetadataError::InvalidField { field, .. } if field == expect),
        "{error}"
    );
    ringtail_testkit::assert_wording(snapshot, error.to_string());
}

#[test]
fn a_token_lets_one_node_in() {
    let mut replica = ring_of_one();
    let created = replica.run(token(1, HOUR));
    assert_eq!(created, Ok(CommandOutcome::JoinToken(JoinTokenId(1))));
    assert_eq!(
        replica.run(join(1, 1, 9, 2)),
        Ok(CommandOutcome::Node(NodeId(2)))
    );
    let view = replica.view();
    let node = view.node(NodeId(2)).unwrap();
    assert_eq!(
        (node.state, &node.addresses),
        (NodeState::Joining, &addresses(2))
    );
    let used = view.join_tokens()[0].used.unwrap();
    assert_eq!((used.node, used.attempt), (NodeId(2), JoinAttempt([9; 16])));
    // A new node hosts the metadata immediately, but no partitions.
    assert_eq!(placement_of(&replica, 0).hosts, ids(&[1, 2]));
    assert_eq!(placement_of(&replica, 1).hosts, ids(&[1]));
    // Neither the secret nor its hash appears in debug output or in the audit log.
    let tokens = format!("{:?}", view.join_tokens());
    assert!(!tokens.contains(&"01".repeat(32)), "{tokens}");
    let audit = format!("{:?}", replica.machine.audit(100).unwrap());
    assert!(!audit.contains("SecretHash"), "{audit}");
}

#[test]
fn node_hosts_its_target_groups_and_bootstraps_only_those_that_never_moved() {
    let mut replica = ring_of(2);
    let groups = |groups: &[u32]| groups.iter().copied().map(GroupId).collect::<BTreeSet<_>>();
    let hosted = |replica: &Replica, node| replica.view().hosted_by(NodeId(node));
    let all = hosted(&replica, 1);
    let never_moved = |replica: &Replica, node| replica.view().never_moved(NodeId(node), &all);
    assert!(all.contains(&GroupId(1)) && !all.contains(&METADATA_GROUP));
    assert_eq!(hosted(&replica, 2), groups(&[]));
    assert_eq!(never_moved(&replica, 1), all);
    assert_eq!(never_moved(&replica, 2), groups(&[]));
    replica.run(move_group(1, &[2])).unwrap();
    // During the move, both nodes host the group, and it never counts as unmoved again.
    assert!(hosted(&replica, 1).contains(&GroupId(1)));
    assert_eq!(hosted(&replica, 2), groups(&[1]));
    assert!(!never_moved(&replica, 1).contains(&GroupId(1)));
    let revision = placement_of(&replica, 1).revision;
    replica.run(confirm_converged(1, revision, &[2])).unwrap();
    assert!(!hosted(&replica, 1).contains(&GroupId(1)));
    assert_eq!(never_moved(&replica, 2), groups(&[]));
    let addresses = replica.view().peer_addresses();
    assert_eq!(addresses.into_keys().collect::<Vec<_>>(), ids(&[1, 2]));
}

#[test]
fn used_expired_and_wrong_tokens_are_rejected() {
    let mut replica = ring_of_one();
    replica.run(token(1, HOUR)).unwrap();
    replica.run(token(2, HOUR)).unwrap();
    replica.run(token(3, HOUR)).unwrap();
    let revoke = |token| MetadataCommand::RevokeJoinToken {
        token: JoinTokenId(token),
    };
    replica.run(revoke(3)).unwrap();
    replica.run(join(1, 1, 1, 2)).unwrap();
    assert_rejected(
        &mut replica,
        &[
            (
                join(1, 1, 2, 3),
                &MetadataError::JoinTokenUsed {
                    token: JoinTokenId(1),
                    node: NodeId(2),
                },
            ),
            (
                join(2, 1, 1, 3),
                &MetadataError::UnknownJoinToken {
                    token: JoinTokenId(2),
                },
            ),
            (
                join(3, 3, 1, 3),
                &MetadataError::UnknownJoinToken {
                    token: JoinTokenId(3),
                },
            ),
            (
                join(4, 1, 1, 3),
                &MetadataError::UnknownJoinToken {
                    token: JoinTokenId(4),
                },
            ),
            (
                join(0, 1, 1, 3),
                &MetadataError::UnknownJoinToken {
                    token: JoinTokenId(0),
                },
            ),
            (
                revoke(3),
                &MetadataError::UnknownJoinToken {
                    token: JoinTokenId(3),
                },
            ),
        ],
    );
    let late = replica.run_at(UnixMillis(HOUR), join(2, 2, 1, 3));
    let expired = MetadataError::JoinTokenExpired {
        token: JoinTokenId(2),
        expires: UnixMillis(HOUR),
    };
    assert_eq!(late, Err(expired.clone()));
    assert_eq!(expired.kind(), ErrorKind::Unauthenticated);
    // Setting the clock back does not revive a token, because the ring's time never decreases.
    assert_eq!(
        replica.run_at(UnixMillis(1), join(2, 2, 1, 3)),
        Err(expired)
    );
}

#[test]
fn repeated_join_attempt_returns_the_same_node_until_it_is_active() {
    let mut replica = ring_of_one();
    replica.run(token(1, HOUR)).unwrap();
    for _ in 0..3 {
        let joined = replica.run(join(1, 1, 7, 2));
        assert_eq!(joined, Ok(CommandOutcome::Node(NodeId(2))));
    }
    // The retry succeeds even after the token has expired.
    let joined = replica.run_at(UnixMillis(2 * HOUR), join(1, 1, 7, 2));
    assert_eq!(joined, Ok(CommandOutcome::Node(NodeId(2))));
    assert_eq!(replica.view().nodes().len(), 2);
    replica.run(set(2, NodeState::Active)).unwrap();
    assert_rejected(
        &mut replica,
        &[(
            join(1, 1, 7, 2),
            &MetadataError::JoinTokenUsed {
                token: JoinTokenId(1),
                node: NodeId(2),
            },
        )],
    );
}

#[test]
fn tokens_have_limits() {
    let mut replica = ring_of_one();
    let error = rejection(&mut replica, &token(1, 0));
    assert_invalid_field(&error, "expires", "token_expires_in_the_past");
    let error = rejection(&mut replica, &token(1, JOIN_TOKEN_MS_MAX + HOUR));
    assert_invalid_field(&error, "expires", "token_expires_too_late");
    for number in 0..JOIN_TOKENS_MAX {
        let token = token(number as u8, 100 * HOUR);
        replica.run_at(UnixMillis(1), token).unwrap();
    }
    let full = &MetadataError::TooManyJoinTokens { max: 256 };
    assert_rejected(&mut replica, &[(token(9, 100 * HOUR), full)]);
    // A used token is evicted.
    replica.run(join(5, 4, 1, 2)).unwrap();
    assert_eq!(
        replica.run(token(9, 100 * HOUR)),
        Ok(CommandOutcome::JoinToken(JoinTokenId(257)))
    );
    let tokens = replica.view().join_tokens();
    assert_eq!(tokens.len(), 256);
    assert!(tokens.iter().all(|token| token.id != JoinTokenId(5)));
}

#[test]
fn peer_address_of_another_node_is_rejected() {
    let mut replica = ring_of(2);
    replica.run(token(9, HOUR)).unwrap();
    assert_rejected(
        &mut replica,
        &[
            (
                join(2, 9, 1, 2),
                &MetadataError::AddressTaken {
                    address: "10.0.0.2:7000".into(),
                    node: NodeId(2),
                },
            ),
            (
                describe(1, 2, 1),
                &MetadataError::AddressTaken {
                    address: "10.0.0.2:7000".into(),
                    node: NodeId(2),
                },
            ),
            (
                describe(3, 3, 1),
                &MetadataError::UnknownNode { node: NodeId(3) },
            ),
        ],
    );
    // An address becomes available when its node moves or leaves the ring.
    replica.run(describe(2, 7, 1)).unwrap();
    assert_eq!(
        replica.run(join(2, 9, 1, 2)),
        Ok(CommandOutcome::Node(NodeId(3)))
    );
    replica.run(set(3, NodeState::Left)).unwrap();
    replica.run(describe(2, 2, 1)).unwrap();
    assert_rejected(
        &mut replica,
        &[(
            describe(3, 3, 1),
            &MetadataError::NodeLeft { node: NodeId(3) },
        )],
    );
}

#[test]
fn node_ids_are_never_reused() {
    let mut replica = ring_of_one();
    for round in 0..LEFT_NODES_MAX as u64 + 10 {
        replica.run_at(UnixMillis(1), token(1, HOUR)).unwrap();
        let joined = replica.run_at(UnixMillis(1), join(round + 1, 1, 1, 2));
        assert_eq!(joined, Ok(CommandOutcome::Node(NodeId(round + 2))));
        let left = set(round + 2, NodeState::Left);
        replica.run_at(UnixMillis(1), left).unwrap();
    }
    // Only a limited number of removed nodes stays listed.
    let nodes = replica.view().nodes();
    assert_eq!(nodes.len(), LEFT_NODES_MAX + 1);
    assert_eq!(nodes[0].id, NodeId(1));
    replica.reopen();
    replica.run_at(UnixMillis(1), token(1, HOUR)).unwrap();
    let last = LEFT_NODES_MAX as u64 + 11;
    let joined = replica.run_at(UnixMillis(1), join(last, 1, 1, 2));
    assert_eq!(joined, Ok(CommandOutcome::Node(NodeId(last + 1))));
}

#[test]
fn number_of_nodes_is_limited() {
    let limits = Limits {
        nodes_max: 2,
        ..Limits::default()
    };
    let mut replica = ring_of(2);
    replica.run(MetadataCommand::SetLimits { limits }).unwrap();
    replica.run(token(9, HOUR)).unwrap();
    assert_rejected(
        &mut replica,
        &[(join(2, 9, 1, 3), &MetadataError::TooManyNodes { max: 2 })],
    );
    // Removed nodes do not count, and the token is still usable.
    replica.run(set(2, NodeState::Left)).unwrap();
    assert_eq!(
        replica.run(join(2, 9, 1, 3)),
        Ok(CommandOutcome::Node(NodeId(3)))
    );
}

#[test]
fn invalid_node_state_transitions_are_rejected() {
    let mut replica = ring_of(3);
    replica.run(token(9, HOUR)).unwrap();
    replica.run(join(3, 9, 1, 4)).unwrap();
    assert_rejected(
        &mut replica,
        &[
            (
                set(4, NodeState::Draining),
                &MetadataError::NodeStateUnreachable {
                    node: NodeId(4),
                    from: NodeState::Joining,
                    to: NodeState::Draining,
                },
            ),
            (
                set(2, NodeState::Joining),
                &MetadataError::NodeStateUnreachable {
                    node: NodeId(2),
                    from: NodeState::Active,
                    to: NodeState::Joining,
                },
            ),
            (
                set(5, NodeState::Active),
                &MetadataError::UnknownNode { node: NodeId(5) },
            ),
        ],
    );
    for state in [NodeState::Draining, NodeState::Active, NodeState::Active] {
        assert_eq!(replica.run(set(2, state)), Ok(CommandOutcome::Done));
    }
    replica.run(set(2, NodeState::Draining)).unwrap();
    replica.run(set(2, NodeState::Left)).unwrap();
    replica.run(set(2, NodeState::Left)).unwrap();
    let register = MetadataCommand::RegisterNode {
        node: NodeId(2),
        addresses: addresses(2),
    };
    assert_rejected(
        &mut replica,
        &[
            (
                set(2, NodeState::Active),
                &MetadataError::NodeLeft { node: NodeId(2) },
            ),
            (register, &MetadataError::NodeLeft { node: NodeId(2) }),
        ],
    );
    assert_eq!(placement_of(&replica, 0).hosts, ids(&[1, 3, 4]));
}

#[test]
fn last_active_node_cannot_be_drained_or_removed() {
    let mut replica = ring_of_one();
    let last = &MetadataError::LastActiveNode { node: NodeId(1) };
    assert_rejected(
        &mut replica,
        &[
            (set(1, NodeState::Draining), last),
            (set(1, NodeState::Left), last),
            (remove_by_force(1), last),
        ],
    );
    let mut replica = ring_of(2);
    replica.run(set(2, NodeState::Draining)).unwrap();
    assert_rejected(&mut replica, &[(set(1, NodeState::Draining), last)]);
}

#[test]
fn node_with_groups_must_be_drained_before_removal() {
    let mut replica = ring_of(3);
    // Node 1 has the only replica of every group, so even a forced removal fails.
    let quorum = &MetadataError::QuorumLost {
        node: NodeId(1),
        remaining: 0,
        voters: 1,
        group: GroupId(0),
    };
    assert_rejected(
        &mut replica,
        &[
            (set(1, NodeState::Left), quorum),
            (remove_by_force(1), quorum),
        ],
    );
    for group in 0..=16 {
        replica.run(move_group(group, &[1, 2, 3])).unwrap();
        replica
            .run(confirm_converged(group, 1, &[1, 2, 3]))
            .unwrap();
    }
    let holds = &MetadataError::NodeHoldsGroups {
        node: NodeId(3),
        groups: 17,
        first: GroupId(0),
    };
    assert_rejected(&mut replica, &[(set(3, NodeState::Left), holds)]);
    // One dead node can be removed by force, because two of three voters remain. A second one cannot.
    replica.run(remove_by_force(3)).unwrap();
    let quorum = &MetadataError::QuorumLost {
        node: NodeId(2),
        remaining: 1,
        voters: 3,
        group: GroupId(0),
    };
    assert_rejected(
        &mut replica,
        &[
            (set(2, NodeState::Left), quorum),
            (remove_by_force(2), quorum),
        ],
    );
}

#[test]
fn removal_during_a_move_must_keep_a_quorum_of_old_and_new_voters() {
    let mut replica = ring_of(4);
    for group in 0..=16 {
        replica.run(move_group(group, &[1, 2, 3])).unwrap();
        replica
            .run(confirm_converged(group, 1, &[1, 2, 3]))
            .unwrap();
    }
    replica.run(move_group(5, &[4])).unwrap();
    let quorum = &MetadataError::QuorumLost {
        node: NodeId(4),
        remaining: 0,
        voters: 1,
        group: GroupId(5),
    };
    assert_rejected(&mut replica, &[(remove_by_force(4), quorum)]);
    assert_eq!(placement_of(&replica, 5).hosts, ids(&[1, 2, 3, 4]));
    // After the group is redirected, node 4 may still have a partial replica.
    replica.run(move_group(5, &[1, 2, 3])).unwrap();
    assert_eq!(placement_of(&replica, 5).hosts, ids(&[1, 2, 3, 4]));
    assert!(!placement_of(&replica, 5).is_converged(GroupId(5)));
    let diverted = &MetadataError::GroupDiverted {
        group: GroupId(5),
        node: NodeId(4),
    };
    assert_rejected(
        &mut replica,
        &[
            (set(4, NodeState::Left), diverted),
            (remove_by_force(4), diverted),
        ],
    );
    replica.run(confirm_converged(5, 3, &[1, 2, 3])).unwrap();
    // A move from three voters to one can pass through two voters, both of which are needed for a quorum.
    replica.run(move_group(5, &[4])).unwrap();
    let quorum = &MetadataError::QuorumLost {
        node: NodeId(1),
        remaining: 1,
        voters: 2,
        group: GroupId(5),
    };
    assert_rejected(&mut replica, &[(remove_by_force(1), quorum)]);
    replica.run(move_group(5, &[1, 2, 3])).unwrap();
    replica.run(confirm_converged(5, 5, &[1, 2, 3])).unwrap();
    replica.run(set(4, NodeState::Left)).unwrap();
}

#[test]
fn replication_factor_above_the_node_count_is_rejected() {
    let mut replica = ring_of(3);
    let raise = MetadataCommand::RaiseFeatureGate { level: 1 };
    let replication = |replicas_max| MetadataCommand::SetReplicationFactor { replicas_max };
    replica.run(raise.clone()).unwrap();
    assert_rejected(
        &mut replica,
        &[(
            replication(5),
            &MetadataError::TooFewNodes {
                replicas: 5,
                nodes: 3,
            },
        )],
    );
    for replicas in [1, 3, 3] {
        replica.run(replication(replicas)).unwrap();
        assert_eq!(replica.view().replicas_max(), usize::from(replicas));
    }
    let mut replica = ring_of(5);
    replica.run(raise).unwrap();
    replica.run(replication(5)).unwrap();
    replica.run(move_group(1, &[5, 4, 3, 2, 1])).unwrap();
    let error = rejection(&mut replica, &move_group(0, &[5, 4, 3, 2, 1]));
    assert_invalid_field(&error, "target", "too_many_target_nodes");
}

#[test]
fn groups_move_only_to_active_members() {
    let mut replica = ring_of(3);
    replica.run(set(3, NodeState::Draining)).unwrap();
    assert_rejected(
        &mut replica,
        &[
            (
                move_group(1, &[9]),
                &MetadataError::UnknownNode { node: NodeId(9) },
            ),
            (
                move_group(1, &[3]),
                &MetadataError::NodeNotActive {
                    node: NodeId(3),
                    state: NodeState::Draining,
                },
            ),
            (
                move_group(17, &[1]),
                &MetadataError::UnknownGroup { group: GroupId(17) },
            ),
            (
                confirm_converged(17, 0, &[1]),
                &MetadataError::UnknownGroup { group: GroupId(17) },
            ),
            (
                confirm_converged(1, 0, &[2]),
                &MetadataError::MoveOutdated {
                    group: GroupId(1),
                    revision: 0,
                },
            ),
            (
                confirm_converged(1, 1, &[1]),
                &MetadataError::MoveOutdated {
                    group: GroupId(1),
                    revision: 0,
                },
            ),
        ],
    );
    replica.run(set(3, NodeState::Left)).unwrap();
    assert_rejected(
        &mut replica,
        &[(
            move_group(1, &[3]),
            &MetadataError::NodeLeft { node: NodeId(3) },
        )],
    );
}

#[test]
fn confirmation_of_an_earlier_move_does_not_complete_the_current_one() {
    let mut replica = ring_of(3);
    replica.run(move_group(2, &[2])).unwrap();
    replica.run(move_group(2, &[3])).unwrap();
    replica.run(move_group(2, &[2])).unwrap();
    assert_rejected(
        &mut replica,
        &[(
            confirm_converged(2, 1, &[2]),
            &MetadataError::MoveOutdated {
                group: GroupId(2),
                revision: 3,
            },
        )],
    );
    assert_eq!(placement_of(&replica, 2).hosts, ids(&[1, 2, 3]));
    replica.run(confirm_converged(2, 3, &[2])).unwrap();
    let converged = placement_of(&replica, 2);
    assert_eq!((converged.hosts, converged.voters), (ids(&[2]), ids(&[2])));
    // The confirmation is idempotent.
    assert_eq!(
        replica.run(confirm_converged(2, 3, &[2])),
        Ok(CommandOutcome::Done)
    );
}

#[test]
fn changing_only_the_preferred_leader_keeps_the_group_converged() {
    let mut replica = ring_of(3);
    replica.run(move_group(2, &[1, 2, 3])).unwrap();
    replica.run(confirm_converged(2, 1, &[3, 2, 1])).unwrap();
    replica.run(move_group(2, &[3, 1, 2])).unwrap();
    let group_placement = placement_of(&replica, 2);
    assert_eq!(group_placement.preferred(), Some(NodeId(3)));
    assert!(group_placement.is_converged(GroupId(2)));
}

#[test]
fn feature_gate_rejects_older_binaries() {
    let mut replica = ring_of(2);
    assert_eq!(replica.view().feature_level(), 1);
    replica.run(describe(1, 1, 3)).unwrap();
    let raise = |level| MetadataCommand::RaiseFeatureGate { level };
    assert_rejected(
        &mut replica,
        &[(
            raise(2),
            &MetadataError::FeatureGateTooHigh {
                node: NodeId(2),
                level: 1,
            },
        )],
    );
    replica.run(describe(2, 2, 2)).unwrap();
    assert_eq!(replica.view().feature_level(), 2);
    replica.run(raise(2)).unwrap();
    replica.run(raise(1)).unwrap();
    assert_eq!(replica.view().feature_gate(), 2);
    replica.run(token(9, HOUR)).unwrap();
    let older = &MetadataError::FeatureLevelTooLow {
        level: 1,
        needed: 2,
    };
    assert_rejected(
        &mut replica,
        &[(join(2, 9, 1, 3), older), (describe(2, 2, 1), older)],
    );
    // The oldest binary determines the level only while its node is a member.
    replica.run(set(2, NodeState::Left)).unwrap();
    assert_eq!(replica.view().feature_level(), 3);
}

#[test]
fn a_drain_is_done_when_nothing_is_left() {
    let mut replica = ring_of(3);
    for group in 0..=16 {
        replica.run(move_group(group, &[1, 2, 3])).unwrap();
        replica
            .run(confirm_converged(group, 1, &[1, 2, 3]))
            .unwrap();
    }
    let leaders = BTreeMap::from([(GroupId(1), NodeId(3)), (GroupId(2), NodeId(1))]);
    let progress = |replica: &Replica, leaders: &BTreeMap<GroupId, NodeId>| {
        drain_progress(NodeId(3), &replica.view().placement(), leaders)
    };
    let begin = progress(&replica, &leaders);
    assert_eq!(begin.to_string(), "replicas left: 17, leaders left: 1");
    for group in 0..=16 {
        replica.run(move_group(group, &[1])).unwrap();
        assert!(!progress(&replica, &BTreeMap::new()).is_done());
        replica.run(confirm_converged(group, 2, &[1])).unwrap();
    }
    assert!(!progress(&replica, &leaders).is_done());
    assert!(progress(&replica, &BTreeMap::new()).is_done());
    replica.run(set(3, NodeState::Left)).unwrap();
}

#[test]
fn node_commands_are_rejected_before_bootstrap() {
    let mut replica = Replica::new();
    for command in [
        token(1, HOUR),
        join(1, 1, 1, 1),
        MetadataCommand::SetReplicationFactor { replicas_max: 1 },
        MetadataCommand::RaiseFeatureGate { level: 1 },
    ] {
        assert_eq!(replica.run(command), Err(MetadataError::NotInitialised));
    }
    assert!(replica.view().placement().is_empty());
    assert!(replica.run(move_group(0, &[1])).is_err());
}

fn addresses_with(node: u64, peer: &str) -> NodeAddresses {
    NodeAddresses {
        peer: peer.to_owned(),
        ..addresses(node)
    }
}

fn describe_at(node: u64, addresses: NodeAddresses) -> MetadataCommand {
    MetadataCommand::DescribeNode {
        node: NodeId(node),
        addresses,
        zone: String::new(),
        feature_level: 1,
    }
}

#[test]
fn only_the_peer_address_must_be_unique() {
    let mut replica = ring_of(2);
    // Both nodes serve visitors on their own loopback address, which is the default.
    for node in 1..=2 {
        let local = NodeAddresses {
            http: "127.0.0.1:8080".into(),
            grpc: "127.0.0.1:7001".into(),
            peer: format!("10.0.0.{node}:7000"),
        };
        replica.run(describe_at(node, local)).unwrap();
    }
    assert_rejected(
        &mut replica,
        &[(
            describe_at(2, addresses_with(2, "10.0.0.1:7000")),
            &MetadataError::AddressTaken {
                address: "10.0.0.1:7000".into(),
                node: NodeId(1),
            },
        )],
    );
}

#[test]
fn wildcard_peer_address_is_allowed_only_in_a_single_node_ring() {
    let mut replica = ring_of_one();
    let wildcard_v4 = describe_at(1, addresses_with(1, "0.0.0.0:7000"));
    replica.run(wildcard_v4.clone()).unwrap();
    replica.run(token(1, HOUR)).unwrap();
    let reason = &MetadataError::AddressUnreachable {
        address: "0.0.0.0:7000".into(),
    };
    assert_rejected(&mut replica, &[(join(1, 1, 1, 2), reason)]);
    replica.run(describe_at(1, addresses(1))).unwrap();
    replica.run(join(1, 1, 1, 2)).unwrap();
    let wildcard_v6 = describe_at(2, addresses_with(2, "[::]:7000"));
    let other = &MetadataError::AddressUnreachable {
        address: "[::]:7000".into(),
    };
    assert_rejected(&mut replica, &[(wildcard_v6, other), (wildcard_v4, reason)]);
}

#[test]
fn join_can_be_retried_from_another_address() {
    let mut replica = ring_of_one();
    replica.run(token(1, HOUR)).unwrap();
    replica.run(join(1, 1, 7, 2)).unwrap();
    let again = replica.run(join(1, 1, 7, 9));
    assert_eq!(again, Ok(CommandOutcome::Node(NodeId(2))));
    let node = replica.view().node(NodeId(2)).unwrap();
    assert_eq!(node.addresses, addresses(9));
    assert_eq!(node.state, NodeState::Joining);
    // The retry cannot use another node's address or a different attempt.
    assert_rejected(
        &mut replica,
        &[
            (
                join(1, 1, 7, 1),
                &MetadataError::AddressTaken {
                    address: "10.0.0.1:7000".into(),
                    node: NodeId(1),
                },
            ),
            (
                join(1, 1, 8, 9),
                &MetadataError::JoinTokenUsed {
                    token: JoinTokenId(1),
                    node: NodeId(2),
                },
            ),
        ],
    );
}

#[test]
fn removed_nodes_are_not_allowed_as_peers() {
    let replica = {
        let mut replica = ring_of(3);
        replica.run(set(3, NodeState::Left)).unwrap();
        replica
    };
    let view = replica.view();
    let is_allowed: Vec<bool> = (1..=5)
        .map(|node| view.is_peer_allowed(NodeId(node)))
        .collect();
    // Nodes 4 and 5 may have joined without this replica knowing yet.
    assert_eq!(is_allowed, [true, true, false, true, true]);
}

#[test]
fn command_is_rejected_until_the_feature_gate_allows_it() {
    let mut replica = ring_of(2);
    let newer = MetadataCommand::SetReplicationFactor { replicas_max: 1 };
    replica.run(describe(2, 2, 0)).unwrap();
    let reason = &MetadataError::FeatureNotReady { needed: 1, gate: 0 };
    assert_rejected(
        &mut replica,
        &[
            (newer.clone(), reason),
            (
                MetadataCommand::RaiseFeatureGate { level: 1 },
                &MetadataError::FeatureGateTooHigh {
                    node: NodeId(2),
                    level: 0,
                },
            ),
        ],
    );
    replica.run(describe(2, 2, 1)).unwrap();
    // Support by all nodes is not enough: until the gate is raised, an older binary could return.
    assert_rejected(&mut replica, &[(newer.clone(), reason)]);
    replica
        .run(MetadataCommand::RaiseFeatureGate { level: 1 })
        .unwrap();
    replica.run(newer).unwrap();
}
