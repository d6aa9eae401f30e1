//! Real nodes, alone and in rings.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stderr)]

mod api;
mod api_contract;
mod archive;
mod backup;
mod collecting;
mod erase;
mod export;
mod failing_disk;
mod forecasts;
mod full_disks;
mod imports;
mod logs;
mod names;
mod numbers;
mod oracle;
mod questions;
mod reading;
mod records;
mod reference;
mod released;
mod reprocess;
mod ring;
mod ring_copies;
mod ring_hostile;
mod ring_lost;
mod ring_refusals;
mod ring_standing;
mod ring_stop;
mod session;
mod shared_links;
mod sign_in;
mod sql;
mod starts;
mod subscribe;
mod tls;
mod visits;
mod web_files;

use ringtail_e2e as support;
