//! Teams and the sites that they own. Their members are defined in `node/app/accounts`.

use ringtail_proto::{Feature, SiteId};
use serde::{Deserialize, Serialize};

use super::{
    cluster_record::{ClusterRecord, ClusterRecordKey},
    record::Stored,
};
use crate::{access::audit::user_of_actor, error::MetadataError, fields::check_name};

/// A group of users that owns sites.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Team {
    /// The display name. Several teams may have the same one.
    pub name: String,
    /// Makes the name of the record unique.
    pub suffix: String,
    /// The owner who has replaced the creator as the team's sponsor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub later_sponsor: Option<u64>,
}

impl Stored<Team> {
    /// Returns the user whose allowance the team shares. A team that an operator created has an allowance of its own.
    #[must_use]
    pub fn sponsor(&self) -> Option<u64> {
        self.record
            .later_sponsor
            .or_else(|| user_of_actor(&self.made_by))
    }
}

impl ClusterRecord for Team {
    const KIND: &'static str = "team";
    const COUNT_MAX: u32 = 5_000_000;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: format!("{} #{}", self.name.to_lowercase(), self.suffix).into(),
            site: None,
            parent: None,
        }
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
        ClusterRecordKey {
            name: format!("team {}: site {}", self.team, self.site).into(),
            site: Some(self.site),
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}
