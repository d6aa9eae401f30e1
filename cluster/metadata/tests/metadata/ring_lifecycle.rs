//! A model test in which nodes join, drain, leave, crash and restart in any order while the reconcilers run. The groups
//! are simulated; the metadata, the plan and the steps are real.
//!
//! A failure prints its events. Set `PROPTEST_CASES=10000` to run more cases.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use proptest::{collection::vec, prelude::*};
use ringtail_metadata::{
    ClusterId, CommandOutcome, GroupPlacement, JoinAttempt, JoinTokenId, Limits, METADATA_GROUP,
    MetadataCommand, MetadataError, NodeAddresses, NodeState,
    reconcile::{
        GroupObservation, LogBounds, PlanOptions, ReconcilePlan, ReconcileStep, StepOptions,
        drain_progress, next_step, plan,
    },
};
use ringtail_proto::{GroupId, LogIndex, NodeId, UnixMillis};
use ringtail_ring::GroupWeights;

use crate::support::{Replica, hash};

const GROUPS: u32 = 6;
const LONG: Duration = Duration::from_secs(60);
const LAST: LogIndex = LogIndex(1_000_000);

type Nodes = BTreeSet<NodeId>;

#[derive(Clone, Copy, Debug)]
enum Event {
    Join,
    Drain(usize),
    CancelDrain(usize),
    Remove(usize),
    RemoveByForce(usize),
    Crash(usize),
    Restart(usize),
    /// The group's leader disappears in the middle of its next change of voters.
    AbandonNextChange(usize),
    Time(usize),
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = prop_oneof![
        4 => Just(Event::Join),
        2 => any::<usize>().prop_map(Event::Drain),
        1 => any::<usize>().prop_map(Event::CancelDrain),
        2 => any::<usize>().prop_map(Event::Remove),
        1 => any::<usize>().prop_map(Event::RemoveByForce),
        3 => any::<usize>().prop_map(Event::Crash),
        3 => any::<usize>().prop_map(Event::Restart),
        2 => any::<usize>().prop_map(Event::AbandonNextChange),
        6 => (1..12_usize).prop_map(Event::Time),
    ];
    vec(event, 1..60)
}

/// A model of a Raft group.
#[derive(Clone, Debug, Default)]
struct ModelGroup {
    voters: Nodes,
    /// The new voters of an unfinished joint change, which needs a majority of both sets.
    next: Option<Nodes>,
    learners: Nodes,
    leader: Option<NodeId>,
    /// The members that are caught up.
    caught_up: Nodes,
    abandons_next_change: bool,
}

impl ModelGroup {
    fn configurations(&self) -> Vec<&Nodes> {
        [Some(&self.voters), self.next.as_ref()]
            .into_iter()
            .flatten()
            .collect()
    }

    fn all_voters(&self) -> Nodes {
        self.configurations()
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }

    fn has_quorum(&self, up: &Nodes) -> bool {
        self.configurations()
            .iter()
            .all(|voters| 2 * voters.intersection(up).count() > voters.len())
    }
}

struct World {
    metadata: Replica,
    up: Nodes,
    groups: BTreeMap<GroupId, ModelGroup>,
    moves: usize,
    tokens: u64,
}

impl World {
    fn new() -> Self {
        let mut metadata = Replica::new();
        let first = Nodes::from([NodeId(1)]);
        let init = MetadataCommand::InitCluster {
            cluster: ClusterId(1),
            groups: GROUPS,
            limits: Limits::default(),
        };
        metadata.run(init).unwrap();
        let register = MetadataCommand::RegisterNode {
            node: NodeId(1),
            addresses: NodeAddresses::default(),
        };
        metadata.run(register).unwrap();
        let alone = ModelGroup {
            voters: first.clone(),
            leader: Some(NodeId(1)),
            caught_up: first.clone(),
            ..ModelGroup::default()
        };
        Self {
            metadata,
            up: first,
            groups: (0..=GROUPS)
                .map(|group| (GroupId(group), alone.clone()))
                .collect(),
            moves: 0,
            tokens: 0,
        }
    }

    /// Executes a command, or returns `None` if the metadata group has no quorum.
    fn change(
        &mut self,
        command: MetadataCommand,
    ) -> Option<Result<CommandOutcome, MetadataError>> {
        let has_quorum = self.groups[&METADATA_GROUP].has_quorum(&self.up);
        has_quorum.then(|| self.metadata.run(command))
    }

    fn placement_of(&self, group: GroupId) -> GroupPlacement {
        self.metadata.view().placement()[&group].clone()
    }

    fn members(&self) -> Vec<NodeId> {
        let nodes = self.metadata.view().nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        members.map(|node| node.id).collect()
    }

    fn pick(&self, number: usize) -> NodeId {
        let members = self.members();
        members[number % members.len()]
    }

    fn set_state(&mut self, node: NodeId, state: NodeState, is_forced: bool) {
        let command = MetadataCommand::SetNodeState {
            node,
            state,
            is_forced,
        };
        if let Some(Ok(_)) = self.change(command)
            && state == NodeState::Left
        {
            self.crash(node);
        }
    }

    fn crash(&mut self, node: NodeId) {
        self.up.remove(&node);
        for group in self.groups.values_mut() {
            group.caught_up.remove(&node);
            if group.leader == Some(node) {
                group.leader = None;
            }
        }
    }

    fn join(&mut self) {
        if self.members().len() >= 8 {
            return;
        }
        let token = MetadataCommand::CreateJoinToken {
            name: String::new(),
            secret_hash: hash(1),
            expires: UnixMillis(100_000_000),
        };
        if self.change(token).is_none() {
            return;
        }
        self.tokens += 1;
        let join = MetadataCommand::JoinNode {
            token: JoinTokenId(self.tokens),
            secret_hash: hash(1),
            attempt: JoinAttempt([1; 16]),
            addresses: NodeAddresses {
                peer: format!("10.0.0.1:{}", 1_000 + self.tokens),
                ..NodeAddresses::default()
            },
            zone: String::new(),
            feature_level: 0,
        };
        if let Some(Ok(CommandOutcome::Node(node))) = self.change(join) {
            self.up.insert(node);
        }
    }

    fn apply_event(&mut self, event: Event) {
        match event {
            Event::Join => self.join(),
            Event::Drain(number) => self.set_state(self.pick(number), NodeState::Draining, false),
            Event::CancelDrain(number) => {
                self.set_state(self.pick(number), NodeState::Active, false)
            }
            Event::Remove(number) => self.set_state(self.pick(number), NodeState::Left, false),
            Event::RemoveByForce(number) => {
                self.set_state(self.pick(number), NodeState::Left, true);
            }
            Event::Crash(number) => self.crash(self.pick(number)),
            Event::Restart(number) => _ = self.up.insert(self.pick(number)),
            Event::AbandonNextChange(number) => {
                let group = GroupId((number % (GROUPS as usize + 1)) as u32);
                self.groups.get_mut(&group).unwrap().abandons_next_change = true;
            }
            Event::Time(ticks) => {
                for _ in 0..ticks {
                    self.tick();
                }
            }
        }
        self.check();
    }

    /// Runs one poll of every reconciler and group. Returns false if there was nothing to do.
    fn tick(&mut self) -> bool {
        let mut is_busy = self.reconcile();
        for id in (0..=GROUPS).map(GroupId) {
            is_busy |= self.elect(id);
            is_busy |= self.catch_up(id);
            is_busy |= self.reconcile_group(id);
            self.check();
        }
        is_busy
    }

    fn plan(&self) -> ReconcilePlan {
        let view = self.metadata.view();
        plan(
            &view.nodes(),
            &self.up,
            &view.placement(),
            &PlanOptions::default(),
            &GroupWeights::new(),
        )
    }

    fn reconcile(&mut self) -> bool {
        let mut is_busy = false;
        for node in self.metadata.view().nodes() {
            if node.state == NodeState::Joining && self.up.contains(&node.id) {
                self.set_state(node.id, NodeState::Active, false);
                is_busy = true;
            }
        }
        let plan = self.plan();
        // Groups that are waiting for a down node copy nothing, so they are not counted.
        let moving_count = |world: &Self| {
            let all_placements = world.metadata.view().placement();
            let copying = |placement: &&GroupPlacement| {
                let mut target = placement.target.iter();
                target.all(|node| placement.voters.contains(node) || world.up.contains(node))
            };
            let unconverged = world.plan().unconverged.into_iter();
            unconverged
                .filter_map(|group| all_placements.get(&group))
                .filter(copying)
                .count()
        };
        let before = moving_count(self);
        for change in plan.next {
            assert!(!change.target.is_empty(), "{change}");
            let command = MetadataCommand::MoveGroup {
                group: change.group,
                target: change.target,
            };
            if let Some(result) = self.change(command) {
                result.unwrap();
                self.moves += 1;
                is_busy = true;
            }
        }
        let after = moving_count(self);
        assert!(
            after <= 4.max(before),
            "{before} groups were moving, then {after}"
        );
        is_busy
    }

    fn elect(&mut self, id: GroupId) -> bool {
        let up = self.up.clone();
        let group = self.groups.get_mut(&id).unwrap();
        let voters = group.all_voters();
        let leads = group.leader.is_some_and(|leader| voters.contains(&leader));
        if leads || !group.has_quorum(&up) {
            return false;
        }
        // A caught-up voter wins. Either one is up, or all voters have restarted.
        let mut candidates: Vec<NodeId> = voters.intersection(&up).copied().collect();
        candidates.sort_by_key(|node| !group.caught_up.contains(node));
        group.leader = candidates.first().copied();
        group.caught_up.extend(group.leader);
        true
    }

    fn catch_up(&mut self, id: GroupId) -> bool {
        let group = self.groups.get_mut(&id).unwrap();
        if group.leader.is_none() || !group.has_quorum(&self.up) {
            return false;
        }
        let members: Nodes = group.all_voters().union(&group.learners).copied().collect();
        let mut late = members
            .iter()
            .filter(|node| self.up.contains(node) && !group.caught_up.contains(node));
        match late.next().copied() {
            Some(node) => group.caught_up.insert(node),
            None => false,
        }
    }

    fn reconcile_group(&mut self, id: GroupId) -> bool {
        let group = self.groups[&id].clone();
        let Some(leader) = group.leader else {
            return false;
        };
        let placement = self.placement_of(id);
        let nodes = self.metadata.view().nodes();
        let draining = nodes
            .iter()
            .filter(|node| node.state == NodeState::Draining);
        let linked = nodes
            .iter()
            .filter(|node| node.is_member() && self.up.contains(&node.id));
        let observed = GroupObservation {
            group: id,
            node: leader,
            voters: group.all_voters(),
            learners: group.learners.clone(),
            changing_for: group.next.is_some().then_some(LONG),
            matched: group.caught_up.iter().map(|node| (*node, LAST)).collect(),
            log: LogBounds {
                purged: LogIndex(1),
                last: LAST,
            },
            target: placement.target.clone(),
            hosts: placement.hosts.iter().copied().collect(),
            is_converged: placement.is_converged(id),
            has_checked_archives: true,
            unfit: draining.map(|node| node.id).collect(),
            links: linked
                .filter(|node| node.id != leader)
                .map(|node| (node.id, LONG))
                .collect(),
            since_transfer: LONG,
        };
        match next_step(&observed, &StepOptions::default()) {
            Some(step) => self.execute_step(id, &placement, step),
            None => false,
        }
    }

    fn execute_step(
        &mut self,
        id: GroupId,
        placement: &GroupPlacement,
        step: ReconcileStep,
    ) -> bool {
        let up = self.up.clone();
        let group = self.groups.get_mut(&id).unwrap();
        let has_quorum = group.has_quorum(&up);
        match step {
            ReconcileStep::ConfirmConverged(voters) => {
                assert_eq!((&voters, &group.next), (&group.voters, &None));
                let command = MetadataCommand::ConfirmGroupConverged {
                    group: id,
                    revision: placement.revision,
                    voters: voters.into_iter().collect(),
                };
                return self.change(command).is_some_and(|result| result.is_ok());
            }
            // All other steps need a quorum.
            _ if !has_quorum => return false,
            ReconcileStep::AwaitArchives(_) => unreachable!("the archives count as checked"),
            ReconcileStep::TransferLeader(node) => {
                assert!(up.contains(&node) && group.voters.contains(&node));
                group.leader = Some(node);
            }
            ReconcileStep::AddLearner(node) => {
                assert!(
                    placement.hosts.contains(&node),
                    "node {node} does not host group {id}"
                );
                assert!(group.next.is_none() && group.learners.insert(node));
            }
            ReconcileStep::RemoveLearner(node) => {
                assert!(group.next.is_none() && group.learners.remove(&node));
                group.caught_up.remove(&node);
            }
            ReconcileStep::ChangeVoters {
                voters,
                keep_learners,
            } => {
                let leader = group.leader.unwrap();
                assert!(voters.contains(&leader), "group {id} would lose its leader");
                let new_voters_up = voters.intersection(&up).count();
                assert!(
                    2 * new_voters_up > voters.len(),
                    "group {id} would have no quorum with {voters:?}"
                );
                let before = group.all_voters();
                let up_before: Nodes = before.intersection(&up).copied().collect();
                let removed = up_before.difference(&voters).count();
                assert!(
                    2 * removed <= up_before.len(),
                    "{removed} of {up_before:?} are removed at once"
                );
                for node in voters.difference(&before) {
                    assert!(group.learners.contains(node) && group.caught_up.contains(node));
                }
                if group.abandons_next_change {
                    group.abandons_next_change = false;
                    group.learners.retain(|node| !voters.contains(node));
                    // After an unfinished change, the next one starts from that change's new voters.
                    if let Some(next) = group.next.take() {
                        group.voters = next;
                    }
                    group.next = Some(voters);
                    group.leader = None;
                    return true;
                }
                if keep_learners {
                    group.learners.extend(before.difference(&voters));
                } else {
                    group.caught_up.retain(|node| voters.contains(node));
                }
                group.learners.retain(|node| !voters.contains(node));
                group.voters = voters;
                group.next = None;
            }
        }
        true
    }

    /// Checks the invariants that hold at all times.
    fn check(&self) {
        let members: Nodes = self.members().into_iter().collect();
        for (id, group) in &self.groups {
            let placement = self.placement_of(*id);
            for voters in group.configurations() {
                let remaining = voters.intersection(&members).count();
                assert!(
                    2 * remaining > voters.len(),
                    "group {id} has lost its quorum: {group:?} of {members:?}"
                );
            }
            if *id != METADATA_GROUP {
                let hosts: Nodes = placement.hosts.iter().copied().collect();
                let voters = group.all_voters();
                assert!(
                    voters.is_subset(&hosts),
                    "a voter of group {id} is not a host: {group:?} {placement:?}"
                );
            }
        }
    }

    /// Restarts all nodes and runs without further events until the ring is idle.
    fn converge(&mut self) -> usize {
        self.up.extend(self.members());
        for ticks in 0..2_000 {
            if !self.tick() {
                return ticks;
            }
        }
        panic!(
            "the ring does not converge: {} {:#?}",
            self.plan(),
            self.groups
        );
    }

    fn check_converged(&self) {
        let plan = self.plan();
        assert!(plan.is_done(), "{plan}");
        let view = self.metadata.view();
        let nodes = view.nodes();
        let mut loads: BTreeMap<NodeId, usize> = BTreeMap::new();
        let leaders = self
            .groups
            .iter()
            .map(|(id, group)| (*id, group.leader.unwrap()))
            .collect();
        for (id, group) in &self.groups {
            let placement = self.placement_of(*id);
            let target: Nodes = placement.target.iter().copied().collect();
            assert_eq!((&group.voters, &group.next), (&target, &None), "group {id}");
            assert_eq!(group.leader, placement.preferred(), "group {id}");
            let expect: Nodes = match *id {
                METADATA_GROUP => self
                    .members()
                    .into_iter()
                    .filter(|node| !target.contains(node))
                    .collect(),
                _ => Nodes::new(),
            };
            assert_eq!(group.learners, expect, "group {id}");
            if *id != METADATA_GROUP {
                target
                    .iter()
                    .for_each(|node| *loads.entry(*node).or_default() += 1);
            }
        }
        let active: Vec<_> = nodes.iter().filter(|node| node.is_active()).collect();
        // With two nodes, a group has one replica, or two if it previously had three.
        let replicas = active.len().min(3);
        let limit = (GROUPS as usize * replicas * 110).div_ceil(100 * active.len()) + 1;
        for (node, load) in loads {
            assert!(load <= limit, "node {node} holds {load}, at most {limit}");
        }
        for node in nodes.iter().filter(|node| !node.is_active()) {
            let left = drain_progress(node.id, &view.placement(), &leaders);
            assert!(left.is_done(), "node {} is {}: {left}", node.id, node.state);
        }
    }
}

#[test]
fn a_ring_grows_to_three_and_shrinks_again() {
    let mut world = World::new();
    world.join();
    world.join();
    world.converge();
    world.check_converged();
    let replicas = |world: &World| {
        world
            .groups
            .values()
            .map(|group| group.voters.len())
            .collect::<Vec<_>>()
    };
    assert_eq!(replicas(&world), [3; GROUPS as usize + 1]);
    world.set_state(NodeId(1), NodeState::Draining, false);
    world.converge();
    world.check_converged();
    world.set_state(NodeId(1), NodeState::Left, false);
    assert_eq!(world.members(), [NodeId(2), NodeId(3)]);
    assert_eq!(replicas(&world), [2; GROUPS as usize + 1]);
    world.converge();
    world.check_converged();
    world.set_state(NodeId(3), NodeState::Draining, false);
    world.converge();
    world.check_converged();
    assert_eq!(replicas(&world), [1; GROUPS as usize + 1]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ringtail_testkit::scaled(256)))]

    #[test]
    fn ring_converges_after_any_sequence_of_events(events in events()) {
        let mut world = World::new();
        for event in &events {
            world.apply_event(*event);
        }
        world.converge();
        world.check_converged();
        // Each event changes the set of nodes at most once, and each set causes only a few moves per group.
        let limit = 2 * (events.len() + 2) * (GROUPS as usize + 1);
        prop_assert!(world.moves <= limit, "{} moves, at most {}", world.moves, limit);
    }
}
