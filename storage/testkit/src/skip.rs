//! Reports a test that cannot run on this machine.
//!
//! The standard test harness cannot skip a test at run time, so `cargo xtask test` searches the output for a marker.

use std::{
    env,
    io::{self, Write as _},
    panic,
    path::PathBuf,
};

use crate::tools::{IN_PROCESS_ONLY, SKIPPED_MARKER, STOPPED_MARKER, Tool};

/// Marks the current test as skipped. The caller returns afterwards.
pub fn skip(reason: &str) {
    print_uncaptured(SKIPPED_MARKER, reason);
}

/// Returns the path of a tool, or stops the test if the tool is missing.
pub fn require(tool: Tool) -> PathBuf {
    require_processes();
    tool.find()
        .unwrap_or_else(|| stop(&format!("needs {}", tool.name)))
}

/// Stops the test if this run is limited to in-process tests.
pub fn require_processes() {
    if env::var_os(IN_PROCESS_ONLY).is_some() {
        stop("needs other processes");
    }
}

/// Stops the test from any depth. `cargo xtask test` reports it as skipped, and plain `cargo test` as failed.
pub fn stop(reason: &str) -> ! {
    print_uncaptured(STOPPED_MARKER, reason);
    // Unlike a panic, this spends no time on a backtrace.
    panic::resume_unwind(Box::new(reason.to_owned()))
}

/// `eprintln!` would be captured, and `cargo test` hides the captured output of a test that passes.
fn print_uncaptured(marker: &str, reason: &str) {
    let line = format!("{marker}{reason}\n");
    io::stderr().write_all(line.as_bytes()).unwrap();
}
