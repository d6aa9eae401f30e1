//! Tests that the group reconciler's steps reach every target from every state and always keep a quorum.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ringtail_metadata::reconcile::{
    GroupObservation, LogBounds, ReconcileStep, StepOptions, next_step,
};
use ringtail_proto::{GroupId, LogIndex, NodeId};

const PARTITION: GroupId = GroupId(7);
const METADATA: GroupId = GroupId(0);
const LONG: Duration = Duration::from_secs(60);
const LAST: LogIndex = LogIndex(10_000);

type Nodes = BTreeSet<NodeId>;

/// A model of a group in which steps take effect immediately. Nodes that are down do nothing.
#[derive(Clone, Debug)]
struct Model {
    group: GroupId,
    leader: NodeId,
    voters: Nodes,
    learners: Nodes,
    target: Vec<NodeId>,
    hosts: Nodes,
    is_converged: bool,
    up: Nodes,
    caught_up: Nodes,
    unfit: Nodes,
}

impl Model {
    fn observed(&self) -> GroupObservation {
        let others = self.up.iter().filter(|node| **node != self.leader);
        let members = self.voters.union(&self.learners);
        GroupObservation {
            group: self.group,
            node: self.leader,
            voters: self.voters.clone(),
            learners: self.learners.clone(),
            changing_for: None,
            matched: members
                .filter(|node| self.caught_up.contains(node))
                .map(|node| (*node, LAST))
                .collect(),
            log: LogBounds {
                purged: LogIndex(5_000),
                last: LAST,
            },
            target: self.target.clone(),
            hosts: self.hosts.clone(),
            is_converged: self.is_converged,
            has_checked_archives: true,
            unfit: self.unfit.clone(),
            links: others.map(|node| (*node, LONG)).collect(),
            since_transfer: LONG,
        }
    }

    fn is_up(&self, node: &NodeId) -> bool {
        self.up.contains(node)
    }

    fn is_ready(&self, node: &NodeId) -> bool {
        *node == self.leader || (self.is_up(node) && self.caught_up.contains(node))
    }

    fn execute_step(&mut self, step: &ReconcileStep) {
        match step {
            ReconcileStep::AddLearner(node) => {
                assert!(self.hosts.contains(node), "{node} does not host the group");
                assert!(!self.voters.contains(node) && self.learners.insert(*node));
            }
            ReconcileStep::RemoveLearner(node) => assert!(self.learners.remove(node)),
            ReconcileStep::AwaitArchives(_) => unreachable!("the archives count as checked"),
            ReconcileStep::TransferLeader(node) => {
                assert!(self.voters.contains(node) && self.is_ready(node), "{node}");
                let is_forced = !self.target.contains(&self.leader);
                assert!(
                    is_forced || !self.unfit.contains(node),
                    "{node} should not lead"
                );
                self.leader = *node;
            }
            ReconcileStep::ChangeVoters {
                voters,
                keep_learners,
            } => self.change(voters, *keep_learners),
            ReconcileStep::ConfirmConverged(voters) => {
                assert_eq!((voters, self.is_converged), (&self.voters, false));
                self.is_converged = true;
                if self.group != METADATA {
                    self.hosts = voters.clone();
                }
            }
        }
    }

    /// Marks all connected members as caught up.
    fn catch_up(&mut self) {
        let members = self.voters.union(&self.learners);
        let up: Vec<NodeId> = members.filter(|node| self.is_up(node)).copied().collect();
        self.caught_up.extend(up);
    }

    fn change(&mut self, voters: &Nodes, keep_learners: bool) {
        let up: Nodes = self
            .voters
            .iter()
            .filter(|node| self.is_up(node))
            .copied()
            .collect();
        assert!(
            2 * up.len() > self.voters.len(),
            "the current voters have no quorum"
        );
        let removed = up.difference(voters).count();
        assert!(
            2 * removed <= up.len(),
            "{removed} of {} connected voters are removed",
            up.len()
        );
        assert!(voters.contains(&self.leader), "the leader would be removed");
        for node in voters.difference(&self.voters) {
            assert!(
                self.learners.contains(node) && self.is_ready(node),
                "{node} is not ready"
            );
        }
        let ready = voters.iter().filter(|node| self.is_ready(node)).count();
        assert!(2 * ready > voters.len(), "{voters:?} would have no quorum");
        if keep_learners {
            let former: Vec<NodeId> = self.voters.difference(voters).copied().collect();
            self.learners.extend(former);
        }
        self.learners.retain(|node| !voters.contains(node));
        self.voters = voters.clone();
    }

    /// Executes steps until none is left, and returns them.
    fn run(&mut self) -> Vec<ReconcileStep> {
        let begin = self.clone();
        let mut steps = Vec::new();
        self.catch_up();
        while let Some(step) = next_step(&self.observed(), &StepOptions::default()) {
            self.execute_step(&step);
            self.catch_up();
            steps.push(step);
            assert!(
                steps.len() < 40,
                "no convergence from {begin:#?}: {steps:#?}"
            );
        }
        steps
    }

    fn assert_converged(&self) {
        let target: Nodes = self.target.iter().copied().collect();
        assert_eq!(self.voters, target, "{self:#?}");
        let learners: Nodes = match self.group {
            METADATA => self.hosts.difference(&target).copied().collect(),
            _ => Nodes::new(),
        };
        assert_eq!(self.learners, learners, "{self:#?}");
        assert!(self.is_converged, "{self:#?}");
        let target = self.target.iter();
        let fit = target.filter(|node| !self.unfit.contains(node)).copied();
        let fit: Vec<NodeId> = fit.collect();
        if self.unfit.is_empty() {
            assert_eq!(fit.first(), Some(&self.leader), "{self:#?}");
        } else {
            assert!(fit.is_empty() || fit.contains(&self.leader), "{self:#?}");
        }
    }
}

fn node(id: u64) -> NodeId {
    NodeId(id)
}

fn nodes(ids: impl IntoIterator<Item = u64>) -> Nodes {
    ids.into_iter().map(NodeId).collect()
}

/// Returns all subsets of the nodes `1..=count`, including the empty one.
fn subsets(count: u64) -> Vec<Nodes> {
    (0..1_u64 << count)
        .map(|bits| nodes((1..=count).filter(|id| bits & (1 << (id - 1)) != 0)))
        .collect()
}

/// Returns models for every combination of voters, leader and target among `count` nodes.
fn models(group: GroupId, count: u64) -> impl Iterator<Item = Model> {
    let all = subsets(count);
    let targets: Vec<Vec<NodeId>> = all
        .iter()
        .filter(|nodes| nodes.len() % 2 == 1)
        .flat_map(|nodes| {
            let nodes: Vec<NodeId> = nodes.iter().copied().collect();
            (0..nodes.len()).map(move |first| {
                let mut target = nodes.clone();
                target.rotate_left(first);
                target
            })
        })
        .collect();
    let voters = all.clone().into_iter().filter(|voters| !voters.is_empty());
    voters.flat_map(move |voters| {
        let (targets, all) = (targets.clone(), all.clone());
        voters.clone().into_iter().flat_map(move |leader| {
            let (voters, all) = (voters.clone(), all.clone());
            targets.clone().into_iter().flat_map(move |target| {
                let rest: Nodes = nodes(1..=count).difference(&voters).copied().collect();
                let few: Nodes = rest.iter().take(1).copied().collect();
                let learners = BTreeSet::from([Nodes::new(), few, rest]);
                let (voters, all) = (voters.clone(), all.clone());
                learners.into_iter().map(move |learners| Model {
                    group,
                    leader,
                    voters: voters.clone(),
                    learners,
                    target: target.clone(),
                    hosts: all.last().unwrap().clone(),
                    is_converged: false,
                    up: all.last().unwrap().clone(),
                    caught_up: voters.clone(),
                    unfit: Nodes::new(),
                })
            })
        })
    })
}

#[test]
fn every_state_leads_to_every_target() {
    for group in [PARTITION, METADATA] {
        let mut count = 0;
        for mut model in models(group, 5) {
            model.run();
            model.assert_converged();
            count += 1;
        }
        assert!(count > 8_000, "{count} models");
    }
}

#[test]
fn steps_are_safe_with_any_nodes_down_and_converge_when_they_return() {
    for group in [PARTITION, METADATA] {
        for model in models(group, 4) {
            for up in subsets(4) {
                if !up.contains(&model.leader) {
                    continue;
                }
                let mut model = model.clone();
                model.up = up;
                model.run();
                model.up = nodes(1..=4);
                model.caught_up = model.voters.clone();
                model.run();
                model.assert_converged();
            }
        }
    }
}

#[test]
fn unfit_leader_transfers_leadership_first() {
    for model in models(PARTITION, 4) {
        for unfit in subsets(4) {
            let mut model = model.clone();
            model.unfit = unfit.clone();
            let leader = model.leader;
            let can_lead = |node: &&NodeId| {
                **node != leader && model.voters.contains(node) && !unfit.contains(node)
            };
            let successor = model.target.iter().find(can_lead).copied();
            let steps = model.run();
            model.assert_converged();
            if let (true, Some(successor)) = (unfit.contains(&leader), successor) {
                assert_eq!(
                    steps[0],
                    ReconcileStep::TransferLeader(successor),
                    "{steps:?}"
                );
            }
        }
    }
}

/// Returns a group of three voters in which node 3 is being replaced by node 4.
fn replacing() -> Model {
    Model {
        group: PARTITION,
        leader: node(1),
        voters: nodes([1, 2, 3]),
        learners: Nodes::new(),
        target: vec![node(1), node(2), node(4)],
        hosts: nodes([1, 2, 3, 4]),
        is_converged: false,
        up: nodes([1, 2, 3, 4]),
        caught_up: nodes([1, 2, 3]),
        unfit: Nodes::new(),
    }
}

fn step(observed: &GroupObservation) -> Option<String> {
    let step = next_step(observed, &StepOptions::default());
    step.map(|step| step.to_string())
}

#[test]
fn one_of_three_is_replaced_in_three_steps() {
    let steps: Vec<String> = replacing().run().iter().map(ToString::to_string).collect();
    assert_eq!(
        steps,
        [
            "add learner 4",
            "change voters to 1,2,4",
            "confirm convergence on 1,2,4"
        ]
    );
}

#[test]
fn archives_are_awaited_before_a_connected_voter_leaves_and_before_a_move_ends() {
    let check = |change: &dyn Fn(&mut Model), expected: &str| {
        let mut model = Model {
            learners: nodes([4]),
            caught_up: nodes([1, 2, 3, 4]),
            ..replacing()
        };
        change(&mut model);
        let observed = GroupObservation {
            has_checked_archives: false,
            ..model.observed()
        };
        assert_eq!(step(&observed).as_deref(), Some(expected));
    };
    check(&|_| (), "await archives on 1,2,4");
    // The vote of a node that is down is replaced at once.
    check(&|it| it.up = nodes([1, 2, 4]), "change voters to 1,2,4");
    check(&|it| it.group = METADATA, "change voters to 1,2,4");
    let arrive = |model: &mut Model| {
        model.voters = nodes([1, 2, 4]);
        model.learners.clear();
    };
    check(&arrive, "await archives on 1,2,4");
    let arrive_without_2 = |model: &mut Model| {
        arrive(model);
        model.up = nodes([1, 3, 4]);
    };
    check(&arrive_without_2, "await archives on 1,4");
    // The replacement of a lost node must not hold up the repair of other groups.
    let arrive_without_3 = |model: &mut Model| {
        arrive(model);
        model.up = nodes([1, 2, 4]);
    };
    check(&arrive_without_3, "confirm convergence on 1,2,4");
}

#[test]
fn single_replica_moves_through_two_voters() {
    let mut model = Model {
        voters: nodes([1]),
        target: vec![node(2)],
        hosts: nodes([1, 2]),
        caught_up: nodes([1]),
        ..replacing()
    };
    let steps: Vec<String> = model.run().iter().map(ToString::to_string).collect();
    assert_eq!(
        steps,
        [
            "add learner 2",
            "change voters to 1,2",
            "transfer leader to 2",
            "change voters to 2",
            "confirm convergence on 2"
        ]
    );
}

#[test]
fn learner_becomes_a_voter_only_when_initialized_and_caught_up() {
    let mut model = replacing();
    model.learners = nodes([4]);
    let check = |matched: Option<u64>, expect: Option<&str>| {
        let mut observed = model.observed();
        if let Some(matched) = matched {
            observed.matched.insert(node(4), LogIndex(matched));
        }
        assert_eq!(step(&observed).as_deref(), expect, "{matched:?}");
    };
    let changed = Some("change voters to 1,2,4");
    check(None, None);
    // The learner is behind the purged part of the log, so its snapshot is not complete.
    check(Some(4_999), None);
    check(Some(5_000), None);
    check(Some(LAST.0 - 1_001), None);
    check(Some(LAST.0 - 1_000), changed);
    check(Some(LAST.0), changed);

    // In a short log, a node can lag by few entries and still lack the purged ones.
    let mut observed = model.observed();
    observed.log = LogBounds {
        purged: LogIndex(50),
        last: LogIndex(60),
    };
    observed.matched = BTreeMap::from([2, 3].map(|id| (node(id), LogIndex(60))));
    observed.matched.insert(node(4), LogIndex(49));
    assert_eq!(step(&observed), None);
    observed.matched.insert(node(4), LogIndex(50));
    assert_eq!(step(&observed).as_deref(), changed);
}

#[test]
fn changes_never_overlap_and_an_abandoned_one_is_finished() {
    for model in models(PARTITION, 4) {
        let mut observed = model.observed();
        observed.changing_for = Some(Duration::from_millis(1_999));
        assert_eq!(step(&observed), None);
        observed.changing_for = Some(Duration::from_secs(2));
        let finished = next_step(&observed, &StepOptions::default());
        let Some(ReconcileStep::ChangeVoters { voters, .. }) = finished else {
            panic!("{finished:?} from {observed:#?}");
        };
        assert!(voters.contains(&model.leader));
        // A node that was not part of the change must not become a voter, because it may have no data.
        assert!(
            voters.is_subset(&model.voters),
            "{voters:?} from {observed:#?}"
        );
    }
}

#[test]
fn leadership_moves_to_the_preferred_node_only_when_the_group_is_stable() {
    let stable = Model {
        leader: node(2),
        voters: nodes([1, 2, 3]),
        target: vec![node(1), node(2), node(3)],
        hosts: nodes([1, 2, 3]),
        is_converged: true,
        ..replacing()
    };
    let check = |change: &dyn Fn(&mut GroupObservation), expect: Option<&str>| {
        let mut observed = stable.observed();
        change(&mut observed);
        assert_eq!(step(&observed).as_deref(), expect, "{observed:#?}");
    };
    check(&|_| {}, Some("transfer leader to 1"));
    check(&|it| it.node = node(1), None);
    let short = Duration::from_millis(14_999);
    check(&|it| it.since_transfer = short, None);
    check(&|it| _ = it.links.insert(node(1), short), None);
    check(&|it| _ = it.links.remove(&node(1)), None);
    check(&|it| _ = it.matched.insert(node(1), LogIndex(6_000)), None);
    check(&|it| _ = it.unfit.insert(node(1)), None);
    // A leader that must step down waits less and chooses any healthy voter.
    let unfit = |it: &mut GroupObservation| {
        it.unfit.insert(node(2));
        it.links.remove(&node(1));
        it.since_transfer = Duration::from_secs(3);
    };
    check(&unfit, Some("transfer leader to 3"));
}

#[test]
fn dead_voter_is_replaced_while_the_others_have_a_quorum() {
    let mut model = replacing();
    model.up = nodes([1, 2, 4]);
    model.run();
    model.assert_converged();
    // Without a quorum, the voters are not changed.
    let mut model = replacing();
    model.up = nodes([1, 4]);
    let steps: Vec<String> = model.run().iter().map(ToString::to_string).collect();
    assert_eq!(steps, ["add learner 4"]);
}

#[test]
fn no_step_is_taken_by_a_non_voter_or_without_a_target() {
    let mut model = replacing();
    model.leader = node(4);
    assert_eq!(step(&model.observed()), None);
    model.leader = node(1);
    model.target.clear();
    assert_eq!(step(&model.observed()), None);
}
