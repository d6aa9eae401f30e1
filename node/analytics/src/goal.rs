//! Conversion goals and the matching of events against them.

use ringtail_proto::{UnixMillis, page_name, stored};
use serde::{Deserialize, Serialize};

/// A goal of a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    /// The goal's id. Its decimal form is the value of the goal dimension.
    pub id: u64,
    /// The display name.
    pub name: String,
    /// Events before this time do not meet the goal.
    pub since: UnixMillis,
    condition: GoalTrigger,
    /// The page pattern in the normalized spelling of pages, if that differs from the original.
    normalized_pattern: Option<String>,
}

/// The condition under which an event meets a goal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GoalTrigger {
    /// An event with exactly this name.
    EventName(String),
    /// A page view whose path matches the pattern, as written or normalized. `*` matches any characters except `/`, and
    /// `**` matches any characters.
    PagePattern(String),
}

impl Goal {
    /// Converts the goal of a settings command. Returns `None` if it has no condition and so can never be met.
    pub(crate) fn from_command(goal: &stored::Goal) -> Option<Self> {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let condition = match goal.condition.as_ref()? {
            stored::goal::Condition::EventName(name) => GoalTrigger::EventName(text(name)),
            stored::goal::Condition::PagePattern(pattern) => {
                GoalTrigger::PagePattern(text(pattern))
            }
        };
        let since = UnixMillis(goal.since_ms);
        Some(Self::new(goal.id, text(&goal.name), since, condition))
    }

    /// Creates a goal.
    #[must_use]
    pub fn new(id: u64, name: String, since: UnixMillis, condition: GoalTrigger) -> Self {
        let normalized_pattern = match &condition {
            GoalTrigger::EventName(_) => None,
            GoalTrigger::PagePattern(pattern) => Some(page_name(pattern).into_owned())
                .filter(|normalized_pattern| normalized_pattern != pattern),
        };
        Self {
            id,
            name,
            since,
            condition,
            normalized_pattern,
        }
    }

    /// Returns the goal's condition.
    #[must_use]
    pub const fn condition(&self) -> &GoalTrigger {
        &self.condition
    }

    /// Returns whether an event with this name, page and time meets the goal. With `is_normalized`, the normalized
    /// pattern is tried too. Pass `false` while a node in the ring might not support normalization.
    #[must_use]
    pub fn is_met(&self, name: &str, page: &str, time: UnixMillis, is_normalized: bool) -> bool {
        if time < self.since {
            return false;
        }
        match &self.condition {
            GoalTrigger::EventName(expected) => expected == name,
            GoalTrigger::PagePattern(_) => {
                name == "pageview" && self.matches_page(page, is_normalized)
            }
        }
    }

    /// Returns whether a view of this page meets the goal. Always `false` for event goals.
    pub(crate) fn matches_page(&self, page: &str, is_normalized: bool) -> bool {
        let GoalTrigger::PagePattern(pattern) = &self.condition else {
            return false;
        };
        // Always try the pattern as written: only that form matches pages that were stored with escapes.
        let normalized_pattern = self.normalized_pattern.as_ref().filter(|_| is_normalized);
        let mut patterns = std::iter::once(pattern).chain(normalized_pattern);
        patterns.any(|pattern| matches(pattern.as_bytes(), page.as_bytes()))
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

    fn check(pattern: &str, path: &str, expect: bool) {
        assert_eq!(
            matches(pattern.as_bytes(), path.as_bytes()),
            expect,
            "{pattern} against {path}"
        );
    }

    #[test]
    fn single_star_matches_within_a_segment_and_double_star_across_segments() {
        check("/thanks", "/thanks", true);
        check("/thanks", "/thanks/", false);
        check("/blog/*", "/blog/a", true);
        check("/blog/*", "/blog/a/b", false);
        check("/blog/**", "/blog/a/b", true);
        check("/blog/**", "/blog", false);
        check("**/done", "/a/b/done", true);
        check("/*/x/*", "/a/x/b", true);
        check("/*/x/*", "/a/b/x/c", false);
        check("/**/x/*", "/a/b/x/c", true);
        check("/**/x/*", "/a/x/b/x/c", true);
        check("/**/x/*", "/a/x/b/x/c/d", false);
        check("*", "", true);
        check("**", "/any/thing", true);
        check("/a*c", "/abc", true);
        check("/a*c", "/ab/c", false);
    }

    #[test]
    fn pattern_matches_in_plain_and_percent_encoded_form() {
        let check = |pattern: &str, page: &str, expect: bool| {
            let condition = GoalTrigger::PagePattern(pattern.to_owned());
            let goal = Goal::new(1, "A page".to_owned(), UnixMillis(0), condition);
            assert_eq!(
                goal.is_met("pageview", page, UnixMillis(0), true),
                expect,
                "{pattern} against {page}"
            );
        };
        for pattern in ["/über-uns", "/%C3%BCber-uns", "/%c3%bcber-uns"] {
            check(pattern, "/über-uns", true);
            check(pattern, "/uber-uns", false);
        }
        check("/%C3%BCber-*", "/über-uns", true);
        check("/red%20shoes", "/red shoes", true);
        // Older versions stored the page with escapes.
        check("/%C3%BCber-uns", "/%C3%BCber-uns", true);
        check("/a%2Fb", "/a/b", false);
        check("/a%2Ab", "/axb", false);
    }

    #[test]
    fn many_stars_do_not_take_exponential_time() {
        let pattern = "*a**".repeat(30);
        check(&pattern, &"b".repeat(2_000), false);
    }
}
