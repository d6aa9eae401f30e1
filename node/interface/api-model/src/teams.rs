//! Teams, members, invitations and the ownership of sites.

use serde::{Deserialize, Serialize};

use crate::{ApiTime, HoldingKind, UserLanguage};

/// The rights of a member. Each role includes the previous ones.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum MemberRole {
    /// Views reports, but no individual events.
    Viewer,
    /// Changes settings, imports and exports events, and adds sites to a team.
    Editor,
    /// Manages members, keys, domains, retention and public access; erases people; transfers and deletes sites.
    Owner,
}

impl MemberRole {
    /// Returns the name that JSON uses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Editor => "editor",
            Self::Owner => "owner",
        }
    }
}

/// A team, which owns sites.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TeamDocument {
    /// The id of the team.
    pub id: u64,
    /// The name of the team.
    pub name: String,
    /// The caller's role, or null if the caller is not a member.
    pub role: Option<MemberRole>,
}

/// One page of teams, ordered by name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TeamPage {
    /// The teams.
    pub teams: Vec<TeamDocument>,
    /// The `after` parameter for the next page, or null on the last page.
    pub next: Option<String>,
}

/// The name of a team.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TeamName {
    /// The name, up to 120 bytes.
    pub name: String,
}

/// A member of a team or of a single site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MemberDocument {
    /// The id of the user.
    pub id: u64,
    /// The email address of the user.
    pub email: String,
    /// False if the user chose the address and has not confirmed it.
    pub email_confirmed: bool,
    /// The display name; may be empty.
    pub name: String,
    /// The role.
    pub role: MemberRole,
    /// When the user became a member.
    pub since: ApiTime,
}

/// One page of members.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MemberPage {
    /// The members.
    pub members: Vec<MemberDocument>,
    /// The `after` parameter for the next page, or null on the last page.
    pub next: Option<String>,
}

/// Gives an existing user a role without an invitation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMember {
    /// The email address of the user.
    pub email: String,
    /// The role. It replaces the role of a user who is already a member.
    pub role: MemberRole,
}

/// A new role for a member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleChange {
    /// The role.
    pub role: MemberRole,
}

/// An invitation to create.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewInvitation {
    /// The recipient of the email, who alone can accept. Without it, the response has a link to copy.
    pub email: Option<String>,
    /// The role.
    pub role: MemberRole,
    /// Moves the site to a team of the recipient. The role must be `owner`.
    #[serde(default)]
    pub transfer: bool,
    /// The language of the email.
    #[serde(default)]
    pub language: UserLanguage,
}

/// An invitation that has not been accepted yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct InvitationDocument {
    /// The id of the invitation.
    pub id: u64,
    /// The recipient, or null for a copied link.
    pub email: Option<String>,
    /// The role.
    pub role: MemberRole,
    /// Whether the site moves to a team of the recipient.
    pub transfer: bool,
    /// When the invitation expires.
    pub expires: ApiTime,
    /// The link. It is returned only when an invitation without a recipient is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub url: Option<String>,
}

/// The open invitations of a team or site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct InvitationList {
    /// The invitations, oldest first.
    pub invitations: Vec<InvitationDocument>,
}

/// Moves a site to another team.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SiteTransfer {
    /// The id of a team in which the caller is an owner or editor.
    pub team: u64,
    /// The kinds of access that people outside of the new team keep: `role`, `link`, `report` or `alert`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<HoldingKind>,
}

/// A domain that the caller controls.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DomainClaim {
    /// The domain. A URL stands for its host.
    pub domain: String,
}

/// The two ways to prove control of a domain. One of them is enough.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct DomainClaimDocument {
    /// The text to publish. It is specific to the caller and the domain.
    pub token: String,
    /// The name of the DNS TXT record that must hold the token.
    pub dns_name: String,
    /// The URL of the file that must hold the token.
    pub file_url: String,
}
