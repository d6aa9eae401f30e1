//! Construction of the gateway, which collects and enriches events for the router.

use std::sync::Arc;

use ringtail_gateway::{CityDatabase, Gateway, GatewaySettings, Rate, Salts};
use ringtail_membership::{SaltStore, data_directory::DataDirectory};
use ringtail_services::ingest::{GatewaySalts, MetadataSites, RouterSink};

use super::{core_services::CoreServices, groups::PartitionServices};
use crate::{
    config::Config,
    exit::{ExitError, ExitKind},
    file_limit,
};

/// Creates the gateway and opens the salts that it uses to hash visitors.
pub(super) fn open(
    config: &Config,
    data: &DataDirectory,
    core: &CoreServices,
    groups: &PartitionServices,
    cities: Option<CityDatabase>,
) -> Result<(Arc<Gateway>, Arc<dyn SaltStore>), ExitError> {
    let clock = Arc::clone(&core.clock);
    let salts = Salts::open(&data.salts(), clock.clone()).map_err(ExitError::damaged)?;
    let salts = Arc::new(salts);
    let gateway = Gateway::new(
        settings(config)?,
        Arc::new(MetadataSites::new(core.metadata.view())),
        Arc::new(RouterSink {
            router: groups.router.clone(),
            metadata_view: core.metadata.view(),
        }),
        Arc::clone(&salts),
        clock,
    )
    .with_cities(cities);
    Ok((Arc::new(gateway), Arc::new(GatewaySalts(salts))))
}

/// Reads the city database, if one is configured.
pub(super) fn open_cities(config: &Config) -> Result<Option<CityDatabase>, ExitError> {
    let path = &config.city_database_file;
    if path.as_os_str().is_empty() {
        return Ok(None);
    }
    CityDatabase::open(path).map(Some).map_err(|error| {
        let message = format!("city_database_file {}: {error}", path.display());
        ExitError::new(ExitKind::Usage, message)
    })
}

fn settings(config: &Config) -> Result<GatewaySettings, ExitError> {
    let trusted_proxies = config.trusted_proxies();
    Ok(GatewaySettings {
        trusted_proxies: trusted_proxies.map_err(|error| ExitError::new(ExitKind::Usage, error))?,
        site_rate: Rate::per_second(config.site_events_per_second_max),
        address_rate: Rate::per_second(config.address_events_per_second_max),
        pending_requests_max: config
            .memory_limit()
            .pending_requests_max(file_limit::current_connections_max()),
        ..GatewaySettings::default()
    })
}
