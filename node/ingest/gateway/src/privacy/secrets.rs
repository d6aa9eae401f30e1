//! Distinguishes machine-generated secrets from names that people wrote.
//!
//! UUIDs are not secrets here, because they are common ids of products and orders, and a page report would be useless
//! without them.

use super::TOKEN_MASK;

/// The minimum length of a secret.
pub(super) const LENGTH_MIN: usize = 20;
/// The minimum length of a hexadecimal secret.
const HEX_LENGTH_MIN: usize = 32;
/// The minimum length of a JSON Web Token.
const JWT_LENGTH_MIN: usize = 40;
/// A name has at least this share of its characters in words. Random text has about 15 percent.
const WORD_PERCENT_MIN: usize = 60;
/// Path segments after which a hash is a public id.
const HASH_SEGMENTS: [&str; 9] = [
    "address", "blob", "block", "commit", "commits", "ipfs", "sha256", "tree", "tx",
];
/// Parts of path segments after which a secret is expected, even if it resembles words.
const SECRET_HINTS: [&str; 11] = [
    "activat",
    "auth",
    "confirm",
    "invit",
    "login",
    "magic",
    "password",
    "reset",
    "token",
    "unsubscribe",
    "verif",
];

/// Appends `text` to `output`, with each secret replaced. `previous` is the preceding path segment.
pub(super) fn push_masked(output: &mut String, text: &str, previous: &str) {
    if text.len() >= JWT_LENGTH_MIN && text.starts_with("eyJ") {
        return output.push_str(TOKEN_MASK);
    }
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric();
    let is_secret = |run: &str| is_secret_run(run.as_bytes(), previous);
    if HASH_SEGMENTS.contains(&previous) || !text.split(is_separator).any(is_secret) {
        return output.push_str(text);
    }
    // A Base64 secret contains `-` and `_`, so the runs beside a secret belong to it unless they are words or numbers.
    let mut is_in_secret = false;
    let mut separator = "";
    for chunk in text.split_inclusive(is_separator) {
        let run = chunk.strip_suffix(is_separator).unwrap_or(chunk);
        let is_masked = is_secret(run) || !is_word_or_number(run.as_bytes());
        if !(is_masked && is_in_secret) {
            output.push_str(separator);
            output.push_str(if is_masked { TOKEN_MASK } else { run });
        }
        is_in_secret = is_masked;
        separator = chunk.get(run.len()..).unwrap_or_default();
    }
    output.push_str(separator);
}

/// Returns true if a run of letters and digits is a long hexadecimal number, or mixes digits and both cases randomly.
fn is_secret_run(run: &[u8], previous: &str) -> bool {
    if run.len() < LENGTH_MIN || !run.iter().any(u8::is_ascii_digit) {
        return false;
    }
    let (has_lower, has_upper) = (
        run.iter().any(u8::is_ascii_lowercase),
        run.iter().any(u8::is_ascii_uppercase),
    );
    if run.len() >= HEX_LENGTH_MIN && run.iter().all(u8::is_ascii_hexdigit) {
        return has_lower || has_upper;
    }
    has_lower && has_upper && (!is_made_of_words(run) || suggests_secret(previous))
}

/// Returns true for a path segment or a parameter name that a secret usually follows.
pub(super) fn suggests_secret(name: &str) -> bool {
    SECRET_HINTS.iter().any(|hint| name.contains(hint))
}

/// Returns true for a run that is written like an ordinary part of a page's name, such as `notes`, `FAQ` or `2026`.
fn is_word_or_number(run: &[u8]) -> bool {
    let is_all = |predicate: fn(&u8) -> bool| run.iter().all(predicate);
    is_all(u8::is_ascii_digit)
        || is_all(u8::is_ascii_uppercase)
        || is_all(|letter| !letter.is_ascii_uppercase())
        || run.iter().skip(1).all(u8::is_ascii_lowercase)
        || is_made_of_words(run)
}

/// Returns true if most of a run consists of pronounceable words in camel case.
fn is_made_of_words(run: &[u8]) -> bool {
    let pieces =
        run.chunk_by(|letter, next| letter.is_ascii_alphabetic() && next.is_ascii_lowercase());
    let is_word = |piece: &&[u8]| {
        let vowels = piece
            .iter()
            .filter(|letter| b"aeiouy".contains(&letter.to_ascii_lowercase()));
        piece.len() >= 3 && vowels.count() * 5 >= piece.len()
    };
    let in_words: usize = pieces.filter(is_word).map(<[u8]>::len).sum();
    in_words * 100 >= run.len() * WORD_PERCENT_MIN
}
