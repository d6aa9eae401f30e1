//! Explanations of the difference between two periods.

use serde::{Deserialize, Serialize};

use crate::{DateRangeSpec, StatsFilter};

/// Selects the difference to explain. `compare` defaults to `previous_period`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ChangesOptions {
    /// A metric as in reports. The default is `visitors`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metric: Option<String>,
    /// The currency of a metric of money. The default is the reporting currency, or else the one with the most purchases.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// Up to 8 periods whose mean is used instead of `compare`.
    #[serde(default)]
    pub baseline: Vec<DateRangeSpec>,
}

/// The difference of a metric between two periods, and the segments that explain it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ChangesResult {
    /// The explanation in English. It contains visitors' text.
    pub summary: String,
    /// The name of the metric.
    pub metric: String,
    /// The currency of a metric of money.
    pub currency: Option<String>,
    /// The numbers of all visits.
    pub total: ChangeFigures,
    /// The date of the site's first stored visit, if the comparison period starts before it and is thus incomplete.
    pub visits_since: Option<String>,
    /// Whether the difference is larger than chance would explain.
    pub is_significant: bool,
    /// The part of the difference that is due to the number and mix of visitors.
    pub volume_effect: f64,
    /// The rest of the difference, which is due to their behaviour.
    pub rate_effect: f64,
    /// Up to four segments, the largest effect first. Empty if nothing stands out.
    pub causes: Vec<ChangeCause>,
}

/// A number in both periods. It is null where it is undefined.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct BeforeAndAfter {
    /// The number in the comparison period.
    pub before: Option<f64>,
    /// The number in the period.
    pub after: Option<f64>,
}

/// The numbers of some visits in both periods.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ChangeFigures {
    /// The metric.
    pub value: BeforeAndAfter,
    /// The visitors, regardless of goal and property filters.
    pub visitors: BeforeAndAfter,
    /// For a sum of revenue, the purchases in all currencies.
    pub purchases: Option<BeforeAndAfter>,
}

/// The way in which a segment changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// It had more or fewer visitors.
    Volume,
    /// Its visitors behaved differently.
    Rate,
}

/// A segment that changed differently from the rest of the site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ChangeCause {
    /// An English name, such as `iPhone` or `Google (Organic Search)`.
    pub label: String,
    /// The one or two dimensions that define the segment.
    pub dimensions: Vec<String>,
    /// The segment's value of each dimension.
    pub values: Vec<String>,
    /// The same definition as filters.
    pub filters: Vec<StatsFilter>,
    /// The way in which the segment changed.
    pub kind: ChangeKind,
    /// The segment's numbers.
    #[serde(flatten)]
    pub figures: ChangeFigures,
    /// The part of the difference that the segment explains, in the metric's unit.
    pub effect: f64,
    /// `effect` as a fraction of the difference. It is negative if the segment moved the other way.
    pub share: Option<f64>,
}
