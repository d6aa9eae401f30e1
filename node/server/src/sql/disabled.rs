//! A stub for builds without the `sql` feature. It opens no listeners.

use std::{net::TcpListener, sync::Arc};

use ringtail_membership::MemberInterceptor;
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_services::{archive::ArchiveService, reports::ReportService};
use tokio_rustls::TlsAcceptor;
use tonic::service::Routes;

use crate::{config::Config, exit::ExitError};

pub(crate) const IS_BUILT: bool = false;

pub(crate) struct SqlService;

impl SqlService {
    pub(crate) const fn start(
        _: &Config,
        _: &ReportService,
        _: &ArchiveService,
        _: &Arc<Partitions>,
        _: &Peers,
    ) -> Result<Self, ExitError> {
        Ok(Self)
    }

    pub(crate) fn serve_postgres(
        &self,
        _: TcpListener,
        _: Option<TlsAcceptor>,
    ) -> Result<(), ExitError> {
        Ok(())
    }

    pub(crate) const fn add_flight_sql(&self, routes: Routes) -> Routes {
        routes
    }

    pub(crate) fn add_peer_services(&self, routes: Routes, _: MemberInterceptor) -> Routes {
        routes
    }
}
