//! Converts a row to an event.

use std::borrow::Cow;

use ringtail_proto::{EventExtras, EventItem, EventRate, is_placeholder_id};
use ringtail_table::TableError;

use super::{cells::Cells, columns::TableSchema, field::Field};
use crate::{
    ExportedFields, FileEvent,
    export::{read_order_details, read_presence},
    json::values::{parse, read_items, read_properties},
};

impl<'a> Cells<'a> {
    /// Returns the row's event without its revenue and the product in its item columns.
    pub(super) fn event(&self) -> Result<FileEvent<'a>, TableError> {
        let text = |field| self.text(field);
        let mut event = FileEvent {
            time_ms: self.event_time()?,
            id: self.id(Field::Id)?,
            name: self.event_name(),
            url: text(Field::Url),
            hostname: text(Field::Hostname),
            referrer: text(Field::Referrer),
            campaign: [
                Field::UtmSource,
                Field::UtmMedium,
                Field::UtmCampaign,
                Field::UtmContent,
                Field::UtmTerm,
            ]
            .map(text),
            visitor: self.id(Field::Visitor)?,
            user_id: self.id(Field::UserId)?,
            ip: text(Field::Ip),
            user_agent: text(Field::UserAgent),
            screen_width: self.number(Field::ScreenWidth, 0)?.unwrap_or(0),
            client: [
                Field::Browser,
                Field::BrowserVersion,
                Field::Os,
                Field::OsVersion,
                Field::Device,
                Field::Screen,
                Field::Language,
            ]
            .map(text),
            place: [Field::Country, Field::Region, Field::City].map(text),
            extras: self.extras()?,
            scroll_depth: self.number(Field::ScrollDepth, 0)?,
            engaged_ms: self.number(Field::EngagedMs, 0)?,
            is_passive: self.flag(Field::Interactive)? == Some(false),
            presence: read_presence(self.get(Field::Presence))
                .map_err(|cause| self.error(Field::Presence, cause))?,
            exported: self.exported()?,
            ..FileEvent::default()
        };
        self.add_properties(&mut event)?;
        // Shops give all guests one customer id, such as 0.
        if is_placeholder_id(event.user_id.as_bytes()) && self.columns.schema.is_of_orders() {
            event.user_id = Cow::default();
        }
        // An email address identifies a returning buyer. A visitor id is stored only as a hash, unlike a user id.
        if event.visitor.is_empty() && event.user_id.is_empty() {
            event.visitor = self.get(Field::Email).to_lowercase().into();
        }
        Ok(event)
    }

    /// Returns true if the row is a page view, provided that it has no order.
    pub(super) fn is_page_view(&self) -> bool {
        self.is_any(
            Field::Name,
            &["pageview", "page_view", "page view", "$pageview"],
        ) || self.get(Field::Name).is_empty() && !self.get(Field::Url).is_empty()
    }

    pub(super) fn event_name(&self) -> Cow<'a, str> {
        let (schema, name) = (self.columns.schema, self.text(Field::Name));
        let is_named = |names: &[&str]| self.is_any(Field::Name, names);
        if schema == TableSchema::Export {
            return name;
        }
        // Among events, a placeholder alone does not make a row a purchase.
        let is_plain = schema == TableSchema::Events
            && name.is_empty()
            && self.has_placeholder_order()
            && self.get(Field::Total).is_empty();
        if is_plain || self.get(Field::OrderId).is_empty() {
            return if self.is_page_view() {
                "pageview".into()
            } else {
                name
            };
        }
        let is_negative = |number: Result<Option<i64>, _>| {
            number.is_ok_and(|it| it.is_some_and(i64::is_negative))
        };
        if is_named(&["refund", "refunded", "return", "chargeback"]) {
            "refund".into()
        } else if schema == TableSchema::Events && !name.is_empty() && !is_named(&["purchase"]) {
            name
        } else if is_negative(self.amount(Field::Total))
            || is_negative(self.number(Field::ItemQuantity, 6))
        {
            "refund".into()
        } else {
            // In a table of orders, `name` can also be the buyer's name.
            "purchase".into()
        }
    }

    /// Returns the product in the row's item columns. It has no id and name if the row only states a price.
    /// A fractional quantity is one unit with the price of the whole line.
    pub(super) fn item(&self) -> Result<EventItem, TableError> {
        let thousandths = self.quantity_thousandths()?;
        let (quantity, price_micros) = if thousandths.is_multiple_of(1_000) {
            let quantity = u32::try_from(thousandths / 1_000)
                .map_err(|_| self.invalid(Field::ItemQuantity, "is out of range"))?;
            let line_total = self.amount(Field::LineTotal)?;
            (
                quantity,
                self.amount(Field::ItemPrice)?
                    .or_else(|| line_total?.checked_div(quantity.into())),
            )
        } else {
            (1, self.line_amount()?)
        };
        Ok(EventItem {
            id: self.text(Field::ItemId).into(),
            name: self.text(Field::ItemName).into(),
            category: self.text(Field::ItemCategory).into(),
            variant: self.text(Field::ItemVariant).into(),
            price_micros,
            quantity,
        })
    }

    /// Returns the line total, or the price multiplied by the quantity.
    pub(super) fn line_amount(&self) -> Result<Option<i64>, TableError> {
        if let Some(total) = self.amount(Field::LineTotal)? {
            return Ok(Some(total));
        }
        let thousandths = i128::from(self.quantity_thousandths()?);
        let price = self.amount(Field::ItemPrice)?.map(i128::from);
        let amount = price.map(|price| i64::try_from(price * thousandths / 1_000));
        amount
            .transpose()
            .map_err(|_| self.invalid(Field::ItemPrice, "is out of range"))
    }

    fn quantity_thousandths(&self) -> Result<u64, TableError> {
        Ok(self
            .number(Field::ItemQuantity, 3)?
            .map_or(1_000, i64::unsigned_abs))
    }

    fn event_time(&self) -> Result<i64, TableError> {
        // A spreadsheet may have rounded `time_ms`, which then has an exponent.
        if let Ok(time_ms) = self.get(Field::TimeMs).parse() {
            return Ok(time_ms);
        }
        let (date, time) = (self.get(Field::Time), self.get(Field::TimeOfDay));
        match time.find(':') {
            _ if time.is_empty() || date.contains(':') => self.time(Field::Time, date),
            Some(..=2) => self.time(Field::Time, &format!("{date} {time}")),
            _ => self.time(Field::TimeOfDay, time),
        }
    }

    fn extras(&self) -> Result<EventExtras, TableError> {
        // Some shops export the number of items, or a description, under the same name.
        let items = Some(self.get(Field::Items)).filter(|it| it.starts_with('['));
        let items = items
            .map(|json| read_items(parse(json)?, self.stated_currency()))
            .transpose();
        let rate = self.number(Field::Rate, 9)?;
        Ok(EventExtras {
            order_id: self.id(Field::OrderId)?.into(),
            has_guessable_id: false,
            trusted: self.flag(Field::Trusted)? == Some(true),
            anonymous: self.flag(Field::Anonymous)? == Some(true),
            items: items
                .map_err(|cause| self.error(Field::Items, cause))?
                .unwrap_or_default(),
            rate: rate.map(|nanos| EventRate {
                currency: self.text(Field::RateCurrency).into(),
                nanos,
            }),
            title: self.text(Field::Title).into(),
            search_term: self.text(Field::SearchTerm).into(),
            lcp_ms: self.number(Field::Lcp, 0)?,
            inp_ms: self.number(Field::Inp, 0)?,
            cls_thousandths: self.number(Field::Cls, 3)?,
            order: read_order_details(self.get(Field::OrderDetails))
                .map_err(|cause| self.error(Field::OrderDetails, cause))?,
            sent_name: self.text(Field::SentName).into(),
            former_user: None,
        })
    }

    fn add_properties(&self, event: &mut FileEvent<'a>) -> Result<(), TableError> {
        let json = self.get(Field::Props);
        if !json.is_empty() {
            event.properties =
                read_properties(parse(json).map_err(|cause| self.error(Field::Props, cause))?);
        }
        for (key, column) in &self.columns.properties {
            let value = self.row.cell(*column);
            if !value.is_empty() {
                event.properties.push((key.into(), value.into()));
            }
        }
        Ok(())
    }

    fn exported(&self) -> Result<Option<ExportedFields<'a>>, TableError> {
        if self.columns.schema != TableSchema::Export {
            return Ok(None);
        }
        let exported = ExportedFields::new(
            [self.get(Field::Visitor), self.get(Field::VisitorPrevious)],
            [
                self.flag(Field::LastingVisitor)? == Some(true),
                self.flag(Field::FollowsUser)? == Some(true),
            ],
            [self.text(Field::Source), self.text(Field::Channel)],
        );
        exported
            .map(Some)
            .map_err(|cause| TableError::new(self.row.line, cause))
    }
}
