//! The roles of users, and the keys that they have created.

use std::fmt;

use ringtail_api_model::MemberRole;
use ringtail_metadata::{ClusterRecord, ClusterRecordKey, KeyId, MetadataError};
use ringtail_proto::{Feature, SiteId};
use serde::{Deserialize, Serialize};

use super::key;

/// The scope of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberTarget {
    /// The whole service. Its owners are the operators.
    Service,
    /// A team and all of its sites.
    Team(u64),
    /// One site.
    Site(SiteId),
}

impl MemberTarget {
    /// Returns the start of the names of all records about this target.
    pub(crate) fn prefix(self) -> String {
        format!("{self}: ")
    }

    pub(crate) const fn site(self) -> Option<SiteId> {
        match self {
            Self::Site(site) => Some(site),
            Self::Service | Self::Team(_) => None,
        }
    }
}

impl fmt::Display for MemberTarget {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Service => formatter.write_str("operators"),
            Self::Team(team) => write!(formatter, "team {team}"),
            Self::Site(site) => write!(formatter, "site {site}"),
        }
    }
}

/// The role of a user.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Membership {
    /// The team, site or service to which the role applies.
    pub target: MemberTarget,
    /// The id of the user.
    pub user: u64,
    /// The role.
    pub role: MemberRole,
}

impl Membership {
    pub(crate) fn name(target: MemberTarget, user: u64) -> String {
        format!("{}user {user}", target.prefix())
    }
}

impl ClusterRecord for Membership {
    const KIND: &'static str = "member";
    const COUNT_MAX: u32 = 20_000_000;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            site: self.target.site(),
            ..key(&Self::name(self.target, self.user), Some(self.user))
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// The user who created a key. It outlives the user, so that the key can be revoked afterwards.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyCreator {
    /// The id of the user.
    pub user: u64,
    /// The key.
    pub key: KeyId,
    /// The site of the key, or `None` for all sites.
    pub site: Option<SiteId>,
}

impl KeyCreator {
    pub(crate) fn prefix(user: u64) -> String {
        format!("user {user}: ")
    }
}

impl ClusterRecord for KeyCreator {
    const KIND: &'static str = "key creator";
    /// The limit on keys bounds the number of these records.
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Accounts;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            site: self.site,
            ..key(
                &format!("{}key {}", Self::prefix(self.user), self.key),
                None,
            )
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}
