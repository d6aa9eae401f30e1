//! Builds the response to a validated request.

use crate::{
    dimensions::DimensionSource,
    error::DataApiError,
    order::ReportRow,
    plan::ReportPlan,
    ranges::NamedRange,
    reader::{EngineReader, Findings, ReportBackend},
    table::{Fraction, RangeTable},
    wire::{
        DimensionHeader, DimensionValue, MetricAggregation, MetricHeader, MetricValue,
        ResponseMetaData, Row, RunReportResponse, response_meta_data::DataTruncationReason,
    },
};

/// Runs the queries of a plan. Afterwards, the reader's findings describe this report.
pub(crate) async fn run(
    reader: &mut EngineReader<'_, impl ReportBackend>,
    plan: &ReportPlan,
) -> Result<RunReportResponse, DataApiError> {
    reader.findings = Findings::default();
    let (mut response, mut rows) = (headers(plan), Vec::new());
    let wants = |aggregation| plan.aggregations.contains(&aggregation);
    for range in &plan.ranges {
        let mut table = RangeTable::read(reader, plan, range, &plan.dimensions).await?;
        table
            .rows
            .retain(|_, fractions| is_shown(plan, &values(plan, fractions)));
        if wants(MetricAggregation::Total) {
            // A query of its own counts each user once, but it cannot apply a filter on the metrics of rows.
            let total = if plan.metric_filters.is_empty() && !plan.dimensions.is_empty() {
                RangeTable::read(reader, plan, range, &[])
                    .await?
                    .sum(&mut reader.findings)
            } else {
                table.sum(&mut reader.findings)
            };
            response.totals.push(aggregate(
                plan,
                range,
                "RESERVED_TOTAL",
                values(plan, &total),
            ));
        }
        let own = table.rows.into_iter().map(|(labels, fractions)| ReportRow {
            labels,
            values: values(plan, &fractions),
        });
        let own: Vec<ReportRow> = own.collect();
        if wants(MetricAggregation::Maximum) {
            response.maximums.push(aggregate(
                plan,
                range,
                "RESERVED_MAX",
                extremes(plan, &own, f64::max),
            ));
        }
        if wants(MetricAggregation::Minimum) {
            response.minimums.push(aggregate(
                plan,
                range,
                "RESERVED_MIN",
                extremes(plan, &own, f64::min),
            ));
        }
        rows.extend(own);
    }
    response.metadata = Some(metadata(reader, plan)?);
    response.row_count = i32::try_from(rows.len()).unwrap_or(i32::MAX);
    plan.order.sort(&mut rows);
    let page = rows.into_iter().skip(plan.offset).take(plan.limit);
    response.rows = page.map(|row| wire_row(plan, row)).collect();
    Ok(response)
}

fn headers(plan: &ReportPlan) -> RunReportResponse {
    let dimensions = plan.dimensions.iter().map(|dimension| DimensionHeader {
        name: dimension.name.clone(),
    });
    let metrics = plan.metrics.iter().filter(|metric| metric.is_visible);
    let metrics = metrics.map(|metric| MetricHeader {
        name: metric.name.clone(),
        r#type: metric.kind.into(),
    });
    RunReportResponse {
        dimension_headers: dimensions.collect(),
        metric_headers: metrics.collect(),
        kind: "analyticsData#runReport".to_owned(),
        ..RunReportResponse::default()
    }
}

fn values(plan: &ReportPlan, fractions: &[Fraction]) -> Vec<f64> {
    let pairs = plan.metrics.iter().zip(fractions);
    pairs
        .map(|(metric, fraction)| fraction.value(metric))
        .collect()
}

fn is_shown(plan: &ReportPlan, values: &[f64]) -> bool {
    let is_match = plan.metric_filters.iter().all(|condition| {
        condition.matches(&|position, predicate| {
            values
                .get(*position)
                .is_some_and(|value| predicate.matches_number(*value))
        })
    });
    is_match && (plan.keeps_empty_rows || values.iter().any(|value| *value != 0.0))
}

/// Returns the largest or smallest value of each metric, or zeros if there are no rows.
fn extremes(plan: &ReportPlan, rows: &[ReportRow], choose: fn(f64, f64) -> f64) -> Vec<f64> {
    let extreme = |position: usize| {
        let column = rows
            .iter()
            .filter_map(|row| row.values.get(position).copied());
        column.reduce(choose).unwrap_or(0.0)
    };
    (0..plan.metrics.len()).map(extreme).collect()
}

fn aggregate(plan: &ReportPlan, range: &NamedRange, label: &str, values: Vec<f64>) -> Row {
    let labels = plan
        .dimensions
        .iter()
        .map(|dimension| match dimension.source {
            DimensionSource::RangeName => range.name.clone(),
            _ => label.to_owned(),
        });
    let labels = labels.collect();
    wire_row(plan, ReportRow { labels, values })
}

fn wire_row(plan: &ReportPlan, row: ReportRow) -> Row {
    let labels = row
        .labels
        .into_iter()
        .map(|label| DimensionValue { value: Some(label) });
    let visible = plan
        .metrics
        .iter()
        .zip(row.values)
        .filter(|(metric, _)| metric.is_visible);
    let values = visible.map(|(_, value)| MetricValue {
        value: Some(value.to_string()),
    });
    Row {
        dimension_values: labels.collect(),
        metric_values: values.collect(),
    }
}

fn metadata(
    reader: &EngineReader<'_, impl ReportBackend>,
    plan: &ReportPlan,
) -> Result<ResponseMetaData, DataApiError> {
    let (findings, property) = (&reader.findings, reader.property);
    let currency = findings.currency(plan.currency)?;
    let caveats = findings.caveats.iter().map(|caveat| DataTruncationReason {
        data_truncation_message: Some(caveat.clone()),
    });
    Ok(ResponseMetaData {
        data_loss_from_other_row: findings.has_other_row,
        currency_code: currency.or(property.currency.map(|currency| currency.to_string())),
        time_zone: Some(
            property
                .now
                .time_zone()
                .iana_name()
                .unwrap_or("UTC")
                .to_owned(),
        ),
        data_truncation_reasons: caveats.collect(),
    })
}
