//! Attribution of conversions to earlier visits.

use serde::{Deserialize, Serialize};

use crate::{MoneyCell, StatsFilter};

/// Selects the conversions and the visits that can be credited with them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AttributionOptions {
    /// A filter for the events that are conversions. The default is purchases.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conversion: Option<StatsFilter>,
    /// A dimension of visits. The default is `visit:source`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dimension: Option<String>,
    /// How long before a conversion a credited visit may start, 1 to 365 days of 24 hours. The default is 30.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lookback_days: Option<usize>,
    /// The number of rows, 1 to 1,000. The default is 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<usize>,
}

/// A rule that divides a conversion among visits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AttributionModel {
    /// The earliest visit.
    FirstTouch,
    /// The visit of the conversion.
    LastTouch,
    /// The latest visit with a source, or else the visit of the conversion.
    LastNonDirect,
    /// All visits in equal parts.
    Linear,
}

/// Conversions and revenue under four attribution models.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AttributionResult {
    /// The values of the dimension, those with the most linear conversions first.
    pub rows: Vec<AttributionRow>,
    /// All conversions. The total is the same under each model.
    pub total: AttributionCredit,
    /// The conversions that are divided among several visits.
    pub multi_touch_conversions: u64,
}

/// The credit of one dimension value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AttributionRow {
    /// The value.
    pub label: String,
    /// The credit as the earliest visit.
    pub first_touch: AttributionCredit,
    /// The credit as the visit of the conversion.
    pub last_touch: AttributionCredit,
    /// The credit as the latest visit with a source.
    pub last_non_direct: AttributionCredit,
    /// The credit if all visits get equal parts.
    pub linear: AttributionCredit,
}

/// Conversions and their revenue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AttributionCredit {
    /// The number of conversions, to six decimals.
    pub conversions: f64,
    /// Their revenue before refunds, by currency.
    pub revenue: Vec<MoneyCell>,
}
