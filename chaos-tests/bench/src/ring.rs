//! Benchmarks of a ring of real processes on loopback.

pub(super) mod ack;
pub(super) mod idle;
pub(super) mod kill;
pub(super) mod moving;
pub(super) mod power;
pub(super) mod replace;
pub(super) mod roll;
pub(super) mod scale;
pub(super) mod stream;
pub(super) mod upgrade;

mod beacons;
mod fixed_rate;
pub(super) mod fixture;
