//! The CLI's output: tables for people and JSON for programs. Names and pages come from untrusted beacons, so control
//! characters are escaped before they reach a terminal.

use std::{
    borrow::Cow,
    io::{self, Write as _},
};

use serde::Serialize;
use serde_json::Value;

use crate::{client::Reply, exit::ExitError};

/// The output format of a command.
#[derive(Clone, Copy)]
pub struct Output {
    /// True if `--json` was given.
    pub is_json: bool,
}

impl Output {
    /// Prints a response: as JSON, or as the text that `render` returns.
    pub(super) fn show<T>(
        self,
        reply: &Reply<T>,
        render: impl FnOnce(&T) -> String,
    ) -> Result<(), ExitError> {
        self.print(&reply.json, |_| render(&reply.body))
    }

    /// Prints a document as JSON, or as the text that `render` produces.
    pub fn print(
        self,
        document: &Value,
        render: impl FnOnce(&Value) -> String,
    ) -> Result<(), ExitError> {
        let text = if self.is_json {
            escape_json(&document.to_string()).into_owned()
        } else {
            escape_lines(&render(document)).into_owned()
        };
        let mut stdout = io::stdout().lock();
        writeln!(stdout, "{}", text.trim_end())
            .and_then(|()| stdout.flush())
            .map_err(|error| ExitError::failure(format!("stdout: {error}")))
    }
}

/// Prints an error as one line on stderr. An error without a message was already reported on stdout.
pub fn print_error(error: &ExitError) {
    if error.message.is_empty() {
        return;
    }
    // If stderr is closed, there is nowhere to report the error.
    let _ = writeln!(
        io::stderr(),
        "ringtail: {}",
        escape_lines(&error.to_string())
    );
}

/// Prints a note on stderr.
pub fn print_note(text: &str) {
    // Failing to print a note is not an error.
    let _ = writeln!(io::stderr(), "{}", escape_lines(text));
}

/// Returns true for characters that a terminal interprets instead of showing: control characters and text direction
/// marks.
fn is_terminal_control(character: char) -> bool {
    character.is_control()
        || matches!(character, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn replace_chars(
    text: &str,
    is_replaced: impl Fn(char) -> bool,
    escape: impl Fn(char) -> String,
) -> Cow<'_, str> {
    if !text.contains(&is_replaced) {
        return Cow::Borrowed(text);
    }
    let mut result = String::with_capacity(text.len() + 16);
    for character in text.chars() {
        if is_replaced(character) {
            result.push_str(&escape(character))
        } else {
            result.push(character)
        }
    }
    result.into()
}

/// Escapes all control characters, for example as `\u{1b}`, so that the text stays on one line.
pub(super) fn escape_line(text: &str) -> Cow<'_, str> {
    replace_chars(text, is_terminal_control, |character| {
        character.escape_default().to_string()
    })
}

/// Escapes control characters except line breaks and tabs.
fn escape_lines(text: &str) -> Cow<'_, str> {
    let is_replaced =
        |character| is_terminal_control(character) && !matches!(character, '\n' | '\t');
    replace_chars(text, is_replaced, |character| {
        character.escape_default().to_string()
    })
}

/// Escapes the control characters that JSON allows unescaped. They occur only in strings, so the value is unchanged.
pub(super) fn escape_json(json: &str) -> Cow<'_, str> {
    let is_replaced = |character: char| {
        is_terminal_control(character) && (character == '\u{7f}' || !character.is_ascii())
    };
    replace_chars(json, is_replaced, |character| {
        format!("\\u{:04x}", u32::from(character))
    })
}

/// Escapes control characters in CSV and preserves its CRLF line endings.
pub(super) fn escape_csv(table: &str) -> Cow<'_, str> {
    let lines: Vec<Cow<'_, str>> = table.split("\r\n").map(escape_lines).collect();
    lines.join("\r\n").into()
}

/// Formats a table with aligned columns.
pub(super) fn table(header: &[&str], rows: &[Vec<String>]) -> String {
    // A line break within a cell would start a new row.
    let escape = |cell: &str| escape_line(cell).into_owned();
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| row.iter().map(|cell| escape(cell)).collect())
        .collect();
    let mut widths: Vec<usize> = header
        .iter()
        .map(|cell| escape(cell).chars().count())
        .collect();
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(cell.chars().count());
        }
    }
    let head = header.iter().map(|cell| escape(cell)).collect();
    let mut text = String::new();
    for row in std::iter::once(&head).chain(&rows) {
        let line: Vec<String> = row
            .iter()
            .zip(&widths)
            .map(|(cell, width)| format!("{cell:<width$}"))
            .collect();
        text.push_str(line.join("  ").trim_end());
        text.push('\n');
    }
    text
}

/// Returns a field as text, or a dash if it is missing.
pub fn field(value: &Value, name: &str) -> String {
    text_of(value.get(name).unwrap_or(&Value::Null))
}

/// Formats a value as text: lists separated by commas, nested lists as JSON, and a dash for null or an empty list.
pub(super) fn text_of(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(items) if items.is_empty() => "-".to_owned(),
        Value::Array(items) if items.iter().any(Value::is_array) => value.to_string(),
        Value::Array(items) => items.iter().map(text_of).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

/// Formats a field of a response as [`text_of`] formats its JSON.
pub(super) fn cell(value: &impl Serialize) -> String {
    text_of(&serde_json::to_value(value).unwrap_or_default())
}

/// Formats each argument with [`cell`].
macro_rules! cells {
    ($($value:expr),+ $(,)?) => {
        vec![$($crate::output::cell(&$value)),+]
    };
}

/// Formats a table with a row for each item and a column for each listed field. A column is named after its field.
macro_rules! field_table {
    ($items:expr; $($($field:ident).+),+) => {{
        let header = [$({ let [.., name] = [$(stringify!($field)),+]; name }),+];
        let rows = $items.iter().map(|item| $crate::output::cells![$(item.$($field).+),+]);
        $crate::output::table(&header, &rows.collect::<Vec<_>>())
    }};
}

pub(super) use {cells, field_table};

/// Returns a row with the name and value of each field of a JSON object, including fields of newer servers.
pub(super) fn field_rows(object: &Value) -> Vec<Vec<String>> {
    let fields = object.as_object().into_iter().flatten();
    fields
        .map(|(name, value)| vec![name.clone(), text_of(value)])
        .collect()
}

/// Formats the documents in a list field as a table.
pub(super) fn listing(document: &Value, list: &str, columns: &[&str]) -> String {
    let rows: Vec<Vec<String>> = document
        .get(list)
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .map(|item| columns.iter().map(|column| field(item, column)).collect())
        .collect();
    table(columns, &rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped() {
        let check = |text: &str, expected: &str| {
            let table = table(&["name"], &[vec![text.to_owned()]]);
            assert_eq!(table, format!("name\n{expected}\n"), "{text:?}");
        };
        check("\x1b[2J\x1b[31mred", r"\u{1b}[2J\u{1b}[31mred");
        check(
            "\u{9b}2Jtwo\nlines\tand\rmore\x07\x7f",
            r"\u{9b}2Jtwo\nlines\tand\rmore\u{7}\u{7f}",
        );
        check("exe.\u{202e}gpj", r"exe.\u{202e}gpj");
        check("Grüße, 世界 🎉", "Grüße, 世界 🎉");
        assert_eq!(escape_lines("two\nlines\x1bc"), "two\nlines\\u{1b}c");
        assert_eq!(escape_csv("a,b\r\n\x1bc\rd\r\n"), "a,b\r\n\\u{1b}c\\rd\r\n");
    }

    #[test]
    fn escaping_does_not_change_the_json_value() {
        let document = serde_json::json!({"name": "\u{9b}2J\x1b[2J\u{202e}\x7f 世界"});
        let printed = escape_json(&document.to_string()).into_owned();
        assert!(
            printed
                .chars()
                .all(|character| !is_terminal_control(character)),
            "{printed:?}"
        );
        let read: Value = serde_json::from_str(&printed).expect("it is JSON");
        assert_eq!(read, document);
    }

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let document = serde_json::json!({"sites": [
            {"domain": "example.com", "paused": false},
            {"domain": "a.io", "paused": null},
        ]});
        assert_eq!(
            listing(&document, "sites", &["domain", "paused"]),
            "domain       paused\nexample.com  false\na.io         -\n"
        );
    }
}
