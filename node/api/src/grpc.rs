//! The gRPC services of reports and administration; the collector is the gateway's own.

mod admin;
mod reports;
mod subscriber;

use ringtail_proto::wire::v1::{
    admin_server::AdminServer, reports_server::ReportsServer, subscriber_server::SubscriberServer,
};
use ringtail_services::{
    ApiError, Services,
    access::{Access, Caller, secret_in},
};
use tonic::{Request, service::Routes};

use admin::AdminService;
use reports::ReportsService;
use subscriber::SubscriberService;

/// Returns the gRPC services for reports, administration and subscriptions.
pub fn grpc_routes(services: &Services) -> Routes {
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
    Routes::new(ReportsServer::new(reports))
        .add_service(AdminServer::new(admin))
        .add_service(SubscriberServer::new(subscriber))
}

/// The caller of a request.
fn caller<T>(access: &Access, request: &Request<T>) -> Result<Caller, ApiError> {
    let header = request.metadata().get("authorization");
    let header = header.and_then(|value| value.to_str().ok());
    access.caller(secret_in(header)?)
}
