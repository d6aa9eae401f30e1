//! A scrub of the whole ring on request. It runs without pauses, and reports its progress.

use futures::future::join_all;
use ringtail_api_model::{LatestVerification, VerificationDocument, VerificationFinding};
use ringtail_metadata::{METADATA_GROUP, Scope};
use ringtail_proto::{GroupId, NodeId, wire::peer::CheckFilesRequest};
use tonic::Status;

use super::{ScrubService, Throttle};
use crate::{ApiError, access::ApiCaller, wire::api_time};

/// The checks of a verification.
struct Plan {
    /// Each node with its groups. `None` stands for its log.
    nodes: Vec<(NodeId, Vec<Option<GroupId>>)>,
    groups: Vec<GroupId>,
}

impl ScrubService {
    /// Starts a verification in the background, unless one is running.
    pub fn begin_verification(&self, caller: &ApiCaller) -> Result<LatestVerification, ApiError> {
        caller.require(Scope::Admin, None)?;
        let mut latest = self.verification.lock();
        if latest.as_ref().is_none_or(|it| it.finished.is_some()) {
            let plan = self.plan();
            let file_checks: usize = plan.nodes.iter().map(|(_, groups)| groups.len()).sum();
            *latest = Some(VerificationDocument {
                began: api_time(self.deps.clock.now()),
                finished: None,
                checks: file_checks + plan.groups.len(),
                checks_done: 0,
                findings: Vec::new(),
            });
            tokio::spawn(self.clone().verify(plan));
        }
        Ok(LatestVerification {
            verification: latest.clone(),
        })
    }

    /// Returns the progress of the latest verification that this node has coordinated.
    pub fn verification(&self, caller: &ApiCaller) -> Result<LatestVerification, ApiError> {
        caller.require(Scope::Admin, None)?;
        Ok(LatestVerification {
            verification: self.verification.lock().clone(),
        })
    }

    fn plan(&self) -> Plan {
        let view = self.deps.metadata.view();
        let nodes = view.nodes();
        let nodes = nodes
            .iter()
            .filter(|node| node.is_member())
            .filter_map(|node| {
                let hosted = view.hosted_by(node.id);
                // A drained node may be off.
                let is_needed = node.is_active() || !hosted.is_empty();
                let groups = [METADATA_GROUP].into_iter().chain(hosted).map(Some);
                is_needed.then(|| (node.id, [None].into_iter().chain(groups).collect()))
            });
        Plan {
            nodes: nodes.collect(),
            groups: self
                .deps
                .partitions
                .slots()
                .partitions()
                .into_keys()
                .chain([METADATA_GROUP])
                .collect(),
        }
    }

    async fn verify(self, plan: Plan) {
        let checks = plan.nodes.into_iter();
        join_all(checks.map(|(node, groups)| self.verify_node(node, groups))).await;
        for group in plan.groups {
            let comparison = self.compare(group, &mut Throttle::unlimited()).await;
            self.record_check([comparison.differences, comparison.omissions].concat());
        }
        if let Some(verification) = &mut *self.verification.lock() {
            verification.finished = Some(api_time(self.deps.clock.now()));
        }
    }

    async fn verify_node(&self, node: NodeId, groups: Vec<Option<GroupId>>) {
        for group in groups {
            let texts = self.check_at(node, group).await;
            let texts =
                texts.unwrap_or_else(|status| vec![format!("not checked: {}", status.message())]);
            let finding = |text| VerificationFinding {
                node: Some(node.0),
                group: group.map(|group| group.0),
                text,
            };
            self.record_check(texts.into_iter().map(finding).collect());
        }
    }

    async fn check_at(&self, node: NodeId, group: Option<GroupId>) -> Result<Vec<String>, Status> {
        let Some(mut client) = self.client(node)? else {
            return Ok(self.check_now(group).await);
        };
        let request = CheckFilesRequest {
            group: group.map(|group| group.0),
        };
        Ok(client.check_files(request).await?.into_inner().findings)
    }

    fn record_check(&self, findings: Vec<VerificationFinding>) {
        if let Some(verification) = &mut *self.verification.lock() {
            verification.checks_done += 1;
            verification.findings.extend(findings);
        }
    }
}
