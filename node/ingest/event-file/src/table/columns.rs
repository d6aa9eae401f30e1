//! Assigns meanings to the columns of a header.

use ringtail_proto::CurrencyCode;
use ringtail_table::{Header, Row};
use serde::{Deserialize, Serialize};

use super::{
    field::{FIELDS, Field},
    header_currency::{currency_of_sign, find_with_code},
};

/// The prefixes of columns that hold one custom property each.
const PROPERTY_PREFIXES: [&str; 4] = ["props.", "props:", "prop_", "properties."];

/// The kind of a table, which decides the meaning of columns such as `name`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum TableSchema {
    Events,
    Orders,
    Shopify,
    Export,
}

impl TableSchema {
    pub(super) const fn is_of_orders(self) -> bool {
        matches!(self, Self::Orders | Self::Shopify)
    }

    /// Returns `None` if the keys lack a required column.
    pub(super) fn of(keys: &[String]) -> Option<Self> {
        let has_key = |key: &str| keys.iter().any(|it| it == key);
        let has = |field: Field| field.keys().any(has_key) || find_with_code(keys, field).is_some();
        let has_event_name = ["event", "eventname", "eventtype"].into_iter().any(has_key);
        let is_sale = has(Field::OrderId)
            || has_key("id") && has(Field::Total) && !has(Field::Name) && !has(Field::Url);
        if !has(Field::Time) {
            None
        } else if ["visitor", "page", "channel", "interactive"]
            .into_iter()
            .all(has_key)
        {
            Some(Self::Export)
        } else if has_key("name")
            && !has(Field::OrderId)
            && (has_key("lineitemname") || has_key("financialstatus"))
        {
            Some(Self::Shopify)
        } else if is_sale && !has_event_name && !(has(Field::Url) && has(Field::Name)) {
            Some(Self::Orders)
        } else {
            (has(Field::Name) || has(Field::Url)).then_some(Self::Events)
        }
    }
}

/// The position of each field in a table.
pub(super) struct Columns {
    pub(super) schema: TableSchema,
    header: Header,
    positions: [Option<usize>; FIELDS.len()],
    /// The currency that the name of each field's column states.
    currencies: [Option<CurrencyCode>; FIELDS.len()],
    /// The positions of all status columns.
    pub(super) statuses: Vec<usize>,
    /// The key and the position of each custom property.
    pub(super) properties: Vec<(String, usize)>,
}

impl Columns {
    pub(super) fn new(schema: TableSchema, header: Header) -> Self {
        let find = |keys: &str| keys.split(' ').find_map(|key| header.column(&[key]));
        let mut positions = [None; FIELDS.len()];
        let mut currencies = [None; FIELDS.len()];
        for ((position, currency), (field, keys)) in
            positions.iter_mut().zip(&mut currencies).zip(FIELDS)
        {
            *position = match (schema, field) {
                (TableSchema::Shopify, Field::OrderId) => find("name"),
                (TableSchema::Shopify, Field::OtherId) => find("id"),
                (
                    TableSchema::Events,
                    Field::OtherId
                    | Field::Coupon
                    | Field::Discount
                    | Field::Tax
                    | Field::Shipping
                    | Field::UpdateTime,
                ) => None,
                (TableSchema::Shopify, Field::Name | Field::Id | Field::Visitor) => None,
                // Shopify's `Source` is the sales channel.
                (TableSchema::Shopify | TableSchema::Export, Field::UtmSource) => find("utmsource"),
                (TableSchema::Orders, Field::OrderId) => find(keys).or_else(|| find("id")),
                (TableSchema::Orders, Field::Name) => find("transactiontype type action name"),
                (TableSchema::Orders, Field::Id) => find("eventid refundid"),
                // Among events, these names often mean something else.
                (TableSchema::Events, Field::ItemName) => {
                    find(keys).filter(|it| Some(*it) != find("description"))
                }
                (TableSchema::Events, Field::Total) => find(keys)
                    .filter(|it| Some(*it) != find("value") || find("currency orderid").is_some()),
                (TableSchema::Export, _) => find(keys),
                // In invoices, `rate` is a unit price.
                (_, Field::Rate) if find("ratecurrency").is_none() => find("exchangerate"),
                _ => find(keys).filter(|_| !field.is_export_only()),
            };
            match position.and_then(|column| header.names.get(column)) {
                Some(name) => *currency = currency_of_sign(name),
                None => (*position, *currency) = find_with_code(&header.keys, *field).unzip(),
            }
        }
        let statuses = header
            .keys
            .iter()
            .enumerate()
            .filter(|(_, key)| Field::Status.keys().any(|it| it == *key));
        let properties = header
            .names
            .iter()
            .enumerate()
            .filter_map(|(column, name)| {
                let key = PROPERTY_PREFIXES
                    .iter()
                    .find_map(|prefix| name.strip_prefix(prefix))?;
                Some((key.to_owned(), column))
            });
        Self {
            schema,
            positions,
            currencies,
            statuses: statuses.map(|(column, _)| column).collect(),
            properties: properties.collect(),
            header,
        }
    }

    pub(super) fn position(&self, field: Field) -> Option<usize> {
        *self.positions.get(field as usize)?
    }

    pub(super) fn has(&self, field: Field) -> bool {
        self.position(field).is_some()
    }

    /// Returns true if an order can have one row per item.
    pub(super) fn has_item_rows(&self) -> bool {
        let fields = [
            Field::ItemId,
            Field::ItemName,
            Field::ItemPrice,
            Field::LineTotal,
        ];
        self.has(Field::OrderId) && fields.into_iter().any(|field| self.has(field))
    }

    pub(super) fn is_used(&self, column: usize) -> bool {
        self.positions.contains(&Some(column))
            || self.statuses.contains(&column)
            || self.properties.iter().any(|(_, it)| *it == column)
    }

    pub(super) fn currency(&self, field: Field) -> Option<CurrencyCode> {
        *self.currencies.get(field as usize)?
    }

    pub(super) fn key(&self, field: Field) -> &str {
        self.position(field)
            .and_then(|column| self.header.keys.get(column))
            .map_or("", String::as_str)
    }

    pub(super) fn name(&self, field: Field) -> &str {
        self.position(field)
            .and_then(|column| self.header.names.get(column))
            .map_or("", String::as_str)
    }

    pub(super) fn cell<'r>(&self, row: &'r Row, field: Field) -> &'r str {
        self.position(field).map_or("", |column| row.cell(column))
    }
}
