//! The comparison of a group's replicas, a few sites at a time. Any node can coordinate it.
//!
//! The coordinator asks every voter to wait for a marker in the log, and the leader, which it asks last, proposes one.
//! All of them hash the sites as of that entry, while events continue to arrive.

use std::{collections::BTreeMap, time::Duration};

use futures::{
    FutureExt as _,
    future::{BoxFuture, join_all},
};
use ringtail_api_model::VerificationFinding;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{
    GroupId, NodeId,
    wire::peer::{HashSitesReply, HashSitesRequest, ReportDamageRequest},
};
use tokio::time::sleep;
use tonic::Status;

use super::{
    ScrubService, Throttle,
    files::FINDINGS_MAX,
    verdict::{Verdict, judge},
};

/// The number of sites that are hashed at one index. Applying pauses while their states are cloned.
pub(super) const STEP_SITES: usize = 128;
/// The number of attempts to get the hashes of all replicas at one index.
const ATTEMPTS_MAX: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The result of comparing the replicas of a group.
#[derive(Default)]
pub(super) struct Comparison {
    pub(super) differences: Vec<VerificationFinding>,
    /// The replicas that could not be compared.
    pub(super) omissions: Vec<VerificationFinding>,
}

/// The hashes of some sites at one index.
#[derive(Default)]
struct Round {
    verdicts: BTreeMap<u64, Verdict>,
    /// The reason for each voter whose hashes are missing.
    omitted: BTreeMap<NodeId, String>,
}

impl ScrubService {
    /// Compares the replicas of a group, and marks those that a majority contradicts as damaged.
    pub(super) async fn compare(&self, group: GroupId, throttle: &mut Throttle) -> Comparison {
        let finding = |node: Option<NodeId>, text| VerificationFinding {
            node: node.map(|node| node.0),
            group: Some(group.0),
            text,
        };
        let sites: Vec<u64> = self.sites_of(group).iter().map(|site| site.0).collect();
        let (mut comparison, mut omitted) = (Comparison::default(), BTreeMap::new());
        let mut is_undecided = false;
        // The step without sites covers the list of archive files.
        for step in [&[][..]].into_iter().chain(sites.chunks(STEP_SITES)) {
            let round = match self.confirmed_round(group, step, &omitted, throttle).await {
                Ok(round) => round,
                Err(reason) => {
                    comparison
                        .omissions
                        .push(finding(None, format!("not compared: {reason}")));
                    break;
                }
            };
            omitted.extend(round.omitted);
            for (site, verdict) in round.verdicts {
                is_undecided |= verdict == Verdict::Undecided;
                let texts = self.act_on(group, site, verdict).await.into_iter();
                comparison
                    .differences
                    .extend(texts.map(|(node, text)| finding(node, text)));
            }
            comparison.differences.truncate(FINDINGS_MAX);
        }
        for (node, reason) in omitted {
            comparison
                .omissions
                .push(finding(Some(node), format!("not compared: {reason}")));
        }
        self.deps.node_health.update_site_faults(|faults| {
            if is_undecided {
                faults.differing.insert(group);
            } else if comparison.omissions.is_empty() {
                faults.differing.remove(&group);
            }
        });
        comparison
    }

    /// Marks outvoted replicas as damaged. Returns a description of the verdict for each node concerned.
    async fn act_on(
        &self,
        group: GroupId,
        site: u64,
        verdict: Verdict,
    ) -> Vec<(Option<NodeId>, String)> {
        let subject = match site {
            0 if group == METADATA_GROUP => "the metadata".to_owned(),
            0 => "the list of archive files".to_owned(),
            site => format!("site {site}"),
        };
        let nodes = match verdict {
            Verdict::Outvoted(nodes) => nodes,
            Verdict::Undecided => {
                return vec![(
                    None,
                    format!("{subject} differs, and no version has a majority"),
                )];
            }
            Verdict::Unreadable => return vec![(None, format!("no replica can read {subject}"))],
        };
        let mut texts = Vec::new();
        for node in nodes {
            let outcome = match self.report_damage_to(node, group).await {
                Ok(()) => "the replica will be replaced".to_owned(),
                Err(status) => format!("the node cannot be told: {}", status.message()),
            };
            texts.push((
                Some(node),
                format!("{subject} differs from the majority; {outcome}"),
            ));
        }
        texts
    }

    /// Compares sites. A fault counts only if a second round at a later index finds it too.
    async fn confirmed_round(
        &self,
        group: GroupId,
        sites: &[u64],
        skipped: &BTreeMap<NodeId, String>,
        throttle: &mut Throttle,
    ) -> Result<Round, String> {
        let first = self.best_round(group, sites, skipped, throttle).await?;
        if first.verdicts.is_empty() {
            return Ok(first);
        }
        let suspects: Vec<u64> = first
            .verdicts
            .keys()
            .copied()
            .filter(|site| *site != 0)
            .collect();
        let mut second = self.best_round(group, &suspects, skipped, throttle).await?;
        second
            .verdicts
            .retain(|site, verdict| first.verdicts.get(site) == Some(verdict));
        second.omitted.extend(first.omitted);
        Ok(second)
    }

    /// Repeats a round while it fails or lacks a replica.
    async fn best_round(
        &self,
        group: GroupId,
        sites: &[u64],
        skipped: &BTreeMap<NodeId, String>,
        throttle: &mut Throttle,
    ) -> Result<Round, String> {
        for _ in 1..ATTEMPTS_MAX {
            match self.round(group, sites, skipped, throttle).await {
                Ok(round) if round.omitted.is_empty() => return Ok(round),
                _ => sleep(RETRY_DELAY).await,
            }
        }
        self.round(group, sites, skipped, throttle).await
    }

    /// Compares sites at one index. The nodes in `skipped` have failed before, and are not waited for again.
    async fn round(
        &self,
        group: GroupId,
        sites: &[u64],
        skipped: &BTreeMap<NodeId, String>,
        throttle: &mut Throttle,
    ) -> Result<Round, String> {
        let (status, voters) = (self.poller.poll().await, self.compared_nodes(group));
        let Some((leader, look)) = status.leader_of(group) else {
            return Err(status.explain_unknown_leader(group, &voters));
        };
        let request = |node| HashSitesRequest {
            group: group.0,
            after_index: look.applied,
            sites: sites.to_vec(),
            proposes: node == leader,
        };
        let followers = voters.iter().copied();
        let followers: Vec<NodeId> = followers
            .filter(|it| *it != leader && !skipped.contains_key(it))
            .collect();
        let mut waiting = Vec::new();
        for node in &followers {
            let begun = self.begin_hashing_at(*node, request(*node)).await;
            waiting.push(async { begun?.await });
        }
        let failed = |status: Status| format!("node {leader}: {}", status.message());
        let leading = self
            .begin_hashing_at(leader, request(leader))
            .await
            .map_err(failed)?;
        let (own, replies) = tokio::join!(leading, join_all(waiting));
        let own = own.map_err(failed)?;
        let (mut round, mut hashes) = (Round::default(), BTreeMap::new());
        let mut work_micros = own.took_micros;
        for (node, reply) in followers.into_iter().zip(replies) {
            match comparable(reply, &own) {
                Ok(reply) => {
                    work_micros = work_micros.saturating_add(reply.took_micros);
                    hashes.insert(node, reply.hashes);
                }
                Err(reason) => drop(round.omitted.insert(node, reason)),
            }
        }
        hashes.insert(leader, own.hashes);
        round.verdicts = judge(&hashes, voters.len());
        // Each node also hashes for the other leaders, so the work of all replicas counts against this one's share.
        throttle.pause_for(Duration::from_micros(work_micros)).await;
        Ok(round)
    }

    /// Makes a node wait for the marker. Returns the future of its hashes.
    async fn begin_hashing_at(
        &self,
        node: NodeId,
        request: HashSitesRequest,
    ) -> Result<BoxFuture<'static, Result<HashSitesReply, Status>>, Status> {
        let Some(mut client) = self.client(node)? else {
            return self.begin_hashing(request).await;
        };
        let mut replies = client.hash_sites(request).await?.into_inner();
        let no_reply = || Status::unavailable("the node sent no hashes");
        Ok(async move { replies.message().await?.ok_or_else(no_reply) }.boxed())
    }

    async fn report_damage_to(&self, node: NodeId, group: GroupId) -> Result<(), Status> {
        let request = ReportDamageRequest { group: group.0 };
        match self.client(node)? {
            Some(mut client) => client.report_damage(request).await.map(drop),
            None => self.mark_damaged(group),
        }
    }
}

/// Returns a follower's reply if its hashes can be compared with the leader's, and otherwise the reason.
fn comparable(
    reply: Result<HashSitesReply, Status>,
    leader: &HashSitesReply,
) -> Result<HashSitesReply, String> {
    match reply {
        Err(status) => Err(match status.code() {
            tonic::Code::Unimplemented => "the node runs an older version".to_owned(),
            _ => status.message().to_owned(),
        }),
        Ok(reply) if reply.commit != leader.commit => {
            Err("the node runs another build than the leader".to_owned())
        }
        Ok(reply) if reply.index != leader.index => {
            Err("the replica was hashed at another index".to_owned())
        }
        Ok(reply) => Ok(reply),
    }
}
