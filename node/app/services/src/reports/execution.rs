//! The choice of a replica for an authorized query, and its computation there.

use std::{sync::Arc, time::Duration};

use ringtail_api_model::AnalysisResponse;
use ringtail_proto::{ErrorKind, SiteGeneration};
use ringtail_query::{ReadPosition, ReplicaView};
use tokio::{
    task::spawn_blocking,
    time::{Instant, timeout_at},
};

use super::{AuthorizedQuery, ReadOutput, ReadRequest, ReportService};
use crate::{
    analyses::add_stored_drops,
    error::ApiError,
    read_path::{FailoverError, Freshness, LocalView, MergePolicy},
};

/// The time limit for a report, local or remote.
pub(super) const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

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
    /// Runs the query within the time limit.
    pub(super) async fn execute<T: ReadOutput>(
        &self,
        query: &AuthorizedQuery,
    ) -> Result<T, ApiError> {
        let deadline = Instant::now() + REPORT_TIMEOUT;
        match timeout_at(deadline, self.try_replicas(query, deadline)).await {
            Ok(response) => response,
            Err(_elapsed) => Err(timeout_error(&format!(
                "the report did not finish within {REPORT_TIMEOUT:?}"
            ))),
        }
    }

    /// Tries each read policy, first on the local replica and then on remote ones.
    async fn try_replicas<T: ReadOutput>(
        &self,
        query: &AuthorizedQuery,
        deadline: Instant,
    ) -> Result<T, ApiError> {
        let (mut first_error, mut missing) = (None, None);
        for policy in read_policies(query.read_position) {
            // Rows that are missing locally are missing under every policy.
            if missing.is_none()
                && let Some(report) = self.try_local(query, policy, &mut missing).await?
            {
                return Ok(report);
            }
            match self.forwarder.forward(query, policy, deadline).await {
                Ok(json) => {
                    // A list of visits can have 20,000 events.
                    let kind = query.request.analysis_kind();
                    let output = spawn_blocking(move || T::from_json(json, kind));
                    return output.await.map_err(ApiError::internal)?;
                }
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
    async fn try_local<T: ReadOutput>(
        &self,
        query: &AuthorizedQuery,
        policy: ReadPolicy,
        missing: &mut Option<ApiError>,
    ) -> Result<Option<T>, ApiError> {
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

    /// Runs the query on the local replica.
    pub(crate) async fn report_local<T: ReadOutput>(
        &self,
        query: AuthorizedQuery,
        policy: ReadPolicy,
    ) -> Result<T, ApiError> {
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
    async fn compute<T: ReadOutput>(
        &self,
        replica_view: LocalView,
        query: AuthorizedQuery,
    ) -> Result<T, ApiError> {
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
            match request {
                ReadRequest::Report(request) => {
                    T::from_report(engine.query(request, site, replica, *now, &is_cancelled)?)
                }
                ReadRequest::Analysis(request) => {
                    let mut response =
                        engine.analyze(request, site, replica, *now, &is_cancelled)?;
                    if let AnalysisResponse::Visits(visits) = &mut response {
                        add_stored_drops(&mut visits.result, &replica_view.at.view);
                    }
                    T::from_analysis(response)
                }
            }
        });
        report.await.map_err(ApiError::internal)?
    }
}

/// Returns the error for a report that timed out, locally or remotely.
fn timeout_error(reason: &str) -> ApiError {
    let message = format!("{reason}; narrow the date range or try again later");
    ApiError::new(ErrorKind::Unavailable, message)
}
