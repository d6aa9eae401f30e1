//! The replacement template of a page rewrite: literal text with references to capture groups.

use regex::bytes::{Captures, Regex};

use super::RuleSetError;

/// A parsed replacement. `$1`, `${1}`, `$name` and `${name}` refer to groups, and `$$` is a dollar sign.
#[derive(Clone, Debug)]
pub(super) struct Template(Vec<TemplateToken>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum TemplateToken {
    Text(String),
    Group(usize),
}

impl Template {
    /// Parses a replacement for an expression.
    ///
    /// # Errors
    ///
    /// Fails if it refers to a group that the expression does not have, which would otherwise silently expand to
    /// nothing.
    pub(super) fn parse(path: &str, text: &str, regex: &Regex) -> Result<Self, RuleSetError> {
        let mut tokens = Vec::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('$') {
            tokens.push(TemplateToken::Text(before.to_owned()));
            if let Some(after) = after.strip_prefix('$') {
                tokens.push(TemplateToken::Text("$".to_owned()));
                rest = after;
                continue;
            }
            let (name, after) = split_group_name(after);
            tokens.push(TemplateToken::Group(group_index(path, name, regex)?));
            rest = after;
        }
        tokens.push(TemplateToken::Text(rest.to_owned()));
        tokens.retain(|token| *token != TemplateToken::Text(String::new()));
        Ok(Self(tokens))
    }

    pub(super) fn expand(&self, found: &Captures<'_>, output: &mut Vec<u8>) {
        for token in &self.0 {
            match token {
                TemplateToken::Text(text) => output.extend_from_slice(text.as_bytes()),
                TemplateToken::Group(group) => {
                    let group = found.get(*group).map(|group| group.as_bytes());
                    output.extend_from_slice(group.unwrap_or_default());
                }
            }
        }
    }
}

/// Splits the text after a dollar sign into the group name and the rest.
fn split_group_name(text: &str) -> (&str, &str) {
    if let Some((name, after)) = text
        .strip_prefix('{')
        .and_then(|inner| inner.split_once('}'))
    {
        return (name, after);
    }
    let end = text
        .find(|character: char| !character.is_ascii_alphanumeric() && character != '_')
        .unwrap_or(text.len());
    text.split_at_checked(end).unwrap_or((text, ""))
}

fn group_index(path: &str, name: &str, regex: &Regex) -> Result<usize, RuleSetError> {
    let by_number = name
        .parse()
        .ok()
        .filter(|group| *group < regex.captures_len());
    let by_name = || regex.capture_names().position(|known| known == Some(name));
    by_number
        .or_else(by_name)
        .ok_or_else(|| RuleSetError::Pattern {
            path: path.to_owned(),
            message: format!(
                "the expression has no group {name:?}; write `${{1}}x` for group 1 before a letter, `$$` for a dollar sign"
            ),
        })
}
