//! Masking of values that look like email addresses or secrets, before anything is stored.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// The replacement for an email address.
pub(crate) const EMAIL_MASK: &str = "[email]";
/// The replacement for a secret.
pub(crate) const TOKEN_MASK: &str = "[token]";

/// Returns the mask for a path segment or query value, which may be percent-encoded, or `None` if it needs no mask.
pub(crate) fn mask_for(value: &str) -> Option<&'static str> {
    if may_hold_email(value) && is_email_like(&percent_decode_str(value).decode_utf8_lossy()) {
        return Some(EMAIL_MASK);
    }
    is_token_like(value).then_some(TOKEN_MASK)
}

/// Masks email addresses in free text, word by word. Text without an address is not copied.
pub(crate) fn mask_emails(text: &str) -> Cow<'_, str> {
    if !may_hold_email(text) {
        return Cow::Borrowed(text);
    }
    let is_end = |letter: char| {
        letter.is_whitespace()
            || matches!(
                letter,
                ',' | ';' | '<' | '>' | '"' | '(' | ')' | '/' | '?' | '&' | '='
            )
    };
    let mut masked = String::with_capacity(text.len());
    for chunk in text.split_inclusive(is_end) {
        let word = chunk.strip_suffix(is_end).unwrap_or(chunk);
        if is_email_like(&percent_decode_str(word).decode_utf8_lossy()) {
            masked.push_str(EMAIL_MASK);
            masked.push_str(chunk.get(word.len()..).unwrap_or_default());
        } else {
            masked.push_str(chunk);
        }
    }
    Cow::Owned(masked)
}

fn may_hold_email(value: &str) -> bool {
    value.contains('@') || value.contains("%40")
}

/// Returns true for text followed by `@` and a host name with a dot.
fn is_email_like(value: &str) -> bool {
    let Some((local, host)) = value.rsplit_once('@') else {
        return false;
    };
    let Some((name, top)) = host.rsplit_once('.') else {
        return false;
    };
    !local.is_empty()
        && !name.is_empty()
        && top
            .chars()
            .take_while(|letter| letter.is_alphabetic())
            .count()
            >= 2
}

/// Returns true for signed tokens, long hexadecimal numbers and long machine-generated runs of mixed letters and
/// digits.
///
/// UUIDs are not masked, because they are common ids of products and orders, and a page report would be useless without
/// them.
fn is_token_like(value: &str) -> bool {
    if value.len() < 20 {
        return false;
    }
    if value.starts_with("eyJ") && value.len() >= 40 {
        return true;
    }
    value
        .split(|letter: char| !letter.is_ascii_alphanumeric())
        .any(|run| run.len() >= 20 && is_random_run(run.as_bytes()))
}

fn is_random_run(run: &[u8]) -> bool {
    let has = |predicate: fn(&u8) -> bool| run.iter().any(predicate);
    let (digit, lower, upper) = (
        has(u8::is_ascii_digit),
        has(u8::is_ascii_lowercase),
        has(u8::is_ascii_uppercase),
    );
    let is_hex =
        run.len() >= 32 && run.iter().all(u8::is_ascii_hexdigit) && digit && (lower || upper);
    is_hex || (digit && lower && upper)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn emails_and_secrets_are_masked_but_ordinary_names_are_not() {
        let check =
            |value: &str, expected: Option<&str>| assert_eq!(mask_for(value), expected, "{value}");
        check("jane@example.com", Some(EMAIL_MASK));
        check("jane%40example.com", Some(EMAIL_MASK));
        check("jane.doe+shop@mail.example.co.uk", Some(EMAIL_MASK));
        check("@jane", None);
        check("jane@home", None);
        check("npm@11.2", None);
        check("d41d8cd98f00b204e9800998ecf8427e", Some(TOKEN_MASK));
        check(
            "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.dozjgNryP4J3jVmNHl0w5N",
            Some(TOKEN_MASK),
        );
        check("ya29A0ARrdaM8qZ1x2y3w4v5", Some(TOKEN_MASK));
        check("123e4567-e89b-12d3-a456-426614174000", None);
        check("how-to-choose-a-bicycle-in-2026-and-keep-it", None);
        check("12345678901234567890123456789012", None);
        check("Donaudampfschifffahrtsgesellschaft", None);
        check("", None);
    }

    #[test]
    fn emails_within_text_are_masked_in_place() {
        let check = |text: &str, expected: &str| assert_eq!(mask_emails(text), expected);
        check("plain text", "plain text");
        check("from jane@example.com, today", "from [email], today");
        check("<jane@example.com>", "<[email]>");
        check(
            "https://example.com/u/jane%40example.com?x=1",
            "https://example.com/u/[email]?x=1",
        );
        check("@", "@");
    }
}
