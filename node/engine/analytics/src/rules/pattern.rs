//! Text patterns used by rules.

use regex::bytes::{Regex, RegexBuilder, RegexSet, RegexSetBuilder};
use serde::{Deserialize, Serialize};

use super::{RuleSetError, error::check_text_len};

/// The maximum length of a pattern or an expression.
pub(super) const PATTERN_BYTES_MAX: usize = 1_000;

/// A text pattern. All variants ignore ASCII case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pattern {
    /// Matches if the text contains this string.
    Contains(String),
    /// Matches the whole text, where `*` matches any sequence of characters. The empty pattern matches only empty text.
    Whole(String),
    /// Matches if the regular expression is found in the text. Matching is ASCII-only: `\w`, `\d`, `\b` and `.` operate
    /// on bytes.
    Regex(String),
}

/// The memory limit for compiled expressions.
///
/// A rule set is accepted under the strict budget and applied under the lenient one, so accepted rules still apply if a
/// later version of the regex library needs more memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RegexBudget {
    Strict,
    Lenient,
}

impl RegexBudget {
    /// The limit for a set of patterns that are matched together.
    const SET_BYTES_MAX: usize = 6 << 20;
    /// The limit for a single expression.
    const REGEX_BYTES_MAX: usize = 256 << 10;
    /// The size of the matching cache. Exceeding it only makes matching slower.
    const CACHE_BYTES_MAX: usize = 512 << 10;

    const fn scale(self, bytes_max: usize) -> usize {
        match self {
            Self::Strict => bytes_max,
            Self::Lenient => 4 * bytes_max,
        }
    }
}

impl Pattern {
    /// Parses rule file syntax: `/…/` is a regular expression, and anything else is a substring.
    #[must_use]
    pub fn substring_or_regex(text: &str) -> Self {
        Self::regex_between_slashes(text).unwrap_or_else(|| Self::Contains(text.to_owned()))
    }

    /// Parses rule file syntax: `/…/` is a regular expression, and anything else matches the whole text with `*` as a
    /// wildcard.
    #[must_use]
    pub fn whole_or_regex(text: &str) -> Self {
        Self::regex_between_slashes(text).unwrap_or_else(|| Self::Whole(text.to_owned()))
    }

    fn regex_between_slashes(text: &str) -> Option<Self> {
        let inner = text.strip_prefix('/')?.strip_suffix('/')?;
        (!inner.is_empty()).then(|| Self::Regex(inner.to_owned()))
    }

    /// Checks the pattern's limits and converts it to a regular expression.
    fn expression(&self, path: &str) -> Result<String, RuleSetError> {
        match self {
            Self::Whole(text) if text.is_empty() => Ok("^$".to_owned()),
            Self::Contains(text) => {
                check_text_len(path, text, PATTERN_BYTES_MAX)?;
                Ok(regex::escape(text))
            }
            Self::Whole(text) => {
                check_text_len(path, text, PATTERN_BYTES_MAX)?;
                let literals: Vec<String> = text.split('*').map(regex::escape).collect();
                Ok(format!("^(?s:{})$", literals.join(".*")))
            }
            Self::Regex(text) => {
                check_expression(path, text)?;
                Ok(text.clone())
            }
        }
    }
}

/// Compiles patterns into one case-insensitive set.
pub(super) fn pattern_set<'a>(
    named: impl Iterator<Item = (String, &'a Pattern)>,
    budget: RegexBudget,
) -> Result<RegexSet, RuleSetError> {
    let mut expressions = Vec::new();
    for (path, pattern) in named {
        let expression = pattern.expression(&path)?;
        // Compiled alone first, so that an error names the pattern.
        if matches!(pattern, Pattern::Regex(_)) && budget == RegexBudget::Strict {
            compile(&path, &expression, true, budget)?;
        }
        expressions.push((path, expression));
    }
    let path = expressions.first().map_or("", |(path, _)| path.as_str());
    RegexSetBuilder::new(expressions.iter().map(|(_, expression)| expression))
        .unicode(false)
        .case_insensitive(true)
        .size_limit(budget.scale(RegexBudget::SET_BYTES_MAX))
        .dfa_size_limit(RegexBudget::CACHE_BYTES_MAX)
        .build()
        .map_err(|error| RuleSetError::Pattern {
            path: format!("{path} and the following patterns"),
            message: one_line(&error),
        })
}

/// Validates and compiles a single case-sensitive expression.
pub(super) fn expression(
    path: &str,
    text: &str,
    budget: RegexBudget,
) -> Result<Regex, RuleSetError> {
    check_expression(path, text)?;
    compile(path, text, false, budget)
}

fn compile(
    path: &str,
    text: &str,
    ignores_case: bool,
    budget: RegexBudget,
) -> Result<Regex, RuleSetError> {
    RegexBuilder::new(text)
        .unicode(false)
        .case_insensitive(ignores_case)
        .size_limit(budget.scale(RegexBudget::REGEX_BYTES_MAX))
        .dfa_size_limit(RegexBudget::CACHE_BYTES_MAX)
        .build()
        .map_err(|error| RuleSetError::Pattern {
            path: path.to_owned(),
            message: one_line(&error),
        })
}

fn check_expression(path: &str, text: &str) -> Result<(), RuleSetError> {
    check_text_len(path, text, PATTERN_BYTES_MAX)?;
    if enables_unicode(text) {
        Err(RuleSetError::Pattern {
            path: path.to_owned(),
            message:
                "the flag `u` is not allowed, because Unicode tables can change between versions"
                    .to_owned(),
        })
    } else {
        Ok(())
    }
}

/// Returns whether a group such as `(?u)` or `(?iu-s:…)` enables the Unicode flag.
fn enables_unicode(text: &str) -> bool {
    text.split("(?").skip(1).any(|group| {
        let end = group.find([')', ':']);
        let flags = end.and_then(|end| group.get(..end)).unwrap_or_default();
        let switched_on = flags.split('-').next().unwrap_or_default();
        switched_on.contains('u') && flags.chars().all(|flag| "imsUuxR- \t\r\n".contains(flag))
    })
}

/// Returns the last line of a regex error, which states the problem. The lines before it display the expression.
fn one_line(error: &regex::Error) -> String {
    let text = error.to_string();
    let last = text.lines().next_back().unwrap_or_default();
    last.strip_prefix("error: ").unwrap_or(last).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_match(pattern: Pattern, text: &str) -> bool {
        let named = [("p".to_owned(), &pattern)];
        pattern_set(named.into_iter(), RegexBudget::Strict)
            .unwrap()
            .is_match(text.as_bytes())
    }

    #[test]
    fn all_pattern_kinds_ignore_case() {
        let substring = |text: &str| Pattern::substring_or_regex(text);
        let whole = |text: &str| Pattern::whole_or_regex(text);
        for (pattern, text, expect) in [
            (substring("Bot"), "my-robot/1.0", true),
            (substring("bot."), "robots", false),
            (substring("/^curl\\//"), "CURL/8.0", true),
            (substring("/^curl\\//"), "libcurl/8.0", false),
            (substring("/"), "a/b", true),
            (substring("//"), "a//b", true),
            (substring("ü"), "Grüße", true),
            (whole("google"), "Google", true),
            (whole("google"), "google.de", false),
            (whole("*.google.*"), "www.google.de", true),
            (whole("*"), "", true),
            (whole("a*c"), "a\nb\nc", true),
            (whole(""), "", true),
            (whole(""), "x", false),
            (whole("a.c"), "abc", false),
            (whole("/^(a|b)$/"), "B", true),
        ] {
            assert_eq!(
                is_match(pattern.clone(), text),
                expect,
                "{pattern:?} {text}"
            );
        }
    }

    #[test]
    fn patterns_that_need_unicode_tables_are_rejected() {
        for text in [r"\p{Greek}", "(?u)x", "(?iu:x)", "(?i)(?u-s:x)", "(?xu )a"] {
            let pattern = Pattern::Regex(text.to_owned());
            let named = [("p".to_owned(), &pattern)];
            let error = pattern_set(named.into_iter(), RegexBudget::Strict).unwrap_err();
            assert!(matches!(error, RuleSetError::Pattern { .. }), "{error}");
        }
        assert!(is_match(
            Pattern::Regex("(?<user>x)|(?-u:y)".to_owned()),
            "X"
        ));
        assert!(!is_match(Pattern::Regex(r"^\w$".to_owned()), "ü"));
    }

    #[test]
    fn oversized_expression_is_rejected_with_its_path() {
        let pattern = Pattern::Regex("((a{100}){100}){100}".to_owned());
        let named = [("bots.are[7]".to_owned(), &pattern)];
        let error = pattern_set(named.into_iter(), RegexBudget::Strict).unwrap_err();
        assert!(error.to_string().starts_with("bots.are[7]: "), "{error}");
    }
}
