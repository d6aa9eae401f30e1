//! A rule file, read.
//!
//! The caller looks up time zones and goal ids once, so that the resulting [`RuleSet`] needs no further lookup.

mod document;
mod error;
mod string_list;

use ringtail_proto::stored::ZoneTransition;

use crate::{
    BotRules, ChannelRule, DefaultAction, GoalRule, GoalTrigger, PageRewrite, Pattern, RuleSet,
    SettingsRules, ZoneRule,
};
use document::{Channel, Document, Goal, Others, Page};
pub use error::RuleFileError;
use string_list::StringList;

/// A parsed rule file.
///
/// ```toml
/// [bots]                            # if absent, no verdict changes
/// are = ["acme-monitor", '/^curl\//']  # a substring of the user agent or a /regex/; ignores case
/// are_not = "KioskBrowser"          # takes precedence over `are`
/// others = "keep"                   # or "count": only the lists identify bots
///
/// [[channels]]                      # the first rule whose conditions all match applies
/// channel = "Newsletter"
/// source = ["spring-letter", "*.mailer.example"]  # the whole text with `*`, or a /regex/
/// medium = "email"                  # also referrer_host, campaign, was (the old channel); "" is none
///
/// [[pages]]                         # applied in order
/// replace = '/user/\d+'             # a case-sensitive regex; $1 and ${name} refer to its groups
/// with = "/user/:id"
///
/// [[pages]]
/// lower_case = true                 # or drop_trailing_slash, drop_query, decode, drop_prefix = "/app"
///
/// [settings]                        # absent settings are unchanged
/// visit_timeout_minutes = 45
/// keep_source = true                # late sales keep the source of the buyer's previous visit
/// timezone = "Europe/Berlin"
/// # Replaces all goals of the site.
/// goals = [{ name = "Sign up", event = "signup" }, { name = "Docs", page = "/docs/**" }]
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct RuleFile {
    rules: RuleSet,
    timezone: Option<String>,
    goals: Option<Vec<Goal>>,
}

impl RuleFile {
    /// The maximum size of a rule file in bytes.
    pub const BYTES_MAX: usize = RuleSet::ENCODED_BYTES_MAX;

    /// Parses a file and validates every rule except the time zone.
    ///
    /// # Errors
    ///
    /// Returns the first problem found, with its line or key and the expected input.
    pub fn parse(text: &str) -> Result<Self, RuleFileError> {
        if text.len() > Self::BYTES_MAX {
            return Err(RuleFileError::TooLarge {
                found: text.len(),
                max: Self::BYTES_MAX,
            });
        }
        let document: Document =
            toml::from_str(text).map_err(|error| syntax_error(text, &error))?;
        let channels = document.channels.into_iter();
        let pages = document.pages.into_iter().enumerate();
        let file = Self {
            rules: RuleSet {
                bots: document.bots.map(|bots| BotRules {
                    are: patterns(bots.are, Pattern::substring_or_regex),
                    are_not: patterns(bots.are_not, Pattern::substring_or_regex),
                    unlisted: match bots.others {
                        Others::Keep => DefaultAction::Keep,
                        Others::Count => DefaultAction::Count,
                    },
                }),
                channels: channels.map(channel_rule).collect(),
                pages: pages
                    .map(|(position, page)| page_rewrite(position, page))
                    .collect::<Result<_, _>>()?,
                settings: SettingsRules {
                    visit_timeout_minutes: document.settings.visit_timeout_minutes,
                    keeps_source: document.settings.keep_source,
                    ..SettingsRules::default()
                },
                ..RuleSet::default()
            },
            timezone: document.settings.timezone,
            goals: document.settings.goals,
        };
        let mut number = 0;
        let next_id = |_: &str| {
            number += 1;
            number
        };
        file.with_goals(next_id)?.check()?;
        if file.is_empty() {
            return Err(RuleFileError::Entry {
                path: "the rule file".to_owned(),
                message: "it changes nothing; add bots, channels, pages or settings".to_owned(),
            });
        }
        Ok(file)
    }

    /// Returns the name of the site's new time zone, as written in the file.
    #[must_use]
    pub fn timezone(&self) -> Option<&str> {
        self.timezone.as_deref()
    }

    /// Builds the rule set. `goal_id` returns the existing or new id for a goal name. `transitions` returns the offsets
    /// of a time zone, the first of which also applies to all earlier times.
    ///
    /// # Errors
    ///
    /// Fails if the time zone is unknown or the rule set exceeds a limit.
    pub fn rule_set<E: std::fmt::Display>(
        &self,
        goal_id: impl FnMut(&str) -> u64,
        transitions: impl FnOnce(&str) -> Result<Vec<ZoneTransition>, E>,
    ) -> Result<RuleSet, RuleFileError> {
        let mut rules = self.with_goals(goal_id)?;
        if let Some(name) = &self.timezone {
            let rows = transitions(name).map_err(|error| RuleFileError::Zone {
                message: error.to_string(),
            })?;
            rules.settings.zone = Some(ZoneRule {
                name: name.clone(),
                transitions: rows
                    .iter()
                    .map(|row| (row.from_ms, row.offset_seconds))
                    .collect(),
            });
        }
        rules.check()?;
        Ok(rules)
    }

    fn with_goals(&self, mut goal_id: impl FnMut(&str) -> u64) -> Result<RuleSet, RuleFileError> {
        let mut rules = self.rules.clone();
        let Some(goals) = &self.goals else {
            return Ok(rules);
        };
        let mut goal_rules: Vec<GoalRule> = Vec::with_capacity(goals.len());
        for (position, goal) in goals.iter().enumerate() {
            let path = format!("settings.goals[{position}]");
            if goal_rules.iter().any(|known| known.name == goal.name) {
                let message = format!("an earlier goal is also named {:?}", goal.name);
                return Err(RuleFileError::Entry { path, message });
            }
            goal_rules.push(GoalRule {
                id: goal_id(&goal.name),
                name: goal.name.clone(),
                condition: condition(path, goal)?,
            });
        }
        rules.settings.goals = Some(goal_rules);
        Ok(rules)
    }

    fn is_empty(&self) -> bool {
        self.rules == RuleSet::default() && self.timezone.is_none() && self.goals.is_none()
    }
}

fn patterns(texts: StringList, pattern: fn(&str) -> Pattern) -> Vec<Pattern> {
    texts.0.iter().map(|text| pattern(text)).collect()
}

fn channel_rule(channel: Channel) -> ChannelRule {
    let whole = |texts: StringList| patterns(texts, Pattern::whole_or_regex);
    ChannelRule {
        channel: channel.channel,
        source: whole(channel.source),
        medium: whole(channel.medium),
        referrer_host: whole(channel.referrer_host),
        campaign: whole(channel.campaign),
        was: whole(channel.was),
    }
}

fn page_rewrite(position: usize, page: Page) -> Result<PageRewrite, RuleFileError> {
    const ALLOWED: &str = "expected exactly one of `replace` (with `with`), `lower_case`, `drop_trailing_slash`, `drop_prefix`, \
         `drop_query`, `decode`";
    let invalid = |message: &str| RuleFileError::Entry {
        path: format!("pages[{position}]"),
        message: format!("{message}; {ALLOWED}"),
    };
    let switch = |on: Option<bool>, rewrite: PageRewrite| on.map(|on| (on, rewrite));
    let given = [
        page.replace.map(|pattern| {
            let with = page.with.clone().unwrap_or_default();
            (page.with.is_some(), PageRewrite::Replace { pattern, with })
        }),
        switch(page.lower_case, PageRewrite::LowerCase),
        switch(page.drop_trailing_slash, PageRewrite::DropTrailingSlash),
        page.drop_prefix
            .map(|prefix| (true, PageRewrite::DropPrefix(prefix))),
        switch(page.drop_query, PageRewrite::DropQuery),
        switch(page.decode, PageRewrite::Decode),
    ];
    let mut given = given.into_iter().flatten();
    let (is_complete, rewrite) = given.next().ok_or_else(|| invalid("the entry is empty"))?;
    if given.next().is_some() {
        return Err(invalid("the entry has more than one rewrite"));
    }
    match (is_complete, &rewrite) {
        (true, PageRewrite::Replace { .. }) => Ok(rewrite),
        (false, PageRewrite::Replace { .. }) => Err(invalid("`replace` needs `with`")),
        (false, _) => Err(invalid("a flag can only be true")),
        (true, _) if page.with.is_some() => Err(invalid("`with` needs `replace`")),
        (true, _) => Ok(rewrite),
    }
}

fn condition(path: String, goal: &Goal) -> Result<GoalTrigger, RuleFileError> {
    match (&goal.event, &goal.page) {
        (Some(event), None) => Ok(GoalTrigger::EventName(event.clone())),
        (None, Some(page)) => Ok(GoalTrigger::PagePattern(page.clone())),
        _ => Err(RuleFileError::Entry {
            path,
            message: "a goal needs exactly one of `event` and `page`".to_owned(),
        }),
    }
}

fn syntax_error(text: &str, error: &toml::de::Error) -> RuleFileError {
    let offset = error.span().map_or(0, |span| span.start);
    let before = text.get(..offset).unwrap_or_default();
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    RuleFileError::Syntax {
        line: before.matches('\n').count() + 1,
        column: before.get(line_start..).unwrap_or_default().chars().count() + 1,
        message: error.message().replace('\n', "; "),
    }
}
