//! Deleted sites that can still be restored.

use ringtail_proto::{SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::domain::Domain;

/// The state that a deleted site gets back if it is restored. Until then, the site is paused and has a placeholder for
/// its domain, so that its names are available to other sites. The order of the fields is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct DeletedSite {
    pub site: SiteId,
    pub domain: Domain,
    pub aliases: Vec<Domain>,
    pub was_paused: bool,
    pub deleted_at: UnixMillis,
}

impl DeletedSite {
    /// The number of days for which a deleted site can be restored.
    pub const DAYS: i64 = 7;

    /// Returns the time from which the site's data is purged.
    #[must_use]
    pub const fn purged_at(&self) -> UnixMillis {
        UnixMillis(self.deleted_at.0 + Self::DAYS * UnixMillis::DAY)
    }
}
