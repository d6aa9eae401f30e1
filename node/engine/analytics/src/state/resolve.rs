//! Conversion of an event into an applied event: the choice of its time, and the interning of its values.

use ringtail_proto::{
    DropReason, EVENT_AGE_HOURS_MAX, EventFlags, EventRole, QUEUED_DAYS_MAX, UnixMillis,
    stored::StoredEvent,
};

use super::{
    batch_tables::BatchTables,
    event_fields::{ENGAGEMENT, EventFields},
};
use crate::{
    AppliedSettings, DAY_MS, Money, NO_VALUE, ValueId,
    goal::GoalRules,
    interner::Interner,
    visit::{
        applied_event::AppliedEvent,
        attendance::{Attendance, absent_id},
        details::{Detail, Details},
        event_kind::EventKind,
        extras::{campaign_text, rate_text},
        hit_sum::HitKind,
    },
};

/// A client time further ahead of the leader timestamp is replaced by that timestamp.
const AHEAD_MS_MAX: i64 = 60_000;
/// A client time further behind the leader timestamp is too late.
const BEHIND_MS_MAX: i64 = EVENT_AGE_HOURS_MAX * 3_600_000;
/// The range of plausible event times, from 1990-01-01 to 2200-01-01.
const SANE_MS: std::ops::Range<i64> = 631_152_000_000..7_258_118_400_000;

/// Maps a batch's attribute groups to ids in the site's dictionary, filled on demand. The default maps nothing.
#[derive(Default)]
pub(crate) struct BatchPositions {
    clients: Positions,
    geos: Positions,
    acquisitions: Positions,
}

/// Indexed by position in the batch. It is empty if the site has too few of the batch's events to justify a table.
#[derive(Default)]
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
        Self(if rows <= events * 4 {
            vec![NO_VALUE; rows]
        } else {
            Vec::new()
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
    let behind_ms_max = if EventFlags(event.flags).has_own_time() {
        QUEUED_DAYS_MAX * DAY_MS
    } else {
        BEHIND_MS_MAX
    };
    if !is_import && time_ms < leader_time.0.saturating_sub(behind_ms_max) {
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

/// Interns the values of an event and matches it against the goals.
pub(super) fn resolve(
    event: &EventFields<'_>,
    settings: &AppliedSettings,
    interner: &mut Interner,
    positions: &mut BatchPositions,
) -> AppliedEvent {
    let (name, page, time_ms) = (event.name, event.page, event.time_ms);
    let flags = EventFlags(event.flags);
    let (role, presence) = (event.role(), event.presence());
    let attendance = Attendance::from(presence);
    let order_record_extras = event.extras.as_ref().filter(|_| flags.uses_order_records());
    let sent_name = order_record_extras
        .map(|extras| &extras.sent_name)
        .filter(|name| !name.is_empty());
    let revenue =
        event
            .revenue
            .filter(|_| role != EventRole::Mention)
            .map(|(currency, amount_micros)| Money {
                currency,
                amount_micros,
                events: u32::from(flags.uses_event_lists()),
            });
    let kind = match name {
        b"pageview" => EventKind::Pageview,
        ENGAGEMENT => EventKind::Engagement,
        _ => EventKind::Custom {
            is_interactive: presence.is_interactive(),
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
            let rules = if flags.uses_extras() {
                GoalRules::Lenient
            } else if flags.uses_event_lists() || !page.is_ascii() {
                GoalRules::Normalized
            } else {
                GoalRules::Literal
            };
            let names = std::iter::once(&*name).chain(sent_name.map(String::as_str));
            for goal in
                names.flat_map(|name| settings.goals_met(name, &page, UnixMillis(time_ms), rules))
            {
                details.add(HitKind::GOAL, interner.text(&goal.id.to_string()));
            }
        }
        let goals = details.values.len();
        for &(key, value) in &event.properties {
            let slot = settings.property_slot(key);
            if slot.is_none() && !flags.uses_event_lists() {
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
    if flags.has_lasting_visitor() && kind != EventKind::Engagement {
        details.add(HitKind::LASTING, NO_VALUE);
    }
    if let Some(extras) = &event.extras {
        details.add_extras(extras, kind, interner);
    }
    if let Some(name) = sent_name {
        details.add(HitKind::SENT_NAME, interner.text(name));
    }
    if let Some(rate) = order_record_extras
        .and_then(|extras| extras.rate.as_ref())
        .filter(|_| role == EventRole::Plain)
    {
        details.add(HitKind::RATE, interner.text(&rate_text(rate)));
    }
    if flags.uses_order_records()
        && kind != EventKind::Engagement
        && attendance == Attendance::Present
        && event.has_campaign()
    {
        details.add(
            HitKind::CAMPAIGN,
            interner.text(&campaign_text(event.acquisition)),
        );
    }
    let [visitor, visitor_previous] = match attendance {
        Attendance::Absent => [absent_id(event.visitor), 0],
        Attendance::Present | Attendance::Remote => [event.visitor, event.visitor_previous],
    };
    let meets_goal = details
        .values
        .iter()
        .any(|detail| detail.kind == HitKind::GOAL);
    let keeps_source = settings.keeps_source
        && flags.uses_event_lists()
        && (meets_goal || revenue.is_some())
        && kind != EventKind::Engagement
        && attendance != Attendance::Absent
        && event.has_no_source();
    let [client, geo, acquisition] = event.positions;
    AppliedEvent {
        time_ms,
        begins_ms: event.begins_ms(),
        id: event.id,
        visitor,
        visitor_previous,
        kind,
        attendance,
        knows: event.knows(),
        name: interner.text_bytes(name),
        page: interner.text_bytes(page),
        hostname: interner.text_bytes(event.hostname),
        client: positions
            .clients
            .get(client, || interner.client_fields(event.client)),
        geo: positions.geos.get(geo, || interner.geo_fields(event.geo)),
        acquisition: positions.acquisitions.get(acquisition, || {
            interner.acquisition_fields(event.acquisition)
        }),
        scroll_plus_one: event.scroll_plus_one,
        engaged_ms: event.engaged_ms,
        details: interner.details(details),
        is_listed: flags.uses_event_lists(),
        keeps_source,
        is_join: false,
    }
}
