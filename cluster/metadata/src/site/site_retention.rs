//! The archive retention of a site.

use ringtail_proto::SiteId;
use serde::{Deserialize, Serialize};

/// The archive retention of a site. A site without one is kept forever.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct SiteRetention {
    pub site: SiteId,
    /// Older events and visits are deleted. At least 1.
    pub archive_days: u32,
    /// If true, only the archive's rows are deleted, as they were when the retention was set. Reports keep their visits.
    pub keeps_visits: bool,
}
