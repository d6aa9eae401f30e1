//! A validated event with its strings, independent of a batch's tables and of a site's dictionary.

use ringtail_proto::{
    Acquisition, ClientInfo, CurrencyCode, EventExtras, EventFlags, EventRole, Geo, Presence,
    PresenceEvidence, stored::StoredEvent,
};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::batch_tables::BatchTables;
use crate::{ledger::PlainSale, visit::derive::VISIT_HOURS_MAX, zone::HOUR_MS};

/// A billion units of any currency.
const REVENUE_MICROS_MAX: u64 = 1_000_000_000_000_000;
pub(super) const ENGAGEMENT: &[u8] = b"engagement";
/// The flag of a journaled event that is followed by its encoded extras.
const HAS_EXTRAS: u32 = 1 << 31;

/// Everything about an event that is counted. Journal rows store this type, so its fields and their order are a format.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct EventFields<'a> {
    /// The hash of the event id.
    pub(super) id: u64,
    pub(super) visitor: u64,
    pub(super) visitor_previous: u64,
    /// The effective time.
    pub(super) time_ms: i64,
    /// The [`EventFlags`], including those of the site's rules.
    pub(super) flags: u32,
    pub(super) scroll_plus_one: u8,
    pub(super) engaged_ms: u32,
    /// The amount in millionths.
    pub(super) revenue: Option<(CurrencyCode, i64)>,
    pub(super) name: &'a [u8],
    pub(super) page: &'a [u8],
    pub(super) hostname: &'a [u8],
    #[serde(borrow)]
    pub(super) client: [&'a [u8]; ClientInfo::LEN],
    #[serde(borrow)]
    pub(super) geo: [&'a [u8]; Geo::LEN],
    #[serde(borrow)]
    pub(super) acquisition: [&'a [u8]; Acquisition::LEN],
    /// Pairs of key and value.
    #[serde(borrow)]
    pub(super) properties: SmallVec<[(&'a [u8], &'a [u8]); 4]>,
    /// The positions of the client, the location and the acquisition in the event's batch.
    #[serde(skip)]
    pub(super) positions: [u32; 3],
    /// Empty if there is none. Users are linked when the event is accepted, so the journal does not need the id.
    #[serde(skip)]
    pub(super) user_id: &'a [u8],
    #[serde(skip)]
    pub(super) extras: Option<Box<EventExtras>>,
    #[serde(skip)]
    encoded_extras: &'a [u8],
}

impl<'a> EventFields<'a> {
    /// Looks up the strings of an event. Returns `None` if a position is out of range or a value is invalid. `id` is the
    /// hash of the event's id.
    pub(super) fn validate(
        event: &StoredEvent,
        id: u64,
        flags: EventFlags,
        tables: BatchTables<'a>,
        time_ms: i64,
    ) -> Option<Self> {
        let text = |position: u32| tables.text(position).map(|text| &**text);
        let revenue = match &event.revenue {
            None => None,
            Some(revenue) if revenue.amount_micros.unsigned_abs() > REVENUE_MICROS_MAX => {
                return None;
            }
            Some(revenue) => Some((
                CurrencyCode::parse(&revenue.currency)?,
                revenue.amount_micros,
            )),
        };
        let scroll_plus_one = u8::try_from(event.scroll_depth_plus_one).ok();
        let properties = event.properties.iter();
        let properties = properties.map(|property| text(property.key).zip(text(property.value)));
        let client = tables.client(event.client)?;
        let geo = tables.geo(event.place)?;
        let acquisition = tables.acquisition(event.acquisition)?;
        // Older nodes ignore both fields, so they have no effect before level 7.
        let position = |plus_one: u32| {
            plus_one
                .checked_sub(1)
                .filter(|_| EventFlags(event.flags).uses_extras())
        };
        let (mut encoded_extras, mut extras) = (&[][..], None);
        if let Some(position) = position(event.extras_plus_one) {
            encoded_extras = tables.original_text(position)?;
            extras = Some(Box::new(EventExtras::decode(encoded_extras)?));
        }
        let user_id =
            position(event.user_id_plus_one).and_then(|position| tables.original_text(position));
        Some(Self {
            id,
            visitor: event.visitor,
            visitor_previous: event.visitor_previous,
            time_ms,
            flags: match extras {
                Some(_) => flags.0 | HAS_EXTRAS,
                None => flags.0 & !HAS_EXTRAS,
            },
            scroll_plus_one: scroll_plus_one.filter(|depth| *depth <= 101)?,
            engaged_ms: event.engaged_ms,
            revenue,
            name: text(event.name)?,
            page: text(event.page)?,
            hostname: text(event.hostname)?,
            client: client.attributes(),
            geo: geo.attributes(),
            acquisition: acquisition.attributes(),
            properties: properties.collect::<Option<_>>()?,
            positions: [event.client, event.place, event.acquisition],
            user_id: user_id.unwrap_or_default(),
            extras,
            encoded_extras,
        })
    }

    pub(super) fn role(&self) -> EventRole {
        let has_order_id = self
            .extras
            .as_ref()
            .is_some_and(|extras| !extras.order_id.is_empty());
        EventRole::of(
            self.name,
            EventFlags(self.flags),
            has_order_id,
            self.revenue.is_some(),
            !self.user_id.is_empty(),
        )
    }

    /// Returns the event as a sale that is not an order, if another sender can have a copy of it.
    pub(super) fn plain_sale(&self) -> Option<PlainSale> {
        let has_guessable_id = self.extras.as_ref().is_some_and(|it| it.has_guessable_id);
        (has_guessable_id && self.role() == EventRole::Plain).then(|| PlainSale {
            id: self.id,
            time_ms: self.time_ms,
            is_keyed: EventFlags(self.flags).has_keyed_id(),
        })
    }

    pub(super) fn presence(&self) -> Presence {
        Presence::of(PresenceEvidence {
            name: self.name,
            flags: EventFlags(self.flags),
            role: self.role(),
            has_page: !self.page.is_empty(),
            has_device: self.has_device(),
            is_anonymous: self.extras.as_ref().is_some_and(|extras| extras.anonymous),
        })
    }

    pub(super) const fn has_device(&self) -> bool {
        let [browser, _, os, ..] = self.client;
        !browser.is_empty() || !os.is_empty()
    }

    /// Returns whether the event knows the client, the location and the acquisition of its visit. Only a page view can show
    /// that a visit is direct.
    pub(super) fn knows(&self) -> [bool; 3] {
        if !EventFlags(self.flags).uses_order_records() {
            return [true; 3];
        }
        let ([country, ..], is_pageview) = (self.geo, self.name == b"pageview");
        [
            self.has_device(),
            !country.is_empty() || is_pageview && self.has_device(),
            is_pageview || !self.has_no_source(),
        ]
    }

    /// Returns whether the event has a campaign's parameters or comes from an advertisement.
    pub(super) fn has_campaign(&self) -> bool {
        let [_, _, channel, campaign @ ..] = self.acquisition;
        channel.starts_with(b"Paid") || campaign.iter().any(|field| !field.is_empty())
    }

    /// Appends the event to the bytes of a journal.
    pub(super) fn append_to(&self, journal: Vec<u8>) -> Vec<u8> {
        let appended = match self.extras {
            None => postcard::to_extend(self, journal),
            Some(_) => postcard::to_extend(&(self, self.encoded_extras), journal),
        };
        appended.expect("an event serializes into memory")
    }

    /// Reads the first event of a journal, and returns it with the remaining bytes.
    pub(super) fn take_from(journal: &'a [u8]) -> postcard::Result<(Self, &'a [u8])> {
        let (mut event, mut rest) = postcard::take_from_bytes::<Self>(journal)?;
        if event.flags & HAS_EXTRAS != 0 {
            (event.encoded_extras, rest) = postcard::take_from_bytes(rest)?;
            event.extras = EventExtras::decode(event.encoded_extras).map(Box::new);
        }
        Ok((event, rest))
    }

    /// Returns the time at which the event began. Engagement is reported when it ends.
    pub(super) fn begins_ms(&self) -> i64 {
        let lasted_ms = if self.name == ENGAGEMENT && EventFlags(self.flags).uses_event_lists() {
            i64::from(self.engaged_ms)
        } else {
            0
        };
        self.time_ms - lasted_ms.min(VISIT_HOURS_MAX * HOUR_MS)
    }

    /// Returns whether the event has no source information. The channel is ignored because it derives from the other
    /// fields.
    pub(super) fn has_no_source(&self) -> bool {
        let [referrer, source, _channel, campaign @ ..] = self.acquisition;
        referrer.is_empty() && source.is_empty() && campaign.iter().all(|field| field.is_empty())
    }
}
