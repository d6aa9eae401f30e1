//! The gRPC services for reports, administration and subscriptions. The collector service is in the gateway crate.

mod admin;
mod authorization;
mod data_api;
mod reports;
mod subscriber;

use ringtail_proto::wire::v1::{
    admin_server::AdminServer, reports_server::ReportsServer, subscriber_server::SubscriberServer,
};
use ringtail_services::NodeServices;
use tonic::service::Routes;

use admin::GrpcAdminService;
use authorization::{AuthorizedService, caller};
use reports::GrpcReportService;
use subscriber::GrpcSubscriberService;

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
    Routes::new(AuthorizedService::new(access, ReportsServer::new(reports)))
        .add_service(AuthorizedService::new(
            access,
            data_api::server(services.data_api.clone()),
        ))
        .add_service(AuthorizedService::new(access, AdminServer::new(admin)))
        .add_service(AuthorizedService::new(
            access,
            SubscriberServer::new(subscriber),
        ))
}
