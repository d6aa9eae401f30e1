//! Accounts: signing up, passwords, second factors, sessions and the operator's list of users.

use serde::{Deserialize, Serialize};

use crate::{ApiTime, MemberRole};

/// Determines who may create an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SignUpMode {
    /// Only the operator creates accounts.
    Closed,
    /// An invitation also lets its recipient create an account.
    Invitation,
    /// Anyone with a confirmed email address may create an account.
    Open,
}

/// The language of a user's pages and account emails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum UserLanguage {
    /// English.
    #[default]
    En,
    /// German.
    De,
}

/// The ways to sign in that a node offers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SignInOptions {
    /// Who may create an account.
    pub sign_up: SignUpMode,
    /// Whether the node sends invitations and password links by email.
    pub mail: bool,
    /// The name of the single sign-on provider, or null if there is none.
    pub sso: Option<String>,
    /// Whether passwords are turned off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sso_required: bool,
    /// Whether any account exists.
    pub has_accounts: bool,
}

/// A request for an email with a link.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailLinkRequest {
    /// The recipient.
    pub email: String,
    /// The language of the email.
    #[serde(default)]
    pub language: UserLanguage,
}

/// The token of an invitation or of another link that works once. It follows `#` in the link's URL.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountLinkToken {
    /// The token.
    pub token: String,
}

/// The purpose of a link that works once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccountLinkKind {
    /// Creates the operator's account. It needs `email` and `password`.
    Setup,
    /// Creates an account for a confirmed address. It needs `password`.
    SignUp,
    /// Sets the password of an account. It needs `password`, and `totp` if the account has a second factor.
    Reset,
    /// Completes a single sign-on for an account with a second factor. It needs `totp`.
    SecondFactor,
    /// Grants a role. To create an account, it needs `password`, and `email` unless the link has one.
    Invitation,
    /// Gives an account the address to which the link was mailed, and ends its sessions. It does not sign the browser in.
    EmailChange,
    /// Confirms that an address wants a team's alerts and email reports. It does not sign the browser in.
    Recipient,
}

/// Describes a link that has not been used yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AccountLinkDocument {
    /// The purpose of the link.
    pub kind: AccountLinkKind,
    /// The address to which the link is bound, or null.
    pub email: Option<String>,
    /// Whether using the link can create an account.
    pub creates_account: bool,
    /// Whether using the link needs `totp`.
    pub needs_totp: bool,
    /// The offer of an invitation; null for other links.
    pub offer: Option<InvitationOffer>,
}

/// The role that an invitation grants.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct InvitationOffer {
    /// The name of the team, or null for a site.
    pub team: Option<String>,
    /// The domain of the site, or null for a team.
    pub site: Option<String>,
    /// The role.
    pub role: MemberRole,
    /// Whether the site moves to a team of the recipient.
    pub transfer: bool,
    /// The email address of the sender, or null if a key created the invitation.
    pub invited_by: Option<String>,
}

/// Uses a link that works once. Its kind determines the required fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountLinkUse {
    /// The token of the link.
    pub token: String,
    /// The email address of a new account.
    pub email: Option<String>,
    /// The display name of a new account.
    pub name: Option<String>,
    /// The new password: 8 to 256 characters that are not easy to guess.
    pub password: Option<String>,
    /// A code from the authenticator app, or a recovery code.
    pub totp: Option<String>,
    /// The language of a new account.
    #[serde(default)]
    pub language: UserLanguage,
}

/// The result of using a link.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AccountLinkResult {
    /// The domain of the site that an invitation granted, or null.
    pub site: Option<String>,
}

/// Starts a single sign-on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
pub struct SsoStartParameters {
    /// The path of the page to open afterwards. Any other text is replaced by `/`.
    pub next: Option<String>,
}

/// The response of the single sign-on provider.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
pub struct SsoCallbackParameters {
    /// The authorization code.
    pub code: Option<String>,
    /// The state that the node sent to the provider.
    pub state: Option<String>,
    /// The reason why the provider refused. It is logged.
    pub error: Option<String>,
    /// The provider's explanation. It is logged.
    pub error_description: Option<String>,
}

/// An account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct UserDocument {
    /// The id of the user.
    pub id: u64,
    /// The email address, in lower case.
    pub email: String,
    /// The display name; may be empty.
    pub name: String,
    /// The language of account emails.
    pub language: UserLanguage,
    /// Whether the user may do everything that an admin key for all sites may do.
    pub operator: bool,
    /// Whether the operator has disabled the account.
    pub disabled: bool,
    /// False if the user entered the address after opening a copied invitation, and has not used a mailed link since.
    pub email_confirmed: bool,
    /// False if the user signs in only through single sign-on, or has not chosen a password yet.
    pub has_password: bool,
    /// Whether signing in needs a second factor.
    pub has_totp: bool,
    /// Whether the account is linked to an identity of the single sign-on provider.
    #[serde(default)]
    pub has_sso: bool,
    /// The number of unused recovery codes.
    pub recovery_codes: usize,
    /// When the account was created.
    pub created: ApiTime,
}

/// One page of users, ordered by email address.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct UserPage {
    /// The users.
    pub users: Vec<UserDocument>,
    /// The `after` parameter for the next page, or null on the last page.
    pub next: Option<String>,
}

/// An account that the operator creates.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    /// The email address.
    pub email: String,
    /// The display name.
    #[serde(default)]
    pub name: String,
    /// The password. Without it, the user needs a password link or single sign-on.
    pub password: Option<String>,
    /// Makes the user an operator.
    #[serde(default)]
    pub operator: bool,
}

/// A change that the operator makes to an account. Absent fields keep their values.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct UserPatch {
    /// A new email address, or the current one to confirm it. The user is signed out everywhere.
    pub email: Option<String>,
    /// Grants or removes the operator's rights.
    pub operator: Option<bool>,
    /// A disabled user is signed out everywhere and cannot sign in.
    pub disabled: Option<bool>,
    /// Removes the second factor, and signs the user out everywhere.
    pub remove_totp: bool,
    /// Removes the single sign-on identity, so that the next sign-on finds the account by its address.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unlink_sso: bool,
    /// Signs the user out everywhere.
    pub sign_out: bool,
}

/// A link with which a user chooses a password.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct PasswordLinkDocument {
    /// The link. It is returned only once.
    pub url: String,
    /// When the link expires.
    pub expires: ApiTime,
}

/// A change to the caller's own account. Absent fields keep their values.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AccountPatch {
    /// The display name, up to 120 bytes.
    pub name: Option<String>,
    /// The language of account emails.
    pub language: Option<UserLanguage>,
}

/// Confirms a sensitive change. An account without a password must instead have signed in within ten minutes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Reauthentication {
    /// The current password.
    pub password: Option<String>,
    /// A code from the authenticator app or a recovery code, if the account has a second factor.
    pub totp: Option<String>,
}

/// A new password for the caller's own account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordChange {
    /// The current password, unless the account has none.
    pub password: Option<String>,
    /// A code from the authenticator app or a recovery code, if the account has a second factor.
    pub totp: Option<String>,
    /// The new password: 8 to 256 characters that are not easy to guess.
    pub new_password: String,
}

/// A new address for the caller's own account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailChange {
    /// The new address.
    pub email: String,
    /// The current password, unless the account has none.
    pub password: Option<String>,
    /// A code from the authenticator app or a recovery code, if the account has a second factor.
    pub totp: Option<String>,
}

/// The next step of a single sign-on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SsoRedirect {
    /// The page of the provider that the browser must open.
    pub url: String,
}

/// The secret for an authenticator app.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TotpSetupDocument {
    /// The secret in Base32.
    pub secret: String,
    /// The `otpauth:` URL, for a QR code.
    pub url: String,
}

/// A code from an authenticator app.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TotpCode {
    /// The six digits.
    pub totp: String,
}

/// Codes that each replace the authenticator app once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RecoveryCodeList {
    /// The codes. They are returned only once.
    pub recovery_codes: Vec<String>,
}

/// A browser or script that is signed in.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AccountSessionDocument {
    /// The id of the session.
    pub id: u64,
    /// The `User-Agent` header of the sign-in, cut to 200 bytes.
    pub user_agent: String,
    /// When the session began.
    pub created: ApiTime,
    /// When the session ends at the latest.
    pub expires: ApiTime,
    /// Whether this request used the session.
    pub current: bool,
}

/// The sessions of an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AccountSessionList {
    /// The sessions, newest first.
    pub sessions: Vec<AccountSessionDocument>,
}
