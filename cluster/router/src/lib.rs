//! Routing of a site's events to its group's replicated log: admission limits, batching, leader timestamps, forwarding,
//! retries and the spool.
//!
//! Pipeline stages: *route*, and the leader's side of *replicate*. Gateways submit the events of one site. Each group
//! has a batcher actor that collects submissions into entries while earlier entries are in flight or a busy node gathers
//! a round. It delivers each entry to the group's current leader, even across leader changes. Each submission gets two
//! responses: committed (on disk at a quorum, or else in the spool) and applied (a verdict for each event).
//!
//! - **One hop.** A node either proposes or rejects a forwarded entry. It never forwards the entry again.
//! - **Idempotent retries.** An entry is retried unchanged. The state machine deduplicates events by id, imports by
//!   mark and settings by revision.
//! - **No ordering.** State is a function of the set of events, so a retried entry may be overtaken. Only entries with
//!   import marks are sent one at a time.
//! - **No silent loss.** Every submission that is not acknowledged gets an error and is counted.
//!
//! This crate does not interpret events or implement replication. It uses [`ReplicatedLog`] for the log,
//! [`GroupLeadership`] to find the leader, [`LeaderLink`] and [`SpoolLink`] to reach other nodes, and
//! [`Clock`](ringtail_runtime::Clock) for time.

mod admission;
mod arrival_times;
mod batcher;
mod batcher_state;
mod budget;
mod durability;
mod entry;
mod error;
mod gate;
mod inbox;
mod leadership;
mod link;
mod options;
mod pending_batch;
mod queue;
mod replicated_log;
mod retry;
mod router;
mod service;
mod spool;
mod spool_metrics;
mod stage_metrics;
mod submission;
mod waiters;
mod weight;

pub use durability::Applied;
pub use error::RouteError;
pub use gate::{IngestGate, IngestPause};
pub use leadership::{GroupLeadership, HintedLeadership, Leader, RaftLeadership};
pub use link::{
    Channels, LeaderLink, LinkError, NoPeers, NodeZones, PeerNodes, SpoolFileStates, SpoolLink,
    TonicLink,
};
pub use options::RouterOptions;
pub use replicated_log::{EntryFence, Proposed, RaftLog, ReplicatedLog};
pub use ringtail_proto::Durability;
pub use router::{Executor, GroupRoute, Router, RouterDeps};
pub use service::{Callers, EventsService};
pub use spool::{MergedSpools, SpoolLocation};
pub use submission::{CommandSubmission, EntrySubmission, Submission};
pub use weight::estimate_bytes;
