//! Collect and enrich: the gateway between the sites' visitors and the router.

use std::sync::Arc;

use ringtail_gateway::{Gateway, GatewaySettings, Rate, Salts};
use ringtail_membership::{SaltStore, data_directory::DataDirectory};
use ringtail_services::ingest::{MetadataSites, GatewaySalts, RouterSink};

use super::{ground::Ground, groups::Groups};
use crate::{
    config::Config,
    exit::{ExitKind, ExitError},
};

/// The gateway, and the salts by which it knows visitors.
pub(super) fn open(
    config: &Config,
    data: &DataDirectory,
    ground: &Ground,
    groups: &Groups,
) -> Result<(Arc<Gateway>, Arc<dyn SaltStore>), ExitError> {
    let clock = Arc::clone(&ground.clock);
    let salts = Salts::open(&data.salts(), clock.clone()).map_err(ExitError::damaged)?;
    let salts = Arc::new(salts);
    let gateway = Gateway::new(
        settings(config)?,
        Arc::new(MetadataSites::new(ground.metadata.view())),
        Arc::new(RouterSink {
            router: groups.router.clone(),
            metadata_view: ground.metadata.view(),
        }),
        Arc::clone(&salts),
        clock,
    );
    Ok((Arc::new(gateway), Arc::new(GatewaySalts(salts))))
}

fn settings(config: &Config) -> Result<GatewaySettings, ExitError> {
    let trusted_proxies = config.trusted_proxies();
    Ok(GatewaySettings {
        trusted_proxies: trusted_proxies.map_err(|error| ExitError::new(ExitKind::Usage, error))?,
        site_rate: Rate::per_second(config.site_events_per_second_max),
        address_rate: Rate::per_second(config.address_events_per_second_max),
        ..GatewaySettings::default()
    })
}
