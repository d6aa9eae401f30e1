//! The attributes that an order keeps after its visit has expired, so that its refunds stay in the same rows of reports.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, Range},
};

use ringtail_analytics::{
    Dimension, LinkReach, OrderAttributes, Sale, SaleOrigin, Summary, SummaryContent,
};
use ringtail_proto::{Text, UnixMillis};
use ringtail_scan::{Field, Filter, HistoryField, Identity, People};

use crate::{
    QueryError, ReplicaView,
    count_sales::hour_ranges,
    count_visits::{Scanner, VisitCounter},
};

const PROPERTY_PREFIX: &str = "props:";
/// The fields with one value that are not dimensions of cells, with their stored names.
const NAMED_FIELDS: [(Field, &str); 9] = [
    (Field::EntryHostname, "entry_hostname"),
    (Field::ExitHostname, "exit_hostname"),
    (Field::Revenue, "revenue"),
    (Field::Currency, "currency"),
    (Field::Title, "title"),
    (Field::SearchTerm, "search_term"),
    (Field::History(HistoryField::VisitorType), "visitor_type"),
    (Field::History(HistoryField::VisitNumber), "visit_number"),
    (Field::History(HistoryField::FirstSource), "first_source"),
];

/// The fields and values of orders, by their marks.
type ValuesByOrder = BTreeMap<u64, BTreeSet<(String, Option<String>)>>;

/// Returns the name under which summaries store a field. It can never change.
fn stored_name(field: &Field) -> Option<String> {
    match field {
        Field::Dimension(dimension) => Some(dimension.code().to_string()),
        Field::Goal => Some(Dimension::Goal.code().to_string()),
        Field::Property(key) => Some(format!("{PROPERTY_PREFIX}{}", key.as_str())),
        Field::PropertyName => Some("props".to_owned()),
        _ => NAMED_FIELDS
            .iter()
            .find(|(named, _)| named == field)
            .map(|(_, name)| (*name).to_owned()),
    }
}

/// Returns the values of a field as a scan groups by them. `None` is the remainder.
fn values_of<'a>(order: &'a OrderAttributes, field: &Field) -> Vec<Option<&'a str>> {
    let name = stored_name(field);
    let stored = order
        .values
        .iter()
        .filter(|(stored, _)| Some(stored) == name.as_ref());
    let mut values = Vec::from_iter(stored.map(|(_, value)| value.as_deref()));
    if values.is_empty() && !matches!(field, Field::Goal | Field::PropertyName) {
        values.push(Some(""));
    }
    values
}

/// Returns true if the visit of a sale is before a time. The refunds of a deleted order have no origin.
fn has_expired_origin(sale: &Sale, before_ms: i64) -> bool {
    sale.origin.is_none_or(|origin| origin.time.0 < before_ms)
}

/// Renews the summaries that the sales from a time on need. Returns the last sale of each order that needs a new one.
pub(crate) fn renew_order_summaries(
    replica: ReplicaView<'_>,
    before: UnixMillis,
    summaries: &mut Vec<Summary>,
) -> Result<Vec<(SaleOrigin, Sale)>, QueryError> {
    let mut last_sales = BTreeMap::<String, Sale>::new();
    replica
        .source
        .for_each_sale((before, UnixMillis(i64::MAX)), replica.rows, &mut |sale| {
            if has_expired_origin(sale, before.0) {
                let last = last_sales
                    .entry(sale.order_id.clone())
                    .or_insert_with(|| sale.clone());
                last.time = last.time.max(sale.time);
            }
            ControlFlow::Continue(())
        })?;
    let mut new = Vec::new();
    for sale in last_sales.into_values() {
        match replica.source.order_summary(&sale.order_id, replica.rows)? {
            Some(known) if known.needed_until_ms >= before.0 => {}
            Some(known) => summaries.push(Summary {
                needed_until_ms: sale.time.0,
                ..known
            }),
            None => new.extend(sale.origin.map(|origin| (origin, sale))),
        }
    }
    Ok(new)
}

impl VisitCounter<'_> {
    /// Returns the groups of a sale whose visit has expired, or `None` if no summary has its attributes.
    pub(crate) fn summarized_groups(
        &self,
        sale: &Sale,
        filter: &Filter,
        fields: &[Field],
    ) -> Result<Option<Vec<Vec<Option<Text>>>>, QueryError> {
        if !has_expired_origin(sale, self.source.expired_before().0) {
            return Ok(None);
        }
        let summary = self.source.order_summary(&sale.order_id, self.rows)?;
        let Some(SummaryContent::Order(order)) = summary.map(|it| it.content) else {
            return Ok(None);
        };
        let is_match = filter.matches_event(&|field| {
            let values = values_of(&order, field).into_iter().flatten();
            values
                .filter(|value| !(value.is_empty() && field.is_optional()))
                .collect()
        });
        let mut groups = Vec::from_iter(is_match.then(Vec::new));
        for field in fields {
            let extended = values_of(&order, field).into_iter().flat_map(|value| {
                let value = [value.map(Text::from)];
                groups
                    .iter()
                    .map(move |group| [group.as_slice(), &value].concat())
            });
            groups = extended.collect();
        }
        Ok(Some(groups))
    }

    /// Returns the summaries of some orders.
    pub(crate) fn summarize_orders(
        &self,
        new: &[(SaleOrigin, Sale)],
    ) -> Result<Vec<Summary>, QueryError> {
        let zone = self.source.zone();
        let hours = new.iter().map(|(origin, _)| zone.hour_of(origin.time));
        let ranges = hour_ranges(zone, hours.collect());
        let (scanner, mut summaries) = (self.value_scanner(&ranges)?, Vec::new());
        let Some(People { links, .. }) = scanner.people.as_deref() else {
            return Ok(summaries);
        };
        let identity = |origin: &SaleOrigin, sale: &Sale| {
            Identity::of_event(&sale.user_id, origin.visitor.0, origin.time.0, None)
        };
        let ids = new.iter().map(|(origin, sale)| identity(origin, sale).id());
        let links = links
            .of(&self.scan_source(), ids, LinkReach::Users)
            .map_err(|error| self.scan_error(error))?;
        let mut values =
            ValuesByOrder::from_iter(new.iter().map(|(origin, _)| (origin.mark, BTreeSet::new())));
        for range in ranges {
            Self::read_attributes(&scanner, &range, &mut values)?;
        }
        for (origin, sale) in new {
            if let Some(values) = values.remove(&origin.mark).filter(|it| !it.is_empty()) {
                summaries.push(Summary {
                    visitor: origin.visitor.0,
                    needed_until_ms: sale.time.0,
                    content: SummaryContent::Order(OrderAttributes {
                        keys: self.source.order_keys(&sale.order_id, self.rows)?,
                        user: Some(identity(origin, sale).person(&links))
                            .filter(|person| *person != origin.visitor.0),
                        values: values.into_iter().collect(),
                    }),
                    user_id: Some(sale.user_id.clone()).filter(|id| !id.is_empty()),
                });
            }
        }
        Ok(summaries)
    }

    /// Adds the values of those `orders` whose events are in a range.
    fn read_attributes(
        scanner: &Scanner<'_>,
        range: &Range<UnixMillis>,
        orders: &mut ValuesByOrder,
    ) -> Result<(), QueryError> {
        let dimensions = Dimension::ALL
            .into_iter()
            .filter(|it| !matches!(it, Dimension::Total | Dimension::Goal));
        let single = dimensions
            .map(Field::Dimension)
            .chain(NAMED_FIELDS.map(|(field, _)| field));
        // A scan by goal or by property name omits the orders that have none.
        let mut scans = vec![
            single.collect(),
            vec![Field::Goal],
            vec![Field::PropertyName],
        ];
        while let Some(mut fields) = scans.pop() {
            fields.push(Field::OrderMark);
            let mut properties = BTreeSet::new();
            for mut row in scanner
                .group(Filter::orders(), &fields, range.clone())?
                .rows
            {
                let mark = row
                    .values
                    .pop()
                    .flatten()
                    .and_then(|mark| mark.parse().ok());
                let Some(order) = mark.and_then(|mark: u64| orders.get_mut(&mark)) else {
                    continue;
                };
                for (field, value) in fields
                    .iter()
                    .zip(row.values)
                    .filter(|(_, value)| value.as_deref() != Some(""))
                {
                    order.extend(
                        stored_name(field).map(|name| (name, value.as_deref().map(str::to_owned))),
                    );
                    properties.extend(value.filter(|_| *field == Field::PropertyName));
                }
            }
            if !properties.is_empty() {
                scans.push(properties.into_iter().map(Field::Property).collect());
            }
        }
        Ok(())
    }
}
