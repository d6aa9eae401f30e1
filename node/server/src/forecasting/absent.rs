//! A binary that was built without forecasts. It keeps the records of alerts as any replica does, and sends nothing.

use actix_web::{HttpResponse, web};
use ringtail_proto::ErrorKind;
use tokio::task::JoinHandle;

use crate::{
    api_error::ApiError,
    config::Config,
    exit::{Exit, ExitError},
    wiring::Node,
};

const ABSENT: &str =
    "this ringtail was built without forecasts and alerts (cargo feature `forecast`)";

#[derive(Clone)]
pub(crate) struct Forecasting;

impl Forecasting {
    /// Refuses a configuration that wants mail.
    pub(crate) fn open(config: &Config) -> Result<Self, ExitError> {
        match config.smtp_server.is_empty() {
            true => Ok(Self),
            false => Err(ExitError::new(
                Exit::Usage,
                format!("configuration: smtp_server: {ABSENT}"),
            )),
        }
    }

    pub(crate) const fn features(&self) -> Vec<&'static str> {
        Vec::new()
    }

    pub(crate) const fn start(&self, _: &Node) -> Option<JoinHandle<()>> {
        None
    }
}

/// Who asks is told why there is nothing.
pub(crate) fn configure(config: &mut web::ServiceConfig) {
    let paths = [
        "/api/v1/forecast",
        "/api/v1/sites/{domain}/alerts",
        "/api/v1/sites/{domain}/alerts/{id}",
        "/api/v1/sites/{domain}/reports",
        "/api/v1/sites/{domain}/reports/{id}",
    ];
    config.service(web::resource(paths).to(absent));
}

async fn absent() -> Result<HttpResponse, ApiError> {
    Err(ApiError::new(ErrorKind::NotFound, ABSENT))
}
