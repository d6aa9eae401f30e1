//! Tests of the checkpoint stores: the shared conformance suite and the on-disk behavior.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

mod conformance;
mod damage;
mod embedded;
mod full_disk;
mod keys;
mod named_copy;
mod tables;
