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
use ringtail_api_model::{
    DateRangeShapeError, DateRangeSpec, DimensionValues, Metric, MetricUnit, MoneyCell,
    StatsDimension, StatsFilter, StatsRequest, StatsResponse,
};
use ringtail_metadata::Site;

use super::{
    SiteTable, TableContent, TableReader,
    columns::instant,
    revenue::{Amounts, RevenueColumn},
};
use crate::error::{Result, SqlErrorKind};

/// The metrics of the `metrics` table before the column `is_exact`.
const METRICS: [Metric; 8] = [
    Metric::Visitors,
    Metric::Visits,
    Metric::Pageviews,
    Metric::Events,
    Metric::EngagedVisits,
    Metric::ViewsPerVisit,
    Metric::BounceRate,
    Metric::VisitDuration,
];
/// The metrics after that column, which are the numerators of the means.
const NUMERATORS: [Metric; 3] = [
    Metric::Bounces,
    Metric::VisitPageviews,
    Metric::TotalVisitDuration,
];
/// The number of rows per report request.
const PAGE_ROWS: usize = StatsRequest::ROWS_MAX as usize;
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
    range: DateRangeSpec,
    metrics: Vec<Metric>,
    /// The sales metrics of the `metrics` table, whose values follow those of `metrics`.
    daily_sales: Vec<Metric>,
    dimensions: Vec<String>,
    filters: Vec<StatsFilter>,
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

fn metric_fields(metric: Metric) -> Vec<Field> {
    sales::money_fields(metric).map_or_else(|| vec![metric_field(metric)], Vec::from)
}

fn metric_field(metric: Metric) -> Field {
    let data_type = match metric.unit() {
        MetricUnit::Count => DataType::Int64,
        MetricUnit::Number
        | MetricUnit::Score
        | MetricUnit::Percent
        | MetricUnit::Seconds
        | MetricUnit::Milliseconds
        | MetricUnit::Money => DataType::Float64,
    };
    Field::new(metric.name(), data_type, true)
}

/// An unknown dimension gets a text column. The report engine rejects it later.
fn dimension_field(name: &str, zone: &Arc<str>) -> Field {
    let data_type = match StatsDimension::from_name(name).map(StatsDimension::values) {
        Some(DimensionValues::DateTime) => instant(zone),
        Some(DimensionValues::Date) => DataType::Date32,
        Some(DimensionValues::Integer) => DataType::Int64,
        Some(DimensionValues::Text | DimensionValues::OptionalInteger) | None => DataType::Utf8View,
    };
    Field::new(column_of(name), data_type, true)
}

fn exact_field() -> Field {
    Field::new("is_exact", DataType::Boolean, false)
}

/// Returns the column name of a dimension, such as `source` for `visit:source` and `day` for `time:day`.
fn column_of(dimension: &str) -> String {
    match dimension.strip_prefix("item:") {
        Some(field) => format!("item_{field}"),
        None => StatsDimension::short_name(dimension).to_owned(),
    }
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
    let requested = requested.filter(|it| *it == Metric::Events || is_selected(it.name()));
    let has_revenue = RevenueColumn::ALL.iter().any(|it| is_selected(it.name()));
    let requested = requested.chain(has_revenue.then_some(Metric::TotalRevenue));
    let metrics: Vec<Metric> = requested.collect();
    let mut daily_sales = sales::DAILY_METRICS.to_vec();
    daily_sales.retain(|metric| {
        metric_fields(*metric)
            .iter()
            .any(|it| is_selected(it.name()))
    });
    let reports = sites.iter().filter_map(|site| {
        let report = Report {
            site: site.domain.to_string(),
            range: date_range(times, &site.timezone)?,
            metrics: metrics.clone(),
            daily_sales: daily_sales.clone(),
            dimensions: vec![StatsDimension::Day.into()],
            filters: Vec::new(),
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
fn date_range((from, to): (i64, i64), zone: &str) -> Option<DateRangeSpec> {
    let now = Timestamp::now().as_millisecond();
    if from < now - RANGE_MS_MAX {
        return Some(DateRangeSpec::named("all"));
    }
    let zone = TimeZone::get(zone).unwrap_or(TimeZone::UTC);
    let day = |ms| {
        Some(
            zone.to_datetime(Timestamp::from_millisecond(ms).ok()?)
                .date(),
        )
    };
    let (first, last) = (day(from)?, day(to.min(now))?);
    (first <= last).then(|| DateRangeSpec::between([first, last]))
}

/// Converts the amounts of a report row to millionths.
fn amounts(revenue: &[MoneyCell]) -> Amounts {
    let amounts = revenue.iter().filter_map(|money| {
        // The shortest decimal form is exact, whereas a product of floats is not.
        let value = money.value.to_string();
        let (units, fraction) = value.split_once('.').unwrap_or((&value, ""));
        let micros = format!("{units}{fraction:0<6.6}").parse().ok()?;
        Some((money.currency.clone(), micros))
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

    async fn page(&self, reader: &TableReader, offset: usize) -> Result<StatsResponse> {
        let mut query = StatsRequest::new(&self.site, &self.metrics, self.range.clone())
            .filtered(&self.filters);
        query.dimensions.clone_from(&self.dimensions);
        query.pagination.offset = offset as u64;
        reader.caller.report(query.ordered_for_paging()).await
    }

    fn column(
        &self,
        field: &Field,
        StatsResponse { results, meta, .. }: &StatsResponse,
    ) -> Result<ArrayRef> {
        let (name, data_type, rows) = (field.name(), field.data_type(), results.iter());
        let metrics = || self.metrics.iter().chain(&self.daily_sales).copied();
        for (index, metric) in metrics().enumerate() {
            if let Some(part) = sales::money_part(metric, name) {
                return Ok(part.values(rows.map(|row| amounts(row.amounts(index)))));
            }
        }
        if let Some(index) = metrics().position(|metric| metric.name() == name) {
            let cells = rows.map(|row| row.cell(index));
            if *data_type == DataType::Int64 {
                let counts = cells.map(|cell| i64::try_from(cell?.count()?).ok());
                return Ok(Arc::new(counts.collect::<Int64Array>()));
            }
            let numbers = cells.map(|cell| match cell?.amounts() {
                [amount] => Some(amount.value),
                _ => cell?.number(),
            });
            return Ok(Arc::new(numbers.collect::<Float64Array>()));
        }
        let Some(index) = self.dimensions.iter().position(|it| column_of(it) == *name) else {
            if let Some(part) = RevenueColumn::ALL.into_iter().find(|it| it.name() == name) {
                let index = metrics().position(|metric| metric == Metric::TotalRevenue);
                return Ok(part.values(rows.map(|row| {
                    amounts(index.map(|index| row.amounts(index)).unwrap_or_default())
                })));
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
        let (metrics, dimensions) = (list(metrics), list(dimensions));
        let has = |list: &[String], word: &str| list.iter().any(|item| item == word);
        if has(&metrics, StatsRequest::ALL_METRICS) || has(&dimensions, StatsDimension::Time.name())
        {
            return Err(SqlErrorKind::Invalid.error(
                "report requires explicit columns: list the metrics instead of *, and use an interval such as \
                 time:day instead of time",
            ));
        }
        let metrics = metrics.iter().map(|name| {
            name.parse()
                .map_err(|error| SqlErrorKind::Invalid.error(error))
        });
        let metrics: Vec<Metric> = metrics.collect::<Result<_>>()?;
        // Unlike sales, the revenue of events has a single column.
        let has_event_revenue = metrics
            .iter()
            .any(|metric| metric.is_money() && !metric.is_sales_metric());
        if has_event_revenue && !has(&dimensions, StatsDimension::Currency.name()) {
            return Err(SqlErrorKind::Invalid.error(
                "currencies are never summed; add the dimension event:currency to request revenue",
            ));
        }
        let range = if range.contains(',') {
            let not_a_pair = |_| SqlErrorKind::Invalid.error(DateRangeShapeError::NotAPair);
            DateRangeSpec::Between(list(range).try_into().map_err(not_a_pair)?)
        } else {
            DateRangeSpec::named(range)
        };
        Ok(Self {
            site: site.to_owned(),
            range,
            metrics,
            daily_sales: Vec::new(),
            dimensions,
            filters: match filters {
                "" => Vec::new(),
                filters => serde_json::from_str(filters).map_err(not_json)?,
            },
        })
    }

    fn schema(&self, zone: &Arc<str>) -> SchemaRef {
        let dimensions = self
            .dimensions
            .iter()
            .map(|name| dimension_field(name, zone));
        let metrics = self.metrics.iter().copied().flat_map(metric_fields);
        let fields: Vec<Field> = dimensions.chain(metrics).chain([exact_field()]).collect();
        Arc::new(Schema::new(fields))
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
            schema: report.schema(&self.0.zone),
            content: TableContent::Report(report),
        }))
    }
}

impl fmt::Debug for ReportFunction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(super::REPORT)
    }
}
