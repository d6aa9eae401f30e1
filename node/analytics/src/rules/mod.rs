//! The rules of a generation, which rewrite stored events and settings before they are applied to a site's state.
//!
//! A [`RuleSet`] is plain data and is replicated through a partition's log. [`CompiledRules`] is its compiled form. The
//! result depends only on the rule set and never on a clock, a list built into the binary or a Unicode table (patterns
//! are ASCII-only). Every replica and every later version therefore rewrites the same events in the same way.

mod bots;
mod position_cache;
mod channels;
mod codec;
mod compiled;
mod error;
mod pages;
mod pattern;
mod rewriter;
mod rule_set;
mod rewritten_events;
mod generation_state;
mod subjects;
mod template;

pub use compiled::CompiledRules;
pub use error::RuleSetError;
pub use pattern::Pattern;
pub use rule_set::{
    BotRules, ChannelRule, GoalRule, PageRewrite, RuleSet, SettingsRules, ExclusionSubject, DefaultAction,
    Exclusion, ZoneRule,
};
pub use rewritten_events::RewrittenEvents;
pub use generation_state::GenerationState;
pub use subjects::ExclusionFilter;
