//! A deterministic simulation of a ring in one process: real nodes on simulated machines, under faults, with the same
//! checks as for real processes.
//!
//! turmoil provides the network and time. Disks can lose power, fail, fill up and be slow, and clocks can be wrong.
//! Everything above that is the server's code: the log, the groups, the metadata with its reconcilers, partitions with
//! the real site machine, routers with their spools, the archiver with sealed history, and reports.
//!
//! The plan of faults and batches is generated from the seed before anything runs. Certificates, HTTP and the gateway's
//! pipeline are not simulated; the tests with real processes cover them.

mod bucket;
mod bugs;
mod checks;
mod clock;
mod damage;
mod host;
mod look_service;
mod network;
mod node;
mod peers;
mod plan;
mod raft_checks;
mod restore;
mod ring;
mod ring_service;
mod run;
mod site_view;
mod trace;
mod visitors;

pub use bugs::SimBug;
pub use plan::{FaultPlan, SimFault};
pub use run::{SimOptions, SimReport, sim_replay_command, simulate};
