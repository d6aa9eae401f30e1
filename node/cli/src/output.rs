//! What the command line prints: tables for people, JSON for programs. Names and pages come from whoever sends a beacon:
//! no sign of theirs reaches a terminal as a command.

use std::{
    borrow::Cow,
    io::{self, Write as _},
};

use serde::Serialize;
use serde_json::Value;

use crate::{client::Reply, exit::ExitError};

/// How to print.
#[derive(Clone, Copy)]
pub struct Output {
    /// `--json`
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

    /// Prints a document: as JSON, or as the text that `render` makes of it.
    pub fn print(
        self,
        document: &Value,
        render: impl FnOnce(&Value) -> String,
    ) -> Result<(), ExitError> {
        let text = match self.is_json {
            true => harmless_json(&document.to_string()).into_owned(),
            false => harmless_lines(&render(document)).into_owned(),
        };
        let mut stdout = io::stdout().lock();
        writeln!(stdout, "{}", text.trim_end())
            .and_then(|()| stdout.flush())
            .map_err(|error| ExitError::failure(format!("stdout: {error}")))
    }
}

/// Prints an error, in one line, on stderr; one without words was told on stdout.
pub fn complain(error: &ExitError) {
    if error.message.is_empty() {
        return;
    }
    // Nothing is left to tell when stderr is gone.
    let _ = writeln!(
        io::stderr(),
        "ringtail: {}",
        harmless_lines(&error.to_string())
    );
}

/// Prints a remark on stderr.
pub fn remark(text: &str) {
    // A remark that nobody can read is no reason to fail.
    let _ = writeln!(io::stderr(), "{}", harmless_lines(text));
}

/// True for what a terminal obeys instead of showing it: control signs, and those that turn the direction of text.
fn steers(sign: char) -> bool {
    sign.is_control()
        || matches!(sign, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn replaced(
    text: &str,
    is_replaced: impl Fn(char) -> bool,
    shown: impl Fn(char) -> String,
) -> Cow<'_, str> {
    if !text.contains(&is_replaced) {
        return Cow::Borrowed(text);
    }
    let mut result = String::with_capacity(text.len() + 16);
    for sign in text.chars() {
        match is_replaced(sign) {
            true => result.push_str(&shown(sign)),
            false => result.push(sign),
        }
    }
    result.into()
}

/// Text of one line; a steering sign is shown as `\u{1b}`.
fn harmless(text: &str) -> Cow<'_, str> {
    replaced(text, steers, |sign| sign.escape_default().to_string())
}

/// Lines of ours with what they quote.
fn harmless_lines(text: &str) -> Cow<'_, str> {
    let is_replaced = |sign| steers(sign) && !matches!(sign, '\n' | '\t');
    replaced(text, is_replaced, |sign| sign.escape_default().to_string())
}

/// The same JSON: what JSON does not escape by itself stands in its texts alone.
pub(super) fn harmless_json(json: &str) -> Cow<'_, str> {
    let is_replaced = |sign: char| steers(sign) && (sign == '\u{7f}' || !sign.is_ascii());
    replaced(json, is_replaced, |sign| {
        format!("\\u{:04x}", u32::from(sign))
    })
}

/// The same table for spreadsheets, whose lines end as they did.
pub(super) fn harmless_csv(table: &str) -> Cow<'_, str> {
    let lines: Vec<Cow<'_, str>> = table.split("\r\n").map(harmless_lines).collect();
    lines.join("\r\n").into()
}

/// A table with aligned columns.
pub(super) fn table(header: &[&str], rows: &[Vec<String>]) -> String {
    // A line end within a cell would begin a row.
    let shown = |cell: &str| harmless(cell).into_owned();
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| row.iter().map(|cell| shown(cell)).collect())
        .collect();
    let mut widths: Vec<usize> = header
        .iter()
        .map(|cell| shown(cell).chars().count())
        .collect();
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(cell.chars().count());
        }
    }
    let head = header.iter().map(|cell| shown(cell)).collect();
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

/// Reads a field as text; a dash when it is not there.
pub fn field(value: &Value, name: &str) -> String {
    text_of(value.get(name).unwrap_or(&Value::Null))
}

/// Numbers and booleans as they are written, lists with commas between, lists of lists as JSON, and a dash for nothing.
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

/// A table of the documents in a list field.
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
    fn no_text_of_a_visitor_steers_a_terminal() {
        let check = |text: &str, expect: &str| {
            let table = table(&["name"], &[vec![text.to_owned()]]);
            assert_eq!(table, format!("name\n{expect}\n"), "{text:?}");
        };
        check("\x1b[2J\x1b[31mred", r"\u{1b}[2J\u{1b}[31mred");
        check(
            "\u{9b}2Jtwo\nlines\tand\rmore\x07\x7f",
            r"\u{9b}2Jtwo\nlines\tand\rmore\u{7}\u{7f}",
        );
        check("exe.\u{202e}gpj", r"exe.\u{202e}gpj");
        check("Grüße, 世界 🎉", "Grüße, 世界 🎉");
        assert_eq!(harmless_lines("two\nlines\x1bc"), "two\nlines\\u{1b}c");
        assert_eq!(
            harmless_csv("a,b\r\n\x1bc\rd\r\n"),
            "a,b\r\n\\u{1b}c\\rd\r\n"
        );
    }

    #[test]
    fn json_stays_the_same_json() {
        let document = serde_json::json!({"name": "\u{9b}2J\x1b[2J\u{202e}\x7f 世界"});
        let printed = harmless_json(&document.to_string()).into_owned();
        assert!(printed.chars().all(|sign| !steers(sign)), "{printed:?}");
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
