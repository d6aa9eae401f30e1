//! Conversion of a batch's event into an applied event: validation, choice of its time, and interning of its values.

use ringtail_proto::{
    CurrencyCode, DropReason, EventFlags, UnixMillis,
    stored::{Acquisition, StoredEvent},
};

use super::batch_tables::BatchTables;
use crate::{
    AppliedSettings, Money, NO_VALUE, ValueId,
    goal::GoalRules,
    interner::Interner,
    visit::{
        applied_event::{AppliedEvent, EventKind},
        derive::VISIT_HOURS_MAX,
        details::{Detail, Details},
        hit_sum::HitKind,
    },
    zone::HOUR_MS,
};

/// A client time further ahead of the leader timestamp is replaced by that timestamp.
const AHEAD_MS_MAX: i64 = 60_000;
/// A client time further behind the leader timestamp is too late.
pub(crate) const BEHIND_MS_MAX: i64 = 72 * 3_600_000;
/// The range of plausible event times, from 1990-01-01 to 2200-01-01.
const SANE_MS: std::ops::Range<i64> = 631_152_000_000..7_258_118_400_000;
/// A billion units of any currency.
const REVENUE_MICROS_MAX: u64 = 1_000_000_000_000_000;

/// Maps a batch's attribute groups to ids in the site's dictionary, filled on demand.
pub(crate) struct BatchPositions {
    clients: Positions,
    geos: Positions,
    acquisitions: Positions,
}

/// Indexed by position in the batch. It is empty if the site has too few of the batch's events to justify a table.
struct Positions(Vec<ValueId>);

impl BatchPositions {
    pub(crate) fn new(tables: BatchTables<'_>, events: usize) -> Self {
        Self {
            clients: Positions::new(tables.clients(), events),
            geos: Positions::new(tables.geos(), events),
            acquisitions: Positions::new(tables.acquisitions(), events),
        }
    }
}

impl Positions {
    fn new(rows: usize, events: usize) -> Self {
        Self(match rows <= events * 4 {
            true => vec![NO_VALUE; rows],
            false => Vec::new(),
        })
    }

    fn get(&mut self, position: u32, intern: impl FnOnce() -> ValueId) -> ValueId {
        match self.0.get_mut(position as usize) {
            None => intern(),
            Some(known) => {
                if *known == NO_VALUE {
                    *known = intern();
                }
                *known
            }
        }
    }
}

/// Returns the effective time of an event, or the reason for dropping it.
pub(crate) fn decide_time(
    event: &StoredEvent,
    leader_time: UnixMillis,
    is_import: bool,
) -> Result<i64, DropReason> {
    let time_ms = match event.time_ms {
        0 => leader_time.0,
        time_ms => time_ms,
    };
    if !SANE_MS.contains(&time_ms) {
        return Err(DropReason::AbsurdTime);
    }
    let time_ms = effective_time(event, leader_time);
    if !is_import && time_ms < leader_time.0.saturating_sub(BEHIND_MS_MAX) {
        return Err(DropReason::TooLate);
    }
    Ok(time_ms)
}

/// Returns the effective time of an event without validating it.
pub(crate) fn effective_time(event: &StoredEvent, leader_time: UnixMillis) -> i64 {
    match event.time_ms {
        0 => leader_time.0,
        ahead if ahead > leader_time.0.saturating_add(AHEAD_MS_MAX) => leader_time.0,
        time_ms => time_ms,
    }
}

/// Validates an event and interns its values. Returns `None` if a position is out of range or a value is invalid.
pub(crate) fn resolve(
    event: &StoredEvent,
    flags: EventFlags,
    tables: BatchTables<'_>,
    time_ms: i64,
    settings: &AppliedSettings,
    interner: &mut Interner,
    positions: &mut BatchPositions,
) -> Option<AppliedEvent> {
    let text = |position: u32| tables.text(position);
    let (name, page) = (text(event.name)?, text(event.page)?);
    let hostname = text(event.hostname)?;
    let revenue = match &event.revenue {
        None => None,
        Some(revenue) if revenue.amount_micros.unsigned_abs() > REVENUE_MICROS_MAX => return None,
        Some(revenue) => Some(Money {
            currency: CurrencyCode::parse(&revenue.currency)?,
            amount_micros: revenue.amount_micros,
            events: u32::from(flags.is_level_5()),
        }),
    };
    let scroll_plus_one = u8::try_from(event.scroll_depth_plus_one)
        .ok()
        .filter(|depth| *depth <= 101)?;
    let is_property_broken = event
        .properties
        .iter()
        .any(|property| text(property.key).is_none() || text(property.value).is_none());
    if is_property_broken {
        return None;
    }
    let client = tables.client(event.client)?;
    let geo = tables.geo(event.place)?;
    let acquisition = tables.acquisition(event.acquisition)?;

    let kind = match name.as_ref() {
        b"pageview" => EventKind::Pageview,
        b"engagement" => EventKind::Engagement,
        _ => EventKind::Custom {
            is_interactive: flags.is_interactive(),
        },
    };
    let mut details = Details {
        revenue,
        ..Details::default()
    };
    if kind != EventKind::Engagement {
        if !settings.goals.is_empty() {
            let name = String::from_utf8_lossy(name);
            let page = String::from_utf8_lossy(page);
            // Pages contain non-ASCII characters only since level 5, or if a rule has decoded an older page.
            let rules = if flags.is_level_7() {
                GoalRules::Lenient
            } else if flags.is_level_5() || !page.is_ascii() {
                GoalRules::Normalized
            } else {
                GoalRules::Literal
            };
            for goal in settings.goals_met(&name, &page, UnixMillis(time_ms), rules) {
                details.values.push(Detail {
                    kind: HitKind::GOAL,
                    key: NO_VALUE,
                    value: interner.text(&goal.id.to_string()),
                });
            }
        }
        let goals = details.values.len();
        for property in &event.properties {
            let (Some(key), Some(value)) = (text(property.key), text(property.value)) else {
                continue;
            };
            let slot = settings.property_slot(key);
            if slot.is_none() && !flags.is_level_5() {
                continue;
            }
            let key = interner.text_bytes(key);
            let properties = details.values.get(goals..).unwrap_or_default();
            // A duplicate key counts once, with its first value.
            if properties.iter().all(|known| known.key != key) {
                details.values.push(Detail {
                    kind: slot.map_or(HitKind::UNCOUNTED, HitKind::property),
                    key,
                    value: interner.text_bytes(value),
                });
            }
        }
    }
    let meets_goal = details
        .values
        .iter()
        .any(|detail| detail.kind == HitKind::GOAL);
    let keeps_source = settings.keeps_source
        && flags.is_level_5()
        && (meets_goal || revenue.is_some())
        && kind != EventKind::Engagement
        && has_no_source(acquisition);
    let id = event.id();
    let lasted_ms = match kind {
        EventKind::Engagement if flags.is_level_5() => i64::from(event.engaged_ms),
        _ => 0,
    };
    Some(AppliedEvent {
        time_ms,
        begins_ms: time_ms - lasted_ms.min(VISIT_HOURS_MAX * HOUR_MS),
        id: id.hash(),
        visitor: event.visitor,
        visitor_previous: event.visitor_previous,
        kind,
        name: interner.text_bytes(name),
        page: interner.text_bytes(page),
        hostname: interner.text_bytes(hostname),
        client: positions
            .clients
            .get(event.client, || interner.stored_client(client)),
        geo: positions.geos.get(event.place, || interner.stored_geo(geo)),
        acquisition: positions.acquisitions.get(event.acquisition, || {
            interner.stored_acquisition(acquisition)
        }),
        scroll_plus_one,
        engaged_ms: event.engaged_ms,
        details: interner.details(details),
        is_listed: flags.is_level_5(),
        keeps_source,
    })
}

/// Returns whether the acquisition has no source information. The channel is ignored because it derives from the other
/// fields.
fn has_no_source(acquisition: &Acquisition) -> bool {
    let Acquisition {
        referrer,
        source,
        channel: _,
        utm_source,
        utm_medium,
        utm_campaign,
        utm_content,
        utm_term,
        raw_referrer: _,
    } = acquisition;
    let fields = [
        referrer,
        source,
        utm_source,
        utm_medium,
        utm_campaign,
        utm_content,
        utm_term,
    ];
    fields.iter().all(|field| field.is_empty())
}
