//! Benchmarks. Each runs the real binary, along with a raw baseline of the same machine in the same run.

mod accounts;
mod ack_latency;
mod analyses;
mod apply;
mod archive;
mod beacons;
mod cold_site;
mod dashboard_query;
mod dialects;
mod figure;
mod fixture;
mod grpc_stream;
mod history;
mod hot_hour;
mod idle;
mod import;
mod import_events;
mod load;
mod log;
mod many_sites;
mod million_sites;
mod mirror;
mod nats;
mod neighbour;
mod peers;
mod probe;
mod repair;
mod ring;
mod shop;
mod shop_history;
mod sql;
mod sql_abuse;
mod views;
mod visible_latency;
mod volume;
mod waiting_sites;

use std::{future::Future, pin::Pin};

use beacons::steady as beacons_steady;
pub use figure::{Figure, FigureGoal};
use nats::{kill as nats_kill, power as nats_power, stream as nats_stream};
use ring::{
    ack as ring_ack, idle as ring_idle, kill as ring_kill, moving as ring_move,
    power as ring_power, replace as ring_replace, roll as ring_roll, scale as ring_scale,
    stream as ring_stream, upgrade as ring_upgrade,
};
use views::large_site;

type BenchmarkFuture = Pin<Box<dyn Future<Output = anyhow::Result<Vec<Figure>>>>>;

/// A named benchmark.
pub struct Benchmark {
    /// The name that selects it on the command line.
    pub name: &'static str,
    /// False for slow benchmarks, which run only when selected by name.
    pub is_default: bool,
    /// Runs the benchmark.
    pub measure: fn() -> BenchmarkFuture,
}

macro_rules! measurement {
    ($name:ident, $is_default:literal) => {
        Benchmark {
            name: stringify!($name),
            is_default: $is_default,
            measure: || Box::pin($name::measure()),
        }
    };
}

/// All benchmarks, in the order in which they run.
pub const BENCHMARKS: [Benchmark; 42] = [
    measurement!(idle, true),
    measurement!(beacons, true),
    Benchmark {
        name: "beacons_ordinary",
        is_default: true,
        measure: || Box::pin(beacons::measure_ordinary_load()),
    },
    measurement!(grpc_stream, true),
    measurement!(dialects, true),
    measurement!(apply, true),
    measurement!(log, true),
    measurement!(ack_latency, true),
    measurement!(visible_latency, true),
    measurement!(import, true),
    measurement!(import_events, true),
    measurement!(dashboard_query, true),
    measurement!(hot_hour, true),
    measurement!(many_sites, true),
    measurement!(cold_site, true),
    measurement!(archive, true),
    measurement!(history, true),
    measurement!(repair, true),
    measurement!(ring_idle, true),
    measurement!(ring_stream, true),
    measurement!(ring_ack, true),
    measurement!(ring_kill, true),
    measurement!(ring_roll, true),
    measurement!(ring_move, true),
    measurement!(ring_replace, true),
    measurement!(ring_scale, true),
    measurement!(beacons_steady, false),
    measurement!(accounts, false),
    measurement!(million_sites, false),
    measurement!(waiting_sites, false),
    measurement!(peers, false),
    measurement!(mirror, false),
    measurement!(ring_power, false),
    measurement!(ring_upgrade, false),
    measurement!(nats_stream, false),
    measurement!(nats_kill, false),
    measurement!(nats_power, false),
    measurement!(views, false),
    measurement!(large_site, false),
    measurement!(shop, false),
    measurement!(sql, false),
    measurement!(analyses, false),
];
