//! The parties among which shared resources are divided.

use crate::SiteId;

/// The holder of an allowance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Tenant {
    /// A site that has no team, or a limit of its own.
    Site(SiteId),
    /// A team that has no sponsor, or a limit of its own.
    Team(u64),
    /// A user, together with all teams that the user sponsors.
    User(u64),
    /// A key for all sites.
    Key(u64),
}

impl Tenant {
    /// Returns the word for the tenant in messages.
    #[must_use]
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Site(_) => "site",
            Self::Team(_) => "team",
            Self::User(_) => "user",
            Self::Key(_) => "key",
        }
    }

    /// Returns a number that no other tenant has. Nodes of different versions exchange it.
    #[must_use]
    pub const fn number(self) -> u64 {
        match self {
            Self::Key(key) => key,
            // Teams and users get their ids from one sequence.
            Self::Team(record) | Self::User(record) => record | 1 << 62,
            Self::Site(site) => site.0 | 1 << 63,
        }
    }
}
