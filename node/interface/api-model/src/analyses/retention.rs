//! Retention cohorts.

use serde::{Deserialize, Serialize};

use super::AnalysisInterval;
use crate::MoneyCell;

/// The activity that puts a person in a cohort, and whose repetition counts as a return.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CohortBasis {
    /// A visit.
    FirstVisit,
    /// A purchase.
    FirstOrder,
}

/// Selects the cohorts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CohortsOptions {
    /// The default is `first_visit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cohort: Option<CohortBasis>,
    /// The length of a cohort. The default is `week`. The period may have up to 120 cohorts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<AnalysisInterval>,
    /// Adds `breakdown` by this dimension, such as `visit:first_source`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dimension: Option<String>,
    /// The number of rows in `breakdown`, 1 to 1,000. The default is 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<usize>,
}

/// The people whose first visit or order is in the period, and their returns.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CohortsResult {
    /// One cohort for each interval that has begun.
    pub cohorts: Vec<CohortRow>,
    /// The values of the dimension, those with the most people first.
    pub breakdown: Vec<CohortRow>,
    /// All cohorts together.
    pub total: CohortRow,
    /// The visitors or buyers who are left out because they have no visitor id or user id.
    pub unidentified: u64,
}

/// A group of people and their activity until the end of the period.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CohortRow {
    /// The start of the interval, or the dimension value. Empty for the total.
    pub label: String,
    /// The number of people.
    pub people: u64,
    /// The people who were active 0, 1, 2 and more intervals after their first.
    pub returned: Vec<u64>,
    /// For each entry of `returned`, the people for whom that interval has begun within the period.
    pub eligible: Vec<u64>,
    /// The people with a purchase.
    pub customers: u64,
    /// The people with several purchases.
    pub repeat_customers: u64,
    /// The number of purchases.
    pub purchases: u64,
    /// Their revenue before refunds, by currency.
    pub revenue: Vec<MoneyCell>,
    /// That revenue divided by `customers`.
    pub revenue_per_customer: Vec<MoneyCell>,
}
