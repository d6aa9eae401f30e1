//! Integration tests with real nodes, alone and in rings.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stderr)]

mod accounts;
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
mod import_resume;
mod imports;
mod ingest;
mod logs;
mod memory;
mod names;
mod numbers;
mod oracle;
mod probes;
mod read_path;
mod records;
mod recover;
mod reference;
mod released;
mod reprocess;
mod ring;
mod ring_bad_input;
mod ring_lost;
mod ring_membership_guard;
mod ring_outage;
mod ring_rejections;
mod ring_removal;
mod ring_replicas;
mod ring_stop;
mod ring_zones;
mod session;
mod shared_links;
mod sign_in;
mod site_settings;
mod slow_clients;
mod sql;
mod startup;
mod subscribe;
mod tenants;
mod tls;
mod traces;
mod visits;
mod web_files;

use ringtail_e2e as support;
