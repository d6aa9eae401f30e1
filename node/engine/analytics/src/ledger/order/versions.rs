//! The content of an order: each field comes from the newest version of the most trusted sender that states it.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use ringtail_proto::{CurrencyCode, EventItem, OrderDetails, OrderStatus, Revenue, UnixMillis};

use super::{OrderEvent, Sale, Statement};

/// The maximum number of items of an order whose lines arrive in several events.
const ITEMS_MAX: usize = 2_000;
/// How long after a total a shop may report a single refund that the total includes.
const REFUND_DELAY_MS_MAX: i64 = crate::HOUR_MS;

/// The refunded total of an order that was refunded without a stated amount.
const FULL_REFUND: i64 = i64::MAX;

/// For each field of an order, the test of whether a statement has it.
const FIELDS: [fn(&Statement) -> bool; 11] = [
    |_| true,
    |it| it.event.amount.is_some(),
    |it| it.event.rate.is_some(),
    |it| !it.event.items.is_empty(),
    |it| !it.event.user_id.is_empty(),
    |it| it.details.status.is_some(),
    states_refunds,
    |it| !it.details.coupon.is_empty(),
    |it| it.details.discount_micros.is_some(),
    |it| it.details.tax_micros.is_some(),
    |it| it.details.shipping_micros.is_some(),
];

/// The versions of an order, the best first.
pub(super) struct Versions<'a>(Vec<Version<'a>>);

/// One statement, or all statements of one document.
struct Version<'a> {
    first: &'a Statement,
    others: Vec<&'a Statement>,
    updated_ms: i64,
}

fn states_refunds(statement: &Statement) -> bool {
    statement.details.refunded_micros.is_some()
        || statement.details.status == Some(OrderStatus::Refunded)
}

impl<'a> Version<'a> {
    fn parts(&self) -> impl Iterator<Item = &'a Statement> + Clone {
        std::iter::once(self.first).chain(self.others.iter().copied())
    }

    fn status(&self) -> Option<OrderStatus> {
        self.parts().filter_map(|it| it.details.status).max()
    }

    /// Returns the value that a part states for the whole order, or else the sum over the lines. `read` returns a
    /// part's value and whether it covers only that part's lines.
    fn total(&self, read: impl Fn(&Statement) -> Option<(i64, bool)>) -> Option<i64> {
        let values = self.parts().filter_map(&read);
        let whole = values.clone().find(|(_, is_of_lines)| !is_of_lines);
        whole
            .map(|(micros, _)| micros)
            .or_else(|| values.map(|(micros, _)| micros).reduce(i64::saturating_add))
    }

    /// Returns true if two parts claim to be the whole order, but have different amounts and products. A chunk of a file
    /// with one row of each order cannot show that its amounts are those of lines.
    fn has_line_amounts(&self) -> bool {
        let mut wholes = self
            .parts()
            .filter(|it| !it.details.is_line_amount && it.event.amount.is_some())
            .map(|it| &it.event);
        wholes.next().is_some_and(|first| {
            let is_new = |item: &EventItem| {
                first
                    .items
                    .iter()
                    .all(|known| (&known.id, &known.name) != (&item.id, &item.name))
            };
            wholes.any(|it| {
                it.amount != first.amount && !it.items.is_empty() && it.items.iter().all(is_new)
            })
        })
    }

    fn amount(&self) -> Option<Revenue> {
        let currency = self.parts().find_map(|it| it.event.amount)?.currency;
        let has_line_amounts = self.has_line_amounts();
        let amount_micros = self.total(|it| {
            Some((
                it.event
                    .amount
                    .filter(|amount| amount.currency == currency)?
                    .amount_micros,
                it.details.is_line_amount || has_line_amounts,
            ))
        })?;
        Some(Revenue {
            amount_micros,
            currency,
        })
    }

    /// Returns the stated total of the refunds, or [`FULL_REFUND`].
    fn refunded_micros(&self) -> Option<i64> {
        let stated =
            self.total(|it| Some((it.details.refunded_micros?, it.details.is_line_refund)));
        stated.or((self.status() == Some(OrderStatus::Refunded)).then_some(FULL_REFUND))
    }

    fn items(&self) -> Vec<EventItem> {
        let mut items = Vec::from_iter(
            self.parts()
                .flat_map(|it| &it.event.items)
                .take(ITEMS_MAX)
                .cloned(),
        );
        if !self.others.is_empty() {
            items.sort_unstable();
        }
        items
    }
}

impl<'a> Versions<'a> {
    pub(super) fn rank(statements: impl Iterator<Item = &'a Statement>) -> Self {
        let mut versions: Vec<Version<'a>> = Vec::new();
        for statement in statements {
            let (document, is_trusted) = (&statement.details.document, statement.event.is_trusted);
            let is_same = |it: &&mut Version<'_>| {
                !document.is_empty()
                    && it.first.details.document == *document
                    && it.first.event.is_trusted == is_trusted
            };
            match versions.iter_mut().find(is_same) {
                Some(version) => version.others.push(statement),
                None => versions.push(Version {
                    first: statement,
                    others: Vec::new(),
                    updated_ms: statement
                        .details
                        .updated_ms
                        .unwrap_or(statement.event.time_ms),
                }),
            }
        }
        // The time of a file is only a lower bound. Refunds never shrink, so the file with more of them is the newer one.
        // A cancellation does not state its refunds.
        let most_refunded = versions.iter().filter_map(Version::refunded_micros).max();
        versions.sort_by_key(|it| {
            let refunded = match it.status() {
                Some(OrderStatus::Cancelled) => most_refunded,
                _ => it.refunded_micros(),
            };
            Reverse((
                refunded.unwrap_or(0),
                it.updated_ms,
                it.status(),
                it.first.imported_ms,
            ))
        });
        let mut newest_ms = i64::MIN;
        for file in versions
            .iter_mut()
            .rev()
            .filter(|it| it.first.imported_ms.is_some())
        {
            newest_ms = newest_ms.max(file.updated_ms);
            file.updated_ms = newest_ms;
        }
        // Events with other names than the purchase are steps before or after it, whose amounts can mean something else.
        let placements = versions
            .iter()
            .map(|it| it.first)
            .filter(|it| it.placed_ms.is_some());
        let main_name = placements
            .min_by_key(|it| (!it.is_purchase(), *it))
            .map(|it| &it.name);
        versions.sort_by_key(
            |Version {
                 first, updated_ms, ..
             }| {
                let is_other_step = first.placed_ms.is_some()
                    && !first.is_purchase()
                    && Some(&first.name) != main_name;
                (
                    !first.event.is_trusted,
                    first.details.is_relayed,
                    is_other_step,
                    Reverse(*updated_ms),
                )
            },
        );
        Self(versions)
    }

    fn best_with(&self, has_field: fn(&Statement) -> bool) -> Option<&Version<'a>> {
        self.0.iter().find(|version| version.parts().any(has_field))
    }

    fn field<T>(&self, read: impl Fn(&'a Statement) -> Option<T>) -> Option<T> {
        self.0.iter().flat_map(Version::parts).find_map(read)
    }

    /// Returns the marks of the statements from which a field comes.
    pub(super) fn marks_in_use(&self) -> BTreeSet<u64> {
        let versions = FIELDS
            .into_iter()
            .filter_map(|has_field| self.best_with(has_field));
        // The first statement of each refunded total gives its time.
        let mut totals = Vec::from_iter(
            self.0
                .iter()
                .rev()
                .filter(|it| it.refunded_micros().is_some()),
        );
        totals.dedup_by_key(|it| it.refunded_micros());
        let largest = self.largest_keyless_amounts().into_values();
        versions
            .chain(totals)
            .chain(largest.map(|(_, version)| version))
            .flat_map(Version::parts)
            .map(|it| it.event.mark)
            .collect()
    }

    /// Returns the largest amount in each currency with its version, unless an amount has come with a key.
    fn largest_keyless_amounts(&self) -> BTreeMap<CurrencyCode, (i64, &Version<'a>)> {
        let mut largest = BTreeMap::new();
        for version in &self.0 {
            let Some(amount) = version.amount() else {
                continue;
            };
            // Versions with a key come first.
            if version.first.event.is_trusted {
                break;
            }
            let known = largest
                .entry(amount.currency)
                .or_insert((i64::MIN, version));
            if amount.amount_micros > known.0 {
                *known = (amount.amount_micros, version);
            }
        }
        largest
    }

    /// Returns how far refunds with a key may exceed the order's amount. A copy without a key must not reduce
    /// their stated amounts by lowering the order's.
    pub(super) fn refund_margin_micros(&self, paid: Revenue) -> i64 {
        let largest = self.largest_keyless_amounts();
        let largest = largest.get(&paid.currency);
        largest.map_or(0, |(micros, _)| micros.saturating_sub(paid.amount_micros))
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.0.iter().find_map(Version::status) == Some(OrderStatus::Cancelled)
    }

    pub(super) fn amount(&self) -> Option<Revenue> {
        self.0.iter().find_map(Version::amount)
    }

    pub(super) fn sale(&self, time: UnixMillis, origin: Option<&OrderEvent>) -> Option<Sale> {
        let amount = self.amount();
        let currency = |amount: Option<Revenue>| amount.map(|amount| amount.currency);
        let itemized = self.best_with(|it| !it.event.items.is_empty());
        let buyer = self.field(|it| Some(&it.event).filter(|event| !event.user_id.is_empty()));
        Some(Sale {
            order_id: self.0.first()?.first.order_id.clone(),
            is_refund: false,
            time,
            origin: origin.map(OrderEvent::origin),
            user_id: buyer
                .or(origin)
                .map(|event| event.user_id.clone())
                .unwrap_or_default(),
            amount,
            items: itemized.map(Version::items).unwrap_or_default(),
            item_currency: currency(itemized.and_then(Version::amount).or(amount)),
            rate: self.field(|it| {
                it.event
                    .rate
                    .clone()
                    .filter(|_| currency(it.event.amount) == currency(amount))
            }),
            rate_time: time,
            keyed_properties: BTreeMap::new(),
            is_plain: self.0.iter().any(|it| it.first.details.is_plain_sale),
        })
    }

    /// Returns each stated total of the refunds as one refund, the best first, with the time up to which it includes single
    /// refunds.
    pub(super) fn refunded_totals(&self, order: &Sale) -> impl Iterator<Item = (OrderEvent, i64)> {
        self.0.iter().filter_map(|version| {
            let (event, paid) = (&version.first.event, order.amount?);
            let stated_micros = version.refunded_micros()?;
            let margin_micros = if event.is_trusted && stated_micros != FULL_REFUND {
                self.refund_margin_micros(paid)
            } else {
                0
            };
            let total = OrderEvent {
                amount: Some(Revenue {
                    amount_micros: stated_micros
                        .min(paid.amount_micros.saturating_add(margin_micros)),
                    ..paid
                }),
                time_ms: version
                    .parts()
                    .find_map(|it| it.details.refunded_ms)
                    .unwrap_or(event.time_ms),
                user_id: order.user_id.clone(),
                rate: None,
                items: Vec::new(),
                ..*event
            };
            let stated_ms = version.first.imported_ms.unwrap_or(version.updated_ms);
            Some((total, stated_ms.saturating_add(REFUND_DELAY_MS_MAX)))
        })
    }

    pub(super) fn details(&self) -> OrderDetails {
        OrderDetails {
            coupon: self
                .field(|it| Some(&it.details.coupon).filter(|code| !code.is_empty()))
                .cloned()
                .unwrap_or_default(),
            discount_micros: self.field(|it| it.details.discount_micros),
            tax_micros: self.field(|it| it.details.tax_micros),
            shipping_micros: self.field(|it| it.details.shipping_micros),
            ..OrderDetails::default()
        }
    }
}
