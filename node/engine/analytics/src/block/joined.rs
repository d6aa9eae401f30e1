//! Joined days: a second copy of the visits of a finished day, in the form that scans read fastest.
//!
//! A scan of hour rows spends most of its time on their dictionaries, which repeat each other and consist mostly of titles
//! and items. A joined day has one dictionary for many hours, and stores each [`Excerpt`](super::Excerpt) of those hours in a row.
//! Further rows, the *supplements*, have their [`VisitorList`](super::VisitorList) and each [`Description`](super::Description).
//!
//! Its rows are day rollups with codes that no dimension has. Every change, erasure or expiry of an hour therefore
//! removes them, and each replica derives its own. No result depends on them.

mod decode;
mod directory;
mod encode;
mod job;
mod layout;
mod segments;
mod selection;
mod writer;

pub use decode::JoinedDictionary;
pub(super) use decode::JoinedRow;
pub use directory::{JoinedDay, JoinedHours};
pub(crate) use job::check_joined_days;
pub use job::{JoinLimits, join_days};
