//! Keeps checked-in generated files current. Only tests use this module.

use std::{env, fs, path::Path};

/// Compares a checked-in file with its generated content, or rewrites the file if `RINGTAIL_UPDATE=1` is set.
///
/// `path` is relative to the root of the repository.
///
/// # Panics
/// Panics if the file is out of date or cannot be written.
pub fn assert_current(path: &str, content: &str) {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| ".".into());
    let mut folders = Path::new(&package).ancestors();
    let root = folders.find(|folder| folder.join("Cargo.lock").exists());
    let file = root.expect("tests run inside the repository").join(path);
    if fs::read_to_string(&file).is_ok_and(|current| current == content) {
        return;
    }
    assert!(
        env::var_os("RINGTAIL_UPDATE").is_some_and(|value| value == "1"),
        "{path} is out of date; rewrite it with `RINGTAIL_UPDATE=1 cargo xtask verify`"
    );
    if let Err(error) = fs::write(&file, content) {
        panic!("cannot write {path}: {error}");
    }
}

/// Formats text as one cell of a Markdown table.
#[must_use]
pub fn table_cell(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    words.join(" ").replace('|', "\\|")
}
