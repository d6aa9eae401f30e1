//! Translates filter patterns from RE2, the syntax that Plausible documents, to the syntax of the `regex` crate.

use std::sync::LazyLock;

use regex::Regex;

use crate::{matching::Case, unicode::folded};

/// Matches a prefix that has the same meaning in both syntaxes: a counted repetition, or an escape sequence with its
/// argument.
static UNCHANGED: LazyLock<Regex> = LazyLock::new(|| {
    let repetition = r"\{ *[0-9]+ *(?:, *[0-9]* *)?\}";
    let escape = r"\\[pPxuU]\{[^{}]*\}|\\b\{(?:start|end)(?:-half)?\}|\\(?s:.)";
    Regex::new(&format!("^(?:{repetition}|{escape})")).expect("the regex is valid")
});

/// Converts a pattern in RE2's syntax to the syntax of the `regex` crate.
#[must_use]
pub fn regex_from_re2(pattern: &str) -> String {
    translate(pattern, Case::Sensitive)
}

/// Translates a pattern. In RE2, a brace that does not start a repetition is literal, and so is the text between `\Q`
/// and `\E`.
///
/// The `regex` crate folds the case of single characters only. In a case-insensitive pattern, a letter such as `ß`
/// therefore gets its folded form as an alternative.
pub(crate) fn translate(pattern: &str, case: Case) -> String {
    let mut output = String::with_capacity(pattern.len());
    let mut class_depth = 0_usize;
    let mut rest = pattern;
    while let Some(character) = rest.chars().next() {
        let letter_case = match class_depth {
            0 => case,
            _ => Case::Sensitive,
        };
        if let Some(quoted) = rest.strip_prefix(r"\Q") {
            let (literal, after) = quoted.split_once(r"\E").unwrap_or((quoted, ""));
            for character in literal.chars() {
                push_literal(character, letter_case, &mut output);
            }
            rest = after;
            continue;
        }
        let unchanged = match character {
            '\\' | '{' => UNCHANGED.find(rest).map(|found| found.as_str()),
            '[' => {
                class_depth += 1;
                // A bracket at the start of a class does not close it.
                ["[^]", "[]", "["]
                    .into_iter()
                    .find(|start| rest.starts_with(start))
            }
            ']' => {
                class_depth = class_depth.saturating_sub(1);
                None
            }
            _ => None,
        };
        match unchanged {
            Some(text) => output.push_str(text),
            None if character == '{' || character.is_alphabetic() => {
                push_literal(character, letter_case, &mut output);
            }
            None => output.push(character),
        }
        let length = unchanged.map_or(character.len_utf8(), str::len);
        rest = rest.get(length..).unwrap_or_default();
    }
    output
}

fn push_literal(character: char, case: Case, output: &mut String) {
    let text = character.to_string();
    let alternative = (case == Case::Insensitive).then(|| folded(&text));
    match alternative.filter(|alternative| *alternative != text.to_lowercase()) {
        Some(alternative) => output.push_str(&format!("(?:{text}|{alternative})")),
        None => output.push_str(&regex::escape(&text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literal_braces_and_quoted_text_are_escaped() {
        for (pattern, expected) in [
            ("/users/{id}/edit", r"/users/\{id}/edit"),
            ("a{,2}b{", r"a\{,2}b\{"),
            (r"^\Q/a.b(1)\E+$", r"^/a\.b\(1\)+$"),
            (r"\Qa\d", r"a\\d"),
        ] {
            assert_eq!(translate(pattern, Case::Sensitive), expected);
        }
    }

    #[test]
    fn other_syntax_is_unchanged() {
        for pattern in [
            r"^\d{4}-\d{1,2}x{3,}$",
            r"\p{Greek}\x{e9}\{\\Q",
            r"(?P<name>[]a-z])\b{end}",
            r"[ßİ]",
        ] {
            assert_eq!(translate(pattern, Case::Insensitive), pattern);
        }
    }
}
