//! Integration of the SQL engine: its access to the services, and its listeners.

use std::{net::TcpListener, sync::Arc, time::Duration};

use futures::future::BoxFuture;
use ringtail_api_model::{StatsRequest, StatsResponse};
use ringtail_archive::Archive;
use ringtail_membership::MemberInterceptor;
use ringtail_metadata::Scope;
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_proto::{ErrorKind, GroupId, LogIndex, SiteId, Tenant};
use ringtail_services::{
    ApiError, access::ApiCaller, archive::ArchiveService, quotas::SharedResource,
    read_path::LocalReplicas, reports::ReportService,
};
use ringtail_sql::{RingAccess, SqlEngine, SqlEngineOptions, SqlError};
use tokio_rustls::TlsAcceptor;
use tonic::service::{Interceptor as _, Routes};

use crate::{
    config::Config,
    exit::{ExitError, ExitKind},
};

/// Whether this binary includes SQL support.
pub(crate) const IS_BUILT: bool = true;

/// The running SQL engine. Dropping it ends all statements and connections.
pub(crate) struct SqlService(SqlEngine);

struct NodeSqlHost {
    reports: ReportService,
    archive_service: ArchiveService,
    local: LocalReplicas,
}

struct AuthenticatedReader {
    reports: ReportService,
    caller: ApiCaller,
    tenant: u64,
}

impl SqlService {
    pub(crate) fn start(
        config: &Config,
        reports: &ReportService,
        archive_service: &ArchiveService,
        partitions: &Arc<Partitions>,
        peers: &Peers,
    ) -> Result<Self, ExitError> {
        let host = NodeSqlHost {
            reports: reports.clone(),
            archive_service: archive_service.clone(),
            local: reports.local.clone(),
        };
        let ring = RingAccess {
            node: host.local.node(),
            host: Box::new(host),
            metadata: Arc::clone(&reports.access.metadata_view),
            partitions: Arc::clone(partitions),
            peers: peers.clone(),
            memory: Arc::clone(reports.query_memory()),
        };
        let options = SqlEngineOptions {
            threads: config.threads,
            memory_bytes_max: config.sql_memory_bytes_max as usize,
            duration_max: Duration::from_secs(config.sql_seconds_max),
            rows_max: config.sql_rows_max as usize,
        };
        SqlEngine::start(ring, options)
            .map(Self)
            .map_err(ExitError::failure)
    }

    pub(crate) fn serve_postgres(
        &self,
        listener: TcpListener,
        tls: Option<TlsAcceptor>,
    ) -> Result<(), ExitError> {
        let served = self.0.serve_postgres(listener, tls);
        served.map_err(|error| ExitError::new(ExitKind::Address, format!("postgres: {error}")))
    }

    pub(crate) fn add_flight_sql(&self, routes: Routes) -> Routes {
        self.0.add_flight_sql(routes)
    }

    pub(crate) fn add_peer_services(&self, routes: Routes, members: MemberInterceptor) -> Routes {
        let guard = move |request| members.clone().call(request);
        self.0.add_peer_services(routes, Arc::new(guard))
    }
}

impl ringtail_sql::SqlHost for NodeSqlHost {
    fn caller(&self, secret: &str) -> Result<Arc<dyn ringtail_sql::SqlCaller>, SqlError> {
        let caller = self
            .reports
            .access
            .authenticate(secret)
            .map_err(sql_error)?;
        caller
            .require(Scope::Read, caller.only_site())
            .map_err(sql_error)?;
        let tenant = match &caller {
            ApiCaller::Key(key) => key
                .site
                .map_or(Tenant::Key(key.id.0), |site| {
                    self.reports.access.metadata_view.tenant_of(site)
                })
                .number(),
            ApiCaller::Account(_) | ApiCaller::Link(_) | ApiCaller::Public(_) => {
                return Err(SqlError::new(
                    ErrorKind::Forbidden,
                    "a shared link cannot be used for SQL",
                ));
            }
        };
        let reports = self.reports.clone();
        Ok(Arc::new(AuthenticatedReader {
            reports,
            caller,
            tenant,
        }))
    }

    fn archive(&self) -> Result<Arc<Archive>, SqlError> {
        self.archive_service
            .archive()
            .ok_or_else(|| if self.archive_service.is_enabled() {
                SqlError::new(ErrorKind::Unavailable, "the archive is unreachable")
            } else {
                SqlError::new(
                    ErrorKind::InvalidRequest,
                    "individual events are only available with an archive; query visits or metrics instead",
                )
            })
    }

    fn caught_up(&self, group: GroupId) -> BoxFuture<'_, Result<LogIndex, SqlError>> {
        Box::pin(async move {
            let applied = self.local.applied(group).await;
            applied.map_err(|error| SqlError::new(ErrorKind::Unavailable, error.message))
        })
    }
}

impl ringtail_sql::SqlCaller for AuthenticatedReader {
    fn tenant(&self) -> u64 {
        self.tenant
    }

    fn admit_connection(&self) -> Result<Box<dyn Send + Sync>, SqlError> {
        let shares = &self.reports.access.shares;
        let permit = shares.acquire(SharedResource::SqlConnections, &self.caller, None);
        Ok(Box::new(permit.map_err(sql_error)?))
    }

    fn admit_statement(&self) -> BoxFuture<'_, Result<Box<dyn Send + Sync>, SqlError>> {
        Box::pin(async {
            let (shares, caller) = (&self.reports.access.shares, &self.caller);
            let queued = shares.acquire(SharedResource::QueuedSqlStatements, caller, None);
            let queued = queued.map_err(sql_error)?;
            let running = shares
                .wait_for(SharedResource::SqlStatements, caller, None)
                .await;
            let turn = self
                .reports
                .access
                .wait_for_turn(caller, None)
                .await
                .map_err(sql_error)?;
            Ok(Box::new((turn, running, queued)) as Box<dyn Send + Sync>)
        })
    }

    fn site(&self) -> Option<SiteId> {
        self.caller.only_site()
    }

    fn check(&self) -> Result<(), SqlError> {
        self.reports
            .access
            .revalidate(&self.caller)
            .map_err(sql_error)
    }

    fn report(&self, query: StatsRequest) -> BoxFuture<'_, Result<StatsResponse, SqlError>> {
        Box::pin(async {
            self.reports
                .query(&self.caller, query)
                .await
                .map_err(sql_error)
        })
    }
}

fn sql_error(error: ApiError) -> SqlError {
    SqlError::new(error.kind, error.message)
}
