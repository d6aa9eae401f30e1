//! Execution of report queries and analyses on a local or remote replica.

mod execution;
mod forwarder;
mod request;

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_analytics::ReportingCurrency;
use ringtail_api_model::AnalysisRequest;
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{Metadata, Scope, Site, SiteGenerationSet};
use ringtail_partition::PartitionError;
use ringtail_proto::{CurrencyCode, ErrorKind, Feature, Generation, SiteId, UnixMillis};
use ringtail_query::{
    ConsistencyToken, QueryError, QueryRequest, ReadPosition, SiteInfo, resolve_analysis_segments,
};
use ringtail_runtime::{
    Clock, stage_span,
    trace::{self, TraceParent},
};
use serde_json::{Value, json};
use tracing::Instrument as _;

use self::forwarder::ReportForwarder;
use crate::{
    access::{AccessControl, ApiCaller},
    admin::segment_filters,
    error::ApiError,
    read_path::{Freshness, LocalReplicas, MergePolicy, PeerReplicas},
};

pub(crate) use self::{execution::ReadPolicy, request::ReadRequest};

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
    engine: Arc<ringtail_query::ReportEngine>,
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
        cache_bytes_max: u64,
    ) -> Self {
        Self {
            access,
            metadata,
            health,
            local,
            forwarder: ReportForwarder::new(peers),
            clock,
            engine: Arc::new(ringtail_query::ReportEngine::new(cache_bytes_max)),
        }
    }

    /// Runs a report query and returns the result as JSON. Dropping the future cancels the query, including any work on
    /// other nodes.
    pub async fn query(&self, caller: &ApiCaller, body: Bytes) -> Result<Bytes, ApiError> {
        let request = QueryRequest::parse(&body)?;
        let site = self.authorize(caller, &request.site_id, request.generation)?;
        traced(site.id, self.query_site(&site, request, body)).await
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

    /// Runs an analysis without authorization, and returns the result as JSON.
    pub(crate) async fn analyze_internal(
        &self,
        site: &Site,
        mut request: AnalysisRequest,
    ) -> Result<Bytes, ApiError> {
        self.health.require_ready()?;
        let records = self.access.metadata_view.records(site.id);
        resolve_analysis_segments(&mut request, &|id| segment_filters(&records, id))?;
        let body = request::encode_analysis(&request)?;
        self.read(site, ReadRequest::Analysis(request), body).await
    }

    /// Runs a report query without authorization, for one of the node's own jobs or an already authorized caller.
    pub(crate) async fn query_internal(&self, site: &Site, body: Bytes) -> Result<Bytes, ApiError> {
        self.health.require_ready()?;
        self.query_site(site, QueryRequest::parse(&body)?, body)
            .await
    }

    async fn query_site(
        &self,
        site: &Site,
        mut request: QueryRequest,
        body: Bytes,
    ) -> Result<Bytes, ApiError> {
        let has_segments = self.resolve_segments(&mut request, site.id)?;
        let has_newer_options = self.remove_newer_options(&mut request);
        let body = if has_segments || has_newer_options {
            serde_json::to_vec(&request)
                .map_err(ApiError::internal)?
                .into()
        } else {
            body
        };
        self.read(site, ReadRequest::Report(request), body).await
    }

    /// Runs a request, whose segments are resolved, at the generation and position that it asks for.
    async fn read(
        &self,
        site: &Site,
        request: ReadRequest,
        body: Bytes,
    ) -> Result<Bytes, ApiError> {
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
        self.execute(&query, &body).await
    }

    /// Removes the dashboard's options that an older node would reject if the query were forwarded to it. They only
    /// refine the presentation. Returns `true` if any was removed.
    fn remove_newer_options(&self, request: &mut QueryRequest) -> bool {
        let include = &mut request.include;
        let is_used = include.unrounded || include.empty_buckets;
        if !is_used
            || self
                .access
                .metadata_view
                .has_feature(Feature::UnroundedReports)
        {
            return false;
        }
        (include.unrounded, include.empty_buckets) = (false, false);
        true
    }

    /// Replaces segment references with their filters. Returns `true` if the request had any.
    fn resolve_segments(
        &self,
        request: &mut QueryRequest,
        site: SiteId,
    ) -> Result<bool, QueryError> {
        let records = self.access.metadata_view.records(site);
        request.resolve_segments(&|id| segment_filters(&records, id))
    }

    /// Returns the site with the requested generation, or else the serving one. If the caller has seen more generation
    /// switches than this node, this waits for the metadata to catch up.
    async fn site_info(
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
        let request = json!({
            "site_id": site.domain.to_string(),
            "metrics": ["events"],
            "date_range": "all",
            "include": {"imports": false},
            "dimensions": ["time:day"],
        });
        let query = AuthorizedQuery {
            request: ReadRequest::Report(QueryRequest::parse(request.to_string().as_bytes())?),
            site: self.site_info(site, Some(generation), 0).await?,
            read_position: ReadPosition::default(),
            now: self.clock.now(),
        };
        let policy = ReadPolicy {
            freshness: Freshness::Any,
            merge_policy: MergePolicy::Never,
        };
        let report = self.report_local(query, policy).await?;
        let report: Value = serde_json::from_slice(&report).map_err(ApiError::internal)?;
        let days = report.get("results").and_then(Value::as_array);
        let days = days.into_iter().flatten().filter_map(|row| {
            let day = row.pointer("/dimensions/0")?.as_str()?;
            Some((day.to_owned(), row.pointer("/metrics/0")?.as_u64()?))
        });
        Ok(days.collect())
    }
}

/// Runs a client's query in a trace span.
pub(crate) async fn traced(
    site: SiteId,
    query: impl Future<Output = Result<Bytes, ApiError>>,
) -> Result<Bytes, ApiError> {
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
