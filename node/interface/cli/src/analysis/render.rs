//! The results of analyses as text for a terminal.

use ringtail_api_model::{
    AnalysisTable, MetricCell, NamedCells, VisitDocument, VisitEventDocument, VisitEventStatus,
    VisitsResponse, VisitsResult,
};
use serde::Deserialize as _;
use serde_json::Value;

use crate::{
    output::{escape_line, table, text_of},
    query::format_cell,
};

/// Formats each table below its name.
pub(super) fn tables(tables: &[AnalysisTable]) -> String {
    let sections = tables.iter().map(|part| {
        let title = part.section.replace('_', " ").to_uppercase();
        let period = if part.is_comparison {
            " (comparison period)"
        } else {
            ""
        };
        if let ("summary", [fields]) = (part.section.as_str(), part.rows.as_slice()) {
            let fields = fields.iter().filter(|(_, value)| !value.is_null());
            let rows: Vec<_> = fields
                .map(|(name, value)| vec![name.clone(), cell(value)])
                .collect();
            return table(&[&format!("{title}{period}"), ""], &rows);
        }
        // The rows of later cohorts lack the last columns.
        let longest = part.rows.iter().max_by_key(|cells| cells.len());
        let header: Vec<&str> = longest
            .into_iter()
            .flatten()
            .map(|(name, _)| name.as_str())
            .collect();
        let row = |cells: &NamedCells| cells.iter().map(|(_, value)| cell(value)).collect();
        let rows: Vec<Vec<String>> = part.rows.iter().map(row).collect();
        format!("{title}{period}\n{}", table(&header, &rows))
    });
    sections.collect::<Vec<_>>().join("\n")
}

fn cell(value: &Value) -> String {
    if let Some(number) = value.as_f64() {
        // Adding zero removes the sign of a negative zero.
        return ((number * 100.0).round() / 100.0 + 0.0).to_string();
    }
    let money = MetricCell::deserialize(value)
        .ok()
        .map(|money| format_cell(Some(&money)));
    money
        .filter(|text| !text.is_empty())
        .unwrap_or_else(|| text_of(value))
}

/// Formats each visit as a timeline.
pub(super) fn visits(response: &VisitsResponse) -> String {
    let mut text = visit_list(&response.result);
    if let Some(comparison) = &response.comparison {
        text += &format!("\nCOMPARISON PERIOD\n{}", visit_list(comparison));
    }
    text
}

fn visit_list(result: &VisitsResult) -> String {
    let mut text: String = result.visits.iter().map(timeline).collect();
    let (shown, visits, visitors) = (
        result.visits.len(),
        result.total_visits,
        result.total_visitors,
    );
    text += &format!("visits: {visits} ({shown} shown), visitors: {visitors}\n");
    for part in &result.left_out {
        let unit = if part.is_events { "events" } else { "visits" };
        text += &format!("{unit} left out: {}. {}\n", part.count, part.explanation);
    }
    if let Some(cursor) = &result.next {
        text += &format!("continue with --cursor={cursor}\n");
    }
    text
}

fn timeline(visit: &VisitDocument) -> String {
    let value = |name: &str| {
        visit
            .dimensions
            .get(&format!("visit:{name}"))
            .map(String::as_str)
    };
    let client = ["country", "device", "os", "browser"]
        .into_iter()
        .filter_map(value);
    let client = client.collect::<Vec<_>>().join(", ");
    let rule = |name: &str, rule: &str| format!("  {name}: {}. {rule}", value(name).unwrap_or("-"));
    let mut lines = vec![
        format!(
            "{}  person {}  {:.0} s  {client}",
            visit.start, visit.person, visit.duration_seconds
        ),
        rule("source", &visit.source_rule),
        rule("channel", &visit.channel_rule),
    ];
    let events: Vec<_> = visit.events.iter().map(event_row).collect();
    let events = table(&["time", "event", "page", "details"], &events);
    lines.extend(events.lines().map(|line| format!("  {line}")));
    if visit.more_events > 0 {
        lines.push(format!("  further events: {}", visit.more_events));
    }
    let lines: Vec<_> = lines
        .iter()
        .map(|line| escape_line(line.trim_end()))
        .collect();
    lines.join("\n") + "\n\n"
}

fn event_row(event: &VisitEventDocument) -> Vec<String> {
    let mut details = Vec::new();
    details.extend(event.order_id.iter().map(|id| format!("order {id}")));
    details.extend(event.revenue.iter().map(|money| money.long.clone()));
    details.extend(event.items.iter().cloned());
    details.extend(
        event
            .search_term
            .iter()
            .map(|term| format!("search for {term}")),
    );
    details.extend(
        event
            .props
            .iter()
            .map(|(name, value)| format!("{name}={value}")),
    );
    match event.status {
        VisitEventStatus::Counted => {}
        VisitEventStatus::Filtered => details.push("(filtered out)".to_owned()),
        VisitEventStatus::OtherPeriod => details.push("(outside the period)".to_owned()),
    }
    let time_of_day = event.time.get(11..19).unwrap_or(&event.time);
    vec![
        time_of_day.to_owned(),
        event.name.clone(),
        event.page.clone(),
        details.join(", "),
    ]
}
