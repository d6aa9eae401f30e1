//! DuckDB, which knows nothing of us.

use std::{
    io::Write as _,
    path::Path,
    process::{Command, Stdio},
};

use serde_json::Value;

/// Runs a file of SQL in a folder; the rows of these queries by their names.
pub(crate) fn duckdb(folder: &Path, file: &Path, queries: &Value) -> Value {
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../storage/archive/tests/duckdb/query.py"
    );
    let environment = concat!(env!("CARGO_TARGET_TMPDIR"), "/duckdb");
    let mut child = Command::new("python3")
        .args([script, environment])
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
