//! Tests of the analytics core: a site's state and the cells folded from its rows.

#![allow(missing_docs, unreachable_pub)]
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod cells;
mod rule_file;
mod state;
