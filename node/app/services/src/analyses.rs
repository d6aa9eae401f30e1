//! Funnels, journeys and the other analyses. They take the read path of reports. This module authorizes them, and adds
//! the explanations of visits that the report engine cannot give.

mod drops;
mod guests;
mod rules;

use std::sync::Arc;

use bytes::Bytes;
use ringtail_api_model::{AnalysisKind, AnalysisOptions, AnalysisRequest, AnalysisResponse};
use ringtail_gateway::hash_client_id;
use ringtail_metadata::{Scope, Site};
use ringtail_query::parse_analysis;
use tokio::task::spawn_blocking;

pub(crate) use self::drops::add_stored_drops;
use self::{drops::GatewayDrops, rules::RuleExplainer};
use crate::{
    access::ApiCaller,
    error::ApiError,
    reports::{ReadOutput, ReportService, traced},
    setup_check::SetupCheckService,
};

/// Runs analyses for clients.
#[derive(Clone)]
pub struct AnalysisService {
    reports: ReportService,
    drops: Arc<GatewayDrops>,
    rules: Arc<RuleExplainer>,
}

impl AnalysisService {
    pub(crate) fn new(checks: SetupCheckService) -> Self {
        let metadata_view = Arc::clone(&checks.reports.access.metadata_view);
        Self {
            reports: checks.reports.clone(),
            rules: Arc::new(RuleExplainer::new(
                Arc::clone(&checks.gateway),
                metadata_view,
            )),
            drops: Arc::new(GatewayDrops::new(checks)),
        }
    }

    /// Runs an analysis. Dropping the future cancels it, including any work on other nodes.
    pub async fn analyze(
        &self,
        caller: &ApiCaller,
        request: AnalysisRequest,
    ) -> Result<AnalysisResponse, ApiError> {
        self.analyze_as(caller, request).await
    }

    /// Like [`Self::analyze`], for a client that sends and receives JSON.
    pub async fn analyze_json(
        &self,
        caller: &ApiCaller,
        kind: AnalysisKind,
        body: &[u8],
    ) -> Result<Bytes, ApiError> {
        self.analyze_as(caller, parse_analysis(kind, body)?).await
    }

    async fn analyze_as<T: ReadOutput>(
        &self,
        caller: &ApiCaller,
        mut request: AnalysisRequest,
    ) -> Result<T, ApiError> {
        let reports = &self.reports;
        let site = reports.authorize(caller, &request.scope.site_id, request.scope.generation)?;
        let _permit = reports.admit(caller, Some(site.id)).await?;
        if let Some(scope) = reports.access.guest_scope(caller)? {
            guests::prepare(
                &scope,
                &reports.access.metadata_view.records(site.id),
                &mut request,
            )?;
            let mut response = traced(site.id, reports.analyze_internal(&site, request)).await?;
            guests::finish(&scope, &mut response);
            return T::from_analysis(response);
        }
        let AnalysisOptions::Visits(options) = &mut request.options else {
            return traced(site.id, reports.analyze_internal(&site, request)).await;
        };
        // Viewers and guests may not see individuals.
        reports
            .access
            .site(caller, Scope::Read, &request.scope.site_id)?;
        if let Some(id) = &mut options.visitor {
            let visitor = hash_client_id(site.id, site.settings.sketch_key, id);
            *id = format!("{:016x}", visitor.0);
        }
        let response = traced(site.id, reports.analyze_internal(&site, request)).await?;
        self.explain_visits(site, response).await
    }

    async fn explain_visits<T: ReadOutput>(
        &self,
        site: Arc<Site>,
        mut response: AnalysisResponse,
    ) -> Result<T, ApiError> {
        let drops = self.drops.of_site(site.id).await;
        let rules = Arc::clone(&self.rules);
        // The response can have 20,000 events, and the site's rules may have to be compiled.
        let explained = spawn_blocking(move || {
            if let AnalysisResponse::Visits(visits) = &mut response {
                visits.result.left_out.extend(drops);
                rules.explain(&site, visits).map_err(ApiError::internal)?;
            }
            T::from_analysis(response)
        });
        explained.await.map_err(ApiError::internal)?
    }
}
