//! Integration tests with real nodes, alone and in rings.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stderr)]

mod api;
mod api_contract;
mod archive;
mod backup;
mod cli_queries;
mod erase;
mod export;
mod failing_disk;
mod forecasts;
mod full_disks;
mod imports;
mod ingest;
mod logs;
mod names;
mod numbers;
mod oracle;
mod read_path;
mod records;
mod reference;
mod released;
mod reprocess;
mod ring;
mod ring_bad_input;
mod ring_lost;
mod ring_membership_guard;
mod ring_rejections;
mod ring_replicas;
mod ring_stop;
mod session;
mod shared_links;
mod sign_in;
mod site_settings;
mod sql;
mod startup;
mod subscribe;
mod tls;
mod visits;
mod web_files;

use ringtail_e2e as support;
