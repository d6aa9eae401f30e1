//! Teams, the sites that they own, and the roles of users.

use std::fmt;

use ringtail_api_model::MemberRole;
use ringtail_metadata::{ClusterRecord, ClusterRecordKey, KeyId, MetadataError, check_name};
use ringtail_proto::{Feature, SiteId};
use serde::{Deserialize, Serialize};

use super::key;
use crate::secrets::random_bytes;

/// A group of users that owns sites.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Team {
    /// The display name. Several teams may have the same one.
    pub name: String,
    /// Makes the name of the record unique.
    suffix: String,
}

impl Team {
    /// Creates a team.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self {
            name: name.trim().to_owned(),
            suffix: hex::encode(random_bytes::<8>()),
        }
    }
}

impl ClusterRecord for Team {
    const KIND: &'static str = "team";
    const COUNT_MAX: u32 = 5_000_000;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        key(
            &format!("{} #{}", self.name.to_lowercase(), self.suffix),
            None,
        )
    }

    fn validate(&self) -> Result<(), MetadataError> {
        check_name("team name", &self.name)
    }
}

/// The ownership of a site. The team is part of the name and not the parent, so that one update transfers the site.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TeamSite {
    /// The id of the team.
    pub team: u64,
    /// The site.
    pub site: SiteId,
}

impl ClusterRecord for TeamSite {
    const KIND: &'static str = "ownership";
    /// The limit on sites bounds the number of these records.
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        let name = format!(
            "{}site {}",
            MemberTarget::Team(self.team).prefix(),
            self.site
        );
        ClusterRecordKey {
            site: Some(self.site),
            ..key(&name, None)
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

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
