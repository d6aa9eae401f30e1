//! Decides whether a last line without a line ending is complete or still being written.

use serde::{Deserialize as _, de::IgnoredAny};

/// Returns true if a line has the same shape as the previous one: the same number of quotes and words, and the same
/// kind of ending. A JSON object is complete if it can be parsed.
pub(super) fn is_complete_line(line: &[u8], earlier: &[u8]) -> bool {
    // In JSON, the first quote follows the opening brace, regardless of any container prefix.
    let before = memchr::memchr(b'"', line).and_then(|quote| line.get(..quote));
    let bracket = before.and_then(|before| before.trim_ascii_end().strip_suffix(b"{"));
    if let Some(object) = bracket.and_then(|before| line.get(before.len()..)) {
        // The closing bracket of an array may follow the object.
        let mut object = serde_json::Deserializer::from_slice(object);
        return IgnoredAny::deserialize(&mut object).is_ok();
    }
    let shape = LineShape::from_line(line);
    let earlier = earlier.strip_suffix(b"\n").unwrap_or(earlier);
    let before = earlier.rsplit(|byte| *byte == b'\n').next();
    match before.filter(|before| !before.is_empty() && !before.starts_with(b"#")) {
        Some(before) => shape == LineShape::from_line(before),
        None => shape.quotes.is_multiple_of(2),
    }
}

#[derive(PartialEq)]
struct LineShape {
    quotes: usize,
    /// Words outside of quotes.
    words: usize,
    ends_with_quote: bool,
}

impl LineShape {
    fn from_line(line: &[u8]) -> Self {
        let line = line.trim_ascii_end();
        let (mut quotes, mut words) = (0_usize, 0);
        let mut before = b' ';
        for byte in line {
            let is_quoted = !quotes.is_multiple_of(2);
            match byte {
                b'"' if before != b'\\' => quotes += 1,
                b' ' | b'\t' => {}
                _ if !is_quoted && matches!(before, b' ' | b'\t') => words += 1,
                _ => {}
            }
            before = *byte;
        }
        Self {
            quotes,
            words,
            ends_with_quote: line.ends_with(b"\""),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str =
        r#"192.0.2.1 - - [10/Mar/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 512 "-" "A \"b\" c""#;

    #[test]
    fn line_is_complete_if_it_has_the_shape_of_the_previous_one() {
        let before = format!("{}\n", LINE.replace("A \\\"b\\\" c", "Mozilla/5.0 (X11)"));
        for end in 0..LINE.len() {
            let part = LINE.get(..end).unwrap().as_bytes();
            assert!(
                !is_complete_line(part, before.as_bytes()),
                "{}",
                &LINE[..end]
            );
        }
        assert!(is_complete_line(LINE.as_bytes(), before.as_bytes()));
        assert!(is_complete_line(LINE.as_bytes(), b""));
        assert!(is_complete_line(
            b"2026-03-10 10:00:00 /a 200",
            b"#Fields: date time cs-uri-stem sc-status\n"
        ));
        assert!(!is_complete_line(
            b"2026-03-10 10:00",
            b"2026-03-10 10:00:00 /a 200\n"
        ));
    }

    #[test]
    fn json_object_is_complete_if_it_parses() {
        let before = b"{\"a\":1}\n";
        assert!(is_complete_line(b"{\"a\":1,\"b\":\"c\"}", before));
        assert!(is_complete_line(b"{  \"a\":1,\"b\":\"c\"} ]", before));
        assert!(!is_complete_line(b"{\"a\":1,\"b\":{}", before));
        assert!(!is_complete_line(b"{\"a\":1,\"b", before));
    }
}
