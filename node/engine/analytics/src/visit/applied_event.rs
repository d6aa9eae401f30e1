//! An event in the form that the state uses: validated, with its effective time and interned values.

use ringtail_proto::{HourStart, UnixMillis};
use smallvec::SmallVec;

use super::{attendance::Attendance, event_kind::EventKind, event_list::ListedEvent};
use crate::{NO_VALUE, ValueId, Zone, ledger::Join};

/// An accepted event.
#[derive(Clone, Debug)]
pub(crate) struct AppliedEvent {
    pub(crate) time_ms: i64,
    /// The time at which the event began. Engagement is reported when it ends, so it begins earlier. For other events
    /// this equals `time_ms`. See [`Self::split_by_hour`].
    pub(crate) begins_ms: i64,
    /// The hash of the event id, which breaks ties between equal times.
    pub(crate) id: u64,
    pub(crate) visitor: u64,
    /// The visitor id under the previous day's salt, or 0 if there is none.
    pub(crate) visitor_previous: u64,
    pub(crate) kind: EventKind,
    pub(crate) attendance: Attendance,
    /// Whether the event knows the client, the location and the acquisition of its visit.
    pub(crate) knows: [bool; 3],
    pub(crate) name: ValueId,
    pub(crate) page: ValueId,
    pub(crate) hostname: ValueId,
    pub(crate) client: ValueId,
    pub(crate) geo: ValueId,
    pub(crate) acquisition: ValueId,
    pub(crate) scroll_plus_one: u8,
    pub(crate) engaged_ms: u32,
    /// The event's properties, goals and revenue.
    pub(crate) details: ValueId,
    /// Whether the event goes into the event list. While the ring has older nodes without event lists, every replica
    /// only adds it to the sums.
    pub(crate) is_listed: bool,
    /// Whether this is a sale or goal without its own source. A visit that it opens keeps the source of the visitor's
    /// previous visit.
    pub(crate) keeps_source: bool,
    /// Whether this is a placeholder from [`Self::from_join`].
    pub(crate) is_join: bool,
}

impl AppliedEvent {
    /// Creates a placeholder that only adds a visitor id to the run of an accepted event. It has that event's time and
    /// sorts after it, so it changes nothing else, whichever of the two reaches the run first. If it replaces the event's
    /// visitor, it sorts before the event instead, because a visit is attributed to the visitor of its first event.
    pub(crate) const fn from_join(join: Join) -> Self {
        let (id, visitor, visitor_previous) = if join.replaces_visitor {
            (0, join.visitor, join.event.visitor)
        } else {
            (u64::MAX, join.event.visitor, join.visitor)
        };
        Self {
            time_ms: join.event.time_ms,
            begins_ms: join.event.time_ms,
            id,
            visitor,
            visitor_previous,
            kind: EventKind::Engagement,
            attendance: Attendance::Present,
            knows: [false; 3],
            name: NO_VALUE,
            page: NO_VALUE,
            hostname: NO_VALUE,
            client: NO_VALUE,
            geo: NO_VALUE,
            acquisition: NO_VALUE,
            scroll_plus_one: 0,
            engaged_ms: 0,
            details: NO_VALUE,
            is_listed: false,
            keeps_source: false,
            is_join: true,
        }
    }

    /// Splits the event across the hours that it spans, so that events between its start and end can join it. Each hour
    /// gets its share of the engaged time, and the last one gets the rest. Only the last one keeps the event's details.
    pub(crate) fn split_by_hour(
        self,
        zone: &Zone,
        earlier_details: ValueId,
    ) -> SmallVec<[(HourStart, Self); 1]> {
        let (begins, ends) = (UnixMillis(self.begins_ms), UnixMillis(self.time_ms));
        let mut events = SmallVec::new();
        for hour in zone.hours(begins, ends) {
            let begins_ms = self.begins_ms.max(hour.0);
            let end_ms = zone.hour_end(hour).0;
            if end_ms > self.time_ms {
                let engaged_ms = if begins_ms > self.begins_ms {
                    (self.time_ms - begins_ms) as u32
                } else {
                    self.engaged_ms
                };
                events.push((
                    hour,
                    Self {
                        begins_ms,
                        engaged_ms,
                        ..self
                    },
                ));
                break;
            }
            events.push((
                hour,
                Self {
                    begins_ms,
                    time_ms: end_ms - 1,
                    engaged_ms: (end_ms - begins_ms) as u32,
                    scroll_plus_one: 0,
                    details: earlier_details,
                    ..self.clone()
                },
            ));
        }
        events
    }

    /// Converts the event to an entry of its hour's event list.
    pub(crate) fn to_listed(&self, hour: HourStart) -> ListedEvent {
        ListedEvent {
            offset_ms: u32::try_from(self.time_ms - hour.0).unwrap_or(0),
            kind: self.kind,
            name: self.name,
            page: self.page,
            hostname: self.hostname,
            details: self.details,
            engaged_ms: self.engaged_ms,
            scroll_plus_one: self.scroll_plus_one,
        }
    }

    /// Returns the visitor id and, if there is one, the previous day's id.
    pub(crate) fn ids(&self) -> impl Iterator<Item = u64> {
        let previous = (self.visitor_previous != 0 && self.visitor_previous != self.visitor)
            .then_some(self.visitor_previous);
        std::iter::once(self.visitor).chain(previous)
    }
}
