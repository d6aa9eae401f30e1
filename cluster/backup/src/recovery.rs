//! Recovery of a ring from the stores and logs of its surviving nodes.
//!
//! Each group continues from the replica that would win an election among the survivors, with its whole log. That log
//! includes every committed entry that any survivor has. Its tail may also include entries that were never
//! acknowledged, which is harmless because their senders were told that the outcome is unknown.
//!
//! These functions block on disk I/O. They never write to a survivor, so a backup also uses them on a running node.

mod metadata;
mod objects;
mod partition;
mod replica;

pub use metadata::SurvivingMetadata;
pub use objects::OldArchives;
pub use partition::SurvivingPartition;
pub(crate) use partition::site_of;
pub use replica::{RecoveryTarget, SurvivingNode, SurvivingReplica};
