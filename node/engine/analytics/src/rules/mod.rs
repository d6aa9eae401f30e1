//! The rules of a generation, which rewrite stored events and settings before they are applied to a site's state.
//!
//! A [`RuleSet`] is plain data and is replicated through a partition's log. [`CompiledRules`] is its compiled form. The
//! result depends only on the rule set and never on a clock, a list built into the binary or a Unicode table (patterns
//! are ASCII-only). Every replica and every later version therefore rewrites the same events in the same way.

mod bots;
mod channels;
mod codec;
mod compiled;
mod error;
mod exclusion_rows;
mod first_copies;
mod generation_state;
mod pages;
mod pattern;
mod position_cache;
mod rewriter;
mod rewritten_events;
mod rule_set;
mod subjects;
mod template;

pub use compiled::CompiledRules;
pub use error::RuleSetError;
pub use exclusion_rows::{ExclusionKey, stored_visitors_of};
pub use first_copies::FirstCopies;
pub use generation_state::GenerationState;
pub use pattern::Pattern;
pub use rewritten_events::RewrittenEvents;
pub use rule_set::{
    BotRules, ChannelRule, DefaultAction, Exclusion, ExclusionSubject, GoalRule, PageRewrite,
    RuleSet, SettingsRules, ZoneRule,
};
pub use subjects::ExclusionFilter;
