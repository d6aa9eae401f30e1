//! Keeps retired terms out of identifiers, and vague words out of comments and messages.
//!
//! The lists are short on purpose. They catch a return of the old vocabulary and do not replace a review.

use super::{
    tokens::{TokenKind, tokens, type_definitions},
    tracked::SourceFile,
};

/// Words that no identifier may contain.
#[rustfmt::skip]
const RETIRED_WORDS: &[&str] = &[
    "archivist", "cleansed", "duties", "duty", "fates", "gatherings", "keeper", "mirrorer", "patience", "renewer", "seams",
    "setback", "tenure", "wish", "wishes",
];

/// Words that no type name may contain. Other identifiers may, because released fields and ordinary phrases use some of them.
#[rustfmt::skip]
const RETIRED_TYPE_WORDS: &[&str] = &[
    "allowances", "door", "elsewhere", "entrance", "floor", "forgetful", "ground", "hasty", "lonely", "memo", "outlook",
    "overlooked", "site_gauge", "site_past", "standing", "stranger", "unbuilt", "unclaimed", "verdict_book", "vitals",
];

/// Words that are too vague to be a type's whole name.
#[rustfmt::skip]
const RETIRED_TYPE_NAMES: &[&str] = &[
    "Around", "Ask", "At", "Charge", "Fed", "Known", "Lack", "Letter", "More", "Odd", "Pace", "Past", "Place", "Quiet",
    "Reading", "Rest", "Room", "Seen", "Stand", "Terms", "Ticket", "Told", "Turn", "Wanted", "Without", "Written",
];

/// Words that avoid naming their subject.
const VAGUE_WORDS: [&str; 4] = ["anew", "nobody", "somebody", "whoever"];

/// Other languages have no tokenizer here, so all their lines count as prose.
const OTHER_EXTENSIONS: [&str; 5] = [".ts", ".tsx", ".mjs", ".proto", ".py"];

/// Returns one message for each use of a listed word.
pub(crate) fn violations(sources: &[SourceFile]) -> Vec<String> {
    let mut messages = Vec::new();
    for SourceFile { path, text } in sources {
        let found = if path.ends_with(".rs") {
            check_rust(text)
        } else if OTHER_EXTENSIONS.iter().any(|end| path.ends_with(end)) {
            check_prose(text, 1)
        } else {
            continue;
        };
        messages.extend(
            found
                .into_iter()
                .map(|(line, message)| format!("{path}:{line}: {message}")),
        );
    }
    messages
}

fn check_rust(source: &str) -> Vec<(usize, String)> {
    let tokens = tokens(source);
    let retired = |name: &str| format!("`{name}` uses a retired term; choose the standard term");
    let mut found = Vec::new();
    for token in &tokens {
        match token.kind {
            TokenKind::Word if contains_any(token.text, RETIRED_WORDS) => {
                found.push((token.line, retired(token.text)))
            }
            TokenKind::Prose => found.extend(check_prose(token.text, token.line)),
            TokenKind::Word | TokenKind::Other => {}
        }
    }
    for (name, _) in type_definitions(&tokens) {
        if RETIRED_TYPE_NAMES.contains(&name.text) || contains_any(name.text, RETIRED_TYPE_WORDS) {
            found.push((name.line, retired(name.text)));
        }
    }
    found
}

/// Finds vague words that stand alone. A word that is a whole string, or part of an address or a path, is test data.
fn check_prose(text: &str, first_line: usize) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    for (line, number) in text.lines().zip(first_line..) {
        for word_with_punctuation in line
            .split_whitespace()
            .filter(|word_with_punctuation| word_with_punctuation.matches('"').count() < 2)
        {
            let word =
                word_with_punctuation.trim_matches(|letter| "\"'`*().,:;!?".contains(letter));
            let word = word.trim_end_matches("'s").to_lowercase();
            if VAGUE_WORDS.contains(&word.as_str()) {
                found.push((
                    number,
                    format!("rewrite the sentence without {word:?}, and name its subject"),
                ));
            }
        }
    }
    found
}

/// Returns true if an identifier, in any letter case convention, has one of these words as whole words.
fn contains_any(identifier: &str, words: &[&str]) -> bool {
    let (mut snake_case, mut previous) = ("_".to_owned(), '_');
    for letter in identifier.chars() {
        if letter.is_uppercase() && !previous.is_uppercase() {
            snake_case.push('_');
        }
        snake_case.push(letter.to_ascii_lowercase());
        previous = letter;
    }
    snake_case.push('_');
    // The first test avoids an allocation for nearly every identifier.
    words
        .iter()
        .any(|word| snake_case.contains(word) && snake_case.contains(&format!("_{word}_")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(path: &str, text: &str) -> usize {
        violations(&[SourceFile::new(path, text)]).len()
    }

    #[test]
    fn retired_terms_are_rejected_in_identifiers() {
        // The inputs are built from pairs, so that a text search for retired definitions does not match this file.
        for (keyword, name) in [
            ("struct", "GroupKeeper"),
            ("let", "site_wish"),
            ("const", "DUTY_MS"),
            ("enum", "FloorRow"),
            ("trait", "Room"),
            ("struct", "OldSitePast"),
        ] {
            let code = format!("{keyword} {name};");
            assert_eq!(count("a.rs", &code), 1, "{code}");
        }
        for code in [
            "struct MemoryLimit;",
            "struct Background;",
            "struct ChatRoom;",
            "x.floor()",
            "bookkeeper",
            "counter!(\"keeper_steps\")",
        ] {
            assert_eq!(count("a.rs", code), 0, "{code}");
        }
    }

    #[test]
    fn vague_words_are_rejected_in_comments_and_messages_but_not_in_test_data() {
        for word in VAGUE_WORDS {
            let capitals = word.to_uppercase();
            assert_eq!(
                count(
                    "a.rs",
                    &format!("/// Ask {capitals}.\nbail!(\"{word} leads\");")
                ),
                2
            );
            assert_eq!(count("a.ts", &format!("// It is {word}'s.")), 1);
            assert_eq!(
                count(
                    "a.rs",
                    &format!("[\"{word}\", \"to {word}@example.org\", \"GET /{word}\"]")
                ),
                0
            );
            assert_eq!(count("a.json", &format!("a {word} b")), 0);
        }
    }

    #[test]
    fn a_violation_names_its_file_and_line() {
        let found = violations(&[SourceFile::new("a.rs", "\n\nfn wish() {}")]);
        assert_eq!(
            found,
            ["a.rs:3: `wish` uses a retired term; choose the standard term"]
        );
    }
}
