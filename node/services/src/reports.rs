//! Reports: from the replica here, or from one at another node.

mod forwards;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use bytes::Bytes;
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{Metadata, Scope, Site, SiteGenerationSet};
use ringtail_partition::PartitionError;
use ringtail_proto::{ErrorKind, Generation, SiteGeneration, SiteId, UnixMillis};
use ringtail_query::{QueryError, QueryRequest, ReplicaView, ReadPosition, ConsistencyToken, SiteInfo};
use ringtail_runtime::Clock;
use serde_json::{Value, json};
use tokio::{
    task::spawn_blocking,
    time::{Instant, timeout_at},
};

use self::forwards::Forwards;
use crate::{
    access::{Access, Caller},
    admin::filters_of,
    error::ApiError,
    read_path::{Freshness, LocalReplicas, Merging, NoAnswer, PeerReplicas, Reading},
};

/// How long a report may take, wherever it is made.
const REPORT_WAIT_MAX: Duration = Duration::from_secs(30);
/// Memory for decoded pages.
const CACHE_BYTES_MAX: u64 = ringtail_query::ReportEngine::CACHE_BYTES_MAX;

/// Answers reports.
#[derive(Clone)]
pub struct Reports {
    /// Checks the permissions of callers.
    pub access: Access,
    metadata: Metadata,
    health: Arc<NodeLifecycle>,
    /// The replicas on this node.
    pub local: LocalReplicas,
    forwards: Forwards,
    clock: Arc<dyn Clock>,
    engine: Arc<ringtail_query::ReportEngine>,
}

/// A question whose asker may ask it.
#[derive(Clone)]
pub(crate) struct Question {
    pub(crate) request: QueryRequest,
    pub(crate) site: SiteInfo,
    /// The answer includes at least this.
    pub(crate) seen: ReadPosition,
    /// Decides which day is today.
    pub(crate) now: UnixMillis,
}

/// Which replicas may answer, and what they may do for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Terms {
    pub(crate) freshness: Freshness,
    pub(crate) merging: Merging,
}

/// On which terms replicas are asked, one after the other. Whoever has merged late events already is asked before anybody
/// does so for the sake of one reader; who has seen nothing needs nothing merged.
fn terms_for(seen: ReadPosition) -> Vec<Terms> {
    let terms = |freshness, merging| Terms { freshness, merging };
    let mut all = vec![
        terms(Freshness::InTouch, Merging::Never),
        terms(Freshness::InTouch, Merging::IfNeeded),
        terms(Freshness::Any, Merging::IfNeeded),
    ];
    if seen == ReadPosition::default() {
        all.remove(1);
    }
    all
}

impl Reports {
    pub(crate) fn new(
        access: Access,
        metadata: Metadata,
        health: Arc<NodeLifecycle>,
        local: LocalReplicas,
        peers: PeerReplicas,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            access,
            metadata,
            health,
            local,
            forwards: Forwards::new(peers),
            clock,
            engine: Arc::new(ringtail_query::ReportEngine::new(CACHE_BYTES_MAX)),
        }
    }

    /// Answers one report, as JSON. A caller who waits for less drops the call, and with it what other nodes do for it.
    pub async fn query(&self, caller: &Caller, body: Bytes) -> Result<Bytes, ApiError> {
        self.health.require_ready()?;
        let request = QueryRequest::parse(&body)?;
        let site = match request.generation {
            // What is not served yet, or no more, is for those who decide about it.
            Some(_) => self.access.site(caller, Scope::Admin, &request.site_id)?,
            None => self.access.shown_site(caller, &request.site_id)?,
        };
        self.query_site(&site, request, body).await
    }

    /// Answers a report that the node needs for its own work, about a site that may be read.
    #[cfg(feature = "forecast")]
    pub(crate) async fn query_unasked(&self, site: &Site, body: Bytes) -> Result<Bytes, ApiError> {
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
        let body = match self.resolve_segments(&mut request, site.id)? {
            true => serde_json::to_vec(&request)
                .map_err(ApiError::internal)?
                .into(),
            false => body,
        };
        let session = request.session.as_deref();
        let session = session
            .map(|token| ConsistencyToken::parse(token, site.id))
            .transpose()?;
        let clock = self.clock.now();
        let switches = session.map_or(0, |session| session.switches);
        let site = self.site_info(site, request.generation, switches).await?;
        let question = Question {
            request,
            site,
            seen: session.map(|session| session.position).unwrap_or_default(),
            now: session.map_or(clock, |session| session.now(clock)),
        };
        let deadline = Instant::now() + REPORT_WAIT_MAX;
        match timeout_at(deadline, self.answer(&question, &body, deadline)).await {
            Ok(answer) => answer,
            Err(_elapsed) => Err(too_late(&format!(
                "the report was not made within {REPORT_WAIT_MAX:?}"
            ))),
        }
    }

    /// Puts the filters of a site's segments in their place. True when the request names some.
    fn resolve_segments(
        &self,
        request: &mut QueryRequest,
        site: SiteId,
    ) -> Result<bool, QueryError> {
        let records = self.access.directory.records(site);
        request.resolve_segments(&|id| filters_of(&records, id))
    }

    /// The site, with the generation that answers: the one that was asked for, or the one that serves. A caller who has
    /// seen the site switched more often than this node knows waits until it knows, too.
    async fn site_info(
        &self,
        site: &Site,
        generation: Option<u32>,
        switches_seen: u64,
    ) -> Result<SiteInfo, ApiError> {
        let directory = self.metadata.view();
        let switches = |past: &Option<Arc<SiteGenerationSet>>| past.as_ref().map_or(0, |past| past.switches);
        let mut past = directory.generation_set(site.id);
        if switches(&past) < switches_seen {
            self.metadata.read_barrier().await?;
            past = directory.generation_set(site.id);
        }
        let serving = past.as_ref().map_or(0, |past| past.serving.generation);
        Ok(SiteInfo {
            id: site.id,
            domain: site.domain.to_string(),
            timezone: site.timezone.to_string(),
            generation: Generation(generation.unwrap_or(serving)),
            switches: switches(&past),
        })
    }

    /// On each of the terms first here, then elsewhere.
    async fn answer(
        &self,
        question: &Question,
        body: &Bytes,
        deadline: Instant,
    ) -> Result<Bytes, ApiError> {
        let (mut nobody, mut missing) = (None, None);
        for terms in terms_for(question.seen) {
            // Rows that are missing here are so on any terms.
            if missing.is_none()
                && let Some(report) = self.try_here(question, terms, &mut missing).await?
            {
                return Ok(report);
            }
            match self.forwards.ask(question, body, terms, deadline).await {
                Ok(report) => return Ok(report),
                // The first reasons say most: those of replicas that should have answered.
                Err(reason @ NoAnswer::Nobody(..)) => {
                    nobody.get_or_insert(reason);
                }
                Err(reason @ NoAnswer::TooLate(_)) => {
                    return Err(missing.unwrap_or_else(|| too_late(&reason.to_string())));
                }
                Err(reason) => return Err(reason.into()),
            }
        }
        let nobody = missing.or(nobody.map(ApiError::from));
        Err(nobody.unwrap_or_else(|| ApiError::internal("a report was asked for on no terms")))
    }

    /// The report of this node's own replica; `None` when another one may make it. An error that says which rows are
    /// missing here goes to `missing`.
    async fn try_here(
        &self,
        question: &Question,
        terms: Terms,
        missing: &mut Option<ApiError>,
    ) -> Result<Option<Bytes>, ApiError> {
        let reading = match self.read_here(question, terms).await {
            Err(error) if error.may_be_answered_elsewhere() => return Ok(None),
            reading => reading?,
        };
        match self.report_of(reading, question.clone()).await {
            Err(error) if error.kind == ErrorKind::Unavailable => {
                *missing = Some(error);
                Ok(None)
            }
            Err(error) if error.may_be_answered_elsewhere() => Ok(None),
            report => report.map(Some),
        }
    }

    /// The events of each day in a generation of a site, as this node's own replica has them.
    pub(crate) async fn events_by_day(
        &self,
        site: &Site,
        generation: u32,
    ) -> Result<BTreeMap<String, u64>, ApiError> {
        let request = json!({
            "site_id": site.domain.to_string(),
            "metrics": ["events"],
            "date_range": "all",
            "dimensions": ["time:day"],
        });
        let question = Question {
            request: QueryRequest::parse(request.to_string().as_bytes())?,
            site: self.site_info(site, Some(generation), 0).await?,
            seen: ReadPosition::default(),
            now: self.clock.now(),
        };
        let terms = Terms {
            freshness: Freshness::Any,
            merging: Merging::Never,
        };
        let report = self.report_here(question, terms).await?;
        let report: Value = serde_json::from_slice(&report).map_err(ApiError::internal)?;
        let days = report.get("results").and_then(Value::as_array);
        let days = days.into_iter().flatten().filter_map(|row| {
            let day = row.pointer("/dimensions/0")?.as_str()?;
            Some((day.to_owned(), row.pointer("/metrics/0")?.as_u64()?))
        });
        Ok(days.collect())
    }

    /// Answers from this node's own replica.
    pub(crate) async fn report_here(
        &self,
        question: Question,
        terms: Terms,
    ) -> Result<Bytes, ApiError> {
        let reading = self.read_here(&question, terms).await?;
        self.report_of(reading, question).await
    }

    /// The site as this node's own replica has it.
    async fn read_here(&self, question: &Question, terms: Terms) -> Result<Reading, ApiError> {
        let Terms { freshness, merging } = terms;
        let generation = SiteGeneration {
            site: question.site.id,
            generation: question.site.generation,
        };
        self.local
            .view_including(generation, question.seen, freshness, merging)
            .await
    }

    /// Makes the report on a thread that may wait.
    async fn report_of(&self, reading: Reading, question: Question) -> Result<Bytes, ApiError> {
        let engine = Arc::clone(&self.engine);
        // Dropped with this future: nobody waits then.
        let asker = Arc::new(());
        let waiting = Arc::downgrade(&asker);
        let report = spawn_blocking(move || {
            let replica = ReplicaView {
                source: &reading.at.view,
                rows: &reading.at.reader,
                position: reading.standing(),
            };
            let Question {
                request, site, now, ..
            } = &question;
            let is_over = || waiting.strong_count() == 0;
            engine.query(request, site, replica, *now, &is_over)
        });
        let response = report.await.map_err(ApiError::internal)??;
        let json = serde_json::to_vec(&response).map_err(ApiError::internal)?;
        Ok(json.into())
    }
}

/// The time for a report is over, here or at another node.
fn too_late(reason: &str) -> ApiError {
    let message = format!("{reason}: narrow the range, or ask again later");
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
