//! The gRPC services for reports, administration and subscriptions. The collector service is in the gateway crate.

mod admin;
mod authorization;
mod data_api;
mod reports;
mod subscriber;

use ringtail_gateway::{GatewaySettings, LimitedMessages};
use ringtail_proto::wire::v1::{
    admin_server::AdminServer, reports_server::ReportsServer, subscriber_server::SubscriberServer,
};
use ringtail_services::{NodeServices, access::AccessControl};
use tonic::service::Routes;

use admin::GrpcAdminService;
use authorization::{AuthorizedService, caller};
use reports::GrpcReportService;
use subscriber::GrpcSubscriberService;

/// The maximum size of a request message, which is the default of gRPC.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// Returns the gRPC services for reports, administration and subscriptions.
pub fn grpc_routes(services: &NodeServices) -> Routes {
    let reports = GrpcReportService {
        reports: services.reports.clone(),
        realtime: services.realtime.clone(),
    };
    let admin = GrpcAdminService {
        admin: services.admin.clone(),
        status: services.status.clone(),
    };
    let subscriber = GrpcSubscriberService {
        subscriptions: services.subscriptions.clone(),
    };
    let access = &services.admin.access;
    Routes::new(guarded(access, ReportsServer::new(reports)))
        .add_service(guarded(access, data_api::server(services.data_api.clone())))
        .add_service(guarded(access, AdminServer::new(admin)))
        .add_service(guarded(access, SubscriberServer::new(subscriber)))
}

/// Adds the access policy and the limits on messages to a service.
fn guarded<S>(access: &AccessControl, service: S) -> AuthorizedService<LimitedMessages<S>> {
    let ratio_max = GatewaySettings::default().inflate_ratio_max;
    AuthorizedService::new(
        access,
        LimitedMessages::new(service, MESSAGE_BYTES_MAX, ratio_max),
    )
}
