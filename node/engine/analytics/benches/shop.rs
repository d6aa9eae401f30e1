//! Measures the cost of 30 days of a shop: the time to apply and checkpoint its events, the memory of its state and the
//! bytes stored.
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

use support::{event_count, shop::shop};

/// The allocator that a node uses, with allocation counting.
#[global_allocator]
static ALLOCATOR: Cap<MiMalloc> = Cap::new(MiMalloc, usize::MAX);

fn main() {
    let events = event_count(10_000_000);
    let shop = shop(events);
    let stored = shop.rows.values().map(Bytes::len).sum::<usize>() as f64 / events as f64;
    // Drop these first, because they share memory with the state at noon.
    drop((shop.state, shop.rows));
    // A view holds everything that reports read, but no event ids.
    let view = shop.at_noon.view();
    let (others, shown) = (freed_bytes(shop.at_noon), freed_bytes(view));
    println!(
        "{{\"events\":{events},\"us_per_event\":{:.2},\"state_bytes\":{},\"of_them_for_reports\":{shown},\"stored_bytes_per_event\":{stored:.1}}}",
        shop.spent.as_secs_f64() * 1e6 / events as f64,
        others + shown,
    );
}

/// Returns the memory freed by dropping a value.
fn freed_bytes<T>(value: T) -> usize {
    let before = ALLOCATOR.allocated();
    drop(value);
    before - ALLOCATOR.allocated()
}
