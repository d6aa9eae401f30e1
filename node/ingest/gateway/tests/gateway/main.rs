//! Tests of the gateway from the point of view of its clients.

#![allow(clippy::indexing_slicing, clippy::unwrap_used)]

mod cities;
mod extras;
mod grpc;
mod grpc_input;
mod http;
mod import;
mod no_bytes_panic;
mod plain_beacons;
mod sdks;
mod support;
mod visitors;
