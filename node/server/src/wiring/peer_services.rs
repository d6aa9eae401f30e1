//! Assembles the gRPC services that other nodes call.

use std::{net::TcpListener, sync::Arc};

use ringtail_membership::{
    AdmissionService, MemberInterceptor, PeerRingService, PeerServer, SaltStore,
};
use ringtail_peers::caller;
use ringtail_router::EventsService;
use ringtail_services::{NodeServices, ServiceDeps};
use tonic::service::Routes;

use crate::{
    exit::{ExitError, exit_error},
    sql::SqlService,
};

/// Starts the peer server. A caller that is not a member of the ring can only request to join.
pub(super) fn serve(
    listener: &TcpListener,
    deps: &ServiceDeps,
    services: &NodeServices,
    salts: &Arc<dyn SaltStore>,
    sql: &SqlService,
) -> Result<PeerServer, ExitError> {
    let members = MemberInterceptor::new(deps.metadata.view());
    let admission = AdmissionService::server(
        deps.metadata.clone(),
        deps.peers.clone(),
        Arc::clone(&deps.credentials),
        Arc::clone(salts),
        Arc::clone(&deps.clock),
    );
    let events = EventsService::server(deps.router.clone(), Arc::new(caller));
    let ring = PeerRingService::server(deps.metadata.clone(), Arc::clone(salts));
    let routes = Routes::new(members.restrict(deps.raft.service()))
        .add_service(admission)
        .add_service(members.restrict(ring))
        .add_service(members.restrict(events));
    let routes = services.add_peer_services(routes, &members);
    let routes = sql.add_peer_services(routes, members);
    PeerServer::start(listener, &deps.credentials, routes).map_err(exit_error)
}
