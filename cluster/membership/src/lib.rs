//! Ring membership of a node: bootstrapping or joining a ring, staying a member, and hosting the replicas placed on it.
//!
//! The metadata group decides which node hosts which group. This crate carries those decisions out: [`ReplicaManager`]
//! opens and closes replicas, and [`RouteLeadership`] keeps the router informed about leaders. The crate also admits
//! new nodes, polls the health of the other nodes, and owns the [`data_directory`], which holds the node's identity and
//! certificates.
//!
//! It depends on neither the configuration nor the analytics, so the simulator can run the same code.

mod addresses;
mod admission;
mod bootstrap;
mod catch_up;
mod clock_record;
mod connection_limiter;
mod credentials;
pub mod data_directory;
mod error;
mod feature_level;
mod handover;
mod join;
mod leadership;
mod lifecycle;
mod log_repair;
mod lost_node;
mod members;
mod membership_guard;
mod node_health;
mod peer_health;
mod peer_server;
mod replica_faults;
mod replica_manager;
mod replica_repair;
mod ring_service;
mod salts;
mod suspended_replicas;
mod time_repair;

pub use addresses::{check_advertised, follow_addresses};
pub use admission::AdmissionService;
pub use bootstrap::bootstrap;
pub use catch_up::wait_for_metadata;
pub use clock_record::{check_recorded_time, is_clock_settled, record_time};
pub use credentials::{credentials, fingerprint, renew_certificate};
pub use error::{MembershipError, MembershipErrorKind};
pub use feature_level::check_feature_level;
pub use handover::LeadershipHandover;
pub use join::{JoinOptions, check_same_ring, join};
pub use leadership::RouteLeadership;
pub use lifecycle::{LifecycleState, NodeLifecycle, NotReady, ingest_state};
pub use log_repair::{PeerReplicas, describe_log, expects_recorded_end, query_peer_replicas};
pub use members::MemberInterceptor;
pub use membership_guard::MembershipGuard;
pub use node_health::{ExportFailures, MissingArchiveFiles, NodeHealthMonitor};
pub use peer_health::PeerHealth;
pub use peer_server::PeerServer;
pub use replica_faults::{ReplicaFaults, SiteFaults};
pub use replica_manager::{DiscardedReplicas, LogFactory, OrphanedGroups, ReplicaManager};
pub use replica_repair::ReplicaRepair;
pub use ring_service::PeerRingService;
pub use salts::{SaltStore, SaltsFollower};
pub use suspended_replicas::SuspendedReplicas;
pub use time_repair::{TimeRepair, groups_ahead_of_clock};
