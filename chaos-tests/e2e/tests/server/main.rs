//! Real nodes, alone and in rings.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stderr)]

mod api;
mod archive;
mod backup;
mod collecting;
mod erase;
mod export;
mod failing_disk;
#[cfg(feature = "forecast")]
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
#[path = "../../../../storage/archive/tests/archive/common/s3.rs"]
#[allow(dead_code, unreachable_pub)]
mod s3;
mod session;
mod shared_links;
mod sign_in;
#[path = "../../../../storage/checkpoint/tests/checkpoint/small_disk.rs"]
mod small_disk;
#[cfg(feature = "sql")]
mod sql;
mod starts;
mod subscribe;
mod support;
mod tls;
mod visits;
mod web_files;
#[path = "../../../../storage/archive/tests/archive/common/wire.rs"]
#[allow(dead_code, unreachable_pub)]
mod wire;
