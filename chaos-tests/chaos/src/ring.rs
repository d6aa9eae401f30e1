//! A ring of real processes under network, disk and clock faults, and the checks of its guarantees.
//!
//! Each node occupies a slot, numbered from 1, that has a fixed network address and a disk. A node that lost its data
//! returns in the same slot with a new node id.

mod bucket;
mod check;
mod cluster;
mod fault;
mod history;
mod lifecycle;
mod network;
mod probe;
mod proxies;
mod report;
mod restore;
mod round;
pub mod sandbox;
mod sql_check;
mod verification;
mod volume;

pub use cluster::{TestRing, TestRingOptions};
pub use fault::{FaultKind, RingFault};
pub use report::{ChaosReport, FaultStats};
pub use round::{ChaosRoundOptions, run};

/// The HTTP port of every node, at its own address.
const HTTP_PORT: u16 = 8080;
/// The gRPC port of every node.
const GRPC_PORT: u16 = 7001;
/// The Postgres port of every node.
const POSTGRES_PORT: u16 = 5432;
/// The peer port of every node.
const PEER_PORT: u16 = 7000;
/// The port of the proxy in front of the peer port, if there is one.
const PROXY_PORT: u16 = 7010;
