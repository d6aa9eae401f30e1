//! Imports of daily totals from other products.

use serde::{Deserialize, Serialize};

/// The maximum size of an uploaded export of daily totals.
pub const TOTALS_FILE_BYTES_MAX: usize = 64 << 20;

/// Describes an export of daily totals.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TotalsParameters {
    /// The domain of the site.
    pub site: String,
    /// `plausible` or `ga4`.
    pub product: String,
    /// The name of the file, for the list of imports.
    pub name: String,
    /// `dmy` or `mdy`, for a file with ambiguous dates.
    pub date_order: Option<String>,
    /// `point` or `comma`, for a file with ambiguous numbers.
    pub decimal_mark: Option<String>,
    /// Reads the file without storing it.
    #[serde(default)]
    pub dry_run: bool,
}

/// The outcome of an import of daily totals.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TotalsReceipt {
    /// The id of the import, or null in a dry run.
    #[schema(required = true)]
    pub import: Option<String>,
    /// The number of rows that were read.
    pub rows: u64,
    /// The number of days with any activity.
    pub days: usize,
    /// The first of those days.
    pub from: String,
    /// The last of those days.
    pub to: String,
    /// The dimensions that have totals, such as `visit:source`.
    pub dimensions: Vec<String>,
    /// Whether the file has totals for the whole site.
    pub has_site_totals: bool,
    /// Messages about skipped tables and ignored columns.
    pub notes: Vec<String>,
}
