//! The prefixes that containers and system logs add to a server's line.

use ringtail_proto::UnixMillis;

use crate::{text::split_word, time::parse_time};

/// Parses the time in the first one or two words of a prefix.
pub(crate) fn parse_prefix_time(before: &[u8]) -> Option<UnixMillis> {
    let (first, rest) = split_word(before)?;
    let (second, _) = split_word(rest).unwrap_or_default();
    parse_time(first).or_else(|| parse_time(&[first, b" ", second].concat()))
}

/// Strips the prefix of a container or system log: `<134>1 time host nginx 812 - - `, `Mar 10 10:00:00 host nginx[812]:
/// `, or only a time.
pub(crate) fn strip_log_prefix(line: &[u8]) -> Option<&[u8]> {
    const WORDS_MAX: usize = 8;
    let stripped = strip_container_prefix(line);
    if stripped.len() < line.len() {
        return Some(stripped);
    }
    let (first, mut rest) = split_word(line)?;
    if first.starts_with(b"<") && first.ends_with(b">1") {
        for _ in 0..6 {
            (_, rest) = split_word(rest)?;
        }
        return Some(rest.trim_ascii_start());
    }
    let mut remaining = line;
    for _ in 0..WORDS_MAX {
        let Some((word, after)) = split_word(remaining) else {
            break;
        };
        if word.ends_with(b":") {
            return Some(after.trim_ascii_start());
        }
        remaining = after;
    }
    let is_one_word_prefix = parse_time(first).is_some() || first.ends_with(b"]");
    is_one_word_prefix.then(|| rest.trim_ascii_start())
}

/// Strips a container prefix such as `web-1  | ` or `2026-03-10T10:00:00Z stdout F `.
pub(crate) fn strip_container_prefix(line: &[u8]) -> &[u8] {
    let stripped = || {
        let (_, rest) = split_word(line)?;
        let (second, rest) = split_word(rest)?;
        match second {
            b"|" => Some(rest.trim_ascii_start()),
            b"stdout" | b"stderr" => Some(split_word(rest)?.1.trim_ascii_start()),
            _ => None,
        }
    };
    stripped().unwrap_or(line)
}
