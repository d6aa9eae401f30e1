//! Runs DuckDB as an independent reference implementation.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use ringtail_testkit::{require, tools::PYTHON};
use serde_json::Value;

/// Runs a SQL file in a folder and then the given queries. Returns their rows, keyed by query name.
pub fn duckdb(folder: &Path, file: &Path, queries: &Value) -> Value {
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../storage/archive/tests/duckdb/query.py"
    );
    let environment = environment_folder();
    let mut child = Command::new(require(PYTHON))
        .arg(script)
        .arg(environment)
        .args([folder, file])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(queries.to_string().as_bytes()).unwrap();
    drop(stdin);
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success());
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Returns the Python environment that the archive's tests also use. Cargo sets `CARGO_TARGET_TMPDIR` only for test programs.
fn environment_folder() -> PathBuf {
    let profile = ringtail_harness::process::profile_folder().unwrap();
    profile.with_file_name("tmp").join("duckdb")
}
