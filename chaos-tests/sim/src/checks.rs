//! The checks that must hold once all faults are healed.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use ringtail_metadata::METADATA_GROUP;
use ringtail_partition::{Partitions, SiteHashes};
use ringtail_proto::{GroupId, NodeId, SiteId};
use ringtail_router::Durability;
use ringtail_sealed::FileState;
use tokio::time::{Instant, sleep};

use super::{
    node::SPLIT_GROUPS,
    restore::back_up_and_restore,
    ring::{RunningSimNode, SimRing},
    site_view::SimSiteView,
    visitors::SimClients,
};
use ringtail_harness::{
    checkers::{check_pages, check_site_counts, predict_counts},
    workload::{PlannedEvent, WorkloadSite},
};

/// The maximum virtual time from the last fault until every group acknowledges by quorum through every node.
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(20);
/// The maximum virtual time until no work is pending.
const QUIESCENCE_TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Checks of a healed ring.
pub(crate) struct SimChecks {
    pub(crate) ring: Arc<SimRing>,
    pub(crate) visitors: Rc<SimClients>,
    /// The hosts whose nodes are ring members at the end.
    pub(crate) members: BTreeSet<u64>,
}

impl SimChecks {
    /// Checks that every group acknowledges by quorum through every node, and returns how long that took.
    pub(crate) async fn check_liveness(&self) -> Duration {
        let started = Instant::now();
        let mut missing: BTreeSet<(u64, String)> = BTreeSet::new();
        for (site, _) in self.visitors.sites() {
            missing.extend(self.members.iter().map(|host| (*host, site.domain.clone())));
        }
        let mut number = 1_000_000;
        while !missing.is_empty() {
            if started.elapsed() > LIVENESS_TIMEOUT {
                let all = format!("{missing:?}");
                self.ring.report_violation(format!(
                    "no quorum acknowledgement {LIVENESS_TIMEOUT:?} after the last fault: {all}"
                ));
                break;
            }
            for (host, domain) in missing.clone() {
                number += 1;
                let probe = SimClients::probe(number, &domain);
                if self.visitors.send(&probe, host).await == Some(Durability::Quorum) {
                    missing.remove(&(host, domain));
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        started.elapsed()
    }

    /// Waits until the spools are empty, placements have converged, all replicas have applied the same entries, and
    /// former replicas are deleted.
    pub(crate) async fn wait_until_quiescent(&self) -> bool {
        let started = Instant::now();
        let mut idle_since: Option<Instant> = None;
        loop {
            let pending = self.pending_work();
            match &pending {
                Some(_) => idle_since = None,
                None if idle_since.is_some_and(|since| since.elapsed() > 5 * POLL_INTERVAL) => {
                    return true;
                }
                None => {
                    idle_since.get_or_insert_with(Instant::now);
                }
            }
            if started.elapsed() > QUIESCENCE_TIMEOUT {
                let reason = pending.unwrap_or_else(|| "work keeps reappearing".to_owned());
                self.ring.report_violation(format!(
                    "the ring is not quiescent {QUIESCENCE_TIMEOUT:?} after it recovered: {reason}"
                ));
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Describes the work that is still pending, if any.
    fn pending_work(&self) -> Option<String> {
        let running = self.nodes();
        if running.len() < self.members.len() {
            return Some("a node is not running".to_owned());
        }
        let (_, first) = running.first()?;
        if let Some(cluster) = first
            .metadata
            .view()
            .cluster()
            .filter(|it| it.groups < it.target() || it.split().is_some())
        {
            return Some(format!(
                "the ring has {} partitions, and a split is at {:?}",
                cluster.groups,
                cluster.split().map(|it| it.stage)
            ));
        }
        for (host, node) in &running {
            if !node.router.is_spool_drained() {
                return Some(format!("spool of {host}"));
            }
            if node.metadata.view().awaiting_settings_count() > 0 {
                return Some("settings".to_owned());
            }
        }
        for (group, replica_set) in first.metadata.view().placement().iter() {
            if !replica_set.is_converged(*group) {
                return Some(format!("placement of {group}"));
            }
            let replicas = running.iter().filter(|(_, node)| {
                *group == METADATA_GROUP || replica_set.hosts.contains(&node.node)
            });
            let applied: BTreeSet<_> = replicas
                .map(|(_, node)| node.raft.group(*group).and_then(|group| group.applied()))
                .collect();
            if applied.len() != 1 || applied.contains(&None) {
                return Some(format!("replicas of {group} are at {applied:?}"));
            }
            if *group != METADATA_GROUP
                && let Some(host) = self.host_with_orphaned_log(*group, &replica_set.hosts)
            {
                return Some(format!("orphaned log of {group} on host {host}"));
            }
        }
        None
    }

    /// Returns a host that no longer replicates the group but still has its log.
    fn host_with_orphaned_log(&self, group: GroupId, hosts: &[NodeId]) -> Option<u64> {
        let running = self.ring.running().into_iter();
        let mut others = running.filter(|(_, node)| !hosts.contains(&node.node));
        let orphaned = others.find(|(_, node)| node.raft.log().group(group).last().is_some());
        orphaned.map(|(host, _)| host)
    }

    fn nodes(&self) -> Vec<(u64, Arc<RunningSimNode>)> {
        let running = self.ring.running().into_iter();
        running
            .filter(|(host, _)| self.members.contains(host))
            .collect()
    }

    /// Checks that all replicas have equal states, and that each counts acknowledged events exactly once, as predicted.
    pub(crate) async fn check_replicas(&self) {
        let nodes = self.nodes();
        let Some((_, first)) = nodes.first() else {
            return self.ring.report_violation("no node is running".to_owned());
        };
        let placement = first.metadata.view().placement();
        for (group, replica_set) in placement
            .iter()
            .filter(|(group, _)| **group != METADATA_GROUP)
        {
            self.check_states_match(*group, &replica_set.hosts, &nodes)
                .await;
        }
        for (host, node) in &nodes {
            for (site, id) in self.visitors.sites() {
                let group = node.partitions.slots().group_of(id);
                let is_host = placement
                    .get(&group)
                    .is_some_and(|replica_set| replica_set.hosts.contains(&node.node));
                if is_host {
                    self.check_counts(&format!("host {host}"), &node.partitions, &site, id)
                        .await;
                }
            }
        }
    }

    async fn check_states_match(
        &self,
        group: GroupId,
        hosts: &[NodeId],
        nodes: &[(u64, Arc<RunningSimNode>)],
    ) {
        let mut expected: Option<(u64, SiteHashes)> = None;
        for (host, node) in nodes.iter().filter(|(_, node)| hosts.contains(&node.node)) {
            let hashes = match node.partitions.site_hashes(group).await {
                Ok(hashes) => hashes,
                Err(error) => {
                    self.ring.report_violation(format!(
                        "states of group {group} on host {host}: {error}"
                    ));
                    continue;
                }
            };
            self.ring.record(format!(
                "states of group {group} on {host} at {}: {:?}",
                hashes.index, hashes.sites
            ));
            match &expected {
                None => expected = Some((*host, hashes)),
                Some((other, expected))
                    if expected.index != hashes.index
                        || !expected.differing(&hashes).is_empty() =>
                {
                    let differ = expected.differing(&hashes);
                    self.ring.report_violation(format!(
                        "states of group {group} differ: host {other} at index {}, host {host} at index {}, sites {differ:?}",
                        expected.index, hashes.index
                    ));
                }
                Some(_) => {}
            }
        }
    }

    /// Checks that replicas have adopted sealed files, without which the other checks would not cover them.
    pub(crate) async fn check_sealed(&self) {
        let started = Instant::now();
        // Late events can have outdated all files, whose rows are then sealed again.
        while self.adopted_files().await == 0 {
            if started.elapsed() > LIVENESS_TIMEOUT {
                return self
                    .ring
                    .report_violation("no history was sealed".to_owned());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn adopted_files(&self) -> usize {
        let mut adopted = 0;
        for host in self.ring.hosts() {
            let store = self
                .ring
                .bucket
                .store_of(&host)
                .await
                .expect("the bucket is in memory");
            let files = (1..=SPLIT_GROUPS)
                .filter_map(|group| store.sealed_group(GroupId(group)).ok()?.files().ok());
            adopted += files
                .flatten()
                .filter(|(_, it)| it.state == FileState::Adopted)
                .count();
        }
        adopted
    }

    /// Checks that a restored backup has the predicted counts too.
    pub(crate) async fn check_backup(&self) {
        match back_up_and_restore(&self.ring).await {
            Ok((_raft, _bucket, partitions)) => {
                for (site, id) in self.visitors.sites() {
                    self.check_counts("the restored node", &partitions, &site, id)
                        .await;
                }
            }
            Err(error) => self
                .ring
                .report_violation(format!("the backup or its restore failed: {error:#}")),
        }
    }

    async fn check_counts(
        &self,
        place: &str,
        partitions: &Partitions,
        site: &WorkloadSite,
        id: SiteId,
    ) {
        if let Err(error) = self.try_check_counts(place, partitions, site, id).await {
            self.ring.report_violation(format!(
                "{} on {place} cannot be read: {error:#}",
                site.domain
            ));
        }
    }

    async fn try_check_counts(
        &self,
        place: &str,
        partitions: &Partitions,
        site: &WorkloadSite,
        id: SiteId,
    ) -> anyhow::Result<()> {
        // Late events are visible only after they are merged.
        partitions.checkpoint_site(id).await?;
        let site_view = SimSiteView::capture(partitions, id, site).await?;
        let counted: BTreeMap<_, _> = site_view.pages()?;
        let numbers = site_view.site_counts()?;
        let ledger = self.visitors.ledger().lock();
        let (violations, present) = check_pages(&ledger, &counted);
        let is_of_this_site = |batch: &u64| {
            ledger
                .entries()
                .any(|entry| entry.batch.number == *batch && entry.batch.domain == site.domain)
        };
        let others = |violation: &ringtail_harness::checkers::Violation| {
            use ringtail_harness::checkers::Violation as V;
            match violation {
                V::AcknowledgedLost { batch, .. }
                | V::CountedTwice { batch, .. }
                | V::CountedInPart { batch, .. }
                | V::Rejected { batch, .. } => !is_of_this_site(batch),
                _ => false,
            }
        };
        for violation in violations
            .into_iter()
            .filter(|violation| !others(violation))
        {
            self.ring
                .report_violation(format!("{} on {place}: {violation}", site.domain));
        }
        let batches = ledger
            .entries()
            .filter(|entry| present.contains(&entry.batch.number))
            .map(|entry| &entry.batch);
        let batches: Vec<_> = batches
            .filter(|batch| batch.domain == site.domain)
            .collect();
        let events = batches.iter().flat_map(|batch| &batch.events);
        let (sent, counted) = (
            events.filter_map(PlannedEvent::order).count() as u64,
            site_view.orders()?,
        );
        if sent != counted {
            self.ring.report_violation(format!(
                "{} on {place} has {counted} orders instead of {sent}",
                site.domain
            ));
        }
        let predicted = predict_counts(site, batches.into_iter());
        for violation in check_site_counts(&site.domain, &predicted, &numbers) {
            self.ring
                .report_violation(format!("on {place}: {violation}"));
        }
        Ok(())
    }
}
