//! Masking of values that look like email addresses or secrets, before anything is stored.

mod secrets;

use std::borrow::Cow;

use percent_encoding::percent_decode_str;

/// The replacement for an email address.
pub(crate) const EMAIL_MASK: &str = "[email]";
/// The replacement for a secret.
pub(crate) const TOKEN_MASK: &str = "[token]";

/// Path segments after which `name@host` is the public name of a federated community.
const COMMUNITY_SEGMENTS: [&str; 6] = [
    "c",
    "m",
    "community",
    "communities",
    "groups",
    "video-channels",
];
/// The names of path parameters that hold a session id, as in `/cart;jsessionid=…`.
const SESSION_PARAMETERS: [&str; 4] = ["jsessionid", "phpsessid", "sessionid", "sid"];

/// Masks the email addresses and secrets in a path segment, which may be percent-encoded. The rest of
/// the text is kept. `previous` is the preceding path segment, which serves as context.
pub(crate) fn mask_segment<'a>(segment: &'a str, previous: &str) -> Cow<'a, str> {
    if segment.len() < secrets::LENGTH_MIN && !may_hold_email(segment) && !segment.contains(';') {
        return Cow::Borrowed(segment);
    }
    let is_delimiter = |letter: char| matches!(letter, ';' | ',' | '=' | ':' | '&');
    let mut masked = String::with_capacity(segment.len());
    let mut is_session_id = false;
    for chunk in segment.split_inclusive(is_delimiter) {
        let part = chunk.strip_suffix(is_delimiter).unwrap_or(chunk);
        let delimiter = chunk.get(part.len()..).unwrap_or_default();
        if is_session_id && !part.is_empty() {
            masked.push_str(TOKEN_MASK);
        } else if is_private_address(part, previous) {
            masked.push_str(EMAIL_MASK);
        } else {
            secrets::push_masked(&mut masked, part, previous);
        }
        masked.push_str(delimiter);
        let mut names = SESSION_PARAMETERS.iter();
        is_session_id = delimiter == "=" && names.any(|name| name.eq_ignore_ascii_case(part));
    }
    if masked == segment {
        Cow::Borrowed(segment)
    } else {
        Cow::Owned(masked)
    }
}

/// Like [`mask_segment`], for the value of a query parameter. Its name never exempts the value from masking.
pub(crate) fn mask_value<'a>(value: &'a str, name: &str) -> Cow<'a, str> {
    mask_segment(
        value,
        if secrets::suggests_secret(name) {
            name
        } else {
            ""
        },
    )
}

/// Returns true for an email address, but not for a public handle such as `@jane@social.example`.
fn is_private_address(part: &str, previous: &str) -> bool {
    if !may_hold_email(part) || COMMUNITY_SEGMENTS.contains(&previous) {
        return false;
    }
    let decoded = percent_decode_str(part).decode_utf8_lossy();
    !decoded.starts_with(['@', '!']) && is_email_like(&decoded)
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
        && !is_version_or_scale(host)
        && top
            .chars()
            .take_while(|letter| letter.is_alphabetic())
            .count()
            >= 2
}

/// Returns true for the text after `@` in `widget@1.2.0-beta.min` or `logo@2x.png`.
fn is_version_or_scale(text: &str) -> bool {
    let text = text.strip_prefix('v').unwrap_or(text);
    let rest = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let is_image =
        |extension: &str| ["avif", "gif", "jpeg", "jpg", "png", "svg", "webp"].contains(&extension);
    rest.len() < text.len()
        && (matches!(rest.as_bytes(), [b'.', b'0'..=b'9', ..])
            || rest.strip_prefix("x.").is_some_and(is_image))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_address_or_secret_is_masked() {
        let check = |value: &str, expected: &str| assert_eq!(mask_segment(value, ""), expected);
        check("jane@example.com", "[email]");
        check("jane%40163.com", "[email]");
        check("jane@10x.com", "[email]");
        check("jane.doe+shop@mail.example.co.uk", "[email]");
        check("to=jane@example.com,list=7", "to=[email],list=7");
        check("d41d8cd98f00b204e9800998ecf8427e", "[token]");
        check(
            "Team-Notes-2026-d41d8cd98f00b204e9800998ecf8427e",
            "Team-Notes-2026-[token]",
        );
        check("d41d8cd98f00b204e9800998ecf8427e.html", "[token].html");
        check(
            "basket.do;JSESSIONID=A1B2.node3",
            "basket.do;JSESSIONID=[token]",
        );
        check(
            "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.dozjgNryP4J3jVmNHl0w5N",
            "[token]",
        );
        check("ya29A0ARrdaM8qZ1x2y3w4v5", "[token]");
        check("offer-x7Q_Kd93LmZq0Xw2Vb8Rt5Yn1P-9zT", "offer-[token]");
    }

    #[test]
    fn ordinary_names_are_not_masked() {
        for name in [
            "",
            "@jane",
            "@jane@social.example",
            "jane@home",
            "npm@11.2",
            "widget@1.2.0-beta.min",
            "logo@2x.png",
            "123e4567-e89b-12d3-a456-426614174000",
            "how-to-choose-a-bicycle-in-2026-and-keep-it",
            "12345678901234567890123456789012",
            "Donaudampfschifffahrtsgesellschaft",
            "X509CertificateValidationMode",
            "iPhone15ProMax256GBTitanium",
            "HTML5CanvasAPIReference",
            "BlackFriday2026SpecialOffers",
            "Formula1WeltmeisterschaftErgebnisse",
        ] {
            assert_eq!(mask_segment(name, ""), name);
        }
    }

    #[test]
    fn previous_segment_decides_doubtful_cases() {
        let hash = "2fd4e1c67a2d28fced849ee1bb76e7391b93eb12";
        assert_eq!(mask_segment(hash, "commit"), hash);
        assert_eq!(mask_value("chess@board.example", "c"), EMAIL_MASK);
        assert_eq!(mask_segment(hash, "download"), TOKEN_MASK);
        assert_eq!(
            mask_segment("chess@board.example", "c"),
            "chess@board.example"
        );
        assert_eq!(mask_segment("chess@board.example", "users"), EMAIL_MASK);
        assert_eq!(
            mask_segment("CorrectHorse7BatteryStaple", "reset-password"),
            TOKEN_MASK
        );
    }

    #[test]
    fn nearly_all_random_tokens_are_masked_without_context() {
        const ALPHABET: &[u8] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
        let token = |seed: u64| -> String {
            let hashes = (0..24_u8).map(|at| xxhash_rust::xxh3::xxh3_64_with_seed(&[at], seed));
            hashes
                .map(|hash| char::from(ALPHABET[(hash % 62) as usize]))
                .collect()
        };
        let masked = (0..10_000).filter(|seed| mask_segment(&token(*seed), "") == TOKEN_MASK);
        let masked = masked.count();
        assert!(masked >= 9_750, "{masked} of 10,000");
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
