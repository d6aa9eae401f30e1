//! Ring membership of a node: bootstrapping or joining a ring, staying a member, and hosting the replicas placed on it.
//!
//! The metadata group decides which node hosts which group. This crate carries those decisions out: [`Hosting`] opens and
//! closes replicas, and [`RouteLeadership`] keeps the router informed about leaders. The crate also admits new nodes, polls
//! the health of the other nodes, and owns the [`data_directory`], which holds the node's identity and certificates.
//!
//! It depends on neither the configuration nor the analytics, so the simulator can run the same code.

mod addresses;
mod admission;
mod condition;
mod credentials;
pub mod data_directory;
mod error;
mod feature_level;
mod founding;
mod handover;
mod hosting;
mod join;
mod leadership;
mod learning;
mod lifecycle;
mod lost_node;
mod members;
mod peer_health;
mod peer_server;
mod refusals;
mod ring_service;
mod salts;
mod standing;
mod vitals;

pub use addresses::{check_advertised, follow_addresses};
pub use admission::Admission;
pub use condition::{Known, Summary, Votes};
pub use credentials::{credentials, fingerprint};
pub use error::{MembershipError, MembershipErrorKind};
pub use feature_level::check_feature_level;
pub use founding::found;
pub use handover::Handover;
pub use hosting::{Hosting, Leftovers, LogOf};
pub use join::{JoinOptions, check_same_ring, join};
pub use leadership::RouteLeadership;
pub use learning::learn;
pub use lifecycle::{Health, NodeState, NotReady, ingest};
pub use members::Members;
pub use peer_health::PeerHealth;
pub use peer_server::PeerServer;
pub use ring_service::RingService;
pub use salts::{SaltStore, SaltsFollower};
pub use standing::Standing;
pub use vitals::{Failures, Vitals};
