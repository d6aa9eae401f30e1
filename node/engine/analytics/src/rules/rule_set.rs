//! A rule set as plain data.

#[cfg(doc)]
use ringtail_proto::EventFlags;

use ringtail_proto::{UnixMillis, VisitorId, subject_hash};
use serde::{Deserialize, Serialize};

use super::{Pattern, pattern};
use crate::GoalTrigger;

/// The rules of one generation of a site. The empty set changes nothing.
///
/// Bot, channel and page rules are evaluated for each event separately. Settings apply to the whole generation. Events
/// of an excluded subject are removed before any other rule sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleSet {
    /// Bot, channel and page rules apply to events from this time on, or to all events if `None`.
    pub from: Option<UnixMillis>,
    /// The bot rules. `None` leaves every verdict unchanged.
    pub bots: Option<BotRules>,
    /// The first matching rule sets the channel. If none matches, the channel is unchanged.
    pub channels: Vec<ChannelRule>,
    /// The page rewrites, applied in order.
    pub pages: Vec<PageRewrite>,
    /// The settings overrides.
    pub settings: SettingsRules,
    /// The subjects whose events are excluded as if they had never been sent.
    pub exclusions: Vec<Exclusion>,
    /// Whether all events, however old, are counted as with [`EventFlags::EVENT_LISTS`]: individually, so that filters can
    /// see them. It is encoded in the version byte.
    #[serde(skip)]
    pub uses_event_lists: bool,
    /// Whether all events since level 7 are counted as with [`EventFlags::ORDER_RECORDS`]. It is encoded in the version byte.
    #[serde(skip)]
    pub uses_order_records: bool,
    /// Whether those events are also counted as with [`EventFlags::KEYED_ORDERS`]. It is encoded in the version byte.
    #[serde(skip)]
    pub uses_keyed_orders: bool,
    /// Whether all events are counted as with [`EventFlags::MANY_VALUES`]. It is encoded in the version byte.
    #[serde(skip)]
    pub keeps_many_values: bool,
}

/// Rules that detect bots by the raw user agent, of which at most 512 bytes are stored.
///
/// Only the drop reason `bot` is affected: an event dropped for another reason stays dropped. The patterns apply to all
/// accepted events, including those from servers and imports, which live collection does not check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BotRules {
    /// User agents that are bots.
    pub are: Vec<Pattern>,
    /// User agents that are not bots, even if a pattern in `are` matches.
    pub are_not: Vec<Pattern>,
    /// The action for user agents that match no pattern.
    pub unlisted: DefaultAction,
}

/// The action for user agents that match no pattern of the bot rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DefaultAction {
    /// Keep the classification from live collection.
    #[default]
    Keep,
    /// Count them as humans, so only the lists identify bots.
    Count,
}

/// A row of the channel table. All of its conditions must match. A condition matches if its list is empty or any of its
/// patterns matches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelRule {
    /// The channel's name.
    pub channel: String,
    /// The source as reports show it.
    pub source: Vec<Pattern>,
    /// `utm_medium`.
    pub medium: Vec<Pattern>,
    /// Host of the referring page, without `www.`.
    pub referrer_host: Vec<Pattern>,
    /// `utm_campaign`.
    pub campaign: Vec<Pattern>,
    /// The channel assigned by live collection.
    pub was: Vec<Pattern>,
}

/// A rewrite of an event's page, which is its path plus the retained query parameters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PageRewrite {
    /// Replaces every match of a case-sensitive expression. The replacement can refer to groups as `$1` or `${name}`.
    Replace {
        /// The expression.
        pattern: String,
        /// The replacement.
        with: String,
    },
    /// Converts ASCII letters to lowercase.
    LowerCase,
    /// `/a/?q=1` becomes `/a?q=1`; `/` stays.
    DropTrailingSlash,
    /// `/app/a` becomes `/a` for the prefix `/app`; `/apple` stays.
    DropPrefix(String),
    /// Removes everything after the path.
    DropQuery,
    /// Normalizes percent-encoding as rings do since level 5: `/caf%C3%A9` becomes `/café`.
    Decode,
}

/// Overrides for the initial settings and for every settings command up to a revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsRules {
    /// The last revision to override. Later commands were issued with these rules in effect and apply unchanged. The
    /// site's time zone still cannot change once it has events.
    pub revision_max: u64,
    /// The inactivity gap that ends a visit.
    pub visit_timeout_minutes: Option<u32>,
    /// All goals of the site. They apply to all events, however old.
    pub goals: Option<Vec<GoalRule>>,
    /// The site's time zone.
    pub zone: Option<ZoneRule>,
    /// Whether sales keep the source of the previous visit. It is encoded in the version byte.
    #[serde(skip)]
    pub keeps_source: Option<bool>,
    /// Whether `zone` also overrides the commands after `revision_max`. A site's first event normally fixes its zone,
    /// but that event may have expired. It is encoded in the version byte.
    #[serde(skip)]
    pub is_zone_fixed: bool,
}

impl Default for SettingsRules {
    fn default() -> Self {
        Self {
            revision_max: u64::MAX,
            visit_timeout_minutes: None,
            goals: None,
            zone: None,
            keeps_source: None,
            is_zone_fixed: false,
        }
    }
}

/// A goal defined by a rule set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GoalRule {
    /// The id by which reports refer to the goal.
    pub id: u64,
    /// The display name.
    pub name: String,
    /// The condition that meets the goal.
    pub condition: GoalTrigger,
}

/// A time zone with explicit offsets, so that rules need no time zone database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZoneRule {
    /// The IANA name.
    pub name: String,
    /// Ascending pairs of a Unix time in milliseconds and the UTC offset in seconds from then on. The first offset also
    /// applies to all earlier times.
    pub transitions: Vec<(i64, i32)>,
}

/// Excludes a subject's events up to a point in time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exclusion {
    /// The subject whose events are excluded.
    pub subject: ExclusionSubject,
    /// Events after this time are kept. `None` excludes all past and future events.
    pub until: Option<UnixMillis>,
}

/// A person or an import whose events are excluded. Only hashes are stored, so the rule does not retain the identifiers
/// that it removes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExclusionSubject {
    /// All events of a visitor, including those that carry the id as the previous day's visitor.
    Visitor(u64),
    /// All events with a given user id, plus the events of the given visitors that have no user id.
    User {
        /// Hash of the user id.
        id: [u8; 16],
        /// Hashes of the visitors.
        visitors: Vec<u64>,
    },
    /// All events of an import, whatever their time, by the hash of its source. It requires feature level 7.
    Import(u64),
    /// The events of a visitor that have no user id, from a time on. It requires feature level 9.
    SharedDevice {
        /// Hash of the visitor.
        visitor: u64,
        /// The time of the first excluded event.
        from: UnixMillis,
    },
}

impl ExclusionSubject {
    /// Creates the subject for a visitor.
    #[must_use]
    pub fn visitor(visitor: VisitorId) -> Self {
        Self::Visitor(subject_hash::visitor(visitor.0))
    }

    /// Creates the subject for a user and for the visitors whose events without a user id belong to the same person.
    #[must_use]
    pub fn user(user_id: &str, visitors: impl IntoIterator<Item = VisitorId>) -> Self {
        let mut visitors: Vec<u64> = visitors
            .into_iter()
            .map(|visitor| subject_hash::visitor(visitor.0))
            .collect();
        visitors.sort_unstable();
        visitors.dedup();
        Self::User {
            id: subject_hash::user(user_id.as_bytes()),
            visitors,
        }
    }
}

impl RuleSet {
    /// The maximum size of an encoded rule set.
    pub const ENCODED_BYTES_MAX: usize = 256 << 10;
    /// The maximum length of a pattern or an expression.
    pub const PATTERN_BYTES_MAX: usize = pattern::PATTERN_BYTES_MAX;
    /// The maximum number of patterns in each bot list.
    pub const BOT_PATTERNS_MAX: usize = 2_000;
    /// The maximum number of rows in the channel table.
    pub const CHANNELS_MAX: usize = 200;
    /// The maximum number of patterns in one condition.
    pub const CONDITION_PATTERNS_MAX: usize = 100;
    /// The maximum length of a channel name.
    pub const CHANNEL_BYTES_MAX: usize = 100;
    /// The maximum number of page rewrites.
    pub const PAGES_MAX: usize = 50;
    /// The maximum length of a replacement.
    pub const REPLACEMENT_BYTES_MAX: usize = 500;
    /// The maximum length of a rewritten page. Longer results are truncated. Pages that no rewrite changes are not
    /// affected.
    pub const PAGE_BYTES_MAX: usize = 8_000;
    /// The maximum number of goals.
    pub const GOALS_MAX: usize = crate::AppliedSettings::GOALS_MAX;
    /// The maximum length of a goal's name, event name or page pattern.
    pub const GOAL_TEXT_BYTES_MAX: usize = 2_000;
    /// The maximum number of transitions of a time zone.
    pub const TRANSITIONS_MAX: usize = 400;
    /// The maximum number of excluded subjects.
    pub const EXCLUSIONS_MAX: usize = 10_000;

    /// Adds an exclusion. An existing exclusion of the same subject is extended, never shortened. It also keeps every
    /// visitor ever linked to the user, because the events that showed the link are gone.
    pub fn exclude(&mut self, exclusion: Exclusion) {
        let mut existing = self.exclusions.iter_mut();
        let existing = existing.find(|existing| match (&existing.subject, &exclusion.subject) {
            (ExclusionSubject::Visitor(existing), ExclusionSubject::Visitor(visitor)) => {
                existing == visitor
            }
            (ExclusionSubject::User { id: existing, .. }, ExclusionSubject::User { id, .. }) => {
                existing == id
            }
            (existing, subject) => existing == subject,
        });
        let Some(existing) = existing else {
            self.exclusions.push(exclusion);
            return;
        };
        // `None` means forever.
        let until = existing.until.zip(exclusion.until);
        existing.until = until.map(|(existing, until)| existing.max(until));
        if let (
            ExclusionSubject::User {
                visitors: existing, ..
            },
            ExclusionSubject::User { visitors, .. },
        ) = (&mut existing.subject, exclusion.subject)
        {
            existing.extend(visitors);
            existing.sort_unstable();
            existing.dedup();
        }
    }

    /// Returns the hashes of the sources of the undone imports.
    pub fn excluded_imports(&self) -> impl Iterator<Item = u64> {
        self.exclusions.iter().filter_map(|it| match it.subject {
            ExclusionSubject::Import(source) => Some(source),
            _ => None,
        })
    }
}
