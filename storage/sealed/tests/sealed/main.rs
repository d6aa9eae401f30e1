//! Tests of sealed history on single replicas, with real files in a directory or a bucket.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod bucket;
mod files;
mod model;
mod replica;
