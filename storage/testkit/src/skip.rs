//! Reports a test that cannot run on this machine.

use std::io::{self, Write as _};

/// Marks the current test as skipped. The caller returns afterwards.
///
/// The standard test harness cannot skip a test at run time, so `cargo xtask test` searches the output for this line.
pub fn skip(reason: &str) {
    // `eprintln!` would be captured, and `cargo test` hides the captured output of a test that passes.
    let line = format!("TEST SKIPPED: {reason}\n");
    io::stderr().write_all(line.as_bytes()).unwrap();
}
