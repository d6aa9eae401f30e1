//! Page rewrite rules.

use std::borrow::Cow;

use bytes::Bytes;
use regex::bytes::Regex;
use ringtail_proto::page_name;

use super::{
    PageRewrite, RuleSet, RuleSetError,
    error::{check_list_len, check_text_len},
    pattern::{RegexBudget, expression},
    template::Template,
};

/// The compiled page rewrites.
#[derive(Clone, Debug)]
pub(super) struct PageRewriter(Vec<Rewrite>);

#[derive(Clone, Debug)]
enum Rewrite {
    Replace(Regex, Template),
    LowerCase,
    DropTrailingSlash,
    DropPrefix(String),
    DropQuery,
    Decode,
}

impl PageRewriter {
    pub(super) fn compile(
        rules: &[PageRewrite],
        budget: RegexBudget,
    ) -> Result<Self, RuleSetError> {
        check_list_len("pages", rules.len(), RuleSet::PAGES_MAX)?;
        let compiled = rules.iter().enumerate().map(|(position, rule)| {
            let path = format!("pages[{position}]");
            Ok(match rule {
                PageRewrite::Replace { pattern, with } => {
                    compile_replace(&path, pattern, with, budget)?
                }
                PageRewrite::LowerCase => Rewrite::LowerCase,
                PageRewrite::DropTrailingSlash => Rewrite::DropTrailingSlash,
                PageRewrite::DropPrefix(prefix) => {
                    let path = format!("{path}.drop_prefix");
                    check_text_len(&path, prefix, RuleSet::PATTERN_BYTES_MAX)?;
                    let prefix = prefix.trim_end_matches('/');
                    check_text_len(&path, prefix, RuleSet::PATTERN_BYTES_MAX)?;
                    Rewrite::DropPrefix(prefix.to_owned())
                }
                PageRewrite::DropQuery => Rewrite::DropQuery,
                PageRewrite::Decode => Rewrite::Decode,
            })
        });
        compiled.collect::<Result<_, _>>().map(Self)
    }

    /// Applies the rewrites to a page. Returns `None` if the page is unchanged.
    pub(super) fn rewrite(&self, page: &[u8]) -> Option<Bytes> {
        // Decode invalid UTF-8 in the same way as the site's state does.
        let original = String::from_utf8_lossy(page);
        let mut text = Cow::Borrowed(original.as_ref());
        for rewrite in &self.0 {
            if let Some(changed) = rewrite.run(&text) {
                text = Cow::Owned(truncate_page(changed));
            }
        }
        if text.as_ref() == original.as_ref() {
            None
        } else {
            Some(Bytes::copy_from_slice(text.as_bytes()))
        }
    }
}

impl Rewrite {
    /// Applies this rewrite. Returns `None` if the page is unchanged.
    fn run(&self, page: &str) -> Option<String> {
        let (path, query) = page.split_at(page.find(['?', '#']).unwrap_or(page.len()));
        match self {
            Self::Replace(regex, template) => replace_all(regex, template, page),
            Self::LowerCase => page
                .bytes()
                .any(|byte| byte.is_ascii_uppercase())
                .then(|| page.to_ascii_lowercase()),
            Self::DropTrailingSlash => {
                let kept = path.trim_end_matches('/');
                let is_changed = kept.len() < path.len() && path != "/";
                is_changed.then(|| join_path_and_query(kept, query))
            }
            Self::DropPrefix(prefix) => {
                let rest = path.strip_prefix(prefix.as_str())?;
                (rest.is_empty() || rest.starts_with('/')).then(|| join_path_and_query(rest, query))
            }
            Self::Decode => match page_name(page) {
                Cow::Owned(name) => Some(name),
                Cow::Borrowed(_) => None,
            },
            Self::DropQuery => (!query.is_empty()).then(|| join_path_and_query(path, "")),
        }
    }
}

fn compile_replace(
    path: &str,
    pattern: &str,
    with: &str,
    budget: RegexBudget,
) -> Result<Rewrite, RuleSetError> {
    let regex = expression(&format!("{path}.replace"), pattern, budget)?;
    let path = format!("{path}.with");
    if !with.is_empty() {
        check_text_len(&path, with, RuleSet::REPLACEMENT_BYTES_MAX)?;
    }
    let template = Template::parse(&path, with, &regex)?;
    Ok(Rewrite::Replace(regex, template))
}

/// Replaces all matches. Stops at the length limit so that an expression cannot inflate a short input. Returns `None`
/// if nothing matches or the replacement would split a multi-byte character.
fn replace_all(regex: &Regex, template: &Template, page: &str) -> Option<String> {
    let bytes = page.as_bytes();
    let mut output = Vec::new();
    let mut copied = 0;
    let mut is_found = false;
    for found in regex.captures_iter(bytes) {
        is_found = true;
        let matched = found.get_match();
        output.extend_from_slice(bytes.get(copied..matched.start()).unwrap_or_default());
        template.expand(&found, &mut output);
        copied = matched.end();
        if output.len() > RuleSet::PAGE_BYTES_MAX {
            copied = bytes.len();
            break;
        }
    }
    if !is_found {
        return None;
    }
    output.extend_from_slice(bytes.get(copied..).unwrap_or_default());
    let text = String::from_utf8(output).ok()?;
    Some(if text.is_empty() {
        "/".to_owned()
    } else {
        text
    })
}

fn join_path_and_query(path: &str, query: &str) -> String {
    let path = if path.is_empty() { "/" } else { path };
    format!("{path}{query}")
}

fn truncate_page(mut page: String) -> String {
    page.truncate(page.floor_char_boundary(RuleSet::PAGE_BYTES_MAX));
    page
}
