//! Property tests of restart and replay: the same log gives the same state, regardless of commands, batching and
//! crashes.

use bytes::Bytes;
use proptest::{collection::vec, prelude::*};
use ringtail_checkpoint::CheckpointStore as _;
use ringtail_metadata::{
    ClusterId, GoalCondition, GoalId, JoinAttempt, JoinTokenId, KeyId, Limits, MetadataCommand,
    NodeAddresses, NodeState, OptionsChange, Scope,
};
use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};
use ringtail_raft::EntryBody;

use crate::support::{Replica, add_site, domain, entry, hash, rename};

/// Generates commands from small value ranges, so that names collide and limits are reached.
fn commands() -> impl Strategy<Value = MetadataCommand> {
    let site = (1..6u64).prop_map(SiteId);
    let name = (0..8u8).prop_map(|name| format!("s{name}.example"));
    let domains = vec(0..8u8, 0..4).prop_map(|names| {
        names
            .iter()
            .map(|name| domain(&format!("s{name}.example")))
            .collect()
    });
    let condition = (0..3u8, any::<bool>()).prop_map(|(number, is_page)| {
        if is_page {
            GoalCondition::PagePattern(format!("/{number}"))
        } else {
            GoalCondition::EventName(format!("{number}"))
        }
    });
    let key = (1..6u64).prop_map(KeyId);
    prop_oneof![
        1 => Just(init()),
        1 => (1..4u32).prop_map(|sites_max| MetadataCommand::SetLimits { limits: Limits { sites_max, ..tight_limits() } }),
        1 => (1..4u64, 0..2u8).prop_map(|(node, port)| MetadataCommand::RegisterNode {
            node: NodeId(node),
            addresses: NodeAddresses { http: format!("h{port}"), grpc: String::new(), peer: String::new() },
        }),
        4 => name.clone().prop_map(|name| add_site(&name)),
        3 => (1..6u64, name).prop_map(|(site, name)| rename(site, &name)),
        2 => (site.clone(), domains).prop_map(|(site, aliases)| MetadataCommand::SetAliases { site, aliases }),
        2 => (site.clone(), any::<bool>())
            .prop_map(|(site, is_paused)| MetadataCommand::PauseSite { site, is_paused }),
        2 => (site.clone(), proptest::option::of(1..240u16)).prop_map(|(site, minutes)| {
            let change = OptionsChange { visit_timeout_minutes: minutes, ..OptionsChange::default() };
            MetadataCommand::SetSiteOptions { site, change }
        }),
        3 => (site.clone(), 0..3u8, condition).prop_map(|(site, name, condition)| MetadataCommand::AddGoal {
            site,
            name: format!("goal {name}"),
            condition,
        }),
        1 => (site.clone(), (1..5u64).prop_map(GoalId))
            .prop_map(|(site, goal)| MetadataCommand::RemoveGoal { site, goal }),
        3 => (0..6u8, proptest::option::of(site.clone())).prop_map(|(number, site)| MetadataCommand::AddKey {
            name: format!("key {number}"),
            scope: Scope::Write,
            site,
            secret_hash: hash(number),
            expires: None,
        }),
        2 => key.clone().prop_map(|key| MetadataCommand::RevokeKey { key }),
        2 => vec((key, (0..100i64).prop_map(UnixMillis)), 0..4)
            .prop_map(|used| MetadataCommand::TouchKeys { used }),
        2 => vec((site, 0..4u64), 0..4).prop_map(|delivered| MetadataCommand::ConfirmSettingsDelivered { delivered }),
        12 => ring_commands(),
    ]
}

fn ring_commands() -> impl Strategy<Value = MetadataCommand> {
    let node = (1..5u64).prop_map(NodeId);
    let group = (0..4u32).prop_map(GroupId);
    let token = (1..5u64).prop_map(JoinTokenId);
    let nodes = vec(node.clone(), 1..4);
    let addresses = (1..5u8).prop_map(|port| NodeAddresses {
        http: String::new(),
        grpc: String::new(),
        peer: format!("h:{port}"),
    });
    let state = prop_oneof![
        1 => Just(NodeState::Joining),
        3 => Just(NodeState::Active),
        1 => Just(NodeState::Draining),
        1 => Just(NodeState::Left),
    ];
    prop_oneof![
        3 => (0..3u8, 0..60i64).prop_map(|(number, expires)| MetadataCommand::CreateJoinToken {
            name: String::new(),
            secret_hash: hash(number),
            expires: UnixMillis(expires),
        }),
        1 => token.clone().prop_map(|token| MetadataCommand::RevokeJoinToken { token }),
        4 => (token, 0..3u8, 0..2u8, addresses.clone(), 0..3u32).prop_map(
            |(token, number, attempt, addresses, feature_level)| MetadataCommand::JoinNode {
                token,
                secret_hash: hash(number),
                attempt: JoinAttempt([attempt; 16]),
                addresses,
                zone: String::new(),
                feature_level,
            }
        ),
        2 => (node.clone(), addresses, 0..3u32).prop_map(|(node, addresses, feature_level)| {
            let zone = "z".to_owned();
            MetadataCommand::DescribeNode { node, addresses, zone, feature_level }
        }),
        6 => (node, state, any::<bool>())
            .prop_map(|(node, state, is_forced)| MetadataCommand::SetNodeState { node, state, is_forced }),
        1 => (0..6u8).prop_map(|replicas_max| MetadataCommand::SetReplicationFactor { replicas_max }),
        1 => (0..3u32).prop_map(|level| MetadataCommand::RaiseFeatureGate { level }),
        4 => (group.clone(), nodes.clone())
            .prop_map(|(group, target)| MetadataCommand::MoveGroup { group, target }),
        4 => (group, 0..3u64, nodes)
            .prop_map(|(group, revision, voters)| MetadataCommand::ConfirmGroupConverged { group, revision, voters }),
    ]
}

fn tight_limits() -> Limits {
    Limits {
        sites_max: 4,
        aliases_per_site_max: 2,
        goals_per_site_max: 2,
        keys_max: 3,
        nodes_max: 3,
        audit_records_max: 5,
    }
}

fn init() -> MetadataCommand {
    MetadataCommand::InitCluster {
        cluster: ClusterId(1),
        groups: 2,
        limits: tight_limits(),
    }
}

/// Generates entry bodies: mostly commands, with occasional blank and membership entries.
fn bodies() -> impl Strategy<Value = Vec<EntryBody>> {
    let command = (0..50i64, commands())
        .prop_map(|(at, command)| EntryBody::Command(entry(UnixMillis(at), command).to_log()));
    let body = prop_oneof![
        20 => command,
        1 => Just(EntryBody::Blank),
        1 => any::<u8>().prop_map(|byte| EntryBody::Membership(Bytes::from(vec![byte; 3]))),
    ];
    vec(body, 1..60)
}

/// Asserts that the view matches the rows, so that reloading the rows changes nothing.
fn assert_rows_hold_everything(replica: &mut Replica) {
    let (visible, rows) = (replica.visible(), replica.rows());
    replica.reopen();
    assert_eq!(replica.visible(), visible);
    assert_eq!(replica.rows(), rows);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ringtail_testkit::scaled(128)))]

    #[test]
    fn state_does_not_depend_on_batching(bodies in bodies(), cuts in vec(1..8usize, 1..60)) {
        let mut one_by_one = Replica::new();
        one_by_one.run(init()).unwrap();
        let mut in_runs = Replica::new();
        in_runs.run(init()).unwrap();
        let mut replies = Vec::new();
        for body in &bodies {
            replies.extend(one_by_one.apply(vec![body.clone()]));
        }
        let (mut rest, mut cuts, mut replies_in_runs) = (&bodies[..], cuts.into_iter().cycle(), Vec::new());
        while !rest.is_empty() {
            let (run, later) = rest.split_at(cuts.next().unwrap().min(rest.len()));
            replies_in_runs.extend(in_runs.apply(run.to_vec()));
            rest = later;
        }
        prop_assert_eq!(replies, replies_in_runs);
        prop_assert_eq!(one_by_one.rows(), in_runs.rows());
        prop_assert_eq!(one_by_one.visible(), in_runs.visible());
        assert_rows_hold_everything(&mut one_by_one);
    }

    #[test]
    fn replay_after_any_crash_gives_the_same_state(
        bodies in bodies(),
        persist_after in 0..60usize,
        crash_after in 0..60usize,
        kept in 0..20usize,
    ) {
        let mut calm = Replica::new();
        let mut crashed = Replica::new();
        for replica in [&mut calm, &mut crashed] {
            replica.run(init()).unwrap();
        }
        for (number, body) in bodies.iter().enumerate() {
            calm.apply(vec![body.clone()]);
            crashed.apply(vec![body.clone()]);
            if number == persist_after {
                crashed.store.persist().unwrap();
            }
            if number == crash_after {
                crashed.crash(kept);
                crashed.catch_up();
            }
        }
        prop_assert_eq!(calm.rows(), crashed.rows());
        prop_assert_eq!(calm.visible(), crashed.visible());
    }

    #[test]
    fn reapplied_entries_change_nothing(bodies in bodies(), from in 0..60usize) {
        let mut replica = Replica::new();
        replica.run(init()).unwrap();
        replica.apply(bodies);
        let (visible, rows) = (replica.visible(), replica.rows());
        let again = replica.log[from.min(replica.log.len())..].to_vec();
        crate::support::apply(&replica.machine, again);
        prop_assert_eq!(replica.visible(), visible);
        prop_assert_eq!(replica.rows(), rows);
    }

    #[test]
    fn no_command_sequence_costs_a_group_its_quorum(bodies in bodies()) {
        let mut replica = Replica::new();
        replica.run(init()).unwrap();
        let mut ids = std::collections::BTreeSet::new();
        for body in bodies {
            let before: Vec<_> = replica.view().nodes();
            replica.apply(vec![body]);
            let nodes = replica.view().nodes();
            let members = nodes.iter().filter(|node| node.is_member());
            prop_assert!(members.clone().count() <= tight_limits().nodes_max as usize);
            prop_assert!(nodes.is_empty() || nodes.iter().any(|node| node.is_active()));
            // A removed node never returns, and no id is assigned twice.
            for node in &before {
                let now = replica.view().node(node.id).unwrap();
                prop_assert!(node.is_member() || !now.is_member());
            }
            ids.extend(nodes.iter().map(|node| node.id));
            prop_assert_eq!(ids.len(), nodes.len());
            let is_member = |id: &NodeId| nodes.iter().any(|node| node.id == *id && node.is_member());
            for (group, group_placement) in replica.view().placement().iter() {
                for voters in [&group_placement.voters, &group_placement.target] {
                    let there = voters.iter().filter(|id| is_member(id)).count();
                    prop_assert!(2 * there > voters.len(), "group {}: {:?}", group, group_placement);
                    let are_hosts = voters.iter().all(|id| group_placement.hosts.contains(id) || !is_member(id));
                    prop_assert!(are_hosts, "group {}: {:?}", group, group_placement);
                }
            }
        }
    }

    #[test]
    fn no_command_sequence_gives_a_domain_to_two_sites(bodies in bodies()) {
        let mut replica = Replica::new();
        replica.run(init()).unwrap();
        replica.apply(bodies);
        let view = replica.view();
        let mut owners = std::collections::BTreeMap::new();
        for site in view.sites() {
            prop_assert!(site.aliases.len() <= tight_limits().aliases_per_site_max as usize);
            prop_assert!(site.settings.goals.len() <= tight_limits().goals_per_site_max as usize);
            prop_assert!(site.delivered_revision <= site.settings.revision);
            for domain in site.domains() {
                prop_assert_eq!(owners.insert(domain.clone(), site.id), None);
            }
        }
        for name in 0..8 {
            let name = format!("s{name}.example");
            let found = view.site_by_domain(&name).map(|site| site.id);
            prop_assert_eq!(found, owners.get(name.as_str()).copied());
        }
        prop_assert!(view.keys().len() <= tight_limits().keys_max as usize);
    }
}
