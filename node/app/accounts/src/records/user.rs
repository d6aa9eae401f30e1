//! Users and their credentials.

use ringtail_api_model::UserLanguage;
use ringtail_metadata::{
    ClusterRecord, ClusterRecordKey, MetadataError, NAME_BYTES_MAX, check_text,
};
use ringtail_proto::Feature;
use serde::{Deserialize, Serialize};

use super::key;
use crate::{EmailAddress, SecondFactor, TotpSecret, secrets::hash_hex};

/// An account. Its sessions, memberships and links are its children, so they are deleted with it.
#[derive(Clone, Serialize, Deserialize)]
pub struct User {
    /// The address with which the user signs in.
    pub email: EmailAddress,
    /// False if the user entered the address after opening a copied invitation, and has not proved it since.
    pub is_email_confirmed: bool,
    /// The display name, which may be empty.
    pub name: String,
    /// The language of account emails.
    pub language: UserLanguage,
    /// The Argon2id hash in PHC format.
    pub password_hash: Option<String>,
    /// The enabled second factor.
    pub second_factor: Option<SecondFactor>,
    /// A secret that was shown to the user but is not enabled yet.
    pub pending_totp: Option<TotpSecret>,
    /// Sessions and links are valid only while they have this value. Incrementing it revokes them all in the same write
    /// that changes a credential.
    pub epoch: u64,
    /// Whether the operator has disabled the account.
    pub is_disabled: bool,
}

impl User {
    /// Creates a user with a confirmed address and no credentials.
    #[must_use]
    pub fn new(email: EmailAddress, name: &str, language: UserLanguage) -> Self {
        Self {
            email,
            is_email_confirmed: true,
            name: name.trim().to_owned(),
            language,
            password_hash: None,
            second_factor: None,
            pending_totp: None,
            epoch: 0,
            is_disabled: false,
        }
    }
}

impl ClusterRecord for User {
    const KIND: &'static str = "user";
    const COUNT_MAX: u32 = 5_000_000;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        key(self.email.as_str(), None)
    }

    fn validate(&self) -> Result<(), MetadataError> {
        check_text("name", &self.name, NAME_BYTES_MAX)
    }
}

/// The time step of a user's latest TOTP code. It is separate from [`User`], so that sign-ins do not fill the audit log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TotpUse {
    /// The id of the user.
    pub user: u64,
    /// Codes of this step and earlier ones are rejected.
    pub step: u64,
}

impl ClusterRecord for TotpUse {
    const KIND: &'static str = "totp use";
    const COUNT_MAX: u32 = User::COUNT_MAX;
    const FEATURE: Feature = Feature::Accounts;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        key(&self.user.to_string(), Some(self.user))
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

/// Links a user to a subject of a single sign-on provider.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SsoIdentity {
    /// The id of the user.
    pub user: u64,
    /// The issuer URL of the provider.
    pub issuer: String,
    /// The provider's id of the person.
    pub subject: String,
}

impl SsoIdentity {
    /// Returns the name of the record. It is a hash, because the two parts together can exceed the limit of a name.
    #[must_use]
    pub fn name(issuer: &str, subject: &str) -> String {
        hash_hex(&format!("{issuer} {subject}"))
    }
}

impl ClusterRecord for SsoIdentity {
    const KIND: &'static str = "sso identity";
    const COUNT_MAX: u32 = User::COUNT_MAX;
    const FEATURE: Feature = Feature::Accounts;

    fn key(&self) -> ClusterRecordKey {
        key(&Self::name(&self.issuer, &self.subject), Some(self.user))
    }

    fn validate(&self) -> Result<(), MetadataError> {
        check_text("subject", &self.subject, 255)
    }
}
