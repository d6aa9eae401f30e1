//! Measures applying events: the single-core throughput and memory usage for 1,000 Zipf-distributed sites, in batches
//! like those of the router.
//!
//! Prints one line of JSON. `RINGTAIL_BENCH_EVENTS` sets the number of events (default 1,000,000).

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

use std::{fs, time::Instant};

use bytes::Bytes;
use ringtail_analytics::SiteState;
use ringtail_proto::{
    LogIndex, SiteId, UnixMillis,
    stored::{PartitionEntry, partition_entry::Body},
};

use support::{NO_ROWS, SITES, entries, event_count};

fn main() {
    let entries = entries(event_count(1_000_000));
    let logged_bytes: usize = entries.iter().map(Bytes::len).sum();
    let mut states: Vec<SiteState> = (0..SITES)
        .map(|site| SiteState::new(SiteId(site as u64)))
        .collect();

    let decoding = Instant::now();
    let batches: Vec<PartitionEntry> = entries
        .iter()
        .map(|entry| PartitionEntry::from_log(entry.clone()).unwrap())
        .collect();
    let decode_us = decoding.elapsed().as_secs_f64() * 1e6;

    let resident_before = resident_bytes();
    let applying = Instant::now();
    let mut accepted = 0_usize;
    for (index, entry) in batches.iter().enumerate() {
        let Some(Body::Events(batch)) = &entry.body else {
            continue;
        };
        for slice in &batch.sites {
            let state = &mut states[slice.site as usize];
            let verdicts = state
                .apply_events(
                    LogIndex(index as u64 + 1),
                    UnixMillis(entry.stamp_ms),
                    batch,
                    slice,
                    &NO_ROWS,
                )
                .unwrap();
            accepted += verdicts.len();
        }
    }
    let apply_us = applying.elapsed().as_secs_f64() * 1e6;
    let state_bytes = resident_bytes().saturating_sub(resident_before);

    let writing = Instant::now();
    let written_bytes: usize = states
        .iter_mut()
        .flat_map(|state| state.checkpoint(&NO_ROWS).unwrap())
        .filter_map(|write| write.value.map(|value| value.len()))
        .sum();
    let checkpoint_us = writing.elapsed().as_secs_f64() * 1e6;

    println!(
        "{{\"apply_us_per_event\":{:.3},\"decode_us_per_event\":{:.3},\"checkpoint_us_per_event\":{:.3},\
         \"events\":{accepted},\"sites\":{SITES},\"logged_bytes_per_event\":{:.1},\"checkpoint_bytes_per_event\":{:.1},\
         \"memory_bytes_per_event\":{:.0}}}",
        apply_us / accepted as f64,
        decode_us / accepted as f64,
        checkpoint_us / accepted as f64,
        logged_bytes as f64 / accepted as f64,
        written_bytes as f64 / accepted as f64,
        state_bytes as f64 / accepted as f64,
    );
}

/// Returns the resident memory of this process, or 0 if the system does not report it.
fn resident_bytes() -> usize {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    kilobytes.unwrap_or(0) * 1_024
}
