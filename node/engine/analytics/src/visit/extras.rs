//! The representation of an event's extras in its details.

use ringtail_proto::{Acquisition, EventExtras, EventItem, EventRate};

use super::{details::Details, event_kind::EventKind, hit_sum::HitKind};
use crate::{Dimension, interner::Interner};

/// The ASCII unit separator, which divides the fields of an item.
const SEPARATOR: char = '\u{1f}';

/// A text field of an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemField {
    /// The shop's id of the product.
    Id,
    /// The name of the product.
    Name,
    /// The category of the product.
    Category,
    /// The variant of the product.
    Variant,
}

impl ItemField {
    const ALL: [Self; 4] = [Self::Id, Self::Name, Self::Category, Self::Variant];

    /// Returns this field of an item.
    #[must_use]
    pub fn of(self, item: &EventItem) -> &str {
        match self {
            Self::Id => &item.id,
            Self::Name => &item.name,
            Self::Category => &item.category,
            Self::Variant => &item.variant,
        }
    }
}

impl Details {
    /// Adds the extras that reports on visits need. Prices and quantities are in the ledger.
    pub(crate) fn add_extras(
        &mut self,
        extras: &EventExtras,
        kind: EventKind,
        interner: &mut Interner,
    ) {
        let samples = [extras.lcp_ms, extras.inp_ms, extras.cls_thousandths];
        for (kind, sample) in HitKind::WEB_VITALS.into_iter().zip(samples) {
            if let Some(sample) = sample {
                self.add(kind, interner.text(&sample.to_string()));
            }
        }
        if kind == EventKind::Engagement {
            return;
        }
        for (kind, text) in [
            (HitKind::TITLE, &extras.title),
            (HitKind::SEARCH_TERM, &extras.search_term),
        ] {
            if !text.is_empty() {
                self.add(kind, interner.text(text));
            }
        }
        for item in &extras.items {
            self.add(HitKind::ITEM, interner.text(&item_text(item)));
        }
    }
}

/// Joins the text fields of an item into one dictionary value.
pub(crate) fn item_text(item: &EventItem) -> String {
    let fields = ItemField::ALL.map(|field| field.of(item).replace(SEPARATOR, " "));
    fields.join(SEPARATOR.encode_utf8(&mut [0; 4]))
}

/// Returns one field of the dictionary value of an item.
pub fn item_field(text: &str, field: ItemField) -> &str {
    text.split(SEPARATOR)
        .nth(field as usize)
        .unwrap_or_default()
}

/// The dimensions of a campaign's fields, in the order of [`Acquisition`].
pub const CAMPAIGN_DIMENSIONS: [Dimension; Acquisition::LEN] = [
    Dimension::Referrer,
    Dimension::Source,
    Dimension::Channel,
    Dimension::UtmSource,
    Dimension::UtmMedium,
    Dimension::UtmCampaign,
    Dimension::UtmContent,
    Dimension::UtmTerm,
];

/// Joins the fields of an acquisition into one dictionary value.
#[must_use]
pub fn campaign_text(fields: [&[u8]; Acquisition::LEN]) -> String {
    fields
        .map(|field| String::from_utf8_lossy(field).replace(SEPARATOR, " "))
        .join(SEPARATOR.encode_utf8(&mut [0; 4]))
}

/// Returns one field of the dictionary value of a campaign, or `None` if the dimension does not describe campaigns.
#[must_use]
pub fn campaign_field(text: &str, dimension: Dimension) -> Option<&str> {
    text.split(SEPARATOR)
        .nth(CAMPAIGN_DIMENSIONS.iter().position(|it| *it == dimension)?)
}

pub(crate) fn rate_text(rate: &EventRate) -> String {
    format!("{}{SEPARATOR}{}", rate.currency, rate.nanos)
}

/// Reads the dictionary value of an exchange rate.
#[must_use]
pub fn parse_rate(text: &str) -> Option<EventRate> {
    let (currency, nanos) = text.split_once(SEPARATOR)?;
    Some(EventRate {
        currency: currency.to_owned(),
        nanos: nanos.parse().ok()?,
    })
}
