//! Integration tests of archiving, event streams and builds with real groups, the real log and real directories. They
//! share one binary, so that the counting machine's partitions are compiled only once.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stdout)]

mod archiver;
mod backlog;
mod builder;
mod event_stream;
mod removals;
mod support;
mod visits;
