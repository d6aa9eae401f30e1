//! The final checks that must hold on every node once the ring is quiescent.

use std::{collections::BTreeMap, time::Instant};

use anyhow::ensure;
use parking_lot::Mutex;
use reqwest::Method;
use ringtail_probe::SentEvents;
use serde_json::Value;
use tokio::time::sleep;

use super::{
    TestRing, cluster::POLL_INTERVAL, history::ImportedHistory, restore::start_from_backup,
    sql_check,
};
use crate::run::CountReader;
use ringtail_harness::{
    checkers::Violation,
    client::TestClient,
    process::WorkloadNode,
    ring_client::{CONVERGENCE_TIMEOUT, GroupHashes, parse_hashes},
    workload::{EventLedger, WorkloadSite},
};

/// The inputs for checking a ring that has received its last event.
pub(super) struct FinalCheck<'a> {
    pub(super) ring: &'a TestRing,
    pub(super) reader: &'a CountReader,
    pub(super) sites: &'a [WorkloadSite],
    pub(super) ledger: &'a Mutex<EventLedger>,
    /// The numbers of acknowledged and failed probes, by site.
    pub(super) probes: &'a BTreeMap<String, (u64, u64)>,
    pub(super) history: ImportedHistory,
    /// The number of partitions.
    pub(super) partitions: u32,
}

impl FinalCheck<'_> {
    /// Compares every node with the clients' ledger and with the other nodes, and then a restored backup.
    pub(super) async fn run(&self) -> anyhow::Result<Vec<Violation>> {
        let mut violations = Vec::new();
        for member in self.ring.members.values() {
            if let Some(node) = &member.node {
                let found = self.node(node).await?;
                let name = format!("node {}", member.id);
                violations.extend(found.into_iter().map(|violation| violation.on_node(&name)));
            }
        }
        violations.extend(self.replicas().await?);
        let folder = tempfile::tempdir()?;
        let restored = start_from_backup(self.ring, folder.path()).await?;
        let found = self.node(&restored).await?.into_iter();
        violations.extend(found.map(|violation| violation.on_node("restored backup")));
        restored.kill().await?;
        Ok(violations)
    }

    async fn node(&self, node: &WorkloadNode) -> anyhow::Result<Vec<Violation>> {
        let (http, reader) = (&node.http, self.reader);
        let checked = reader.check(http, self.sites, self.ledger).await?;
        let mut violations = checked.violations;
        let (token, present) = (self.ring.token(), &checked.present);
        violations.extend(sql_check::check(node, token, self.sites, self.ledger, present).await?);
        violations.extend(self.history.check(node, token).await?);
        for (domain, (acknowledged, failed)) in self.probes {
            let site = probe_site(domain);
            let counted = reader.events(http, &site).await?;
            let sent = SentEvents {
                acknowledged: *acknowledged,
                unknown: *failed,
            };
            if !sent.check(counted).is_empty() {
                violations.push(Violation::WrongProbeCount {
                    domain: domain.clone(),
                    acknowledged: *acknowledged,
                    failed: *failed,
                    counted,
                });
            }
        }
        Ok(violations)
    }

    /// Waits until all replicas of each group are at one index, then compares their hashes.
    async fn replicas(&self) -> anyhow::Result<Vec<Violation>> {
        let started = Instant::now();
        loop {
            let mut by_node = BTreeMap::new();
            for member in self.ring.members.values() {
                if let Some(node) = &member.node {
                    by_node.insert(member.id, hashes(self.ring, node).await?);
                }
            }
            if is_comparable(&by_node, self.partitions) {
                return Ok(differences(&by_node));
            }
            ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "the replicas of the {} partitions did not all report hashes at the same index: {:?}",
                self.partitions,
                by_node
                    .iter()
                    .map(|(node, groups)| (node, indexes(groups)))
                    .collect::<Vec<_>>()
            );
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Waits until every node's spool is empty.
pub(super) async fn wait_until_spools_empty(ring: &TestRing) -> anyhow::Result<()> {
    let client = TestClient::new()?;
    let started = Instant::now();
    for member in ring.members.values() {
        let Some(node) = &member.node else { continue };
        loop {
            let (_, metrics) = client.get(&node.http, "/metrics").await?;
            let files = gauge(&metrics, "ringtail_route_spool_files");
            let copies = gauge(&metrics, "ringtail_route_spool_copies_files");
            if (files, copies) == (Some(0.0), Some(0.0)) {
                break;
            }
            ensure!(
                started.elapsed() < CONVERGENCE_TIMEOUT,
                "the spool of node {} still has {files:?} files and {copies:?} copies",
                member.id
            );
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

/// Returns the value of a gauge, or `None` if the node does not export it.
fn gauge(metrics: &str, name: &str) -> Option<f64> {
    let mut lines = metrics.lines().filter_map(|line| line.split_once(' '));
    let (_, value) = lines.find(|(found, _)| *found == name)?;
    value.trim().parse().ok()
}

/// Returns the site that receives a probe's events.
pub(super) fn probe_site(domain: &str) -> WorkloadSite {
    WorkloadSite {
        domain: domain.to_owned(),
        timezone: "UTC",
        offset_minutes: 0,
    }
}

/// Fetches the state hashes of a node's replicas.
pub(super) async fn hashes(ring: &TestRing, node: &WorkloadNode) -> anyhow::Result<GroupHashes> {
    let document = ring
        .admin_request_to(node, Method::GET, "/api/v1/ring/hashes", Value::Null)
        .await?;
    parse_hashes(&document)
}

fn indexes(groups: &GroupHashes) -> BTreeMap<u64, u64> {
    let indexes = groups.iter().map(|(group, (index, _))| (*group, *index));
    indexes.collect()
}

/// Returns whether all replicas of every partition report hashes at the same index. With three nodes each holds every
/// group; with more, those that hold a group must agree. A partition that no node could hash makes the result false, so
/// that it does not pass unchecked.
fn is_comparable(by_node: &BTreeMap<u64, GroupHashes>, partitions: u32) -> bool {
    let expected = by_node.len().min(3);
    (1..=u64::from(partitions)).all(|group| {
        let replicas = by_node.values().filter_map(|groups| groups.get(&group));
        let indexes: Vec<u64> = replicas.map(|(index, _)| *index).collect();
        indexes.len() >= expected && indexes.iter().all(|index| indexes.first() == Some(index))
    })
}

fn differences(by_node: &BTreeMap<u64, GroupHashes>) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut first: BTreeMap<u64, (u64, &BTreeMap<String, String>)> = BTreeMap::new();
    for (node, groups) in by_node {
        for (group, (index, sites)) in groups {
            let (other, expected) = *first.entry(*group).or_insert((*node, sites));
            if expected != sites {
                let names = expected.keys().chain(sites.keys());
                let mut differing: Vec<String> = names
                    .filter(|site| expected.get(*site) != sites.get(*site))
                    .cloned()
                    .collect();
                differing.sort_unstable();
                differing.dedup();
                violations.push(Violation::Diverged {
                    group: *group,
                    index: *index,
                    nodes: (other, *node),
                    sites: differing,
                });
            }
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn hashes(index: u64, sites: &[(&str, &str)]) -> GroupHashes {
        let sites = sites.iter();
        let sites = sites.map(|(site, hash)| ((*site).to_owned(), (*hash).to_owned()));
        BTreeMap::from([(1, (index, sites.collect()))])
    }

    #[test]
    fn replicas_are_compared_when_all_of_each_partition_are_at_one_index() {
        let two_nodes = |left, right| BTreeMap::from([(1, left), (2, right)]);
        let ahead = two_nodes(hashes(5, &[("a", "x")]), hashes(6, &[("a", "x")]));
        assert!(!is_comparable(&ahead, 1));
        let missing = two_nodes(hashes(5, &[("a", "x")]), BTreeMap::new());
        assert!(!is_comparable(&missing, 1));
        assert!(!is_comparable(
            &two_nodes(BTreeMap::new(), BTreeMap::new()),
            1
        ));
        let equal = two_nodes(hashes(5, &[("a", "x")]), hashes(5, &[("a", "x")]));
        assert!(is_comparable(&equal, 1) && differences(&equal).is_empty());
        assert!(
            !is_comparable(&equal, 2),
            "no node has hashes for the second partition"
        );
        let other = two_nodes(
            hashes(5, &[("a", "x"), ("b", "z")]),
            hashes(5, &[("a", "y")]),
        );
        assert!(is_comparable(&other, 1));
        let Violation::Diverged { sites, .. } = &differences(&other)[0] else {
            panic!("the replicas should differ");
        };
        assert_eq!(sites, &["a", "b"]);
    }

    #[test]
    fn gauge_matches_the_full_name_and_a_missing_one_is_not_zero() {
        let metrics = "# TYPE a gauge\na_copies 3\na 2\n";
        assert_eq!(gauge(metrics, "a"), Some(2.0));
        assert_eq!(gauge(metrics, "b"), None);
    }

    #[test]
    fn malformed_hashes_are_rejected() {
        let document =
            |hash: Value| json!({"groups": [{"group": 1, "index": 5, "sites": {"a": hash}}]});
        assert_eq!(
            parse_hashes(&document(json!("x"))).ok(),
            Some(hashes(5, &[("a", "x")]))
        );
        parse_hashes(&document(Value::Null)).unwrap_err();
        parse_hashes(&json!({})).unwrap_err();
    }
}
