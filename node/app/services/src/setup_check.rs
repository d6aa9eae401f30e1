//! Tells the owner of a site whether its events arrive, and why some are ignored.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use futures::future::join_all;
use ringtail_api_model::{DateRangeSpec, IgnoredEventsDocument, SetupCheckDocument};
use ringtail_gateway::Gateway;
use ringtail_metadata::Scope;
use ringtail_peers::Peers;
use ringtail_proto::{
    NodeId, SiteId,
    wire::peer::{
        IgnoredEventsReply, IgnoredEventsRequest,
        setup_checks_client::SetupChecksClient,
        setup_checks_server::{SetupChecks, SetupChecksServer},
    },
};
use serde_json::json;
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use crate::{access::ApiCaller, error::ApiError, reports::ReportService, wire::api_time};

/// The time limit for another node's response. The page repeats the check, so a slow node is left out.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// Checks the setup of sites.
#[derive(Clone)]
pub struct SetupCheckService {
    pub(crate) node: NodeId,
    pub(crate) peers: Peers,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) reports: ReportService,
}

impl SetupCheckService {
    /// Returns the counted events of a site, and the ignored events of all nodes.
    pub async fn check(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<SetupCheckDocument, ApiError> {
        let site = self.reports.access.site(caller, Scope::Read, domain)?;
        let ignored = self.ignored(site.id).await;
        let counted = self
            .reports
            .events(
                &site,
                DateRangeSpec::between(self.reports.last_days(&site, 2)?),
            )
            .await?;
        Ok(SetupCheckDocument {
            counted,
            ignored,
            shared_id: self.gateway.shared_id(site.id),
        })
    }

    /// Returns the events of a site that all nodes have recently dropped, the latest reason first.
    pub(crate) async fn ignored(&self, site: SiteId) -> Vec<IgnoredEventsDocument> {
        let others = self
            .peers
            .nodes()
            .into_iter()
            .filter(|node| *node != self.node);
        let remote = join_all(others.map(|node| self.ignored_on(node, site))).await;
        let mut all = self.ignored_here(site);
        all.extend(remote.into_iter().flatten().flatten());
        all.sort_by_key(|it| Reverse(it.last.0));
        let mut by_reason = BTreeMap::<String, IgnoredEventsDocument>::new();
        for part in all {
            by_reason
                .entry(part.reason.clone())
                .and_modify(|sum| sum.events += part.events)
                .or_insert(part);
        }
        let mut ignored: Vec<_> = by_reason.into_values().collect();
        ignored.sort_by_key(|it| Reverse(it.last.0));
        ignored
    }

    fn ignored_here(&self, site: SiteId) -> Vec<IgnoredEventsDocument> {
        let ignored = self.gateway.ignored_events(site).into_iter();
        let documents = ignored.map(|it| IgnoredEventsDocument {
            reason: it.reason.name().to_owned(),
            events: it.events,
            last: api_time(it.last),
            detail: it.detail,
        });
        documents.collect()
    }

    async fn ignored_on(&self, node: NodeId, site: SiteId) -> Option<Vec<IgnoredEventsDocument>> {
        let mut client = SetupChecksClient::new(self.peers.channel(node)?);
        let call = client.ignored_events(IgnoredEventsRequest { site: site.0 });
        let reply = timeout(PEER_TIMEOUT, call).await.ok()?.ok()?;
        serde_json::from_slice(&reply.get_ref().documents).ok()
    }

    /// Returns the service for other nodes. It must be restricted to ring members.
    pub(crate) fn server(&self) -> SetupChecksServer<Self> {
        SetupChecksServer::new(self.clone())
    }
}

#[tonic::async_trait]
impl SetupChecks for SetupCheckService {
    async fn ignored_events(
        &self,
        request: Request<IgnoredEventsRequest>,
    ) -> Result<Response<IgnoredEventsReply>, Status> {
        let documents = json!(self.ignored_here(SiteId(request.get_ref().site)));
        Ok(Response::new(IgnoredEventsReply {
            documents: documents.to_string().into(),
        }))
    }
}
