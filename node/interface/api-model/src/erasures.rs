//! Erasure of visitors and users, and deletion of sites.

use serde::{Deserialize, Serialize};

use crate::{ApiTime, TextId};

/// The person to erase. Exactly one of the fields is required.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewErasure {
    /// The visitor id that the client sent, or the visitor's hash as subscriptions and the archive show it.
    pub visitor: Option<String>,
    /// The user id that the client sent.
    pub user: Option<String>,
}

/// The subject of an erasure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErasureKind {
    /// One visitor.
    Visitor,
    /// One user and the visitors linked to that user.
    User,
    /// A whole site.
    Site,
}

/// The progress of an erasure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErasurePhase {
    /// The linked visitors are being resolved.
    Looking,
    /// The subject is being removed in place, or waits for a rebuild.
    Waiting,
    /// The site is being rebuilt without the subject.
    Building,
    /// The nodes are purging their disks.
    Clearing,
    /// The erasure is complete.
    Done,
    /// The erasure cannot be carried out.
    Refused,
}

/// An erasure or site deletion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ErasureDocument {
    /// The id of the erasure.
    pub id: String,
    /// The domain of the site.
    pub site: String,
    /// The subject.
    pub what: ErasureKind,
    /// When the erasure was requested.
    pub asked: ApiTime,
    /// The time up to which events are erased.
    pub until: Option<ApiTime>,
    /// The number of visitors linked to the user.
    pub linked_visitors: usize,
    /// The progress.
    pub state: ErasurePhase,
    /// Why the erasure was refused.
    pub reason: Option<String>,
    /// The progress of the rebuild, 0 to 1.
    pub built: Option<f64>,
    /// When the erasure was completed.
    pub done: Option<ApiTime>,
    /// The progress of each node.
    pub nodes: Vec<NodePurgeDocument>,
    /// Copies that Ringtail cannot erase, such as backups.
    pub left_to_you: Vec<String>,
}

/// The times at which a node purged each storage location; null while a location is pending.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct NodePurgeDocument {
    /// The id of the node.
    pub node: TextId,
    /// When the spool was purged.
    pub spool: Option<ApiTime>,
    /// When the site state was purged.
    pub state: Option<ApiTime>,
    /// When the archive was purged.
    pub archive: Option<ApiTime>,
    /// When the mirror was purged.
    pub mirror: Option<ApiTime>,
    /// When the log was purged.
    pub log: Option<ApiTime>,
    /// When the checkpoint store was purged.
    pub store: Option<ApiTime>,
    /// The free disk space that the node needs before it can purge its store.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waits_for_free_bytes: Option<u64>,
}

/// The erasures that the caller may see.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ErasureList {
    /// The erasures, newest first.
    pub erasures: Vec<ErasureDocument>,
}
