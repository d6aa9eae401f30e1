//! The `metrics` table and the `report` function, which return results of the report engine as rows.

mod sales;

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

use super::{
    SiteTable, TableContent, TableReader,
    columns::instant,
    revenue::{Amounts, RevenueColumn},
};
use crate::error::{Result, SqlErrorKind};

/// The metrics of the `metrics` table before the column `is_exact`.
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
/// The metrics after that column, which are the numerators of the means.
const NUMERATORS: [&str; 3] = ["bounces", "visit_pageviews", "total_visit_duration"];
const INTEGER_METRICS: [&str; 10] = [
    "visitors",
    "visits",
    "pageviews",
    "events",
    "engaged_visits",
    "bounces",
    "visit_pageviews",
    "users",
    "orders",
    "item_quantity",
];
const TOTAL_REVENUE: &str = "total_revenue";
const MONEY_METRICS: [&str; 2] = [TOTAL_REVENUE, "average_revenue"];
/// The number of rows per report request.
const PAGE_ROWS: usize = 10_000;
/// The maximum number of rows from one `report` call or one scan of `metrics`. They are held in memory outside the
/// memory pool.
const ROWS_MAX: usize = 200_000;
const CONCURRENT_SITES: usize = 4;
/// If the lower bound is further in the past than this, the site's entire history is requested instead.
const RANGE_MS_MAX: i64 = 20 * 365 * ringtail_analytics::DAY_MS;
const USAGE: &str = "report takes string arguments: a site, a range, metrics, and optionally dimensions and filters, as in \
     report('example.org', '30d', 'visitors,bounce_rate', 'visit:source', \
     '[[\"is\",\"visit:device\",[\"Mobile\"]]]')";

/// A query to the report engine.
#[derive(Clone, Debug)]
pub(super) struct Report {
    site: String,
    range: Value,
    metrics: Vec<String>,
    /// The sales metrics of the `metrics` table, whose values follow those of `metrics`.
    daily_sales: Vec<String>,
    dimensions: Vec<String>,
    filters: Value,
}

#[derive(Deserialize)]
struct ReportResponse {
    results: Vec<ReportRow>,
    meta: ReportMeta,
}

#[derive(Deserialize)]
struct ReportRow {
    dimensions: Vec<String>,
    metrics: Vec<Value>,
}

#[derive(Deserialize)]
struct ReportMeta {
    is_exact: bool,
    is_fresh: bool,
    timezone: String,
    expired_before: Option<String>,
}

pub(super) fn metrics_schema() -> SchemaRef {
    let mut fields = vec![
        Field::new("site", DataType::Utf8View, false),
        Field::new("day", DataType::Date32, false),
    ];
    fields.extend(METRICS.map(metric_field));
    fields.push(exact_field());
    fields.extend(NUMERATORS.map(metric_field));
    fields.extend(RevenueColumn::ALL.map(|part| Field::new(part.name(), part.data_type(), true)));
    fields.extend(sales::DAILY_METRICS.into_iter().flat_map(metric_fields));
    Arc::new(Schema::new(fields))
}

fn metric_fields(metric: &str) -> Vec<Field> {
    sales::money_fields(metric).map_or_else(|| vec![metric_field(metric)], Vec::from)
}

fn metric_field(metric: &str) -> Field {
    if INTEGER_METRICS.contains(&metric) {
        Field::new(metric, DataType::Int64, true)
    } else {
        Field::new(metric, DataType::Float64, true)
    }
}

fn exact_field() -> Field {
    Field::new("is_exact", DataType::Boolean, false)
}

/// Returns the column name of a dimension, such as `source` for `visit:source` and `day` for `time:day`.
fn column_of(dimension: &str) -> String {
    // The prefix keeps `item:name` apart from `event:name`.
    if let Some(field) = dimension.strip_prefix("item:") {
        return format!("item_{field}");
    }
    let property = dimension.strip_prefix("event:props:");
    property
        .unwrap_or_else(|| dimension.rsplit(':').next().unwrap_or(dimension))
        .to_owned()
}

/// Returns a row for each site and day with events.
pub(super) async fn metrics(
    reader: TableReader,
    sites: Vec<Arc<Site>>,
    times: (i64, i64),
    schema: SchemaRef,
) -> Result<Vec<RecordBatch>> {
    // Always request `events`, so that the set of days does not depend on the selected columns.
    let is_selected = |column: &str| schema.index_of(column).is_ok();
    let requested = METRICS.into_iter().chain(NUMERATORS);
    let requested = requested.filter(|it| *it == "events" || is_selected(it));
    let has_revenue = RevenueColumn::ALL.iter().any(|it| is_selected(it.name()));
    let requested = requested.chain(has_revenue.then_some(TOTAL_REVENUE));
    let metrics: Vec<String> = requested.map(str::to_owned).collect();
    let mut daily_sales = sales::DAILY_METRICS.map(str::to_owned).to_vec();
    daily_sales.retain(|metric| {
        metric_fields(metric)
            .iter()
            .any(|it| is_selected(it.name()))
    });
    let reports = sites.iter().filter_map(|site| {
        let report = Report {
            site: site.domain.to_string(),
            range: date_range(times, &site.timezone)?,
            metrics: metrics.clone(),
            daily_sales: daily_sales.clone(),
            dimensions: vec!["time:day".to_owned()],
            filters: json!([]),
        };
        Some(report.rows(reader.clone(), Arc::clone(&schema)))
    });
    let mut responses = stream::iter(reports.collect::<Vec<_>>()).buffered(CONCURRENT_SITES);
    let (mut batches, mut rows) = (Vec::new(), 0);
    while let Some(response) = responses.try_next().await? {
        rows += response.iter().map(RecordBatch::num_rows).sum::<usize>();
        check_rows(rows)?;
        batches.extend(response);
    }
    Ok(batches)
}

/// Returns the report date range that covers these times, or `None` if they are in the future.
fn date_range((from, to): (i64, i64), zone: &str) -> Option<Value> {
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

/// Reads the revenue of a report row, which is null, one amount or a list of amounts.
fn amounts(revenue: Option<&Value>) -> Amounts {
    let list = match revenue {
        Some(Value::Array(several)) => several.as_slice(),
        one => one.map(std::slice::from_ref).unwrap_or_default(),
    };
    let amounts = list.iter().filter_map(|money| {
        // The shortest decimal form is exact, whereas a product of floats is not.
        let value = money.get("value")?.as_f64()?.to_string();
        let (units, fraction) = value.split_once('.').unwrap_or((&value, ""));
        let micros = format!("{units}{fraction:0<6.6}").parse().ok()?;
        Some((money.get("currency")?.as_str()?.to_owned(), micros))
    });
    amounts.collect()
}

fn check_rows(rows: usize) -> Result<()> {
    if rows <= ROWS_MAX {
        return Ok(());
    }
    Err(SqlErrorKind::Limit.error(format!(
        "metrics and report can return at most {ROWS_MAX} rows; filter by site or narrow the time range"
    )))
}

impl Report {
    /// Runs the report and returns the columns in `schema`.
    pub(super) async fn rows(
        self,
        reader: TableReader,
        schema: SchemaRef,
    ) -> Result<Vec<RecordBatch>> {
        let mut batches = Vec::new();
        for offset in (0..).step_by(PAGE_ROWS) {
            let mut response = self.page(&reader, offset).await?;
            self.add_daily_sales(&reader, &mut response).await?;
            let rows = response.results.len();
            check_rows(offset + rows)?;
            let columns = schema
                .fields()
                .iter()
                .map(|field| self.column(field, &response));
            let columns = columns.collect::<Result<_>>()?;
            let options = RecordBatchOptions::new().with_row_count(Some(rows));
            batches.push(RecordBatch::try_new_with_options(
                Arc::clone(&schema),
                columns,
                &options,
            )?);
            if rows < PAGE_ROWS {
                break;
            }
        }
        Ok(batches)
    }

    async fn page(&self, reader: &TableReader, offset: usize) -> Result<ReportResponse> {
        // Paginate by dimension values, because new events change the order by metrics.
        let order: Vec<_> = self
            .dimensions
            .iter()
            .map(|it| json!([it, "asc"]))
            .collect();
        let query = json!({
            "site_id": self.site,
            "date_range": self.range,
            "metrics": self.metrics,
            "dimensions": self.dimensions,
            "filters": self.filters,
            "order_by": (!order.is_empty()).then_some(&order),
            "pagination": {"limit": PAGE_ROWS, "offset": offset},
        });
        let response = reader.caller.report(query.to_string().into()).await?;
        serde_json::from_slice(&response).map_err(|it| SqlErrorKind::Internal.error(it))
    }

    fn column(
        &self,
        field: &Field,
        ReportResponse { results, meta }: &ReportResponse,
    ) -> Result<ArrayRef> {
        let (name, data_type, rows) = (field.name(), field.data_type(), results.iter());
        let metrics = || self.metrics.iter().chain(&self.daily_sales);
        for (index, metric) in metrics().enumerate() {
            if let Some(part) = sales::money_part(metric, name) {
                return Ok(part.values(rows.map(|row| amounts(row.metrics.get(index)))));
            }
        }
        if let Some(index) = metrics().position(|metric| metric == name) {
            let values = rows.map(|row| row.metrics.get(index));
            let number = |value: &Value| value.get("value").unwrap_or(value).as_f64();
            return Ok(match data_type {
                DataType::Int64 => Arc::new(values.map(|it| it?.as_i64()).collect::<Int64Array>()),
                _ => Arc::new(values.map(|it| number(it?)).collect::<Float64Array>()),
            });
        }
        let Some(index) = self.dimensions.iter().position(|it| column_of(it) == *name) else {
            if let Some(part) = RevenueColumn::ALL.into_iter().find(|it| it.name() == name) {
                let index = metrics().position(|metric| metric == TOTAL_REVENUE);
                return Ok(part.values(
                    rows.map(|row| amounts(index.and_then(|index| row.metrics.get(index)))),
                ));
            }
            return Ok(match data_type {
                DataType::Boolean => Arc::new(BooleanArray::from(vec![
                    meta.is_exact
                        && meta.is_fresh;
                    results.len()
                ])),
                _ => Arc::new(StringViewArray::from_iter_values(rows.map(|_| &self.site))),
            });
        };
        let labels = rows.map(|row| row.dimensions.get(index));
        if !matches!(data_type, DataType::Timestamp(..)) {
            return Ok(cast(&labels.collect::<StringViewArray>(), data_type)?);
        }
        let zone = TimeZone::get(&meta.timezone).unwrap_or(TimeZone::UTC);
        let instants = labels.map(|label| {
            let instant = zone.to_timestamp(label?.parse::<DateTime>().ok()?).ok()?;
            i64::try_from(instant.as_nanosecond()).ok()
        });
        Ok(cast(&instants.collect::<Int64Array>(), data_type)?)
    }

    fn from_arguments(arguments: &[Expr]) -> Result<Self> {
        let usage = || SqlErrorKind::Invalid.error(USAGE);
        let texts = arguments.iter().map(|argument| match argument {
            // The statement is only being described, so the value does not matter.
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
        let not_json =
            |error| SqlErrorKind::Invalid.error(format!("the filters are not valid JSON: {error}"));
        Ok(Self {
            site: site.to_owned(),
            range: if range.contains(',') {
                json!(list(range))
            } else {
                json!(range)
            },
            metrics: list(metrics),
            daily_sales: Vec::new(),
            dimensions: list(dimensions),
            filters: match filters {
                "" => json!([]),
                filters => serde_json::from_str(filters).map_err(not_json)?,
            },
        })
    }

    fn schema(&self, zone: &Arc<str>) -> Result<SchemaRef> {
        let has = |list: &[String], word: &str| list.iter().any(|item| item == word);
        if has(&self.metrics, "*") || has(&self.dimensions, "time") {
            return Err(SqlErrorKind::Invalid.error(
                "report requires explicit columns: list the metrics instead of *, and use an interval such as \
                 time:day instead of time",
            ));
        }
        if MONEY_METRICS.iter().any(|it| has(&self.metrics, it))
            && !has(&self.dimensions, "event:currency")
        {
            return Err(SqlErrorKind::Invalid.error(
                "currencies are never summed; add the dimension event:currency to request revenue",
            ));
        }
        let dimensions = self.dimensions.iter().map(|dimension| {
            let data_type = match dimension.as_str() {
                "time:minute" | "time:hour" => instant(zone),
                "time:day" | "time:week" | "time:month" => DataType::Date32,
                _ => DataType::Utf8View,
            };
            Field::new(column_of(dimension), data_type, true)
        });
        let metrics = self.metrics.iter().flat_map(|metric| metric_fields(metric));
        let fields: Vec<Field> = dimensions.chain(metrics).chain([exact_field()]).collect();
        Ok(Arc::new(Schema::new(fields)))
    }
}

/// Creates the `report` table function for a reader.
pub(crate) fn report(reader: &TableReader) -> Arc<dyn TableFunctionImpl> {
    Arc::new(ReportFunction(reader.clone()))
}

struct ReportFunction(TableReader);

impl TableFunctionImpl for ReportFunction {
    fn call_with_args(
        &self,
        call: TableFunctionArgs<'_, '_>,
    ) -> EngineResult<Arc<dyn TableProvider>> {
        let report = Report::from_arguments(call.exprs())?;
        Ok(Arc::new(SiteTable {
            reader: self.0.clone(),
            schema: report.schema(&self.0.zone)?,
            content: TableContent::Report(report),
        }))
    }
}

impl fmt::Debug for ReportFunction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(super::REPORT)
    }
}
