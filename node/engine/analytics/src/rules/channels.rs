//! The channel table.

use bytes::Bytes;
use regex::bytes::RegexSet;
use ringtail_proto::stored::Acquisition;

use super::{
    ChannelRule, Pattern, RuleSet, RuleSetError,
    error::{check_list_len, check_text_len},
    pattern::{RegexBudget, pattern_set},
};

const FIELDS: usize = 5;

/// The compiled channel table. All patterns for one field form a single set, so each field is scanned once.
#[derive(Clone, Debug)]
pub(super) struct ChannelTable {
    sets: [RegexSet; FIELDS],
    rows: Vec<ChannelRow>,
}

#[derive(Clone, Debug)]
struct ChannelRow {
    channel: Bytes,
    /// For each field, the range of this row's patterns in the field's set. An empty range means no condition.
    conditions: [std::ops::Range<usize>; FIELDS],
}

impl ChannelTable {
    pub(super) fn compile(
        rules: &[ChannelRule],
        budget: RegexBudget,
    ) -> Result<Self, RuleSetError> {
        check_list_len("channels", rules.len(), RuleSet::CHANNELS_MAX)?;
        let mut patterns: [Vec<(String, &Pattern)>; FIELDS] = Default::default();
        let mut rows = Vec::with_capacity(rules.len());
        for (position, rule) in rules.iter().enumerate() {
            let path = format!("channels[{position}]");
            check_text_len(
                &format!("{path}.channel"),
                &rule.channel,
                RuleSet::CHANNEL_BYTES_MAX,
            )?;
            let mut conditions: [std::ops::Range<usize>; FIELDS] = Default::default();
            let fields = rule.fields().into_iter().zip(&mut patterns);
            for (((name, candidates), all), condition) in fields.zip(&mut conditions) {
                let path = format!("{path}.{name}");
                check_list_len(&path, candidates.len(), RuleSet::CONDITION_PATTERNS_MAX)?;
                let begin = all.len();
                let named = candidates.iter().enumerate();
                all.extend(named.map(|(number, pattern)| (format!("{path}[{number}]"), pattern)));
                *condition = begin..all.len();
            }
            rows.push(ChannelRow {
                channel: Bytes::copy_from_slice(rule.channel.as_bytes()),
                conditions,
            });
        }
        let mut sets: [RegexSet; FIELDS] = Default::default();
        for (set, patterns) in sets.iter_mut().zip(patterns) {
            *set = pattern_set(patterns.into_iter(), budget)?;
        }
        Ok(Self { sets, rows })
    }

    /// Returns the channel of the first matching row, if any.
    pub(super) fn channel(&self, acquisition: &Acquisition) -> Option<&Bytes> {
        self.matching_row(acquisition).map(|(_, channel)| channel)
    }

    /// Returns the position and the channel of the first matching row, if any.
    pub(super) fn matching_row(&self, acquisition: &Acquisition) -> Option<(usize, &Bytes)> {
        let texts: [&[u8]; FIELDS] = [
            &acquisition.source,
            &acquisition.utm_medium,
            host_of(&acquisition.referrer),
            &acquisition.utm_campaign,
            &acquisition.channel,
        ];
        let mut found: [Vec<usize>; FIELDS] = Default::default();
        for ((set, text), found) in self.sets.iter().zip(texts).zip(&mut found) {
            if !set.is_empty() {
                found.extend(set.matches(text));
            }
        }
        let is_match = |row: &ChannelRow| {
            row.conditions
                .iter()
                .zip(&found)
                .all(|(candidates, found)| {
                    candidates.is_empty()
                        || found.iter().any(|pattern| candidates.contains(pattern))
                })
        };
        let position = self.rows.iter().position(is_match)?;
        Some((position, &self.rows.get(position)?.channel))
    }
}

impl ChannelRule {
    /// Returns the rule's conditions in field order.
    fn fields(&self) -> [(&'static str, &[Pattern]); FIELDS] {
        [
            ("source", &self.source),
            ("medium", &self.medium),
            ("referrer_host", &self.referrer_host),
            ("campaign", &self.campaign),
            ("was", &self.was),
        ]
    }
}

/// Returns the host of a displayed referrer, which consists of the host without `www.` and the path.
fn host_of(referrer: &[u8]) -> &[u8] {
    referrer
        .split(|byte| *byte == b'/')
        .next()
        .unwrap_or_default()
}
