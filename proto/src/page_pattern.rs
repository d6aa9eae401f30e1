//! Patterns of pages, in which `*` matches any text without `/` and `**` matches any text.

use std::borrow::Cow;

/// Returns whether a page matches a pattern. A trailing slash in the path of either is ignored.
#[must_use]
pub fn matches_page(pattern: &str, page: &str) -> bool {
    if matches_page_exactly(pattern, page) {
        return true;
    }
    let (short_pattern, short_page) = (
        without_trailing_slash(pattern),
        without_trailing_slash(page),
    );
    let is_shorter = short_pattern.len() < pattern.len() || short_page.len() < page.len();
    is_shorter && !short_page.ends_with('/') && matches_page_exactly(&short_pattern, &short_page)
}

/// Returns whether a page matches a pattern, including any trailing slash.
#[must_use]
pub fn matches_page_exactly(pattern: &str, page: &str) -> bool {
    matches(pattern.as_bytes(), page.as_bytes())
}

/// Removes the slash at the end of a path other than `/`, and keeps the query.
fn without_trailing_slash(page: &str) -> Cow<'_, str> {
    let (path, query) = page.split_at(page.find('?').unwrap_or(page.len()));
    match path.strip_suffix('/') {
        None | Some("") => Cow::Borrowed(page),
        Some(path) if query.is_empty() => Cow::Borrowed(path),
        Some(path) => Cow::Owned(format!("{path}{query}")),
    }
}

/// Matches a glob pattern with two backtracking points: the latest `**` and the latest `*` after it. The time is
/// bounded by the product of the lengths and is never exponential.
fn matches(pattern: &[u8], path: &[u8]) -> bool {
    let (mut pattern_pos, mut path_pos) = (0, 0);
    let mut any_run: Option<(usize, usize)> = None;
    let mut segment_run: Option<(usize, usize)> = None;
    loop {
        let rest = pattern.get(pattern_pos..).unwrap_or_default();
        if rest.starts_with(b"**") {
            pattern_pos += 2;
            any_run = Some((pattern_pos, path_pos));
            segment_run = None;
            continue;
        }
        if rest.first() == Some(&b'*') {
            pattern_pos += 1;
            segment_run = Some((pattern_pos, path_pos));
            continue;
        }
        match (rest.first(), path.get(path_pos)) {
            (None, None) => return true,
            (Some(expected), Some(found)) if expected == found => {
                pattern_pos += 1;
                path_pos += 1;
                continue;
            }
            _ => {}
        }
        if let Some((after, tried)) = segment_run
            && path.get(tried).is_some_and(|byte| *byte != b'/')
        {
            segment_run = Some((after, tried + 1));
            (pattern_pos, path_pos) = (after, tried + 1);
            continue;
        }
        match any_run {
            Some((after, tried)) if tried < path.len() => {
                any_run = Some((after, tried + 1));
                segment_run = None;
                (pattern_pos, path_pos) = (after, tried + 1);
            }
            _ => return false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_slash_neither_hides_nor_invents_a_match() {
        for (pattern, page, expected) in [
            ("/orders/*", "/orders/17/", true),
            ("/done/", "/done", true),
            ("/done", "/done/", true),
            ("/done?plan=*", "/done/?plan=pro", true),
            ("/orders/*", "/orders", false),
            ("/orders/*", "/orders/17/items/", false),
            ("/*/", "/", false),
            ("/", "/done/", false),
        ] {
            assert_eq!(
                matches_page(pattern, page),
                expected,
                "{pattern} against {page}"
            );
        }
        assert!(!matches_page_exactly("/done", "/done/"));
    }
}
