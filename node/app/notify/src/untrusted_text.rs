//! Prepares text that a visitor or a remote server chose for use in a message.

/// The maximum length of untrusted text that is quoted in a message.
const QUOTED_BYTES_MAX: usize = 200;

/// Truncates untrusted text to one short line without control characters.
#[must_use]
pub fn sanitize(text: &str) -> String {
    let kept = text.get(..text.floor_char_boundary(QUOTED_BYTES_MAX));
    let ellipsis = if text.len() > QUOTED_BYTES_MAX {
        "…"
    } else {
        ""
    };
    one_line(kept.unwrap_or_default()) + ellipsis
}

/// Replaces control and text direction characters with spaces.
#[must_use]
pub fn one_line(text: &str) -> String {
    let is_control = |character: char| {
        character.is_control()
            || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    text.replace(is_control, " ")
}

/// Escapes text for HTML content and quoted attributes.
pub(crate) fn escape_html(text: &str) -> String {
    let text = one_line(text).replace('&', "&amp;").replace('"', "&quot;");
    text.replace('<', "&lt;").replace('>', "&gt;")
}

/// Encloses text that a visitor chose in quotation marks that it cannot contain. Webhooks rely on them to find that text.
#[must_use]
pub fn quoted(text: &str) -> String {
    format!("“{}”", text.replace(['“', '”'], "\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sanitized_text_is_one_short_line() {
        assert_eq!(sanitize("a\r\nb\u{202e}c"), "a  b c");
        assert_eq!(sanitize(&"€".repeat(99)), "€".repeat(66) + "…");
    }
}
