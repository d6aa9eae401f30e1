//! The forms in which filters compare text.

use std::borrow::Cow;

use unicase::UniCase;
use unicode_normalization::{UnicodeNormalization as _, is_nfc};

const COMBINING_DOT_ABOVE: char = '\u{307}';

/// Returns the text in Normalization Form C, in which equivalent spellings of an accented letter are equal.
pub(crate) fn composed(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || is_nfc(text) {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(text.nfc().collect())
    }
}

/// Returns the composed text after full case folding. The language of the text is unknown, so the Turkish `İ` and `ı`
/// both become `i`.
pub(crate) fn folded(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let decomposed: String = text.nfd().collect();
    let mut folded = String::with_capacity(decomposed.len());
    for character in UniCase::unicode(decomposed).to_folded_case().chars() {
        match character {
            'ı' => folded.push('i'),
            COMBINING_DOT_ABOVE if folded.ends_with('i') => {}
            other => folded.push(other),
        }
    }
    folded.nfc().collect()
}
