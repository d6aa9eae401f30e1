//! Bot detection rules.

use regex::bytes::RegexSet;
use ringtail_proto::DropReason;

use super::{
    BotRules, DefaultAction, RuleSet, RuleSetError,
    error::check_list_len,
    pattern::{RegexBudget, pattern_set},
};

/// The compiled form of [`BotRules`].
#[derive(Clone, Debug)]
pub(super) struct BotMatcher {
    bot_patterns: RegexSet,
    human_patterns: RegexSet,
    default_action: DefaultAction,
}

/// The classification of a user agent by the pattern lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AgentClass {
    Bot,
    Human,
    Unmatched,
}

impl BotMatcher {
    pub(super) fn compile(rules: &BotRules, budget: RegexBudget) -> Result<Self, RuleSetError> {
        let set = |name: &'static str, patterns: &[_]| {
            check_list_len(name, patterns.len(), RuleSet::BOT_PATTERNS_MAX)?;
            let named = patterns.iter().enumerate();
            pattern_set(
                named.map(|(position, pattern)| (format!("{name}[{position}]"), pattern)),
                budget,
            )
        };
        Ok(Self {
            bot_patterns: set("bots.are", &rules.are)?,
            human_patterns: set("bots.are_not", &rules.are_not)?,
            default_action: rules.unlisted,
        })
    }

    pub(super) fn classify(&self, user_agent: &[u8]) -> AgentClass {
        if self.human_patterns.is_match(user_agent) {
            return AgentClass::Human;
        }
        if self.bot_patterns.is_match(user_agent) {
            AgentClass::Bot
        } else {
            AgentClass::Unmatched
        }
    }

    /// Returns the drop reason code for an event whose user agent has this class. 0 means accepted.
    pub(super) fn drop_code(&self, class: AgentClass, dropped: u32) -> u32 {
        let bot_code = u32::from(DropReason::Bot.code());
        if dropped != 0 && dropped != bot_code {
            return dropped;
        }
        match (class, self.default_action) {
            (AgentClass::Bot, _) => bot_code,
            (AgentClass::Human, _) | (AgentClass::Unmatched, DefaultAction::Count) => 0,
            (AgentClass::Unmatched, DefaultAction::Keep) => dropped,
        }
    }
}
