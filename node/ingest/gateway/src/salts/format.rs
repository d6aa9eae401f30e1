//! The salts file format: a first line with the version, then one secret per line.

use std::{fmt::Write, path::Path};

use super::{SaltsError, Secret, Secrets};

pub(super) const VERSION: u32 = 1;
const TITLE: &str = "ringtail salts";

pub(super) enum FormatError {
    Newer(u32),
    Line(usize),
}

impl FormatError {
    pub(super) fn at(self, path: &Path) -> SaltsError {
        let path = path.to_owned();
        match self {
            Self::Newer(found) => SaltsError::Newer { path, found },
            Self::Line(line) => SaltsError::Malformed { path, line },
        }
    }
}

pub(super) fn write(secrets: &Secrets) -> String {
    let invariant = "writing to a string cannot fail";
    let mut text = format!("{TITLE} {VERSION}\n");
    for (day, salt) in &secrets.days {
        writeln!(text, "day {day} {:032x}", u128::from_be_bytes(*salt)).expect(invariant);
    }
    for (import, key) in &secrets.imports {
        writeln!(text, "import {import} {:032x}", u128::from_be_bytes(*key)).expect(invariant);
    }
    text
}

pub(super) fn read(text: &str) -> Result<Secrets, FormatError> {
    let mut lines = text
        .lines()
        .enumerate()
        .map(|(position, line)| (position + 1, line));
    let title = lines.next().map(|(_, line)| line).unwrap_or_default();
    let version = title
        .strip_prefix(TITLE)
        .and_then(|rest| rest.trim().parse().ok());
    match version.ok_or(FormatError::Line(1))? {
        VERSION => {}
        found if found > VERSION => return Err(FormatError::Newer(found)),
        _ => return Err(FormatError::Line(1)),
    }
    let mut secrets = Secrets::default();
    for (number, line) in lines {
        read_line(line, &mut secrets).ok_or(FormatError::Line(number))?;
    }
    Ok(secrets)
}

fn read_line(line: &str, secrets: &mut Secrets) -> Option<()> {
    let mut words = line.split(' ');
    let (kind, name, secret) = (words.next()?, words.next()?, secret(words.next()?)?);
    match kind {
        "day" => secrets.days.push((name.parse().ok()?, secret)),
        "import" if !name.is_empty() => secrets.imports.push((name.to_owned(), secret)),
        _ => return None,
    }
    words.next().is_none().then_some(())
}

fn secret(hex: &str) -> Option<Secret> {
    let is_hex = hex.len() == 32 && hex.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_hex
        .then(|| u128::from_str_radix(hex, 16).ok())
        .flatten()
        .map(u128::to_be_bytes)
}
