//! The table `events`, with conversion between stored events and rows.

pub(crate) mod columns;
pub(crate) mod rows;
pub(crate) mod slice_builder;
pub(crate) mod verdict;
pub(crate) mod writer;
