//! The gRPC services of reports and administration; the collector is the gateway's own.

mod admin;
mod authorization;
mod reports;
mod subscriber;

use ringtail_proto::wire::v1::{
    admin_server::AdminServer, reports_server::ReportsServer, subscriber_server::SubscriberServer,
};
use ringtail_services::NodeServices;
use tonic::service::Routes;

use admin::AdminService;
use authorization::{AuthorizedService, caller};
use reports::ReportsService;
use subscriber::SubscriberService;

/// Returns the gRPC services for reports, administration and subscriptions.
pub fn grpc_routes(services: &NodeServices) -> Routes {
    let reports = ReportsService {
        reports: services.reports.clone(),
        realtime: services.realtime.clone(),
    };
    let admin = AdminService {
        admin: services.admin.clone(),
        status: services.status.clone(),
    };
    let subscriber = SubscriberService {
        subscriptions: services.subscriptions.clone(),
    };
    let access = &services.admin.access;
    Routes::new(AuthorizedService::new(access, ReportsServer::new(reports)))
        .add_service(AuthorizedService::new(access, AdminServer::new(admin)))
        .add_service(AuthorizedService::new(
            access,
            SubscriberServer::new(subscriber),
        ))
}
