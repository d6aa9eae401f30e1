//! The audit log of metadata changes.

use ringtail_proto::{LogIndex, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::error::MetadataError;

/// One executed or rejected command in the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The command's index in the log of group 0.
    pub index: LogIndex,
    /// The time of the command, which is never earlier than that of the previous record.
    pub at: UnixMillis,
    /// The actor that requested the command.
    pub who: String,
    /// The reason given, or empty.
    pub why: String,
    /// A description of the command, without secrets or random keys.
    pub what: String,
    /// The reason for the rejection, or `None` if the command was executed.
    pub refused: Option<MetadataError>,
    /// The site whose share of the log the record counts against. It is set if a key of that site made the request. The
    /// share of a user or team has an id that no site has.
    pub site: Option<SiteId>,
}

impl AuditRecord {
    /// Returns the share of an actor such as `user 5 (ada@example.org)`, so that one user cannot push the records of
    /// others out of the log. Operators have the prefix `operator` and no share.
    pub(crate) fn share_of_user(actor: &str) -> Option<SiteId> {
        user_of_actor(actor).map(Self::share_of_record)
    }

    /// Returns the share of the user or team with this id.
    pub(crate) const fn share_of_record(id: u64) -> SiteId {
        SiteId(id | 1 << 63)
    }
}

/// Returns the id in the name of an actor such as `user 5 (ada@example.org)`.
pub(crate) fn user_of_actor(actor: &str) -> Option<u64> {
    actor.strip_prefix("user ")?.split(' ').next()?.parse().ok()
}
