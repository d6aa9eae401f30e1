//! The responses to a submission of events.

use ringtail_proto::Verdict;

/// The result of applying events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Applied {
    /// One verdict per event, in order. An event that was retried may be reported as a duplicate of itself.
    Verdicts(Vec<Verdict>),
    /// The events are durable and will be counted once, but this node does not know their verdicts.
    Pending,
}

impl Applied {
    /// Returns the verdicts, if they are known.
    #[must_use]
    pub fn verdicts(self) -> Option<Vec<Verdict>> {
        match self {
            Self::Verdicts(verdicts) => Some(verdicts),
            Self::Pending => None,
        }
    }
}
