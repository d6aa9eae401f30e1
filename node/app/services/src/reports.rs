//! Execution of report queries and analyses on a local or remote replica.

mod execution;
mod forwarder;
pub(crate) mod guest_query;
mod output;
mod request;

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_analytics::ReportingCurrency;
use ringtail_api_model::{
    AnalysisRequest, DateRangeSpec, Metric, StatsDimension, StatsRequest, StatsResponse,
};
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{Metadata, Scope, Site, SiteGenerationSet};
use ringtail_partition::PartitionError;
use ringtail_proto::{CurrencyCode, ErrorKind, Feature, Generation, SiteId, UnixMillis};
use ringtail_query::{
    ConsistencyToken, QueryError, ReadPosition, SiteInfo, parse_query, resolve_analysis_segments,
    resolve_segments,
};
use ringtail_runtime::{
    Clock, stage_span,
    trace::{self, TraceParent},
};
use tracing::Instrument as _;

use self::{execution::REPORT_TIMEOUT, forwarder::ReportForwarder, guest_query::GuestQuery};
use crate::{
    access::{AccessControl, ApiCaller},
    admin::segment_filters,
    error::ApiError,
    quotas::{SharePermit, SharedResource},
    read_path::{Freshness, LocalReplicas, MergePolicy, PeerReplicas},
};

pub(crate) use self::{execution::ReadPolicy, output::ReadOutput, request::ReadRequest};

/// Runs report queries.
#[derive(Clone)]
pub struct ReportService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    metadata: Metadata,
    health: Arc<NodeLifecycle>,
    /// The replicas on this node.
    pub local: LocalReplicas,
    forwarder: ReportForwarder,
    clock: Arc<dyn Clock>,
    pub(crate) engine: Arc<ringtail_query::ReportEngine>,
}

/// An authorized report query.
#[derive(Clone)]
pub(crate) struct AuthorizedQuery {
    pub(crate) request: ReadRequest,
    pub(crate) site: SiteInfo,
    /// The position that the result must include.
    pub(crate) read_position: ReadPosition,
    /// The time that determines which day is today.
    pub(crate) now: UnixMillis,
}

impl ReportService {
    pub(crate) fn new(
        access: AccessControl,
        metadata: Metadata,
        health: Arc<NodeLifecycle>,
        local: LocalReplicas,
        peers: PeerReplicas,
        clock: Arc<dyn Clock>,
        memory: ringtail_query::ReportMemory,
    ) -> Self {
        Self {
            access,
            metadata,
            health,
            local,
            forwarder: ReportForwarder::new(peers),
            clock,
            engine: Arc::new(ringtail_query::ReportEngine::new(memory)),
        }
    }

    /// Returns the memory budget that all queries of this node share.
    #[must_use]
    pub fn query_memory(&self) -> &Arc<ringtail_proto::MemoryBudget> {
        self.engine.memory()
    }

    /// Runs a report query. Dropping the future cancels the query, including any work on other nodes.
    pub async fn query(
        &self,
        caller: &ApiCaller,
        request: StatsRequest,
    ) -> Result<StatsResponse, ApiError> {
        self.query_as(caller, request).await
    }

    /// Like [`Self::query`], for a client that sends and receives JSON.
    pub async fn query_json(&self, caller: &ApiCaller, body: &[u8]) -> Result<Bytes, ApiError> {
        self.query_as(caller, parse_query(body)?).await
    }

    async fn query_as<T: ReadOutput>(
        &self,
        caller: &ApiCaller,
        request: StatsRequest,
    ) -> Result<T, ApiError> {
        let site = self.authorize(caller, &request.site_id, request.generation)?;
        self.query_for(caller, &site, request).await
    }

    /// Runs the query of a caller who may view the site, within the share of its team and the limits of a guest.
    pub(crate) async fn query_for<T: ReadOutput>(
        &self,
        caller: &ApiCaller,
        site: &Site,
        mut request: StatsRequest,
    ) -> Result<T, ApiError> {
        let _permit = self.admit(caller, Some(site.id)).await?;
        let Some(scope) = self.access.guest_scope(caller)? else {
            return traced(site.id, self.query_site(site, request)).await;
        };
        let guest_query = GuestQuery::prepare(&scope, &mut request)?;
        let fallback = guest_query.without_buyers(&request);
        let report = match (
            traced(site.id, self.query_site(site, request)).await,
            fallback,
        ) {
            // Expired days have revenue but no buyers.
            (Err(error), Some(request)) if error.kind == ErrorKind::InvalidRequest => {
                self.query_site(site, request).await
            }
            (report, _) => report,
        };
        T::from_report(guest_query.finish(report?))
    }

    /// Waits until the site's team may run another report. Each one occupies a thread, or a place among the forwarded reports.
    pub(crate) async fn admit(
        &self,
        caller: &ApiCaller,
        site: Option<SiteId>,
    ) -> Result<Option<[SharePermit; 2]>, ApiError> {
        if site
            .and_then(|site| self.access.metadata_view.team_of(site))
            .is_none()
        {
            return Ok(None);
        }
        let queued = self
            .access
            .shares
            .acquire(SharedResource::QueuedReports, caller, site)?;
        let permit = self
            .access
            .shares
            .wait_for(SharedResource::Reports, caller, site);
        let permit = tokio::time::timeout(REPORT_TIMEOUT, permit).await;
        permit.map(|running| Some([queued, running])).map_err(|_| {
            ApiError::new(
                ErrorKind::RateLimited,
                "the team runs too many reports at once; try again later",
            )
        })
    }

    /// Returns the site if the caller may view this generation of it.
    pub(crate) fn authorize(
        &self,
        caller: &ApiCaller,
        domain: &str,
        generation: Option<u32>,
    ) -> Result<Arc<Site>, ApiError> {
        self.health.require_ready()?;
        match generation {
            // Only administrators may query a specific generation, which can differ from the serving one.
            Some(_) => self.access.site(caller, Scope::Admin, domain),
            None => self.access.viewable_site(caller, domain),
        }
    }

    /// Runs an analysis without authorization.
    pub(crate) async fn analyze_internal<T: ReadOutput>(
        &self,
        site: &Site,
        mut request: AnalysisRequest,
    ) -> Result<T, ApiError> {
        self.health.require_ready()?;
        let records = self.access.metadata_view.records(site.id);
        resolve_analysis_segments(&mut request, &|id| segment_filters(&records, id))?;
        self.read(site, ReadRequest::Analysis(request)).await
    }

    /// Runs a report query without authorization, for one of the node's own jobs or an already authorized caller.
    pub(crate) async fn query_internal(
        &self,
        site: &Site,
        request: StatsRequest,
    ) -> Result<StatsResponse, ApiError> {
        self.health.require_ready()?;
        self.query_site(site, request).await
    }

    async fn query_site<T: ReadOutput>(
        &self,
        site: &Site,
        mut request: StatsRequest,
    ) -> Result<T, ApiError> {
        let records = self.access.metadata_view.records(site.id);
        resolve_segments(&mut request.filters, &|id| segment_filters(&records, id))?;
        self.remove_newer_options(&mut request);
        self.read(site, ReadRequest::Report(request)).await
    }

    /// Runs a request, whose segments are resolved, at the generation and position that it asks for.
    async fn read<T: ReadOutput>(&self, site: &Site, request: ReadRequest) -> Result<T, ApiError> {
        if let Some(generation) = request.generation() {
            self.check_generation(site.id, generation).await?;
        }
        let consistency = request
            .session()
            .map(|token| ConsistencyToken::parse(token, site.id))
            .transpose()?;
        let clock = self.clock.now();
        let switches = consistency.map_or(0, |consistency| consistency.switches);
        let site = self.site_info(site, request.generation(), switches).await?;
        let query = AuthorizedQuery {
            request,
            site,
            read_position: consistency
                .map(|consistency| consistency.position)
                .unwrap_or_default(),
            now: consistency.map_or(clock, |consistency| consistency.now(clock)),
        };
        self.execute(&query).await
    }

    /// Fails if the site has no such generation, which would otherwise look like an unavailable replica.
    async fn check_generation(&self, site: SiteId, generation: u32) -> Result<(), ApiError> {
        let exists = || {
            self.metadata
                .view()
                .generation_set(site)
                .map_or(generation == 0, |set| {
                    set.desired_generations()
                        .iter()
                        .any(|it| it.generation == generation)
                })
        };
        if !exists() {
            self.metadata.read_barrier().await?;
        }
        exists().then_some(()).ok_or_else(|| {
            ApiError::new(
                ErrorKind::NotFound,
                format!("the site has no generation {generation}"),
            )
        })
    }

    /// Removes the dashboard's options that an older node would reject if the query were forwarded to it. They only
    /// refine the presentation.
    fn remove_newer_options(&self, request: &mut StatsRequest) {
        if !self
            .access
            .metadata_view
            .has_feature(Feature::UnroundedReports)
        {
            (request.include.unrounded, request.include.empty_buckets) = (false, false);
        }
    }

    /// Returns the site with the requested generation, or else the serving one. If the caller has seen more generation
    /// switches than this node, this waits for the metadata to catch up.
    pub(crate) async fn site_info(
        &self,
        site: &Site,
        generation: Option<u32>,
        switches_seen: u64,
    ) -> Result<SiteInfo, ApiError> {
        let metadata_view = self.metadata.view();
        let switches = |generation_set: &Option<Arc<SiteGenerationSet>>| {
            generation_set
                .as_ref()
                .map_or(0, |generation_set| generation_set.switches)
        };
        let mut generation_set = metadata_view.generation_set(site.id);
        if switches(&generation_set) < switches_seen {
            self.metadata.read_barrier().await?;
            generation_set = metadata_view.generation_set(site.id);
        }
        let serving = generation_set
            .as_ref()
            .map_or(0, |generation_set| generation_set.serving.generation);
        Ok(SiteInfo {
            currency: self.reporting_currency(site.config.reporting_currency()),
            id: site.id,
            tenant: metadata_view.tenant_of(site.id),
            domain: site.domain.to_string(),
            timezone: site.timezone.to_string(),
            generation: Generation(generation.unwrap_or(serving)),
            switches: switches(&generation_set),
        })
    }

    /// Pairs a site's reporting currency with this node's exchange rates.
    pub(crate) fn reporting_currency(
        &self,
        code: Option<CurrencyCode>,
    ) -> Option<ReportingCurrency> {
        Some(ReportingCurrency {
            code: code?,
            rates: self.metadata.view().exchange_rates(),
        })
    }

    /// Returns the number of events per day in a site's generation, from the local replica.
    pub(crate) async fn events_by_day(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<BTreeMap<String, u64>, ApiError> {
        let request = StatsRequest::new(
            site.domain.as_str(),
            &[Metric::Events],
            DateRangeSpec::named("all"),
        );
        let query = AuthorizedQuery {
            request: ReadRequest::Report(request.by(StatsDimension::Day).without_imports()),
            site: self.site_info(site, Some(generation), 0).await?,
            read_position: ReadPosition::default(),
            now: self.clock.now(),
        };
        let policy = ReadPolicy {
            freshness: Freshness::Any,
            merge_policy: MergePolicy::Never,
        };
        let report: StatsResponse = self.report_local(query, policy).await?;
        let days = report
            .results
            .iter()
            .map(|row| (row.label().to_owned(), row.count(0)));
        Ok(days.collect())
    }
}

/// Runs a client's query in a trace span.
pub(crate) async fn traced<T>(
    site: SiteId,
    query: impl Future<Output = Result<T, ApiError>>,
) -> Result<T, ApiError> {
    let span = stage_span!(TraceParent::sample(|| None), "query", site = site.0);
    let report = query.instrument(span.clone()).await;
    report.inspect_err(|error| trace::record_error(&span, error.kind.name()))
}

impl From<PartitionError> for ApiError {
    fn from(error: PartitionError) -> Self {
        match error.kind() {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}

impl From<QueryError> for ApiError {
    fn from(error: QueryError) -> Self {
        match error.kind() {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}
