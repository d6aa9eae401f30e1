//! Integration tests of single groups, restarts and rings.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod failure;
mod group;
mod restart;
mod ring;
mod support;
