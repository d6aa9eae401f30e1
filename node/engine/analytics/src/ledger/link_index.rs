//! The link index: a row for each visitor with a user, by which a query reads only the people of its period.
//!
//! The row of an id names the ledger's rows that have its links. It changes only when a link is added or removed, and not with
//! each login. Every replica derives the index from its stored rows, so the index is neither compared nor mirrored.

mod entries;
mod reader;
mod upkeep;

pub use reader::{LinkIndex, LinkReach};
pub(crate) use upkeep::update_link_index;
pub use upkeep::{build_link_index, check_link_index};
