//! Conversion goals and the matching of events against them.

use ringtail_proto::{UnixMillis, matches_page, matches_page_exactly, page_name, stored};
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
    /// An event with this name.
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

    /// Returns whether an event with this name, page and time meets the goal.
    pub(crate) fn is_met(
        &self,
        name: &str,
        page: &str,
        time: UnixMillis,
        rules: GoalRules,
    ) -> bool {
        if time < self.since {
            return false;
        }
        match &self.condition {
            GoalTrigger::EventName(_) => self.matches_name(name, rules),
            GoalTrigger::PagePattern(_) => name == "pageview" && self.matches_page(page, rules),
        }
    }

    /// Returns whether a value of imported totals, which is a page or an event name, meets the goal.
    #[must_use]
    pub fn matches_imported(&self, value: &str) -> bool {
        self.matches_name(value, GoalRules::Lenient) || self.matches_page(value, GoalRules::Lenient)
    }

    /// Returns whether an event with this name meets the goal. Always `false` for page goals.
    pub fn matches_name(&self, name: &str, rules: GoalRules) -> bool {
        match &self.condition {
            GoalTrigger::EventName(expected) if rules == GoalRules::Lenient => {
                expected.trim() == name.trim()
            }
            GoalTrigger::EventName(expected) => expected == name,
            GoalTrigger::PagePattern(_) => false,
        }
    }

    /// Returns whether a view of this page meets the goal. Always `false` for event goals.
    pub fn matches_page(&self, page: &str, rules: GoalRules) -> bool {
        let GoalTrigger::PagePattern(pattern) = &self.condition else {
            return false;
        };
        // Always try the pattern as written: only that form matches pages that were stored with escapes.
        let normalized_pattern = self.normalized_pattern.as_ref();
        let normalized_pattern = normalized_pattern.filter(|_| rules != GoalRules::Literal);
        let mut patterns = std::iter::once(pattern).chain(normalized_pattern);
        patterns.any(|pattern| match rules {
            GoalRules::Lenient => matches_page(pattern, page),
            GoalRules::Literal | GoalRules::Normalized => matches_page_exactly(pattern, page),
        })
    }
}

/// The rules for matching goals. Replicas of different versions must agree, so an event is applied under the rules that
/// all nodes supported when it arrived. Reports always use the newest rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GoalRules {
    /// Patterns match only as written.
    Literal,
    /// Patterns also match in the normalized spelling of pages (feature level 5).
    Normalized,
    /// Trailing slashes of pages and spaces around event names are also ignored (feature level 7).
    Lenient,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(pattern: &str, path: &str, expect: bool) {
        assert_eq!(
            matches_page_exactly(pattern, path),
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
                goal.is_met("pageview", page, UnixMillis(0), GoalRules::Lenient),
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
