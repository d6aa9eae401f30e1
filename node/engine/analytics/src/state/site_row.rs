//! The site row, which holds all of a site's state except its stored hours, its event ids and the hot rows of a large
//! site.

use std::{borrow::Cow, collections::BTreeMap, ops::RangeInclusive};

use bytes::Bytes;
use ringtail_proto::{HourStart, LogIndex, Text, UnixMillis};
use serde::{Deserialize, Serialize};

use super::{
    erasure::SiteErasures, expiry::ExpiryBounds, imports::Imports, journal::Journal,
    recent::StoredRecent, value_caps::ValueLimit,
};
use crate::{
    AppliedSettings, Zone,
    dedup::StoredDedup,
    goal::{Goal, GoalTrigger},
    rows::{
        error::{RowError, damaged},
        framing::{pack, pack_bytes, strip_version, unpack},
        hour_rows::RemainderCounts,
        minute::StoredMinute,
        stored_runs::StoredRuns,
        stored_values::StoredValues,
        version_1::RunsV1,
    },
};

/// A row has the lowest version that can hold it. In version 3 a [`SiteRowTrailer`] follows the body. Version 4 adds
/// the [`ExpiryBounds`], version 5 the [`SiteErasures`], version 6 the [`Journal`], and version 7 the [`ValueLimit`].
const SITE_VERSIONS: RangeInclusive<u8> = 2..=VALUE_LIMIT_VERSION;
const TRAILER_VERSION: u8 = 3;
const EXPIRY_VERSION: u8 = 4;
const ERASURES_VERSION: u8 = 5;
const JOURNAL_VERSION: u8 = 6;
const VALUE_LIMIT_VERSION: u8 = 7;
const HOT_VERSIONS: RangeInclusive<u8> = 1..=2;
/// The versions of a hot row with journaled events. They differ from those of all other hot rows.
const PLAIN_EVENTS_VERSION: u8 = 128;
const PACKED_EVENTS_VERSION: u8 = 129;
/// Fewer bytes of journaled events are not compressed, because the store's own compression is cheaper.
const PACKED_EVENTS_BYTES_MIN: usize = 2 << 10;
/// Hot state is written often and read only after a restart.
const COMPRESSION_LEVEL: i32 = 1;

#[derive(Serialize, Deserialize)]
pub(super) struct SiteRowBody {
    pub(super) index: LogIndex,
    pub(super) leader_time: UnixMillis,
    pub(super) settings: StoredSettings,
    pub(super) timeout_ms_max: i64,
    pub(super) hot_from: Option<HourStart>,
    pub(super) first_hour: Option<HourStart>,
    pub(super) imports: Imports,
    pub(super) dropped: BTreeMap<u8, u64>,
    pub(super) dedup: StoredDedup,
    pub(super) hours: Vec<(HourStart, Vec<StoredMinute>, RemainderCounts)>,
    pub(super) recent_values: StoredValues,
    pub(super) recent: StoredRecent,
    /// The hot rows, oldest first. The newest copy of a run is the valid one.
    pub(super) hot_slots: Vec<u8>,
    /// The runs of a small site without listed events, in the version 1 format.
    pub(super) v1_runs: Option<RunsV1>,
    #[serde(skip)]
    pub(super) trailer: SiteRowTrailer,
    #[serde(skip)]
    pub(super) expiry: ExpiryBounds,
    #[serde(skip)]
    pub(super) erasures: SiteErasures,
    /// Present if the site is cold. The body then has no hot state.
    #[serde(skip)]
    pub(super) journal: Option<Box<Journal>>,
    #[serde(skip)]
    pub(super) value_limit: ValueLimit,
}

/// The fields that older binaries do not support.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct SiteRowTrailer {
    /// [`AppliedSettings::keeps_source`], or `None` if it was never enabled.
    pub(super) keeps_source: Option<bool>,
    /// The runs of a small site.
    pub(super) runs: Option<StoredRuns>,
}

impl SiteRowBody {
    pub(super) fn encode(mut self) -> Bytes {
        let runs = self.trailer.runs.as_ref();
        let v1_runs = runs.and_then(StoredRuns::to_version_1);
        if v1_runs.is_some() {
            self.trailer.runs = None;
            self.v1_runs = v1_runs;
        }
        match &self.trailer {
            trailer if self.value_limit != ValueLimit::Low => encode(
                VALUE_LIMIT_VERSION,
                &(
                    &self,
                    trailer,
                    self.expiry,
                    &self.erasures,
                    &self.journal,
                    self.value_limit,
                ),
            ),
            trailer if self.journal.is_some() => encode(
                JOURNAL_VERSION,
                &(&self, trailer, self.expiry, &self.erasures, &self.journal),
            ),
            trailer if self.erasures != SiteErasures::default() => encode(
                ERASURES_VERSION,
                &(&self, trailer, self.expiry, &self.erasures),
            ),
            trailer if self.expiry != ExpiryBounds::NONE => {
                encode(EXPIRY_VERSION, &(&self, trailer, self.expiry))
            }
            SiteRowTrailer {
                keeps_source: None,
                runs: None,
            } => encode(*SITE_VERSIONS.start(), &self),
            trailer => encode(TRAILER_VERSION, &(&self, trailer)),
        }
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        let plain = unpack(strip_version(bytes, SITE_VERSIONS)?)?;
        let (mut body, rest) = postcard::take_from_bytes::<Self>(&plain).map_err(damaged)?;
        if bytes.first() == Some(&VALUE_LIMIT_VERSION) {
            (
                body.trailer,
                body.expiry,
                body.erasures,
                body.journal,
                body.value_limit,
            ) = postcard::from_bytes(rest).map_err(damaged)?;
        } else if bytes.first() == Some(&JOURNAL_VERSION) {
            (body.trailer, body.expiry, body.erasures, body.journal) =
                postcard::from_bytes(rest).map_err(damaged)?;
        } else if bytes.first() == Some(&ERASURES_VERSION) {
            (body.trailer, body.expiry, body.erasures) =
                postcard::from_bytes(rest).map_err(damaged)?;
        } else if bytes.first() == Some(&EXPIRY_VERSION) {
            (body.trailer, body.expiry) = postcard::from_bytes(rest).map_err(damaged)?;
        } else if !rest.is_empty() {
            body.trailer = postcard::from_bytes(rest).map_err(damaged)?;
        }
        if let Some(old) = body.v1_runs.take() {
            body.trailer.runs = Some(old.into());
        }
        Ok(body)
    }
}

/// Encodes a hot row.
pub(super) fn encode_hot(runs: &StoredRuns) -> Bytes {
    match runs.to_version_1() {
        Some(old) => encode(*HOT_VERSIONS.start(), &old),
        None => encode(*HOT_VERSIONS.end(), runs),
    }
}

/// Reads a hot row.
pub(super) fn decode_hot(bytes: &[u8]) -> Result<StoredRuns, RowError> {
    let plain = unpack(strip_version(bytes, HOT_VERSIONS)?)?;
    if bytes.first() == Some(HOT_VERSIONS.start()) {
        postcard::from_bytes::<RunsV1>(&plain).map(StoredRuns::from)
    } else {
        postcard::from_bytes(&plain)
    }
    .map_err(damaged)
}

/// Encodes a hot row with journaled events.
pub(super) fn encode_journal(events: &[u8]) -> Bytes {
    let row = if events.len() < PACKED_EVENTS_BYTES_MIN {
        [&[PLAIN_EVENTS_VERSION], events].concat()
    } else {
        [
            vec![PACKED_EVENTS_VERSION],
            pack_bytes(events, COMPRESSION_LEVEL),
        ]
        .concat()
    };
    row.into()
}

/// Returns the encoded events of a hot row.
pub(super) fn decode_journal(bytes: &[u8]) -> Result<Cow<'_, [u8]>, RowError> {
    let body = strip_version(bytes, PLAIN_EVENTS_VERSION..=PACKED_EVENTS_VERSION)?;
    if bytes.first() == Some(&PLAIN_EVENTS_VERSION) {
        Ok(body.into())
    } else {
        unpack(body).map(Cow::Owned)
    }
}

fn encode(version: u8, value: &impl Serialize) -> Bytes {
    let mut bytes = vec![version];
    bytes.extend_from_slice(&pack(value, COMPRESSION_LEVEL));
    bytes.into()
}

#[derive(Serialize, Deserialize)]
pub(super) struct StoredSettings {
    revision: u64,
    zone: String,
    first_offset_ms: i64,
    transitions: Vec<(i64, i64)>,
    visit_timeout_ms: i64,
    goals: Vec<StoredGoal>,
    property_keys: Vec<String>,
    sketch_key: u64,
}

#[derive(Serialize, Deserialize)]
struct StoredGoal {
    id: u64,
    name: String,
    since: UnixMillis,
    is_page_pattern: bool,
    condition: String,
}

impl StoredSettings {
    pub(super) fn from_settings(settings: &AppliedSettings) -> Self {
        let (first_offset_ms, transitions) = settings.zone.to_rows();
        let goals = settings.goals.iter().map(|goal| {
            let (is_page_pattern, condition) = match goal.condition() {
                GoalTrigger::EventName(name) => (false, name),
                GoalTrigger::PagePattern(pattern) => (true, pattern),
            };
            StoredGoal {
                id: goal.id,
                name: goal.name.clone(),
                since: goal.since,
                is_page_pattern,
                condition: condition.clone(),
            }
        });
        Self {
            revision: settings.revision,
            zone: settings.zone.name().to_owned(),
            first_offset_ms,
            transitions,
            visit_timeout_ms: settings.visit_timeout_ms,
            goals: goals.collect(),
            property_keys: settings
                .property_keys
                .iter()
                .map(|key| key.as_str().to_owned())
                .collect(),
            sketch_key: settings.sketch_key,
        }
    }

    pub(super) fn restore(&self, keeps_source: bool) -> AppliedSettings {
        let goals = self.goals.iter().map(|goal| {
            let condition = if goal.is_page_pattern {
                GoalTrigger::PagePattern(goal.condition.clone())
            } else {
                GoalTrigger::EventName(goal.condition.clone())
            };
            Goal::new(goal.id, goal.name.clone(), goal.since, condition)
        });
        AppliedSettings {
            revision: self.revision,
            zone: Zone::from_rows(
                self.zone.clone(),
                self.first_offset_ms,
                self.transitions.clone(),
            ),
            visit_timeout_ms: self.visit_timeout_ms,
            goals: goals.collect(),
            property_keys: self.property_keys.iter().cloned().map(Text::from).collect(),
            sketch_key: self.sketch_key,
            keeps_source,
        }
    }
}
