//! Registers the HTTP routes together with the state that their handlers extract.

use std::sync::Arc;

use actix_web::web::{self, ServiceConfig};
use ringtail_gateway::Gateway;
use ringtail_membership::NodeLifecycle;
use ringtail_services::{NodeServices, forecast::ForecastService};

use super::{
    health::{HealthView, MetricsRenderer},
    public_url::PublicUrl,
};

/// Returns the routes of a node that is still replaying its log.
pub fn replaying_routes(
    health: Arc<NodeLifecycle>,
    metrics: MetricsRenderer,
) -> impl Fn(&mut ServiceConfig) + Send + Sync + use<> {
    let (health, metrics) = (web::Data::from(health), web::Data::new(metrics));
    move |config| {
        config.app_data(health.clone()).app_data(metrics.clone());
        super::configure_replaying(config);
    }
}

/// Returns the routes of a node that is ready.
pub fn ready_routes(
    services: &NodeServices,
    forecasting: &ForecastService,
    gateway: Arc<Gateway>,
    health: HealthView,
    metrics: MetricsRenderer,
    public_url: &str,
) -> impl Fn(&mut ServiceConfig) + Send + Sync + use<> {
    let view = web::Data::new(health);
    let public_url = web::Data::new(PublicUrl::new(public_url));
    let metrics = web::Data::new(metrics);
    let access = web::Data::new(services.admin.access.clone());
    let admin = web::Data::new(services.admin.clone());
    let sign_in_links = web::Data::new(services.sign_in.clone());
    let accounts = web::Data::new(services.accounts.clone());
    let setup_checks = web::Data::new(services.setup_checks.clone());
    let quotas = web::Data::new(services.quotas.clone());
    let rates = web::Data::new(services.rates.clone());
    let reports = web::Data::new(services.reports.clone());
    let data_api = web::Data::new(services.data_api.clone());
    let analyses = web::Data::new(services.analyses.clone());
    let realtime = web::Data::new(services.realtime.clone());
    let imports = web::Data::new(services.imports.clone());
    let lookup = web::Data::new(services.lookup.clone());
    let status = web::Data::new(services.status.clone());
    let ring = web::Data::new(services.ring.clone());
    let archive = web::Data::new(services.archive.clone());
    let backups = web::Data::new(services.backups.clone());
    let subscriptions = web::Data::new(services.subscriptions.clone());
    let reprocess = web::Data::new(services.reprocess.clone());
    let erasures = web::Data::new(services.erasures.clone());
    let scrub = web::Data::new(services.scrub.clone());
    let authority = web::Data::new(services.authority.clone());
    let forecasting = web::Data::new(forecasting.clone());
    let gateway = web::Data::from(gateway);
    move |config| {
        config
            .app_data(view.clone())
            .app_data(public_url.clone())
            .app_data(metrics.clone())
            .app_data(access.clone())
            .app_data(admin.clone())
            .app_data(sign_in_links.clone())
            .app_data(accounts.clone())
            .app_data(setup_checks.clone())
            .app_data(quotas.clone())
            .app_data(rates.clone())
            .app_data(reports.clone())
            .app_data(data_api.clone())
            .app_data(analyses.clone())
            .app_data(forecasting.clone())
            .app_data(realtime.clone())
            .app_data(imports.clone())
            .app_data(lookup.clone())
            .app_data(status.clone())
            .app_data(ring.clone())
            .app_data(archive.clone())
            .app_data(backups.clone())
            .app_data(subscriptions.clone())
            .app_data(reprocess.clone())
            .app_data(scrub.clone())
            .app_data(authority.clone())
            .app_data(erasures.clone());
        ringtail_gateway::configure(config, gateway.clone());
        super::configure(config);
    }
}
