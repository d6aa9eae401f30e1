//! The snapshot handle that openraft passes around in place of the rows.

use std::fmt;
use std::sync::Arc;

use super::StagedFile;
use crate::machine::Machine;

/// The location of a snapshot's rows: the local state machine or a received file.
#[derive(Clone)]
pub(crate) enum SnapshotData {
    /// On the sender: the rows are read from the state machine when the snapshot is sent.
    Local(Arc<dyn Machine>),
    /// On the receiver: a complete and verified file.
    Received(Arc<StagedFile>),
}

impl fmt::Debug for SnapshotData {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Local(_) => "local rows",
            Self::Received(_) => "received rows",
        })
    }
}
