//! What 30 days of a shop cost: time to apply and checkpoint its events, memory of its state, bytes in the store.
//!
//! Prints one line of JSON. `RINGTAIL_BENCH_EVENTS` sets the number of events (default 10,000,000).

#![allow(
    missing_docs,
    unreachable_pub,
    dead_code,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout
)]
#![allow(clippy::disallowed_methods)]

mod support;

use bytes::Bytes;
use cap::Cap;
use mimalloc::MiMalloc;

use support::{events_wanted, shop::shop};

/// That of a node, counted.
#[global_allocator]
static ALLOCATOR: Cap<MiMalloc> = Cap::new(MiMalloc, usize::MAX);

fn main() {
    let events = events_wanted(10_000_000);
    let shop = shop(events, |_| ());
    let stored = shop.rows.values().map(Bytes::len).sum::<usize>() as f64 / events as f64;
    // They share bytes with the state at noon.
    drop((shop.state, shop.rows));
    // A view has all that reports read, and no ids of events.
    let view = shop.at_noon.view();
    let (others, shown) = (bytes_of(shop.at_noon), bytes_of(view));
    println!(
        "{{\"events\":{events},\"us_per_event\":{:.2},\"state_bytes\":{},\"of_them_for_reports\":{shown},\"stored_bytes_per_event\":{stored:.1}}}",
        shop.spent.as_secs_f64() * 1e6 / events as f64,
        others + shown,
    );
}

/// The memory that becomes free without a value.
fn bytes_of<T>(value: T) -> usize {
    let before = ALLOCATOR.allocated();
    drop(value);
    before - ALLOCATOR.allocated()
}
