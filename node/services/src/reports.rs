//! Execution of report queries on a local or remote replica.

mod forwarder;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use bytes::Bytes;
use ringtail_analytics::ReportingCurrency;
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{LEVEL_7, Metadata, Scope, Site, SiteGenerationSet};
use ringtail_partition::PartitionError;
use ringtail_proto::{CurrencyCode, ErrorKind, Generation, SiteGeneration, SiteId, UnixMillis};
use ringtail_query::{
    ConsistencyToken, QueryError, QueryRequest, ReadPosition, ReplicaView, SiteInfo,
};
use ringtail_runtime::{
    Clock, stage_span,
    trace::{self, TraceParent},
};
use serde_json::{Value, json};
use tokio::{
    task::spawn_blocking,
    time::{Instant, timeout_at},
};
use tracing::Instrument as _;

use self::forwarder::ReportForwarder;
use crate::{
    access::{AccessControl, ApiCaller},
    admin::segment_filters,
    error::ApiError,
    read_path::{FailoverError, Freshness, LocalReplicas, LocalView, MergePolicy, PeerReplicas},
};

/// The time limit for a report, local or remote.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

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
    pub(crate) request: QueryRequest,
    pub(crate) site: SiteInfo,
    /// The position that the result must include.
    pub(crate) read_position: ReadPosition,
    /// The time that determines which day is today.
    pub(crate) now: UnixMillis,
}

/// Which replicas may serve a read, and whether they may merge late events for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReadPolicy {
    pub(crate) freshness: Freshness,
    pub(crate) merge_policy: MergePolicy,
}

/// Returns the read policies to try, in order. A replica that has already merged late events is preferred over a merge
/// for a single reader. A request without a consistency token needs no merge.
fn read_policies(read_position: ReadPosition) -> Vec<ReadPolicy> {
    let policy = |freshness, merge_policy| ReadPolicy {
        freshness,
        merge_policy,
    };
    let mut all = vec![
        policy(Freshness::Fresh, MergePolicy::Never),
        policy(Freshness::Fresh, MergePolicy::IfNeeded),
        policy(Freshness::Any, MergePolicy::IfNeeded),
    ];
    if read_position == ReadPosition::default() {
        all.remove(1);
    }
    all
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
        self.health.require_ready()?;
        let request = QueryRequest::parse(&body)?;
        let site = match request.generation {
            // Only administrators may query a specific generation, which can differ from the serving one.
            Some(_) => self.access.site(caller, Scope::Admin, &request.site_id)?,
            None => self.access.viewable_site(caller, &request.site_id)?,
        };
        let span = stage_span!(TraceParent::sample(|| None), "query", site = site.id.0);
        let report = self
            .query_site(&site, request, body)
            .instrument(span.clone())
            .await;
        report.inspect_err(|error| trace::record_error(&span, error.kind.name()))
    }

    /// Runs a report query for one of the node's own jobs, without authorization.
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
        let body = match has_segments || has_newer_options {
            true => serde_json::to_vec(&request)
                .map_err(ApiError::internal)?
                .into(),
            false => body,
        };
        let consistency = request.session.as_deref();
        let consistency = consistency
            .map(|token| ConsistencyToken::parse(token, site.id))
            .transpose()?;
        let clock = self.clock.now();
        let switches = consistency.map_or(0, |consistency| consistency.switches);
        let site = self.site_info(site, request.generation, switches).await?;
        let query = AuthorizedQuery {
            request,
            site,
            read_position: consistency
                .map(|consistency| consistency.position)
                .unwrap_or_default(),
            now: consistency.map_or(clock, |consistency| consistency.now(clock)),
        };
        let deadline = Instant::now() + REPORT_TIMEOUT;
        match timeout_at(deadline, self.execute(&query, &body, deadline)).await {
            Ok(response) => response,
            Err(_elapsed) => Err(timeout_error(&format!(
                "the report did not finish within {REPORT_TIMEOUT:?}"
            ))),
        }
    }

    /// Removes the dashboard's options that an older node would reject if the query were forwarded to it. They only
    /// refine the presentation. Returns `true` if any was removed.
    fn remove_newer_options(&self, request: &mut QueryRequest) -> bool {
        let include = &mut request.include;
        let is_used = include.unrounded || include.empty_buckets;
        if !is_used || self.access.metadata_view.is_feature_level_enabled(LEVEL_7) {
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

    /// Tries each read policy, first on the local replica and then on remote ones.
    async fn execute(
        &self,
        query: &AuthorizedQuery,
        body: &Bytes,
        deadline: Instant,
    ) -> Result<Bytes, ApiError> {
        let (mut first_error, mut missing) = (None, None);
        for policy in read_policies(query.read_position) {
            // Rows that are missing locally are missing under every policy.
            if missing.is_none()
                && let Some(report) = self.try_local(query, policy, &mut missing).await?
            {
                return Ok(report);
            }
            match self.forwarder.forward(query, body, policy, deadline).await {
                Ok(report) => return Ok(report),
                // Keep the first error, which comes from the replicas that should have responded.
                Err(reason @ FailoverError::Exhausted(..)) => {
                    first_error.get_or_insert(reason);
                }
                Err(reason @ FailoverError::TimedOut(_)) => {
                    return Err(missing.unwrap_or_else(|| timeout_error(&reason.to_string())));
                }
                Err(reason) => return Err(reason.into()),
            }
        }
        let first_error = missing.or(first_error.map(ApiError::from));
        Err(first_error.unwrap_or_else(|| ApiError::internal("no read policy was tried")))
    }

    /// Runs the query on the local replica, or returns `None` if another replica should be tried. An error about
    /// locally missing rows is stored in `missing`.
    async fn try_local(
        &self,
        query: &AuthorizedQuery,
        policy: ReadPolicy,
        missing: &mut Option<ApiError>,
    ) -> Result<Option<Bytes>, ApiError> {
        let replica_view = match self.local_view(query, policy).await {
            Err(error) if error.allows_failover() => return Ok(None),
            replica_view => replica_view?,
        };
        match self.compute(replica_view, query.clone()).await {
            Err(error) if error.kind == ErrorKind::Unavailable => {
                *missing = Some(error);
                Ok(None)
            }
            Err(error) if error.allows_failover() => Ok(None),
            report => report.map(Some),
        }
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
            request: QueryRequest::parse(request.to_string().as_bytes())?,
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

    /// Runs the query on the local replica.
    pub(crate) async fn report_local(
        &self,
        query: AuthorizedQuery,
        policy: ReadPolicy,
    ) -> Result<Bytes, ApiError> {
        let replica_view = self.local_view(&query, policy).await?;
        self.compute(replica_view, query).await
    }

    /// Returns the local replica's view of the site.
    async fn local_view(
        &self,
        query: &AuthorizedQuery,
        policy: ReadPolicy,
    ) -> Result<LocalView, ApiError> {
        let ReadPolicy {
            freshness,
            merge_policy,
        } = policy;
        let generation = SiteGeneration {
            site: query.site.id,
            generation: query.site.generation,
        };
        self.local
            .view_including(generation, query.read_position, freshness, merge_policy)
            .await
    }

    /// Computes the report on a blocking thread.
    async fn compute(
        &self,
        replica_view: LocalView,
        query: AuthorizedQuery,
    ) -> Result<Bytes, ApiError> {
        let engine = Arc::clone(&self.engine);
        // Dropping this future drops `alive`, which cancels the computation.
        let alive = Arc::new(());
        let weak_alive = Arc::downgrade(&alive);
        let report = spawn_blocking(move || {
            let replica = ReplicaView {
                source: &replica_view.at.view,
                rows: &replica_view.at.reader,
                position: replica_view.position(),
            };
            let AuthorizedQuery {
                request, site, now, ..
            } = &query;
            let is_cancelled = || weak_alive.strong_count() == 0;
            engine.query(request, site, replica, *now, &is_cancelled)
        });
        let response = report.await.map_err(ApiError::internal)??;
        let json = serde_json::to_vec(&response).map_err(ApiError::internal)?;
        Ok(json.into())
    }
}

/// Returns the error for a report that timed out, locally or remotely.
fn timeout_error(reason: &str) -> ApiError {
    let message = format!("{reason}; narrow the date range or try again later");
    ApiError::new(ErrorKind::Unavailable, message)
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
