//! The error of planning an erasure.

use ringtail_proto::RowReadError;

use crate::{RuleSetError, StateError};

/// The reason why people cannot be erased in place. A new generation must then be built without them.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// The rules cannot be compiled.
    #[error(transparent)]
    Rules(#[from] RuleSetError),
    /// The rows cannot be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The result could be wrong, or would need too much memory.
    #[error("{0}")]
    Unsupported(&'static str),
}

impl From<RowReadError> for PlanError {
    fn from(error: RowReadError) -> Self {
        Self::State(error.into())
    }
}
