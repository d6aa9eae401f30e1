//! Links that work once. Using a link removes its record, and only one of several concurrent removals succeeds.

use ringtail_api_model::MemberRole;
use ringtail_metadata::{ClusterRecord, ClusterRecordKey, MetadataError};
use ringtail_proto::{Feature, UnixMillis};
use serde::{Deserialize, Serialize};

use super::key;
use crate::{
    EmailAddress, MemberTarget,
    secrets::{hash_hex, matches_hash, random_hex},
};

/// The stored part of a link's token, which has the form `RECORD-ID_SECRET`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LinkToken {
    secret_hash: String,
    /// The end of the link's validity.
    pub expires: UnixMillis,
}

impl LinkToken {
    /// Creates a token, and returns a function that formats its text once the id of the record is known.
    pub fn new(expires: UnixMillis) -> (Self, impl FnOnce(u64) -> String + Send) {
        let secret = random_hex();
        let secret_hash = hash_hex(&secret);
        (
            Self {
                secret_hash,
                expires,
            },
            move |id| format!("{id}_{secret}"),
        )
    }

    /// Returns the id of the record and the secret.
    pub(crate) fn split(text: &str) -> Option<(u64, &str)> {
        let (id, secret) = text.trim().split_once('_')?;
        Some((id.parse().ok()?, secret))
    }

    pub(crate) fn accepts(&self, secret: &str, now: UnixMillis) -> bool {
        matches_hash(secret, &self.secret_hash) && now < self.expires
    }
}

/// The purpose of an [`AccountLink`]. There is at most one link for each purpose and person.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkPurpose {
    /// Creates the first operator.
    Setup,
    /// Creates an account for the address to which the link was mailed.
    SignUp(EmailAddress),
    /// Sets a password.
    Reset {
        /// The id of the user.
        user: u64,
        /// The user's epoch when the link was created.
        epoch: u64,
        /// Whether the link was mailed, in which case using it confirms the address.
        is_mailed: bool,
    },
    /// Gives an account the address to which the link was mailed.
    EmailChange {
        /// The id of the user.
        user: u64,
        /// The user's epoch when the link was created.
        epoch: u64,
        /// The new address.
        email: EmailAddress,
    },
    /// Adds the identity of a single sign-on to an account. Its token is kept in the cookie of that sign-on.
    Identity {
        /// The id of the user.
        user: u64,
        /// The user's epoch when the link was created.
        epoch: u64,
    },
    /// Completes a single sign-on with the second factor.
    SecondFactor {
        /// The id of the user.
        user: u64,
        /// The user's epoch when the link was created.
        epoch: u64,
    },
}

/// A link that creates or changes an account, or signs its user in.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AccountLink {
    /// The purpose of the link.
    pub purpose: LinkPurpose,
    /// The token.
    pub token: LinkToken,
}

impl ClusterRecord for AccountLink {
    const KIND: &'static str = "account link";
    const COUNT_MAX: u32 = 1_000_000;
    const FEATURE: Feature = Feature::Accounts;
    /// Anonymous requests create these links, and must not be able to fill the audit log.
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        match &self.purpose {
            LinkPurpose::Setup => key("setup", None),
            LinkPurpose::EmailChange { user, .. } => key(&format!("address {user}"), Some(*user)),
            LinkPurpose::Identity { user, .. } => key(&format!("identity {user}"), Some(*user)),
            LinkPurpose::SignUp(email) => key(&format!("sign-up {email}"), None),
            // An anonymous request for a mailed link must not replace the operator's link.
            LinkPurpose::Reset {
                user, is_mailed, ..
            } => key(&format!("reset {user} {is_mailed}"), Some(*user)),
            LinkPurpose::SecondFactor { user, .. } => {
                key(&format!("second factor {user}"), Some(*user))
            }
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// An offer of a role.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Invitation {
    /// The team, site or service to which the role applies.
    pub target: MemberTarget,
    /// The role.
    pub role: MemberRole,
    /// Whether the site moves to a team of the recipient.
    pub is_transfer: bool,
    /// The address to which the invitation was mailed, or `None` for a copied link.
    pub email: Option<EmailAddress>,
    /// The id of the sender, or `None` for a key. The invitation is valid only while the sender may still send it.
    pub sender: Option<u64>,
    /// The token.
    pub token: LinkToken,
}

impl ClusterRecord for Invitation {
    const KIND: &'static str = "invitation";
    const COUNT_MAX: u32 = 5_000_000;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        let unique: String = self.token.secret_hash.chars().take(16).collect();
        let team = match self.target {
            MemberTarget::Team(team) => Some(team),
            MemberTarget::Service | MemberTarget::Site(_) => None,
        };
        ClusterRecordKey {
            site: self.target.site(),
            ..key(
                &format!("{}{} {unique}", self.target.prefix(), self.role.name()),
                team,
            )
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}
