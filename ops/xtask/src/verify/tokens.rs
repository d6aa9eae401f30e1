//! Splits Rust source into identifiers, comments and strings. Unlike a parser, it keeps ordinary comments.

/// The kind of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TokenKind {
    /// An identifier, a keyword or a number.
    Word,
    /// A comment or a string literal, with its delimiters.
    Prose,
    /// Punctuation or a character literal.
    Other,
}

/// A piece of source text other than white space.
#[derive(Debug)]
pub(super) struct Token<'a> {
    pub(super) kind: TokenKind,
    pub(super) text: &'a str,
    /// The line on which the token starts, counted from 1.
    pub(super) line: usize,
}

/// Returns the tokens of a file.
pub(super) fn tokens(source: &str) -> Vec<Token<'_>> {
    let (mut tokens, mut rest, mut line) = (Vec::new(), source, 1);
    while let Some(first) = rest.chars().next() {
        let (kind, length) = next_token(rest, first);
        let (text, after) = rest.split_at(length.unwrap_or(rest.len()));
        if !first.is_whitespace() {
            tokens.push(Token { kind, text, line });
        }
        line += text.matches('\n').count();
        rest = after;
    }
    tokens
}

/// Returns the name tokens of the structs, enums, traits and type aliases that the tokens define, and whether each is `pub`.
pub(super) fn type_definitions<'a>(
    tokens: &'a [Token<'a>],
) -> impl Iterator<Item = (&'a Token<'a>, bool)> {
    let mut previous = "";
    tokens
        .iter()
        .zip(tokens.iter().skip(1))
        .filter_map(move |(keyword, name)| {
            let is_public = std::mem::replace(&mut previous, keyword.text) == "pub";
            let is_definition = ["struct", "enum", "trait", "type"].contains(&keyword.text)
                && name.kind == TokenKind::Word;
            is_definition.then_some((name, is_public))
        })
}

/// Returns the kind and the length in bytes of the first token. The length is `None` if the token ends with the text.
fn next_token(text: &str, first: char) -> (TokenKind, Option<usize>) {
    let end_of = |start: usize, delimiter: &str| {
        Some(start + text.get(start..)?.find(delimiter)? + delimiter.len())
    };
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    if text.starts_with("//") {
        (TokenKind::Prose, text.find('\n'))
    } else if text.starts_with("/*") {
        (TokenKind::Prose, end_of(2, "*/"))
    } else if first == '"' {
        (TokenKind::Prose, string_length(text))
    } else if let Some((opening_length, closing)) = raw_string_delimiters(text) {
        (TokenKind::Prose, end_of(opening_length, &closing))
    } else if text.starts_with("'\\") {
        (TokenKind::Other, end_of(3, "'"))
    } else if first == '\'' && text.chars().nth(2) == Some('\'') {
        (TokenKind::Other, end_of(1, "'"))
    } else if is_word(first) {
        (TokenKind::Word, text.find(|letter| !is_word(letter)))
    } else {
        (TokenKind::Other, Some(first.len_utf8()))
    }
}

fn string_length(text: &str) -> Option<usize> {
    let mut bytes = text.bytes().enumerate().skip(1);
    loop {
        match bytes.next()? {
            (index, b'"') => return Some(index + 1),
            (_, b'\\') => bytes.next()?,
            _ => continue,
        };
    }
}

/// If the text starts with a raw string, returns the length of its opening delimiter, and its closing delimiter.
fn raw_string_delimiters(text: &str) -> Option<(usize, String)> {
    let after_prefix = text.strip_prefix('r').or_else(|| text.strip_prefix("br"))?;
    let content = after_prefix.trim_start_matches('#').strip_prefix('"')?;
    let hashes = "#".repeat(after_prefix.len() - content.len() - 1);
    Some((text.len() - content.len(), format!("\"{hashes}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_in_literals_and_comments_do_not_start_strings() {
        let source = r##"a '"' '\'' b /* " */ "x\"//" &'c é r#"y"z"# // it's
            d"##;
        let tokens = tokens(source);
        let of_kind = |kind| -> Vec<&str> {
            tokens
                .iter()
                .filter(|token| token.kind == kind)
                .map(|token| token.text)
                .collect()
        };
        assert_eq!(of_kind(TokenKind::Word), ["a", "b", "c", "é", "d"]);
        assert_eq!(
            of_kind(TokenKind::Prose),
            [r#"/* " */"#, r#""x\"//""#, r##"r#"y"z"#"##, "// it's"]
        );
        assert_eq!(tokens.last().unwrap().line, 2);
    }
}
