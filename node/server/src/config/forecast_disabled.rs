//! The mail settings in a binary that was built without forecasts.

use ringtail_services::forecast::{DISABLED_MESSAGE, ForecastService};

use super::Config;
use crate::exit::{ExitError, ExitKind};

/// Returns a service that sends nothing. Fails if the configuration names a mail server.
pub(crate) fn open(config: &Config) -> Result<ForecastService, ExitError> {
    if config.smtp_server.is_empty() {
        return Ok(ForecastService);
    }
    let message = format!("configuration: smtp_server: {DISABLED_MESSAGE}");
    Err(ExitError::new(ExitKind::Usage, message))
}
