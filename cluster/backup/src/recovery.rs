//! Recovery of a ring from the stores and logs of its surviving nodes.
//!
//! Each group continues from the replica that would win an election among the survivors, with its whole log. That log
//! includes every committed entry that any survivor has. Its tail may also include entries that were never
//! acknowledged, which is harmless because their senders were told that the outcome is unknown.
//!
//! Nothing else runs during a recovery, so these functions block on disk I/O.

mod metadata;
mod objects;
mod partition;
mod replica;

pub use metadata::SurvivingMetadata;
pub use objects::OldArchives;
pub use partition::SurvivingPartition;
pub use replica::{RecoveryTarget, SurvivingNode, SurvivingReplica};
