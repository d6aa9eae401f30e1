//! Normalization of page names to one form that is readable in any script.

use std::{borrow::Cow, fmt::Write};

/// Normalizes a page (path, fragment and retained query) to the form in which it is stored, displayed and compared.
///
/// Percent escapes are decoded, and a `+` in the query becomes a space. Delimiters, pattern wildcards, invisible
/// characters and invalid UTF-8 stay escaped, in upper case, because decoding them would change the meaning. A lone `%`
/// becomes `%25`, and trailing spaces are removed. The function is idempotent.
#[must_use]
pub fn page_name(page: &str) -> Cow<'_, str> {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && byte != b'%' && byte != b'+';
    if page.bytes().all(is_plain) {
        return Cow::Borrowed(page);
    }
    let mut name = String::with_capacity(page.len());
    let (path, query) = page.split_at(page.find('?').unwrap_or(page.len()));
    normalize(path, UrlPart::Path, &mut name);
    normalize(query, UrlPart::Query, &mut name);
    name.truncate(name.trim_end_matches(' ').len());
    Cow::Owned(name)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum UrlPart {
    /// Includes the fragment.
    Path,
    Query,
}

fn normalize(text: &str, part: UrlPart, name: &mut String) {
    let mut rest = text;
    while let Some((plain, after)) = rest.split_once('%') {
        normalize_unescaped(plain, part, name);
        let escaped = escaped_bytes(after);
        if escaped.is_empty() {
            name.push_str("%25");
        }
        for chunk in escaped.utf8_chunks() {
            for character in chunk.valid().chars() {
                if is_reserved(character, part) || is_invisible(character) {
                    escape(character.encode_utf8(&mut [0; 4]).as_bytes(), name)
                } else {
                    name.push(character)
                }
            }
            escape(chunk.invalid(), name);
        }
        // The `%` of the first escape has already been consumed.
        let taken = (3 * escaped.len()).saturating_sub(1);
        rest = after.get(taken..).unwrap_or_default();
    }
    normalize_unescaped(rest, part, name);
}

fn normalize_unescaped(text: &str, part: UrlPart, name: &mut String) {
    for character in text.chars() {
        match character {
            '+' if part == UrlPart::Query => name.push(' '),
            _ if is_invisible(character) => {
                escape(character.encode_utf8(&mut [0; 4]).as_bytes(), name)
            }
            _ => name.push(character),
        }
    }
}

/// Decodes a run of consecutive escapes. `text` starts after the first `%`.
fn escaped_bytes(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut rest = Some(text.as_bytes());
    while let Some([high, low, after @ ..]) = rest {
        let digit = |character: &u8| char::from(*character).to_digit(16);
        let (Some(high), Some(low)) = (digit(high), digit(low)) else {
            break;
        };
        bytes.push((high * 16 + low) as u8);
        rest = after.strip_prefix(b"%");
    }
    bytes
}

/// Returns true for characters that have a special meaning when unescaped.
const fn is_reserved(character: char, part: UrlPart) -> bool {
    match character {
        '/' | '\\' | '?' | '#' | '%' | '*' => true,
        '&' | '=' | '+' => matches!(part, UrlPart::Query),
        _ => false,
    }
}

/// Returns true for control characters, whitespace other than a space, and bidirectional or invisible formatting marks.
fn is_invisible(character: char) -> bool {
    character.is_control()
        || character.is_whitespace() && character != ' '
        || matches!(
            character,
            '\u{ad}'
                | '\u{61c}'
                | '\u{180e}'
                | '\u{200b}'
                | '\u{200e}'..='\u{200f}'
                | '\u{202a}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{feff}'
                | '\u{fff9}'..='\u{fffb}'
        )
}

fn escape(bytes: &[u8], name: &mut String) {
    for byte in bytes {
        // Writing to a string cannot fail.
        let _ = write!(name, "%{byte:02X}");
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn check(page: &str, expect: &str) {
        assert_eq!(page_name(page), expect, "{page}");
    }

    #[test]
    fn equivalent_spellings_normalize_to_one_name() {
        for spelling in ["/café", "/caf%C3%A9", "/caf%c3%a9", "/%63af%c3%A9"] {
            check(spelling, "/café");
        }
        check("/%7Ejoe", "/~joe");
        check("/%D0%BC%D0%B8%D1%80/%E8%A8%98%E4%BA%8B", "/мир/記事");
        check("/%F0%9F%A6%9D", "/🦝");
        check("/red%20shoes", "/red shoes");
        check("/a+b", "/a+b");
        check("/a%2Bb", "/a+b");
        check("/tom%26jerry%3D2", "/tom&jerry=2");
        check("/#/%C3%BCber", "/#/über");
        check("/a%20", "/a");
        check("/plain/page.html", "/plain/page.html");
        check("", "");
    }

    #[test]
    fn reserved_and_invisible_characters_stay_escaped() {
        check("/ac%2fdc", "/ac%2Fdc");
        check("/a%3fb%23c%5cd%2ae", "/a%3Fb%23c%5Cd%2Ae");
        check("/100%25", "/100%25");
        check("/%2541", "/%2541");
        check("/a%00b%0Ac%7f", "/a%00b%0Ac%7F");
        check("/%c2%a0%E3%80%80", "/%C2%A0%E3%80%80");
        check("/%E2%80%AEgnp.exe", "/%E2%80%AEgnp.exe");
        check("/\u{202e}gnp.exe", "/%E2%80%AEgnp.exe");
        // Persian and emoji need the joiner.
        check("/%D9%85%DB%8C%E2%80%8C%D8%AE", "/می\u{200c}خ");
    }

    #[test]
    fn query_delimiters_stay_escaped() {
        check("/s?q=red+shoes", "/s?q=red shoes");
        check("/s?q=red%20shoes", "/s?q=red shoes");
        check("/s?q=a%2bb%26c%3dd&page=2", "/s?q=a%2Bb%26c%3Dd&page=2");
        check("/s?q=caf%c3%a9", "/s?q=café");
    }

    #[test]
    fn malformed_and_non_utf8_escapes_stay_escaped() {
        check("/caf%e9", "/caf%E9");
        check("/caf%e9/%c3%a9", "/caf%E9/é");
        check("/%c3/%a9", "/%C3/%A9");
        check("/100%", "/100%25");
        check("/%zz%4", "/%25zz%254");
        check("/%ü%41", "/%25üA");
    }

    proptest! {
        #[test]
        fn normalization_is_idempotent(page in "/([a-z?+*#é\u{202e} ]|%[0-9A-Fa-f]{2}|%C3%A9|%){0,12}") {
            let name = page_name(&page).into_owned();
            prop_assert_eq!(page_name(&name), name.as_str());
        }
    }
}
