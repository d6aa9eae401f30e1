//! The stored limits of a shared link or a public dashboard.

use serde::{Deserialize, Serialize};

/// The part of a site's reports that guests may see. Field names are a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredGuestScope {
    /// The id of the segment to which all reports are limited.
    pub segment: Option<u64>,
    /// The names of the published reports. A node ignores the names that it does not know.
    pub reports: Vec<String>,
    /// Whether revenue, orders and products are hidden.
    pub hide_sales: bool,
}
