//! The access that people would still have after their removal, or after the transfer of a site.

use serde::{Deserialize, Serialize};

/// A kind of access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum HoldingKind {
    /// A role in a single site.
    Role,
    /// A role in the site's team. It stays, and so do the person's links, reports and alerts.
    TeamRole,
    /// A read or admin key that the person created. It is always revoked.
    Key,
    /// A write key that the person created. It stays, because the site's server would lose events. Replace it.
    WriteKey,
    /// A shared link that the person created.
    Link,
    /// An email report. The person's address is removed. If the person created it and it goes to non-members, it is muted.
    Report,
    /// An alert. It is treated like a report, and a webhook counts as a non-member.
    Alert,
}

/// One way in which a person has access to a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct Holding {
    /// The kind of access.
    pub kind: HoldingKind,
    /// The id of the membership, key, link, report or alert.
    pub id: u64,
    /// The name of the role, key, link, report or alert.
    pub name: String,
    /// The domain of the site.
    pub site: String,
    /// The email address of the person.
    pub person: String,
    /// Whether the change ends this access.
    pub ends: bool,
}

/// The access that a removal or a transfer affects.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct HoldingList {
    /// The holdings, ordered by site.
    pub holdings: Vec<Holding>,
}

/// The options of a member's removal.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default)]
pub struct RemovalParameters {
    /// The kinds to keep, separated by commas: `role`, `link`, `report` or `alert`. A person who keeps a role in a site also keeps
    /// the other three there.
    pub keep: Option<String>,
}

/// Describes a planned transfer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TransferParameters {
    /// The id of the new team. Without it, the list is that for a team without common members.
    pub team: Option<u64>,
    /// The kinds to keep, as for a removal.
    pub keep: Option<String>,
}

/// Confirms that a member was removed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RemovedMember {
    /// The id of the user.
    pub id: u64,
    /// The other access that the person had.
    #[serde(default)]
    pub holdings: Vec<Holding>,
}
