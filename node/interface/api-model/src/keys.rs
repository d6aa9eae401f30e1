//! API keys, sign-in and the audit log.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{ApiTime, GuestScope, TextId, UserDocument};

/// The permission of a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CallerScope {
    /// Reads reports and events.
    Read,
    /// Sends events with a visitor id, address and user agent, and imports logs.
    Write,
    /// Does everything.
    Admin,
    /// Views the dashboard of one site through a shared link, or because it is public.
    Link,
    /// Does what the roles of an account allow. An operator's account has the scope `admin` instead.
    Account,
}

impl CallerScope {
    /// Returns the name that JSON uses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Admin => "admin",
            Self::Link => "link",
            Self::Account => "account",
        }
    }
}

/// An API key. Its secret is not stored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct KeyDocument {
    /// The id of the key.
    pub id: TextId,
    /// A label for the key; may be empty.
    pub name: String,
    /// The permission of the key.
    pub scope: CallerScope,
    /// The domain of the key's site, or null for all sites.
    pub site: Option<String>,
    /// When the key was added.
    pub created: ApiTime,
    /// When the key expires, or null if it never does.
    pub expires: Option<ApiTime>,
    /// Approximately when the key was last used.
    pub last_used: Option<ApiTime>,
    /// Whether the key is revoked.
    pub revoked: bool,
    /// The key that created this one, if this one is revoked together with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<TextId>,
}

/// A new key with its secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CreatedKey {
    /// The key.
    #[serde(flatten)]
    pub key: KeyDocument,
    /// The secret for the `Authorization` header. It is returned only once.
    pub secret: String,
}

/// One page of keys, oldest first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct KeyPage {
    /// The keys.
    pub keys: Vec<KeyDocument>,
    /// The `after` parameter for the next page, or null on the last page.
    pub next: Option<String>,
}

/// A key to add.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewApiKey {
    /// The domain of the key's site. Without it, the key covers all sites.
    pub site: Option<String>,
    /// `read`, `write` or `admin`.
    pub scope: String,
    /// A label for the key.
    #[serde(default)]
    pub name: String,
    /// Days until the key expires. Without it, the key never expires.
    pub expires_days: Option<u32>,
    /// The expiry time in Unix milliseconds, as an alternative to `expires_days`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_unix_ms: Option<i64>,
}

/// Selects a page of keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct KeyListParameters {
    /// Lists only the keys of this site. Required unless the caller's key covers all sites.
    pub site: Option<String>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The page size: 1,000 by default and 10,000 at most.
    pub limit: Option<usize>,
}

/// A sign-in link to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct NewSignInLink {
    /// The domain of the site to open. Without it, the dashboard picks one.
    pub site: Option<String>,
}

/// A link that signs a browser in once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SignInLinkDocument {
    /// The link.
    pub url: String,
    /// Seconds for which the link is valid.
    pub expires_seconds: u64,
}

/// Credentials for signing in. Exactly one of `email`, `code` and `key` is required.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignInRequest {
    /// The code of a sign-in link that this node created.
    pub code: Option<String>,
    /// The secret of a key or shared link.
    pub key: Option<String>,
    /// The email address of an account.
    pub email: Option<String>,
    /// The password of the account or shared link.
    pub password: Option<String>,
    /// A code from the authenticator app or a recovery code, if the account has a second factor.
    pub totp: Option<String>,
}

/// The result of signing in.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SignInResponse {
    /// The secret that the cookie holds, for a key or shared link. The secret of an account is only in its cookie.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub token: Option<String>,
}

/// An optional feature of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeFeature {
    /// The node computes forecasts and alerts.
    Forecast,
    /// The node sends email.
    Mail,
}

/// The identity of the caller.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SessionDocument {
    /// A description such as `key 3 (Ada)`.
    pub name: String,
    /// The caller's permission.
    pub scope: CallerScope,
    /// The domain of the caller's only site, or null for all sites and for an account.
    pub site: Option<String>,
    /// The optional features that this node offers.
    pub features: Vec<NodeFeature>,
    /// The account, unless the caller uses a key or link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub user: Option<UserDocument>,
    /// The limits of a shared link or public dashboard, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub guest_scope: Option<GuestScope>,
}

/// Selects entries of the audit log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AuditParameters {
    /// The number of entries: 100 by default and 10,000 at most.
    #[serde(default = "audit_limit")]
    pub limit: usize,
}

const fn audit_limit() -> usize {
    100
}

/// Changes to the ring, sites and keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AuditLogDocument {
    /// The entries, newest first.
    pub records: Vec<AuditEntryDocument>,
}

/// One attempted change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AuditEntryDocument {
    /// The index in the metadata log.
    pub index: u64,
    /// When the change was requested.
    pub at: ApiTime,
    /// The key or node that requested it.
    pub who: String,
    /// The change.
    pub what: String,
    /// The stated reason.
    pub why: String,
    /// Why the change was rejected, or null if it was applied.
    pub refused: Option<String>,
    /// The current names of the sites, teams and users that the entry mentions, such as `{"site 7": "example.org"}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub names: BTreeMap<String, String>,
}
