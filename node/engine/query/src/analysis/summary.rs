//! The explanation of a change in English.

use ringtail_analytics::Dimension;
use ringtail_api_model::{
    BeforeAndAfter, ChangeCause, ChangeKind, ChangesResult, Metric, StatsDimension, format_count,
};
use ringtail_proto::{CurrencyCode, Text};

use crate::countries::country_name;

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
        [(_, name), (Dimension::Country, code)] => format!(
            "{} ({})",
            or_direct(name),
            country_name(code).unwrap_or(code)
        ),
        [(Dimension::Source, name), (Dimension::Device, device)] => {
            format!("{} ({device})", or_direct(name))
        }
        [] | [(_, ""), ..] => "Direct".to_owned(),
        [(_, name)] | [(_, name), (_, "")] | [(_, name), (Dimension::Device, "Desktop")] => {
            (*name).to_owned()
        }
        [(_, name), (_, detail), ..] => format!("{name} ({detail})"),
    }
}

const fn or_direct(source: &str) -> &str {
    if source.is_empty() { "Direct" } else { source }
}

/// Returns the sentence that names the currencies that an explanation leaves out, if there are any.
pub(super) fn omitted_currencies(currencies: &[CurrencyCode]) -> String {
    match Vec::from_iter(currencies.iter().map(CurrencyCode::as_str)).join(", ") {
        codes if codes.is_empty() => codes,
        codes => format!(" Amounts in {codes} are left out, because they cannot be converted."),
    }
}

/// Describes a change and its causes, such as `Revenue fell by 52%, from $4,210.00 to $2,020.00: purchases on “iPhone” fell
/// from 24 to 1.`
pub(super) fn summary(
    result: &ChangesResult,
    metric: Metric,
    currency: Option<CurrencyCode>,
) -> String {
    let value = |number: f64| metric.unit().format(number, currency);
    let name = metric.subject();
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
        total = total.replacen(" from", &format!(" by {}%, from", format_count(percent)), 1);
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
    if cause.dimensions == [StatsDimension::Revenue.name()] {
        let period = if cause.effect > 0.0 {
            "this"
        } else {
            "the earlier"
        };
        return format!(
            "one large order added {} to {period} period",
            value(cause.effect.abs())
        );
    }
    let (subject, change) = match (cause.kind, &figures.purchases) {
        (ChangeKind::Volume, _) => (
            "visitors".to_owned(),
            movement(&figures.visitors, &format_count),
        ),
        (ChangeKind::Rate, Some(purchases)) if explains_revenue(purchases, &figures.value) => {
            ("purchases".to_owned(), movement(purchases, &format_count))
        }
        // Visitors only have a rate if a filter selects those who converted.
        (ChangeKind::Rate, _) if metric == Metric::Visitors => {
            ("conversions".to_owned(), movement(&figures.value, value))
        }
        (ChangeKind::Rate, _) => (metric.noun(), movement(&figures.value, value)),
    };
    let preposition = match cause
        .dimensions
        .first()
        .and_then(|name| StatsDimension::from_name(name))
    {
        Some(
            StatsDimension::Page
            | StatsDimension::Os
            | StatsDimension::Device
            | StatsDimension::Browser
            | StatsDimension::BrowserVersion,
        ) => "on",
        Some(StatsDimension::ItemName) => "of",
        Some(StatsDimension::EntryPage) => "from the entry page",
        Some(StatsDimension::UtmCampaign) => "from the campaign",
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
