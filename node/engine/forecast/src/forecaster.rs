//! Computes expected ranges, forecasts and anomalies on request.

use std::{sync::Arc, time::Duration};

use jiff::civil::DateTime;
use ringtail_api_model::{DateRangeSpec, Metric, StatsFilter};
use ringtail_metadata::Interval;
use ringtail_proto::ErrorKind;
use ringtail_runtime::{boxed, spawn_blocking};
use serde::Deserialize;
use serde_json::Value;
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    Forecast, ForecastError, ReportSource,
    admission::ForecastLimiter,
    explain::{Comparison, causes, has_no_visitors},
    format,
    grid::Grid,
    history,
    measure::{Measure, Series},
    model::{self, BandSide, LevelShift, ModelFit, UnavailableReason},
    response::{Anomaly, ForecastBucket, Unavailable},
};

/// The maximum number of models that are fitted concurrently.
const FITS_MAX: usize = 2;
const WAIT_MAX: Duration = Duration::from_secs(30);
/// The maximum number of anomalies that one response explains.
const EXPLAINED_MAX: usize = 3;
/// The number of earlier buckets that an anomaly is compared with.
const COMPARED_MAX: usize = 4;

/// The body of `POST /api/v1/forecast`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForecastRequest {
    /// The domain of the site.
    pub site_id: String,
    metric: String,
    date_range: Value,
    #[serde(default)]
    interval: Interval,
    #[serde(default)]
    filters: Vec<StatsFilter>,
    currency: Option<String>,
    /// The number of buckets to forecast.
    horizon: Option<u32>,
    #[serde(default)]
    explain: Explain,
}

impl ForecastRequest {
    /// Returns the name of the metric, or `None` if the request has filters.
    #[must_use]
    pub fn unfiltered_metric(&self) -> Option<&str> {
        self.filters.is_empty().then_some(&self.metric)
    }

    /// Leaves out the explanations of anomalies, which can name small groups of visitors.
    pub fn omit_explanations(&mut self) {
        self.explain = Explain::None;
    }
}

/// Selects the anomalies to explain.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(
    untagged,
    expecting = "explain must be true, false or the time of a bucket"
)]
enum Explain {
    #[default]
    None,
    Latest(bool),
    At(String),
}

/// A forecast query with a resolved range.
pub(crate) struct ForecastQuery {
    pub(crate) measure: Measure,
    pub(crate) grid: Grid,
    /// The first bucket to evaluate.
    pub(crate) first: DateTime,
    /// The first bucket to forecast.
    pub(crate) end: DateTime,
    pub(crate) horizon: usize,
}

/// A query with its fitted model.
pub(crate) struct FittedQuery {
    pub(crate) query: ForecastQuery,
    pub(crate) series: Series,
    pub(crate) fit: Result<ModelFit, UnavailableReason>,
}

/// Computes forecasts within the node's limits. Clones share these limits.
#[derive(Clone)]
pub struct Forecaster {
    limiter: ForecastLimiter,
    fits: Arc<Semaphore>,
}

impl Default for Forecaster {
    fn default() -> Self {
        Self {
            limiter: ForecastLimiter::default(),
            fits: Arc::new(Semaphore::new(FITS_MAX)),
        }
    }
}

/// Returns, in days: the minimum history for a model, the maximum range, the maximum horizon and the default horizon.
const fn limits(interval: Interval) -> [i64; 4] {
    match interval {
        Interval::Hour => [35, 31, 7, 1],
        Interval::Day => [112, 750, 35, 7],
    }
}

impl Forecaster {
    /// Computes the forecast for a request.
    ///
    /// # Errors
    ///
    /// Fails if the request is invalid or exceeds a limit, or if a report fails. Insufficient history is reported in
    /// the response and is not an error.
    #[boxed]
    pub async fn forecast(
        &self,
        source: &ReportSource,
        request: ForecastRequest,
    ) -> Result<Forecast, ForecastError> {
        let _admission = self.limiter.acquire(source.tenant())?;
        let response = async {
            let fitted = self
                .fit(source, resolve_query(source, &request).await?)
                .await?;
            let mut response = fitted.to_response(source);
            let selected = response
                .odd
                .iter_mut()
                .rev()
                .filter(|anomaly| match &request.explain {
                    Explain::None => false,
                    Explain::Latest(is_enabled) => *is_enabled,
                    Explain::At(time) => *time == anomaly.time,
                });
            let selected: Vec<&mut Anomaly> = selected.take(EXPLAINED_MAX).collect();
            for anomaly in selected {
                fitted.explain(source, anomaly).await?;
            }
            Ok(response)
        };
        with_timeout(response).await
    }

    /// Loads the history of a query and fits a model to it on a blocking thread.
    pub(crate) async fn fit(
        &self,
        source: &ReportSource,
        mut query: ForecastQuery,
    ) -> Result<FittedQuery, ForecastError> {
        let ForecastQuery {
            grid,
            first,
            end,
            horizon,
            ..
        } = query;
        let [history_days, ..] = limits(grid.0);
        let since = first.min(grid.shift(end, -history_days * grid.per_day()));
        let series =
            history::load(&mut query.measure, source, grid, (since, end), history_days).await?;
        let (kind, per_day) = (query.measure.kind(), grid.per_day() as usize);
        let permit = Arc::clone(&self.fits).acquire_owned().await;
        let fitting = spawn_blocking(move || {
            // Hold the permit until the fit ends, even if the caller has stopped waiting.
            let _permit = permit;
            let fit = ringtail_runtime::run_in_background(|| {
                model::fit(&series.observations, kind, per_day, horizon)
            });
            (series, fit)
        });
        let (series, mut fit) = fitting.await.map_err(ForecastError::internal)?;
        metrics::counter!("ringtail_forecast_fits_total").increment(1);
        if let Err(UnavailableReason::TooLittleHistory {
            buckets: 0,
            buckets_min,
        }) = fit
        {
            let mut site = Measure::visitors(Vec::new());
            let visitors = site.series(source, grid, since, end).await?.observations;
            let since_first_visit = visitors
                .iter()
                .skip_while(|bucket| bucket.value.is_none_or(|value| value == 0.0));
            if since_first_visit.count() >= buckets_min {
                fit = Err(UnavailableReason::NoValues);
            }
        }
        Ok(FittedQuery { query, series, fit })
    }
}

/// Runs work that consists of many reports, and fails if it exceeds the time limit for one report.
pub(crate) async fn with_timeout<T>(
    work: impl Future<Output = Result<T, ForecastError>>,
) -> Result<T, ForecastError> {
    timeout(WAIT_MAX, work).await.unwrap_or_else(|_elapsed| {
        let message = format!("the forecast did not finish within {WAIT_MAX:?}; try again later");
        Err(ForecastError::new(ErrorKind::Unavailable, message))
    })
}

async fn resolve_query(
    source: &ReportSource,
    request: &ForecastRequest,
) -> Result<ForecastQuery, ForecastError> {
    let measure = Measure::parse(
        &request.metric,
        request.filters.clone(),
        request.currency.as_deref(),
    )?;
    let grid = Grid(request.interval);
    let [_, range_max, horizon_max, horizon] = limits(grid.0).map(|days| days * grid.per_day());
    let horizon = request.horizon.map_or(horizon, i64::from);
    let unit = grid.name();
    if horizon > horizon_max {
        let message = format!("horizon is {horizon}, but the maximum is {horizon_max} {unit}s");
        return Err(ForecastError::invalid(message));
    }
    // Only the report engine can resolve a date range.
    let range = DateRangeSpec::from_json(&request.date_range).map_err(ForecastError::invalid)?;
    let report = source
        .run_query(source.query(&[Metric::Events], range))
        .await?;
    let [first, end] = &report.meta.date_range;
    let (first, end) = (source.local(first.parse()?), source.local(end.parse()?));
    let end = grid.ceiling(end).min(grid.floor(source.local(source.now)));
    let first = grid.floor(first).min(end);
    if grid.between(first, end) > range_max {
        let message = format!("the range has more than {range_max} {unit}s; narrow the range");
        return Err(ForecastError::invalid(message));
    }
    Ok(ForecastQuery {
        measure,
        grid,
        first,
        end,
        horizon: horizon as usize,
    })
}

impl FittedQuery {
    /// Builds the response, without explanations.
    pub(crate) fn to_response(&self, source: &ReportSource) -> Forecast {
        let ForecastQuery {
            measure,
            grid,
            first,
            end,
            ..
        } = &self.query;
        let fit = self.fit.as_ref();
        let mut response = Forecast {
            metric: measure.metric.into(),
            interval: grid.0,
            currency: measure.currency.clone(),
            other_currencies: self.series.other_currencies.clone(),
            level: model::LEVEL,
            is_fresh: self.series.is_fresh,
            unavailable: fit.err().map(|reason| Unavailable {
                reason: *reason,
                message: format::unavailable_reason(*reason, *grid),
            }),
            season: fit.ok().map(|fit| fit.season),
            error: fit.ok().map(|fit| fit.accuracy),
            past: Vec::new(),
            forecast: Vec::new(),
            odd: Vec::new(),
        };
        let Ok(fit) = fit else {
            return response;
        };
        let is_shown =
            |bucket: DateTime| bucket >= *first && grid.occurrences(bucket, &source.zone) > 0;
        let observed = (0..).zip(&self.series.observations).skip(fit.skipped);
        for ((index, observation), (band, direction)) in observed.zip(fit.history.iter().copied()) {
            let bucket = self.series.time(index);
            if !is_shown(bucket) {
                continue;
            }
            let (time, value) = (grid.label(bucket), observation.value);
            if let (Some(direction), Some(value)) = (direction, value) {
                let mut reason = format::bucket(measure, *grid, bucket, value, band);
                if let Some((start, change)) = self.shift_until(index) {
                    reason = format!(
                        "{reason} {}",
                        format::shift(*grid, self.series.time(start), change)
                    );
                }
                response.odd.push(Anomaly {
                    time: time.clone(),
                    direction,
                    value,
                    band,
                    reason,
                    rows: None,
                });
            }
            response.past.push(ForecastBucket { time, value, band });
        }
        for (index, band) in (0..).zip(fit.future.iter().copied()) {
            let bucket = grid.shift(*end, index);
            if is_shown(bucket) {
                let (time, value) = (grid.label(bucket), None);
                response.forecast.push(ForecastBucket { time, value, band });
            }
        }
        response
    }

    /// Returns the first index and the relative change so far of the level shift that contains the bucket at `index`.
    /// Returns `None` outside a shift and in its first bucket.
    pub(crate) fn shift_until(&self, index: usize) -> Option<(usize, f64)> {
        let fit = self.fit.as_ref().ok()?;
        let last = index.checked_sub(fit.skipped)?;
        let contains = |shift: &&LevelShift| shift.buckets.start < last && last < shift.buckets.end;
        let shift = fit.shifts.iter().rfind(contains)?;
        let start = fit.skipped + shift.buckets.start;
        let buckets = self.series.observations.get(start..=index)?.iter();
        let pairs = buckets
            .zip(fit.history.get(shift.buckets.start..)?)
            .filter_map(|(bucket, (band, _))| Some((bucket.value?, band.expected)));
        let (observed, expected) =
            pairs.fold((0.0, 0.0), |sums, pair| (sums.0 + pair.0, sums.1 + pair.1));
        (expected > 0.0).then(|| (start, observed / expected - 1.0))
    }

    /// Returns the last buckets of the nearest ordinary periods that match the `length` buckets ending at `index`.
    fn comparable(
        &self,
        source: &ReportSource,
        fit: &ModelFit,
        index: usize,
        length: usize,
    ) -> Vec<DateTime> {
        let (grid, bucket) = (self.query.grid, self.series.time(index));
        let step = match length {
            1 => grid.per_day().max(fit.season as i64),
            _ => 7 * grid.per_day(),
        };
        let is_shifted =
            |index: &usize| fit.shifts.iter().any(|shift| shift.buckets.contains(index));
        let evaluated = fit.history.iter().enumerate().skip(length - 1);
        let comparable = evaluated
            .filter(|(last, (_, direction))| {
                direction.is_none() && !is_shifted(last) && !is_shifted(&(last + 1 - length))
            })
            .map(|(last, _)| self.series.time(fit.skipped + last))
            .filter(|other| *other != bucket && grid.between(*other, bucket) % step == 0)
            .filter(|other| grid.occurrences(*other, &source.zone) == 1);
        // Prefer earlier buckets. Later ones are only needed for a bucket in the first weeks.
        let mut comparable: Vec<DateTime> = comparable.collect();
        comparable.sort_by_key(|other| (*other > bucket, grid.between(*other, bucket).abs()));
        comparable.truncate(COMPARED_MAX);
        comparable
    }

    /// Adds the causes to an anomaly by comparing it with comparable earlier buckets that were normal.
    pub(crate) async fn explain(
        &self,
        source: &ReportSource,
        anomaly: &mut Anomaly,
    ) -> Result<(), ForecastError> {
        let (ForecastQuery { measure, grid, .. }, Ok(fit)) = (&self.query, &self.fit) else {
            return Ok(());
        };
        let bucket: DateTime = anomaly.time.parse()?;
        let is_empty = anomaly.direction == BandSide::Drop && anomaly.value == 0.0;
        if is_empty && has_no_visitors(source, *grid, bucket).await? {
            anomaly.reason = format!("{} {}", anomaly.reason, format::NO_VISITORS);
            anomaly.rows = Some(Vec::new());
            return Ok(());
        }
        let index = self.series.index(bucket);
        // One bucket of a shift often has too few visitors to show a cause, so up to a week of the shift is examined.
        let shifted = self
            .shift_until(index)
            .map_or(1, |(start, _)| index + 1 - start);
        let length = shifted.min(7 * grid.per_day() as usize);
        let comparison = Comparison {
            grid: *grid,
            bucket,
            comparable: self.comparable(source, fit, index, length),
            length,
        };
        let rows = match causes(source, measure, &comparison).await {
            // During an upgrade, the replicas may be too old to explain anything. The forecast is still useful.
            Err(error) if error.kind == ErrorKind::Unavailable => {
                tracing::warn!(site = %source.site.id, %error, "cannot explain the anomaly");
                None
            }
            rows => rows?,
        };
        let explanation = rows.as_ref().map_or_else(
            || format::NO_VISITS.to_owned(),
            |rows| format::causes(measure, rows),
        );
        anomaly.reason = format!("{} {explanation}", anomaly.reason);
        anomaly.rows = Some(rows.unwrap_or_default());
        Ok(())
    }
}
