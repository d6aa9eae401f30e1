//! A stub for builds without the `forecast` feature. The node replicates alert records but sends nothing.

use std::sync::Arc;

use ringtail_api_model::NodeFeature;
use ringtail_runtime::JobRunner;

use crate::{accounts::AccountMailer, registry::NodeServices};

/// The reason given for requests and settings that need forecasts.
pub const DISABLED_MESSAGE: &str =
    "this ringtail was built without forecasts and alerts (cargo feature `forecast`)";

/// The forecast service of a binary without the `forecast` feature.
#[derive(Clone)]
pub struct ForecastService;

impl ForecastService {
    /// Returns no features.
    pub const fn features(&self) -> Vec<NodeFeature> {
        Vec::new()
    }

    /// Returns no sender, because the SMTP client is part of the feature.
    pub const fn account_mailer(&self) -> Option<Arc<dyn AccountMailer>> {
        None
    }

    /// Starts no job.
    pub const fn start(&self, _: &mut JobRunner, _: &NodeServices) {}
}
