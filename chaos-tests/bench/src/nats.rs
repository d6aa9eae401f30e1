//! The same benchmarks for NATS JetStream: three real servers on loopback and a stream with three replicas on disk.
//!
//! They run only by name: `cargo xtask bench nats_stream nats_kill nats_power`. The server binary is
//! `RINGTAIL_NATS_SERVER`, which `cargo xtask` sets, or else `nats-server` from the `PATH`. Debian 12's version (2.9)
//! lacks `sync_interval`, so the figures that sync each message are skipped with it.

pub(super) mod kill;
pub(super) mod power;
pub(super) mod stream;

mod load;
mod servers;
