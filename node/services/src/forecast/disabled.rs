//! A binary that was built without forecasts. It keeps the records of alerts as any replica does, and sends nothing.

use ringtail_api_model::NodeFeature;
use ringtail_runtime::JobRunner;

use crate::registry::Services;

/// The reason given for requests and settings that need forecasts.
pub const ABSENT: &str =
    "this ringtail was built without forecasts and alerts (cargo feature `forecast`)";

/// The forecast service of a binary without the `forecast` feature.
#[derive(Clone)]
pub struct Forecasting;

impl Forecasting {
    /// Returns no features.
    pub const fn features(&self) -> Vec<NodeFeature> {
        Vec::new()
    }

    /// Starts no job.
    pub const fn start(&self, _: &mut JobRunner, _: &Services) {}
}
