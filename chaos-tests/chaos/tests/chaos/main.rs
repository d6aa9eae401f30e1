//! Real nodes under faults. Each module is one kind of trouble.

#![allow(clippy::indexing_slicing, clippy::print_stderr, clippy::unwrap_used)]

mod access_log;
mod bad_input;
mod failed_start;
mod full_disk;
mod import_input;
mod injected_faults;
mod kill_restart;
mod log_damage;
