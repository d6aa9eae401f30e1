//! Reads rows with placeholder ids, such as `None` or `(not set)`, so that they do not merge unrelated sales or people.

use std::{
    borrow::Cow,
    collections::{HashMap, HashSet},
};

use ringtail_proto::is_placeholder_id;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{cells::Cells, columns::TableSchema, field::Field};
use crate::FileEvent;

/// The number of distinct sales whose numbering continues in the next chunk. A cursor is a part of a URL, so it must stay small.
const RECENT_SALES_MAX: usize = 200;

/// The shortened hash and the number of copies of the latest sales that have a placeholder, in order.
pub(crate) type RecentSales = Vec<(u32, u32)>;

/// Derives order ids for the sales of one chunk that have a placeholder. Equal sales are numbered, so that each counts.
pub(super) struct DerivedOrderIds {
    repeats: HashMap<u64, u32>,
    /// The sales of the earlier chunks, followed by those of this one.
    recent: RecentSales,
    earlier: HashMap<u32, u32>,
}

impl DerivedOrderIds {
    pub(super) fn new(earlier: &RecentSales) -> Self {
        Self {
            repeats: HashMap::new(),
            recent: earlier.clone(),
            earlier: earlier.iter().copied().collect(),
        }
    }

    /// Returns the sales that the next chunk needs.
    pub(super) fn finish(self) -> RecentSales {
        let mut seen = HashSet::new();
        let latest = self
            .recent
            .into_iter()
            .rev()
            .filter(|(hash, _)| seen.insert(*hash));
        let mut latest = Vec::from_iter(latest.take(RECENT_SALES_MAX));
        latest.reverse();
        latest
    }

    /// Returns an id that does not depend on the status or the refunds, so that a later export changes the same order.
    /// It is compared with stored ids, so its computation must never change.
    pub(super) fn derive(&mut self, row: &Cells<'_>, event: &FileEvent<'_>) -> String {
        let amount = row.amount(Field::Total).ok().flatten();
        let amount = amount.or_else(|| row.line_amount().ok().flatten());
        let seed = xxh3_64_with_seed(
            &amount.unwrap_or(0).to_le_bytes(),
            event.time_ms.cast_unsigned(),
        );
        let texts: [&str; 6] = [
            &event.id,
            &event.visitor,
            &event.user_id,
            row.get(Field::Email),
            row.get(Field::ItemId),
            row.get(Field::ItemName),
        ];
        let hash = texts
            .iter()
            .fold(seed, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed));
        let earlier = self.earlier.get(&(hash as u32)).copied().unwrap_or(0);
        let repeats = self.repeats.entry(hash).or_insert(earlier);
        *repeats = repeats.saturating_add(1);
        self.recent.push((hash as u32, *repeats));
        format!("unknown-{hash:016x}-{repeats}")
    }
}

impl<'a> Cells<'a> {
    pub(super) fn has_placeholder_order(&self) -> bool {
        let id = self.get(Field::OrderId);
        !id.is_empty()
            && is_placeholder_id(id.as_bytes())
            && self.columns.schema != TableSchema::Export
    }

    /// Returns true if something other than the order id shows that this row is a further item of `first`.
    pub(super) fn is_item_of(&self, first: &Cells<'_>) -> bool {
        let is_known = |field| !is_placeholder_id(self.get(field).as_bytes());
        let shares = |field| is_known(field) && self.get(field) == first.get(field);
        let is_of_same_person = self.columns.schema == TableSchema::Events
            && (is_known(Field::ItemId) || is_known(Field::ItemName))
            && (shares(Field::Visitor) || shares(Field::UserId));
        self.get(Field::Time).is_empty() || shares(Field::Id) || is_of_same_person
    }

    /// Gives the row's event the name, the revenue and the visitor that it would have with empty cells for placeholders.
    pub(super) fn correct_placeholders(&self, mut event: FileEvent<'a>) -> FileEvent<'a> {
        let lacks_order =
            self.has_placeholder_order() && !matches!(&*self.event_name(), "purchase" | "refund");
        let needs_email = self.columns.schema != TableSchema::Export
            && !is_placeholder_id(self.get(Field::Email).as_bytes())
            && is_placeholder_id(event.visitor.as_bytes())
            && is_placeholder_id(event.user_id.as_bytes())
            // Without its user, an `identify` would count as a custom event.
            && event.name != "identify";
        if lacks_order || needs_email {
            event.uncorrected = Some(Box::new(event.clone()));
        }
        if lacks_order && self.is_page_view() {
            event.name = "pageview".into();
        }
        // The prices of items are revenue only in an order.
        if lacks_order && self.get(Field::Total).is_empty() {
            event.revenue = None;
        }
        if needs_email {
            event.visitor = self.get(Field::Email).to_lowercase().into();
            event.user_id = Cow::default();
        }
        event
    }
}
