//! Parsing of words, quotes and escapes.

use std::borrow::Cow;

use memchr::{memchr, memchr2};

/// Converts bytes to text, replacing invalid UTF-8.
pub(crate) fn text(bytes: &[u8]) -> Cow<'_, str> {
    // Validation alone is much faster than the lossy conversion.
    std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed)
}

/// Returns the next word and the rest. Words are separated by spaces and tabs.
pub(crate) fn split_word(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let bytes = bytes.trim_ascii_start();
    let end = memchr2(b' ', b'\t', bytes).unwrap_or(bytes.len());
    (end > 0).then(|| bytes.split_at(end))
}

/// Splits a request target into its path and its query. The query is empty if there is none.
pub(crate) fn split_target(target: &str) -> (&[u8], &[u8]) {
    let target = target.as_bytes();
    let (path, rest) = target.split_at(memchr2(b'?', b'#', target).unwrap_or(target.len()));
    (path, rest.strip_prefix(b"?").unwrap_or_default())
}

/// Replaces each run of spaces and tabs with one space. Returns `None` if that changes nothing.
pub(crate) fn collapse_spaces(line: &[u8]) -> Option<Vec<u8>> {
    let is_blank = |byte: u8| matches!(byte, b' ' | b'\t');
    let mut single = Vec::with_capacity(line.len());
    for byte in line {
        match is_blank(*byte) {
            false => single.push(*byte),
            true if single.last() != Some(&b' ') => single.push(b' '),
            true => {}
        }
    }
    (single != line).then_some(single)
}

/// Returns the content of the leading quoted string and the rest. A backslash escapes a quote.
pub(crate) fn split_quoted(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let inner = bytes.strip_prefix(b"\"")?;
    let mut from = 0;
    loop {
        let end = from + memchr(b'"', inner.get(from..)?)?;
        let before = inner.get(..end)?;
        let backslashes = before
            .iter()
            .rev()
            .take_while(|byte| **byte == b'\\')
            .count();
        if backslashes.is_multiple_of(2) {
            return Some((before, inner.get(end + 1..)?));
        }
        from = end + 1;
    }
}

/// Decodes the backslash escapes of Apache and nginx: quote, backslash, newline, tab, `\xhh` and `\uhhhh`.
pub(crate) fn unescaped(bytes: &[u8]) -> Cow<'_, str> {
    if memchr(b'\\', bytes).is_none() {
        return text(bytes);
    }
    let mut plain = Vec::with_capacity(bytes.len());
    let mut rest = bytes;
    while let Some((byte, after)) = rest.split_first() {
        rest = after;
        if *byte != b'\\' {
            plain.push(*byte);
            continue;
        }
        let (letter, length) = match after {
            [escaped_byte @ (b'"' | b'\\' | b'/'), ..] => (char::from(*escaped_byte), 1),
            [b'n', ..] => ('\n', 1),
            [b't', ..] => ('\t', 1),
            [b'r', ..] => ('\r', 1),
            [b'x', ..] => match hex(after.get(1..3)) {
                // This is one byte of UTF-8, not a character.
                Some(byte) => {
                    plain.push(byte as u8);
                    rest = after.get(3..).unwrap_or_default();
                    continue;
                }
                None => ('\\', 0),
            },
            [b'u', ..] => match hex(after.get(1..5)).and_then(char::from_u32) {
                Some(letter) => (letter, 5),
                None => ('\\', 0),
            },
            _ => ('\\', 0),
        };
        plain.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
        rest = after.get(length..).unwrap_or_default();
    }
    Cow::Owned(String::from_utf8_lossy(&plain).into_owned())
}

fn hex(digits: Option<&[u8]>) -> Option<u32> {
    let digits = digits?;
    digits.iter().try_fold(0, |number, digit| {
        Some(number << 4 | char::from(*digit).to_digit(16)?)
    })
}

/// Replaces the placeholder `-` with an empty string.
pub(crate) fn dash_to_empty(text: Cow<'_, str>) -> Cow<'_, str> {
    if text == "-" { Cow::Borrowed("") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escapes_are_decoded() {
        let check = |escaped: &str, expected: &str| {
            assert_eq!(unescaped(escaped.as_bytes()), expected, "{escaped}");
        };
        check("plain", "plain");
        check(r#"\"a\" \x41 \\"#, r#""a" A \"#);
        check(r"a\tb\nc", "a\tb\nc");
        check(r"/\xc3\xbc\xff", "/ü\u{fffd}");
        check(r"\u00fc\/", "ü/");
        check(r"\xzz \q \", r"\xzz \q \");
    }

    #[test]
    fn quoted_string_ends_at_the_first_unescaped_quote() {
        let check = |bytes: &str, expected: Option<(&str, &str)>| {
            let expected = expected.map(|(inner, rest)| (inner.as_bytes(), rest.as_bytes()));
            assert_eq!(split_quoted(bytes.as_bytes()), expected, "{bytes}");
        };
        check(r#""a" b"#, Some(("a", " b")));
        check(r#""" b"#, Some(("", " b")));
        check(r#""a\"b" c"#, Some((r#"a\"b"#, " c")));
        check(r#""a\\" c"#, Some((r"a\\", " c")));
        check(r#""a\" c"#, None);
        check("a", None);
    }
}
