//! The next step that moves a group towards its target, as a pure function of the observed state.

use std::{collections::BTreeSet, fmt, time::Duration};

use ringtail_proto::NodeId;

use super::GroupObservation;
use crate::ring::group_placement::METADATA_GROUP;

/// One reconciliation step. Each step leaves the group available, and the next one is chosen from a new observation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReconcileStep {
    /// Adds a node as a learner.
    AddLearner(NodeId),
    /// Waits until these nodes have the group's archive.
    AwaitArchives(BTreeSet<NodeId>),
    /// Replaces the voters.
    ChangeVoters {
        /// The new voters.
        voters: BTreeSet<NodeId>,
        /// True if former voters become learners.
        keep_learners: bool,
    },
    /// Transfers the leadership to another voter.
    TransferLeader(NodeId),
    /// Removes a learner.
    RemoveLearner(NodeId),
    /// Records in the metadata that the group has converged on these voters.
    ConfirmConverged(BTreeSet<NodeId>),
}

impl fmt::Display for ReconcileStep {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddLearner(node) => write!(formatter, "add learner {node}"),
            Self::AwaitArchives(nodes) => write!(formatter, "await archives on {}", list(nodes)),
            Self::ChangeVoters { voters, .. } => {
                write!(formatter, "change voters to {}", list(voters))
            }
            Self::TransferLeader(node) => write!(formatter, "transfer leader to {node}"),
            Self::RemoveLearner(node) => write!(formatter, "remove learner {node}"),
            Self::ConfirmConverged(voters) => {
                write!(formatter, "confirm convergence on {}", list(voters))
            }
        }
    }
}

fn list(nodes: &BTreeSet<NodeId>) -> String {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    nodes.join(",")
}

/// Timings and limits of the steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepOptions {
    /// The maximum number of entries by which a node can lag when it becomes a voter or leader. Default 1,000, which is
    /// less than a second at full load.
    pub lag_entries_max: u64,
    /// The time between attempts of a leader that must step down. Default 3 s, which is longer than an election.
    pub transfer_pause: Duration,
    /// The minimum time that this node has led, and that the preferred leader has been connected, before the leadership
    /// moves there. Default 15 s, so that a flapping node does not cause repeated interruptions.
    pub preferred_pause: Duration,
    /// The time after which an abandoned membership change is resumed. Default 2 s, after which its leader is presumed
    /// gone.
    pub change_pause: Duration,
}

impl Default for StepOptions {
    fn default() -> Self {
        Self {
            lag_entries_max: 1_000,
            transfer_pause: Duration::from_secs(3),
            preferred_pause: Duration::from_secs(15),
            change_pause: Duration::from_secs(2),
        }
    }
}

/// Returns the next step, or `None` if there is nothing to do or the group has to wait.
///
/// - Only one change runs at a time.
/// - One step never removes a majority of the connected voters, and always leaves a majority that is connected and
///   caught up.
/// - A node becomes a voter only once it is initialized and caught up.
/// - A connected node loses its vote, and then its replica, only once the target nodes have the archive. A vote that only adds
///   to the group's safety does not wait for it.
/// - A leader that must step down transfers the leadership before any other step.
#[must_use]
pub fn next_step(observed: &GroupObservation, options: &StepOptions) -> Option<ReconcileStep> {
    if !observed.voters.contains(&observed.node) || observed.target.is_empty() {
        return None;
    }
    let decision = StepPlanner {
        observed,
        options,
        target_voters: observed.target_voters(),
    };
    match observed.changing_for {
        Some(time) if time < options.change_pause => None,
        Some(_) => decision.finish_change(),
        None => decision
            .step_down()
            .or_else(|| decision.remove_learner())
            .or_else(|| decision.add_learner())
            .or_else(|| decision.change_voters())
            .or_else(|| decision.confirm_converged())
            .or_else(|| decision.prefer_leader()),
    }
}

struct StepPlanner<'a> {
    observed: &'a GroupObservation,
    options: &'a StepOptions,
    target_voters: BTreeSet<NodeId>,
}

impl StepPlanner<'_> {
    /// Transfers the leadership to a target voter if this leader is unfit or about to lose its replica.
    fn step_down(&self) -> Option<ReconcileStep> {
        let local_node = self.observed.node;
        let must_step_down =
            self.observed.unfit.contains(&local_node) || !self.target_voters.contains(&local_node);
        if !must_step_down || self.observed.since_transfer < self.options.transfer_pause {
            return None;
        }
        self.successor().map(ReconcileStep::TransferLeader)
    }

    /// Returns the best new leader in target order. An unfit node is chosen only if this node is leaving the group.
    fn successor(&self) -> Option<NodeId> {
        let others = self.observed.target.iter();
        let mut candidates = others.filter(|node| self.can_lead(**node)).copied();
        let fit = candidates
            .clone()
            .find(|node| !self.observed.unfit.contains(node));
        if self.target_voters.contains(&self.observed.node) {
            fit
        } else {
            fit.or_else(|| candidates.next())
        }
    }

    fn can_lead(&self, node: NodeId) -> bool {
        node != self.observed.node && self.observed.voters.contains(&node) && self.is_ready(node)
    }

    /// Returns true if the node is connected, initialized and caught up.
    fn is_ready(&self, node: NodeId) -> bool {
        let lag_entries_max = self.options.lag_entries_max;
        self.observed.is_up(node) && self.observed.is_caught_up(node, lag_entries_max)
    }

    fn remove_learner(&self) -> Option<ReconcileStep> {
        let desired = self.observed.desired_learners();
        let mut learners = self.observed.learners.iter();
        let surplus =
            learners.find(|node| !desired.contains(node) && !self.target_voters.contains(node))?;
        Some(ReconcileStep::RemoveLearner(*surplus))
    }

    fn add_learner(&self) -> Option<ReconcileStep> {
        let learners = self.observed.desired_learners();
        let is_missing = |node: &&NodeId| {
            !self.observed.voters.contains(node)
                && !self.observed.learners.contains(node)
                && self.observed.is_up(**node)
        };
        // Add future voters first, because copying their data takes time.
        let missing = self
            .observed
            .target
            .iter()
            .chain(&learners)
            .find(is_missing)?;
        Some(ReconcileStep::AddLearner(*missing))
    }

    fn change_voters(&self) -> Option<ReconcileStep> {
        let voters = &self.observed.voters;
        let is_voter_or_ready = |node: &NodeId| voters.contains(node) || self.is_ready(*node);
        let are_members = self
            .target_voters
            .iter()
            .all(|node| voters.contains(node) || self.observed.learners.contains(node));
        if *voters == self.target_voters
            || !are_members
            || !self.target_voters.iter().all(is_voter_or_ready)
        {
            return None;
        }
        // Wait for the leadership transfer: the next leader can remove this node in the same change.
        let local_node = self.observed.node;
        if !self.target_voters.contains(&local_node) && self.successor().is_some() {
            return None;
        }
        let change = self.safe_voter_change(self.next_voters())?;
        let mut leaving = voters.difference(&self.target_voters);
        if leaving.any(|node| self.observed.is_up(*node)) {
            return self.await_archives().or(Some(change));
        }
        Some(change)
    }

    /// Returns the step that waits for the archives, unless they are known to be complete. A node that is down is not
    /// awaited, because it may never return.
    fn await_archives(&self) -> Option<ReconcileStep> {
        if self.observed.has_checked_archives || self.observed.group == METADATA_GROUP {
            return None;
        }
        let nodes = self.target_voters.iter().copied();
        let connected = nodes.filter(|node| self.observed.is_up(*node));
        Some(ReconcileStep::AwaitArchives(connected.collect()))
    }

    /// Completes a change that a previous leader left unfinished. Its goal is unknown; only its participants are known.
    /// Proceeds towards the target if all target nodes are participants, and otherwise keeps all participants as
    /// voters.
    fn finish_change(&self) -> Option<ReconcileStep> {
        let is_member = |node: &NodeId| self.observed.voters.contains(node);
        if self.target_voters.iter().all(is_member) {
            self.safe_voter_change(self.next_voters())
        } else {
            self.safe_voter_change(self.observed.voters.clone())
        }
    }

    /// Returns the voter set closest to the target that one step can reach. It removes less than a majority of the
    /// connected voters, and never this node, which must transfer the leadership first.
    fn next_voters(&self) -> BTreeSet<NodeId> {
        let voters = &self.observed.voters;
        let up = voters.iter().filter(|node| self.observed.is_up(**node));
        let mut removable = up.count() / 2;
        let mut next = self.target_voters.clone();
        next.insert(self.observed.node);
        for node in voters.difference(&self.target_voters) {
            if !self.observed.is_up(*node) || *node == self.observed.node {
                continue;
            }
            if removable == 0 {
                next.insert(*node);
            }
            removable = removable.saturating_sub(1);
        }
        next
    }

    /// Returns the change to `next` if both the current and the new voters have a ready majority.
    fn safe_voter_change(&self, next: BTreeSet<NodeId>) -> Option<ReconcileStep> {
        let is_change = next != self.observed.voters || self.observed.changing_for.is_some();
        let is_majority = |nodes: &BTreeSet<NodeId>| {
            let ready = nodes.iter().filter(|node| self.is_ready(**node)).count();
            2 * ready > nodes.len()
        };
        if !is_change || !is_majority(&self.observed.voters) || !is_majority(&next) {
            return None;
        }
        Some(ReconcileStep::ChangeVoters {
            voters: next,
            keep_learners: self.observed.group == METADATA_GROUP,
        })
    }

    fn confirm_converged(&self) -> Option<ReconcileStep> {
        if self.observed.voters != self.target_voters || self.observed.is_converged {
            return None;
        }
        let confirmation = ReconcileStep::ConfirmConverged(self.target_voters.clone());
        // Without a host that is about to give up its files, waiting would only keep other groups from moving.
        let mut leaving = self.observed.hosts.difference(&self.target_voters);
        if leaving.any(|node| self.observed.is_up(*node)) {
            return self.await_archives().or(Some(confirmation));
        }
        Some(confirmation)
    }

    fn prefer_leader(&self) -> Option<ReconcileStep> {
        let preferred = *self.observed.target.first()?;
        let pause = self.options.preferred_pause;
        let is_steady = self.observed.links.get(&preferred) >= Some(&pause);
        let is_fit = !self.observed.unfit.contains(&preferred);
        let may_lead = self.observed.is_converged && is_fit && self.can_lead(preferred);
        (may_lead && is_steady && self.observed.since_transfer >= pause)
            .then_some(ReconcileStep::TransferLeader(preferred))
    }
}
