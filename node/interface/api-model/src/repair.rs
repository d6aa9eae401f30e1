//! The verification of a ring, the repair of its archive, and the rotation of its certificate authority.

use serde::{Deserialize, Serialize};

use crate::ApiTime;

/// The last verification that was requested from this node since it started.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LatestVerification {
    /// The verification, or null if there is none.
    pub verification: Option<VerificationDocument>,
}

/// The progress of a verification.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct VerificationDocument {
    /// When the verification started.
    pub began: ApiTime,
    /// When it ended, or null while it runs.
    pub finished: Option<ApiTime>,
    /// The number of checks: one for each node's log, each replica, and each partition's comparison.
    pub checks: usize,
    /// The number of checks that have ended.
    pub checks_done: usize,
    /// The faults that were found, and the checks that could not be made.
    pub findings: Vec<VerificationFinding>,
}

/// One finding of a verification.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct VerificationFinding {
    /// The node, or null if the finding concerns all replicas of the group.
    pub node: Option<u64>,
    /// The group, or null if the finding concerns the node's log.
    pub group: Option<u32>,
    /// A description of the finding.
    pub text: String,
}

/// The treatment of archive files of which the ring has no intact copy. Without either field, they are only listed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ArchiveRepair {
    /// The URL of the backups from which the files are fetched. The nodes use their own credentials.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Gives up the files that neither `from` nor the scheduled backups supply. Reports keep their events, but
    /// SQL and exports lack them, and their sites can no longer be reprocessed or erase people. This
    /// cannot be undone.
    pub accept_loss: bool,
}

/// The lost files of the archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ArchiveRepairDocument {
    /// The files with their outcomes.
    pub files: Vec<LostFileDocument>,
}

/// One archive file of which the ring had no intact copy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LostFileDocument {
    /// The file.
    #[serde(flatten)]
    pub object: crate::ArchiveObjectDocument,
    /// The number of sites that may have rows in it.
    pub sites: usize,
    /// The outcome.
    pub outcome: LostFileOutcome,
}

/// The outcome for a lost archive file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LostFileOutcome {
    /// The file was fetched from a backup.
    Restored,
    /// The archive no longer lists the file.
    GivenUp,
    /// The file is still missing.
    Lost,
}

/// The ring's certificate authority after a rotation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct AuthorityDocument {
    /// The BLAKE3 hash of its certificate, with which join tokens end.
    pub fingerprint: String,
    /// The ids of the nodes, all of which accept only this authority.
    pub nodes: Vec<u64>,
}
