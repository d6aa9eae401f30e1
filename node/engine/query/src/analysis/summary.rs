//! The explanation of a change in English.

use ringtail_analytics::Dimension;
use ringtail_api_model::{BeforeAndAfter, ChangeCause, ChangeKind, ChangesResult};
use ringtail_proto::{CurrencyCode, Text};

use crate::{
    countries::country_name,
    metric::Metric,
    money::{MoneyValue, group_thousands},
    sales_metric::SalesMetric,
};

/// Visitors choose the names of sources and pages, so a sentence shortens them.
const NAME_BYTES_MAX: usize = 80;

/// Returns the name of the segment with these values.
pub(super) fn segment_name(values: &[(Dimension, Text)]) -> String {
    let values: Vec<_> = values
        .iter()
        .map(|(dimension, value)| (*dimension, value.as_str()))
        .collect();
    match values.as_slice() {
        [(Dimension::Os, "iOS"), (_, "Mobile")] => "iPhone".to_owned(),
        [(Dimension::Os, "iOS" | "iPadOS"), (_, "Tablet")] => "iPad".to_owned(),
        [(Dimension::Country, code)] => country_name(code).unwrap_or(code).to_owned(),
        [] | [(_, ""), ..] => "Direct".to_owned(),
        [(_, name)] | [(_, name), (_, "")] | [(_, name), (Dimension::Device, "Desktop")] => {
            (*name).to_owned()
        }
        [(_, name), (_, detail), ..] => format!("{name} ({detail})"),
    }
}

/// Describes a change and its causes, such as `Revenue fell by 52%, from $4,210.00 to $2,020.00: purchases on “iPhone” fell
/// from 24 to 1.`
pub(super) fn summary(
    result: &ChangesResult,
    metric: Metric,
    currency: Option<CurrencyCode>,
) -> String {
    let value = |number: f64| format_value(metric, currency, number);
    let mut name = metric_name(metric);
    if let Some(initial) = name.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    let BeforeAndAfter {
        before: Some(before),
        after: Some(after),
    } = result.total.value
    else {
        return format!("{name} cannot be compared, because one of the periods has no value.");
    };
    if let Some(date) = result
        .visits_since
        .as_ref()
        .filter(|_| result.causes.is_empty())
    {
        return format!(
            "{name} cannot be compared, because visits are stored only from {date} on."
        );
    }
    let percent = (100.0 * (after / before - 1.0)).abs().round();
    let mut total = movement(&result.total.value, &value);
    if before > 0.0 && percent >= 1.0 && !metric.is_rate() {
        total = total.replacen(" from", &format!(" by {}%, from", count(percent)), 1);
    }
    let causes: Vec<_> = result
        .causes
        .iter()
        .map(|cause| describe_cause(cause, metric, &value))
        .collect();
    match (causes.is_empty(), result.is_significant) {
        (false, _) => format!("{name} {total}: {}.", causes.join("; ")),
        (true, _) if before == after => format!("{name} {total}. Nothing stands out."),
        (true, true) => format!(
            "{name} {total}. Nothing stands out among sources, pages, countries or devices."
        ),
        (true, false) => {
            format!("{name} {total}, which is within normal variation. Nothing stands out.")
        }
    }
}

fn describe_cause(cause: &ChangeCause, metric: Metric, value: &dyn Fn(f64) -> String) -> String {
    let figures = &cause.figures;
    let (subject, change) = match (cause.kind, &figures.purchases) {
        (ChangeKind::Volume, _) => ("visitors".to_owned(), movement(&figures.visitors, &count)),
        (ChangeKind::Rate, Some(purchases)) if explains_revenue(purchases, &figures.value) => {
            ("purchases".to_owned(), movement(purchases, &count))
        }
        // Visitors only have a rate if a filter selects those who converted.
        (ChangeKind::Rate, _) if metric == Metric::VisitorCount => {
            ("conversions".to_owned(), movement(&figures.value, value))
        }
        (ChangeKind::Rate, _) => (metric_name(metric), movement(&figures.value, value)),
    };
    let preposition = match cause.dimensions.first().map_or("", String::as_str) {
        "event:page" | "visit:os" | "visit:device" | "visit:browser" | "visit:browser_version" => {
            "on"
        }
        "visit:entry_page" => "from the entry page",
        "visit:utm_campaign" => "from the campaign",
        _ => "from",
    };
    let (name, rest) = cause
        .label
        .split_at(cause.label.floor_char_boundary(NAME_BYTES_MAX));
    let ellipsis = if rest.is_empty() { "" } else { "…" };
    format!("{subject} {preposition} “{name}{ellipsis}” {change}")
}

/// Returns whether the number of purchases accounts for at least half of the relative change of the revenue.
fn explains_revenue(purchases: &BeforeAndAfter, revenue: &BeforeAndAfter) -> bool {
    let change = |pair: &BeforeAndAfter| {
        let [before, after] = [pair.before, pair.after].map(Option::unwrap_or_default);
        (after - before) / before.abs().max(after.abs())
    };
    change(purchases) / change(revenue) >= 0.5
}

fn movement(pair: &BeforeAndAfter, format: &dyn Fn(f64) -> String) -> String {
    let [before, after] =
        [pair.before, pair.after].map(|number| format(number.unwrap_or_default()));
    match pair.after > pair.before {
        _ if before == after => format!("stayed at {after}"),
        true => format!("rose from {before} to {after}"),
        false => format!("fell from {before} to {after}"),
    }
}

fn metric_name(metric: Metric) -> String {
    let name = match metric {
        Metric::TotalRevenue => "revenue",
        Metric::GroupConversionRate => "conversion rate",
        Metric::Sales(SalesMetric::ItemQuantity) => "units sold",
        Metric::Lcp => "LCP",
        Metric::Inp => "INP",
        Metric::Cls => "CLS",
        other => other.name(),
    };
    name.replace('_', " ")
}

fn format_value(metric: Metric, currency: Option<CurrencyCode>, number: f64) -> String {
    match (metric, currency) {
        (_, Some(currency)) => MoneyValue::new(currency, (number * 1e6) as i128, 1).long,
        _ if metric.is_rate() || metric == Metric::ScrollDepth => format!("{number:.1}%"),
        (Metric::VisitDuration | Metric::TotalVisitDuration | Metric::TimeOnPage, _) => {
            format!("{} s", count(number))
        }
        (Metric::Lcp | Metric::Inp, _) => format!("{} ms", count(number)),
        (Metric::ViewsPerVisit | Metric::Cls, _) => format!("{number:.2}"),
        _ => count(number),
    }
}

fn count(number: f64) -> String {
    group_thousands(format!("{number:.0}"))
}
