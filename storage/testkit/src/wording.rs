//! Snapshots of messages, so that a reworded message needs no edit to a test.

use std::{env, fs, path::Path};

/// Compares a message with the file `tests/wording/NAME.txt` of the crate under test. `RINGTAIL_UPDATE=1` rewrites the file.
///
/// Log lines are left out, and temporary folders and loopback ports are masked. Assert the values in a message, and its
/// error code, separately.
#[track_caller]
pub fn assert_wording(name: &str, message: impl AsRef<str>) {
    let folder = Path::new(&env::var_os("CARGO_MANIFEST_DIR").unwrap()).join("tests/wording");
    let (file, found) = (folder.join(format!("{name}.txt")), stable(message.as_ref()));
    assert_ne!(found, "", "the message {name} is empty");
    if env::var_os("RINGTAIL_UPDATE").is_some() {
        fs::create_dir_all(folder).unwrap();
        fs::write(&file, &found).unwrap();
    }
    let expected = fs::read_to_string(&file).unwrap_or_default();
    assert_eq!(
        found,
        expected,
        "{} differs; RINGTAIL_UPDATE=1 rewrites it",
        file.display()
    );
}

/// Removes the parts that differ between runs.
fn stable(message: &str) -> String {
    let is_log_line = |line: &str| {
        let level = line.split_whitespace().nth(1).unwrap_or_default();
        ["INFO", "WARN", "ERROR"].contains(&level)
    };
    let lines = message.trim().lines().filter(|line| !is_log_line(line));
    let text: String = lines.flat_map(|line| [line, "\n"]).collect();
    let folder = env::temp_dir().join(".tmp");
    let text = mask(
        &text,
        folder.to_str().unwrap(),
        char::is_alphanumeric,
        "FOLDER",
    );
    mask(&text, "127.0.0.1:", char::is_numeric, "127.0.0.1:PORT")
}

/// Replaces each `prefix`, with the run of variable characters after it.
fn mask(text: &str, prefix: &str, is_variable: fn(char) -> bool, replacement: &str) -> String {
    let mut parts = text.split(prefix);
    let first = parts.next().into_iter();
    let others = parts.map(|part| part.trim_start_matches(is_variable));
    first.chain(others).collect::<Vec<_>>().join(replacement)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_between_runs_is_removed() {
        let folder = env::temp_dir().join(".tmpA1b2C3");
        let message = format!(
            "2026-01-01T00:00:00Z  WARN slow\nerror: {}/log of node 2 at 127.0.0.1:40123 is damaged",
            folder.display()
        );
        assert_eq!(
            stable(&message),
            "error: FOLDER/log of node 2 at 127.0.0.1:PORT is damaged\n"
        );
    }
}
