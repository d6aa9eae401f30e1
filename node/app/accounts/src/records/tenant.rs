//! The domains, email recipients and deleted sites of teams.

use ringtail_metadata::{ClusterRecord, ClusterRecordKey, MetadataError};
use ringtail_proto::{Feature, SiteId};
use serde::{Deserialize, Serialize};

use super::{key, link::LinkToken};
use crate::EmailAddress;

/// A domain whose control a team has proved. No other team can add it or its subdomains without a proof of its own.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProvedDomain {
    /// The domain, without `www.`.
    pub domain: String,
    /// The id of the team.
    pub team: u64,
}

impl ClusterRecord for ProvedDomain {
    const KIND: &'static str = "proved domain";
    const COUNT_MAX: u32 = 5_000_000;
    const FEATURE: Feature = Feature::Tenants;

    fn key(&self) -> ClusterRecordKey {
        key(&self.domain, Some(self.team))
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// An address of a non-member that was asked whether it wants a team's alerts and email reports.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MailRecipient {
    /// The id of the team.
    pub team: u64,
    /// The address.
    pub email: EmailAddress,
    /// The token of the mailed link, or `None` once the address has confirmed.
    pub pending: Option<LinkToken>,
}

impl MailRecipient {
    /// Returns the name of the record.
    #[must_use]
    pub fn name(team: u64, email: &EmailAddress) -> String {
        format!("team {team}: {email}")
    }
}

impl ClusterRecord for MailRecipient {
    const KIND: &'static str = "mail recipient";
    const COUNT_MAX: u32 = 20_000_000;
    const FEATURE: Feature = Feature::Tenants;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        key(&Self::name(self.team, &self.email), Some(self.team))
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// The user who deleted a site. The site's roles end with it, but this user can still follow the deletion.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SiteDeletion {
    /// The site.
    pub site: SiteId,
    /// The id of the user.
    pub user: u64,
}

impl ClusterRecord for SiteDeletion {
    const KIND: &'static str = "site deletion";
    /// The limit on recorded erasures bounds the number of these records.
    const COUNT_MAX: u32 = u32::MAX;
    const FEATURE: Feature = Feature::Tenants;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        key(
            &format!("user {}: site {}", self.user, self.site),
            Some(self.user),
        )
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}
