//! How long the archive keeps a site's past.

use ringtail_proto::SiteId;
use serde::{Deserialize, Serialize};

/// Most days that can be asked for: a hundred years.
pub const ARCHIVE_DAYS_MAX: u32 = 36_525;

/// How long the archive keeps a site's past; a site without it is kept for ever.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteRetention {
    /// The site.
    pub site: SiteId,
    /// Events and visits that are older go; at least 1.
    pub archive_days: u32,
}
