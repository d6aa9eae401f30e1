//! A stub for builds without the `sql` feature. It opens no listeners.

use std::{net::TcpListener, sync::Arc};

use ringtail_membership::Members;
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_services::{archive::Past, reports::Reports};
use tokio_rustls::TlsAcceptor;
use tonic::service::HttpRoutes;

use crate::{config::Config, exit::ExitError};

pub(crate) const IS_BUILT: bool = false;

pub(crate) struct SqlService;

impl SqlService {
    pub(crate) const fn start(
        _: &Config,
        _: &Reports,
        _: &Past,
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

    pub(crate) fn add_peer_services(&self, routes: Routes, _: Members) -> Routes {
        routes
    }
}
