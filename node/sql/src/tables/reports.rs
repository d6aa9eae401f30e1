//! The table `metrics` and the function `report`: answers of the reports' own engine, as rows.

use std::{fmt, sync::Arc};

use datafusion::{
    arrow::{
        array::{
            ArrayRef, BooleanArray, Float64Array, Int64Array, RecordBatch, RecordBatchOptions,
            StringViewArray,
        },
        compute::cast,
        datatypes::{DataType, Field, Schema, SchemaRef},
    },
    catalog::{TableFunctionArgs, TableFunctionImpl, TableProvider},
    common::Result as EngineResult,
    logical_expr::Expr,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::{Timestamp, civil::DateTime, tz::TimeZone};
use ringtail_metadata::Site;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Content, Reader, Table, columns::instant};
use crate::error::{Kind, Result};

/// Those of the table `metrics`; the first five are whole numbers.
const METRICS: [&str; 8] = [
    "visitors",
    "visits",
    "pageviews",
    "events",
    "engaged_visits",
    "views_per_visit",
    "bounce_rate",
    "visit_duration",
];
const COUNTS: usize = 5;
const MONEY: [&str; 2] = ["total_revenue", "average_revenue"];
/// Rows of one answer of the reports.
const PAGE_ROWS: usize = 10_000;
/// Rows of one `report` or of one scan of `metrics`: they are in memory, beside what the pool counts.
const ROWS_MAX: usize = 200_000;
const SITES_AT_ONCE: usize = 4;
/// Bounds further off than this are no help: the site's own first and last day serve.
const RANGE_MS_MAX: i64 = 20 * 365 * ringtail_analytics::DAY_MS;
const USAGE: &str = "report takes texts: a site, a range, metrics, and if wanted dimensions and filters, as in \
                     report('example.org', '30d', 'visitors,bounce_rate', 'visit:source', '[[\"is\",\"visit:device\",[\"Mobile\"]]]')";

/// One question to the reports.
#[derive(Clone, Debug)]
pub(super) struct Report {
    site: String,
    range: Value,
    metrics: Vec<String>,
    dimensions: Vec<String>,
    filters: Value,
}

#[derive(Deserialize)]
struct Answer {
    results: Vec<Row>,
    meta: Meta,
}

#[derive(Deserialize)]
struct Row {
    dimensions: Vec<String>,
    metrics: Vec<Value>,
}

#[derive(Deserialize)]
struct Meta {
    is_exact: bool,
    is_fresh: bool,
    timezone: String,
}

pub(super) fn metrics_schema() -> SchemaRef {
    let mut fields = vec![
        Field::new("site", DataType::Utf8View, false),
        Field::new("day", DataType::Date32, false),
    ];
    fields.extend(METRICS.map(metric_field));
    fields.push(exact_field());
    Arc::new(Schema::new(fields))
}

fn metric_field(metric: &str) -> Field {
    match METRICS.iter().take(COUNTS).any(|count| *count == metric) {
        true => Field::new(metric, DataType::Int64, true),
        false => Field::new(metric, DataType::Float64, true),
    }
}

fn exact_field() -> Field {
    Field::new("is_exact", DataType::Boolean, false)
}

/// `source` of `visit:source`, `day` of `time:day`.
fn column_of(dimension: &str) -> &str {
    let property = dimension.strip_prefix("event:props:");
    property.unwrap_or_else(|| dimension.rsplit(':').next().unwrap_or(dimension))
}

/// A row for each site and day with events.
pub(super) async fn metrics(
    reader: Reader,
    sites: Vec<Arc<Site>>,
    times: (i64, i64),
    schema: SchemaRef,
) -> Result<Vec<RecordBatch>> {
    // Which days there are must not depend on the columns.
    let asked = METRICS
        .iter()
        .filter(|it| **it == "events" || schema.index_of(it).is_ok());
    let metrics: Vec<String> = asked.map(|metric| (*metric).to_owned()).collect();
    let reports = sites.iter().filter_map(|site| {
        let report = Report {
            site: site.domain.to_string(),
            range: days(times, &site.timezone)?,
            metrics: metrics.clone(),
            dimensions: vec!["time:day".to_owned()],
            filters: json!([]),
        };
        Some(report.rows(reader.clone(), Arc::clone(&schema)))
    });
    let mut answers = stream::iter(reports.collect::<Vec<_>>()).buffered(SITES_AT_ONCE);
    let (mut batches, mut rows) = (Vec::new(), 0);
    while let Some(answer) = answers.try_next().await? {
        rows += answer.iter().map(RecordBatch::num_rows).sum::<usize>();
        check_rows(rows)?;
        batches.extend(answer);
    }
    Ok(batches)
}

/// The range of a report that has these times; none when they are still to come.
fn days((from, to): (i64, i64), zone: &str) -> Option<Value> {
    let now = Timestamp::now().as_millisecond();
    if from < now - RANGE_MS_MAX {
        return Some(json!("all"));
    }
    let zone = TimeZone::get(zone).unwrap_or(TimeZone::UTC);
    let day = |ms| {
        Some(
            zone.to_datetime(Timestamp::from_millisecond(ms).ok()?)
                .date(),
        )
    };
    let (first, last) = (day(from)?, day(to.min(now))?);
    (first <= last).then(|| json!([first, last]))
}

fn check_rows(rows: usize) -> Result<()> {
    if rows <= ROWS_MAX {
        return Ok(());
    }
    Err(Kind::Limit.error(format!(
        "metrics and report give at most {ROWS_MAX} rows: name sites, or narrow the time"
    )))
}

impl Report {
    /// These columns of its answer.
    pub(super) async fn rows(self, reader: Reader, schema: SchemaRef) -> Result<Vec<RecordBatch>> {
        // Pages follow each other by their values, which new events do not move as they do numbers.
        let order: Vec<_> = self
            .dimensions
            .iter()
            .map(|it| json!([it, "asc"]))
            .collect();
        let mut batches = Vec::new();
        for offset in (0..).step_by(PAGE_ROWS) {
            let query = json!({
                "site_id": self.site,
                "date_range": self.range,
                "metrics": self.metrics,
                "dimensions": self.dimensions,
                "filters": self.filters,
                "order_by": (!order.is_empty()).then_some(&order),
                "pagination": {"limit": PAGE_ROWS, "offset": offset},
            });
            let answer = reader.caller.report(query.to_string().into()).await?;
            let answer: Answer =
                serde_json::from_slice(&answer).map_err(|it| Kind::Internal.error(it))?;
            let rows = answer.results.len();
            check_rows(offset + rows)?;
            let columns = schema
                .fields()
                .iter()
                .map(|field| self.column(field, &answer));
            let columns = columns.collect::<Result<_>>()?;
            let counted = RecordBatchOptions::new().with_row_count(Some(rows));
            batches.push(RecordBatch::try_new_with_options(
                Arc::clone(&schema),
                columns,
                &counted,
            )?);
            if rows < PAGE_ROWS {
                break;
            }
        }
        Ok(batches)
    }

    fn column(&self, field: &Field, Answer { results, meta }: &Answer) -> Result<ArrayRef> {
        let (name, kind, rows) = (field.name(), field.data_type(), results.iter());
        if let Some(at) = self.metrics.iter().position(|metric| metric == name) {
            let values = rows.map(|row| row.metrics.get(at));
            let number = |value: &Value| value.get("value").unwrap_or(value).as_f64();
            return Ok(match kind {
                DataType::Int64 => Arc::new(values.map(|it| it?.as_i64()).collect::<Int64Array>()),
                _ => Arc::new(values.map(|it| number(it?)).collect::<Float64Array>()),
            });
        }
        let Some(at) = self.dimensions.iter().position(|it| column_of(it) == name) else {
            return Ok(match kind {
                DataType::Boolean => Arc::new(BooleanArray::from(vec![
                    meta.is_exact
                        && meta.is_fresh;
                    results.len()
                ])),
                _ => Arc::new(StringViewArray::from_iter_values(rows.map(|_| &self.site))),
            });
        };
        let labels = rows.map(|row| row.dimensions.get(at));
        if !matches!(kind, DataType::Timestamp(..)) {
            return Ok(cast(&labels.collect::<StringViewArray>(), kind)?);
        }
        let zone = TimeZone::get(&meta.timezone).unwrap_or(TimeZone::UTC);
        let instants = labels.map(|label| {
            let instant = zone.to_timestamp(label?.parse::<DateTime>().ok()?).ok()?;
            i64::try_from(instant.as_nanosecond()).ok()
        });
        Ok(cast(&instants.collect::<Int64Array>(), kind)?)
    }

    fn of(arguments: &[Expr]) -> Result<Self> {
        let usage = || Kind::Invalid.error(USAGE);
        let texts = arguments.iter().map(|argument| match argument {
            // The statement is only being described.
            Expr::Placeholder(_) => Some(""),
            argument => argument.as_literal()?.try_as_str().flatten(),
        });
        let texts: Vec<&str> = texts.collect::<Option<_>>().ok_or_else(usage)?;
        let (site, range, metrics, dimensions, filters) = match *texts {
            [site, range, metrics] => (site, range, metrics, "", ""),
            [site, range, metrics, dimensions] => (site, range, metrics, dimensions, ""),
            [site, range, metrics, dimensions, filters] => {
                (site, range, metrics, dimensions, filters)
            }
            _ => return Err(usage()),
        };
        let list = |text: &str| -> Vec<String> {
            let words = text
                .split(',')
                .map(str::trim)
                .filter(|word| !word.is_empty());
            words.map(str::to_owned).collect()
        };
        let not_json = |error| Kind::Invalid.error(format!("the filters are no JSON: {error}"));
        Ok(Self {
            site: site.to_owned(),
            range: if range.contains(',') {
                json!(list(range))
            } else {
                json!(range)
            },
            metrics: list(metrics),
            dimensions: list(dimensions),
            filters: match filters {
                "" => json!([]),
                filters => serde_json::from_str(filters).map_err(not_json)?,
            },
        })
    }

    fn schema(&self, zone: &Arc<str>) -> Result<SchemaRef> {
        let has = |list: &[String], word: &str| list.iter().any(|own| own == word);
        if has(&self.metrics, "*") || has(&self.dimensions, "time") {
            return Err(Kind::Invalid.error(
                "columns need names: say the metrics for *, and time:day or another for time",
            ));
        }
        if MONEY.iter().any(|it| has(&self.metrics, it)) && !has(&self.dimensions, "event:currency")
        {
            return Err(Kind::Invalid.error(
                "currencies are never summed: ask for money with the dimension event:currency",
            ));
        }
        let dimensions = self.dimensions.iter().map(|dimension| {
            let kind = match dimension.as_str() {
                "time:minute" | "time:hour" => instant(zone),
                "time:day" | "time:week" | "time:month" => DataType::Date32,
                _ => DataType::Utf8View,
            };
            Field::new(column_of(dimension), kind, true)
        });
        let metrics = self.metrics.iter().map(|metric| metric_field(metric));
        let fields: Vec<Field> = dimensions.chain(metrics).chain([exact_field()]).collect();
        Ok(Arc::new(Schema::new(fields)))
    }
}

/// The function `report` of a reader.
pub(crate) fn report(reader: &Reader) -> Arc<dyn TableFunctionImpl> {
    Arc::new(ReportFunction(reader.clone()))
}

struct ReportFunction(Reader);

impl TableFunctionImpl for ReportFunction {
    fn call_with_args(
        &self,
        call: TableFunctionArgs<'_, '_>,
    ) -> EngineResult<Arc<dyn TableProvider>> {
        let report = Report::of(call.exprs())?;
        Ok(Arc::new(Table {
            reader: self.0.clone(),
            schema: report.schema(&self.0.zone)?,
            content: Content::Report(report),
        }))
    }
}

impl fmt::Debug for ReportFunction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(super::REPORT)
    }
}
