//! The comments that clients show for each column. They mark the values that can be summed, so that charts are correct.

use std::sync::Arc;

use datafusion::arrow::datatypes::{Field, Schema, SchemaRef};
use ringtail_api_model::{Aggregation, Metric};

/// Returns a table's schema with each column's comment in the field metadata, under the key `comment`.
pub(super) fn with_comments(table: &str, schema: &Schema) -> SchemaRef {
    let fields = schema.fields().iter().map(|field| {
        let comment = comment(table, field.name()).map(|it| ("comment".to_owned(), it));
        Field::clone(field).with_metadata(comment.into_iter().collect())
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}

fn comment(table: &str, column: &str) -> Option<String> {
    if let ("metrics", Ok(metric)) = (table, column.parse()) {
        return Some(of_metric(metric));
    }
    let own = match table {
        "events" => of_events(column),
        "visits" => of_visits(column),
        "orders" => of_orders(column),
        "items" => of_items(column).or_else(|| of_orders(column)),
        "metrics" => of_metrics(column),
        _ => of_sites(column),
    };
    own.or_else(|| common(column)).map(str::to_owned)
}

fn of_events(column: &str) -> Option<&'static str> {
    Some(match column {
        "visitor" => {
            "The visitor of the event's visit, as in reports. NULL if nobody was present. Do not sum."
        }
        "total_revenue" => {
            "The revenue after conversion, as in reports. Sum it per revenue_currency."
        }
        "revenue_currency" => {
            "The site's reporting currency, or the event's own currency if there is no rate."
        }
        "person" => {
            "The event's user, or else its visitor. The distinct values in rows with a visitor are the users of reports. Do not sum."
        }
        "time" => "The time of the event.",
        "name" => "The name of the event, which is pageview for a page view.",
        "page" => "The path of the page.",
        "hostname" => "The host name of the page.",
        "revenue" => "The amount of the event. Sum it per currency.",
        "currency" => "The ISO 4217 code of the revenue.",
        "props" => "The custom properties as JSON. Read one with props ->> 'name'.",
        "user_id" => "The user id that was sent with the event.",
        "id" => "The id of the event.",
        "order_id" => {
            "The order id that was sent with the event. Further copies of an order have no revenue."
        }
        "title" => "The title of the page.",
        "search_term" => "The term of a site search.",
        "source" | "channel" | "referrer" | "utm_source" | "utm_medium" | "utm_campaign"
        | "utm_content" | "utm_term" => {
            "The event's own value, which usually only the first event of a visit has. Group by visit_source, \
             visit_channel or visit_campaign instead."
        }
        "visit_id" => {
            "The id in the visits table. It is NULL for a late event until the next checkpoint. Do not sum."
        }
        "visit_source" => "The source of the event's visit, as in reports. NULL is direct traffic.",
        "visit_channel" => "The channel of the event's visit, as in reports.",
        "visit_campaign" => "The utm_campaign of the event's visit, as in reports.",
        _ => return None,
    })
}

fn of_visits(column: &str) -> Option<&'static str> {
    Some(match column {
        "person" => "The visit's last user, or else its visitor. Do not sum.",
        "time" => "The start of the visit.",
        "entry_page" => "The first page viewed.",
        "exit_page" => "The last page viewed.",
        "events" => "The number of events in the visit. May be summed.",
        "pageviews" => "The number of page views in the visit. May be summed.",
        "duration" => "The seconds from the first to the last event. May be summed or averaged.",
        "is_bounce" => "True for one page view and no interactive event.",
        "is_engaged" => "True for a goal, two page views or ten seconds of engagement.",
        "id" => {
            "Matches visit_id in events. It changes if an earlier event joins the visit. Do not sum."
        }
        _ => return None,
    })
}

fn of_orders(column: &str) -> Option<&'static str> {
    Some(match column {
        "time" => "The time of the order's earliest copy.",
        "order_id" => "The shop's id of the order, which is unique within the site.",
        "user_id" => "The user id that was sent with the order.",
        "amount" => "The amount as it was sent. Sum it per currency.",
        "currency" => "The ISO 4217 code of the currency in which the order was sent.",
        "gross_revenue" => "The amount after conversion. Sum it per revenue_currency.",
        "refunds" => {
            "All refunds of the order, or NULL if one has no rate to revenue_currency. Sum it per revenue_currency."
        }
        "net_revenue" => "The gross_revenue minus the refunds. Sum it per revenue_currency.",
        "revenue_currency" => {
            "The site's reporting currency, or the order's own currency if there is no rate."
        }
        "person" => "The buyer, as in reports. It matches person in events and visits. Do not sum.",
        "coupon" => "The discount code.",
        "discount" | "tax" | "shipping" => {
            "The amount that the shop stated for the whole order. Sum it per currency."
        }
        "item_quantity" => "The number of units in the order. May be summed.",
        "visit_id" => return of_events(column),
        "visit_source" => "The source of the order's visit, as in reports. NULL is direct traffic.",
        "visit_channel" => "The channel of the order's visit, as in reports.",
        "visit_campaign" => "The utm_campaign of the order's visit, as in reports.",
        _ => return None,
    })
}

fn of_items(column: &str) -> Option<&'static str> {
    Some(match column {
        "id" => "The shop's id of the product.",
        "name" => "The name of the product.",
        "category" => "The category of the product.",
        "variant" => "The variant of the product, such as a size.",
        "price" => "The price of one unit as it was sent. Do not sum.",
        "quantity" => "The number of units, before refunds. May be summed.",
        "item_revenue" => {
            "The converted price of all units, before refunds. Sum it per revenue_currency."
        }
        _ => return None,
    })
}

/// Returns the catalogue's definition of a metric, followed by the way to combine several days.
fn of_metric(metric: Metric) -> String {
    let advice = match (metric.aggregation(), metric.numerator()) {
        (Aggregation::Sum, _) if metric.is_money() => "Sum it per currency. It is NULL if several currencies remain.".to_owned(),
        (Aggregation::Sum, _) => "May be summed.".to_owned(),
        (Aggregation::Distinct, _) => "Do not sum over days, because a returning visitor would count on each. Use report() for a longer period.".to_owned(),
        (Aggregation::Rate, Some(numerator)) => format!("Do not sum or average. Use 100 * sum({numerator}) / sum(visits)."),
        (Aggregation::Mean, Some(numerator)) => format!("Do not sum or average. Use sum({numerator}) / sum(visits)."),
        (Aggregation::Mean | Aggregation::Rate | Aggregation::Share | Aggregation::Percentile, _) => "Do not sum or average. Use report() for a longer period.".to_owned(),
    };
    let expiry = if metric.is_sales_metric() {
        " It is NULL after the site's retention."
    } else {
        ""
    };
    format!("{} {advice}{expiry}", metric.description())
}

fn of_metrics(column: &str) -> Option<&'static str> {
    Some(match column {
        "gross_revenue_currency" => {
            "The ISO 4217 code of gross_revenue, or several codes separated by commas."
        }
        "gross_revenue_by_currency" => "The gross revenue per currency as JSON.",
        "is_exact" => "False if the visitors are estimated or the replica was behind.",
        _ => return None,
    })
}

fn of_sites(column: &str) -> Option<&'static str> {
    Some(match column {
        "id" => "The numeric id of the site, as in the archive. Do not sum.",
        "timezone" => "The time zone that defines the site's days.",
        "created" => "The time at which the site was added.",
        "is_paused" => "True while the site drops all events.",
        _ => return None,
    })
}

fn common(column: &str) -> Option<&'static str> {
    Some(match column {
        "site" => "The main domain of the site.",
        "day" => "The date in the site's time zone.",
        "visitor" => {
            "The visitor's id. It changes daily unless the site sends its own ids. Do not sum."
        }
        "revenue" => {
            "Sum it per currency. It is NULL if the row has several currencies; use revenue_by_currency then."
        }
        "currency" => "The ISO 4217 code of the revenue, or several codes separated by commas.",
        "revenue_by_currency" => {
            "The revenue per currency as JSON. Sum one with (revenue_by_currency ->> 'EUR')::numeric."
        }
        "source" => "The name of the traffic source. NULL is direct traffic.",
        "channel" => "The kind of traffic source, such as Organic Search.",
        "referrer" => "The referring page.",
        "utm_source" | "utm_medium" | "utm_campaign" | "utm_content" | "utm_term" => {
            "The campaign parameter of the entry page."
        }
        "country" | "region" | "city" => "The location of the visitor's address.",
        "device" | "browser" | "browser_version" | "os" | "os_version" => {
            "Derived from the user agent."
        }
        "screen" => "The size of the visitor's screen.",
        "language" => "The language of the visitor's browser.",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::tables::schemas;

    #[test]
    fn every_column_has_a_comment_and_numbers_say_whether_to_sum_them() {
        for (table, schema) in schemas(&"UTC".into()) {
            for field in schema.fields() {
                let comment = field.metadata().get("comment");
                let comment = comment.unwrap_or_else(|| panic!("{table}.{}", field.name()));
                let mentions_sums = comment.to_lowercase().contains("sum");
                assert!(
                    mentions_sums || !field.data_type().is_numeric(),
                    "{comment}"
                );
            }
        }
    }
}
