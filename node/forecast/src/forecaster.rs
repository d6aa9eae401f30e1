//! Answers questions for bands, forecasts and odd buckets.

use std::{sync::Arc, time::Duration};

use jiff::civil::DateTime;
use ringtail_metadata::Interval;
use ringtail_proto::ErrorKind;
use ringtail_runtime::{boxed, spawn_blocking};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    Forecast, ForecastError, Source,
    answer::{Bucket, Odd, Unavailable},
    explain::causes,
    grid::Grid,
    measure::{Measure, Series},
    model::{self, Fit, Lack},
    slots::Slots,
    words,
};

/// Models that are fitted at once.
const FITS_MAX: usize = 2;
const WAIT_MAX: Duration = Duration::from_secs(30);
/// Odd buckets that one answer explains.
const EXPLAINED_MAX: usize = 3;
/// Earlier buckets that an odd one is compared with.
const COMPARED_MAX: usize = 4;

/// The body of `POST /api/v1/forecast`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// Domain of the site.
    pub site_id: String,
    metric: String,
    date_range: Value,
    #[serde(default)]
    interval: Interval,
    #[serde(default)]
    filters: Vec<Value>,
    currency: Option<String>,
    /// Buckets to forecast.
    horizon: Option<u32>,
    #[serde(default)]
    explain: Explain,
}

/// Which odd buckets get their rows.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(
    untagged,
    expecting = "explain is true, false, or the time of a bucket"
)]
enum Explain {
    #[default]
    None,
    Latest(bool),
    At(String),
}

/// A question whose range is known.
pub(crate) struct Question {
    pub(crate) measure: Measure,
    pub(crate) grid: Grid,
    /// The first bucket that is judged.
    pub(crate) first: DateTime,
    /// The first one that is forecast.
    pub(crate) end: DateTime,
    pub(crate) horizon: usize,
}

/// A question with its model.
pub(crate) struct Outlook {
    pub(crate) question: Question,
    series: Series,
    fit: Result<Fit, Lack>,
}

/// Makes forecasts within the node's limits; clones share them.
#[derive(Clone)]
pub struct Forecaster {
    slots: Slots,
    fits: Arc<Semaphore>,
}

impl Default for Forecaster {
    fn default() -> Self {
        Self {
            slots: Slots::default(),
            fits: Arc::new(Semaphore::new(FITS_MAX)),
        }
    }
}

/// In days: the history that a model sees at least, the longest range, the longest and the usual horizon.
const fn limits(interval: Interval) -> [i64; 4] {
    match interval {
        Interval::Hour => [35, 31, 7, 1],
        Interval::Day => [112, 750, 35, 7],
    }
}

impl Forecaster {
    /// Answers one request.
    ///
    /// # Errors
    /// When it is wrong or beyond a limit, or a report fails. Too little history is an answer, not an error.
    #[boxed]
    pub async fn answer(
        &self,
        source: &Source,
        request: Request,
    ) -> Result<Forecast, ForecastError> {
        let _slot = self.slots.take(source.site.id)?;
        let answer = async {
            let outlook = self
                .outlook(source, question(source, &request).await?)
                .await?;
            let mut answer = outlook.answer(source);
            let wanted = answer
                .odd
                .iter_mut()
                .rev()
                .filter(|odd| match &request.explain {
                    Explain::None => false,
                    Explain::Latest(is_wanted) => *is_wanted,
                    Explain::At(time) => *time == odd.time,
                });
            let wanted: Vec<&mut Odd> = wanted.take(EXPLAINED_MAX).collect();
            for odd in wanted {
                outlook.explain(source, odd).await?;
            }
            Ok(answer)
        };
        in_time(answer).await
    }

    /// Counts the history of a question, and fits it on a thread that may take its time.
    pub(crate) async fn outlook(
        &self,
        source: &Source,
        mut question: Question,
    ) -> Result<Outlook, ForecastError> {
        let Question {
            grid,
            first,
            end,
            horizon,
            ..
        } = question;
        let [history_days, ..] = limits(grid.0);
        let since = first.min(grid.shift(end, -history_days * grid.per_day()));
        let series = question.measure.series(source, grid, since, end).await?;
        let (kind, per_day) = (question.measure.kind(), grid.per_day() as usize);
        let turn = Arc::clone(&self.fits).acquire_owned().await;
        let fitting = spawn_blocking(move || {
            // Kept to the end, also when nobody waits any more.
            let _turn = turn;
            let fit = model::fit(&series.observations, kind, per_day, horizon);
            (series, fit)
        });
        let (series, fit) = fitting.await.map_err(ForecastError::internal)?;
        metrics::counter!("ringtail_forecast_fits_total").increment(1);
        Ok(Outlook {
            question,
            series,
            fit,
        })
    }
}

/// Gives up work of many reports when it takes longer than one may.
pub(crate) async fn in_time<T>(
    work: impl Future<Output = Result<T, ForecastError>>,
) -> Result<T, ForecastError> {
    timeout(WAIT_MAX, work).await.unwrap_or_else(|_elapsed| {
        let message = format!("the forecast was not made within {WAIT_MAX:?}: ask again later");
        Err(ForecastError::new(ErrorKind::Unavailable, message))
    })
}

async fn question(source: &Source, request: &Request) -> Result<Question, ForecastError> {
    let measure = Measure::new(
        &request.metric,
        &request.filters,
        request.currency.as_deref(),
    )?;
    let grid = Grid(request.interval);
    let [_, range_max, horizon_max, horizon] = limits(grid.0).map(|days| days * grid.per_day());
    let horizon = request.horizon.map_or(horizon, i64::from);
    let unit = grid.name();
    if horizon > horizon_max {
        let message = format!("horizon is {horizon}, it goes up to {horizon_max} {unit}s");
        return Err(ForecastError::invalid(message));
    }
    // What the words of a range mean is known to reports alone.
    let range = json!({"metrics": ["events"], "date_range": request.date_range});
    let [first, end] = source
        .ask(range)
        .await?
        .meta
        .date_range
        .map(|at| source.local(at));
    let end = grid.ceiling(end).min(grid.floor(source.local(source.now)));
    let first = grid.floor(first).min(end);
    if grid.between(first, end) > range_max {
        let message = format!("the range has more than {range_max} {unit}s: narrow it");
        return Err(ForecastError::invalid(message));
    }
    Ok(Question {
        measure,
        grid,
        first,
        end,
        horizon: horizon as usize,
    })
}

impl Outlook {
    /// All but the explanations.
    pub(crate) fn answer(&self, source: &Source) -> Forecast {
        let Question {
            measure,
            grid,
            first,
            end,
            ..
        } = &self.question;
        let fit = self.fit.as_ref();
        let mut answer = Forecast {
            metric: measure.metric.clone(),
            interval: grid.0,
            currency: measure.currency.clone(),
            level: model::LEVEL,
            is_fresh: self.series.is_fresh,
            unavailable: fit.err().map(|lack| Unavailable {
                lack: *lack,
                message: words::lack(*lack, *grid),
            }),
            season: fit.ok().map(|fit| fit.season),
            error: fit.ok().map(|fit| fit.error),
            past: Vec::new(),
            forecast: Vec::new(),
            odd: Vec::new(),
        };
        let Ok(fit) = fit else {
            return answer;
        };
        let is_shown =
            |bucket: DateTime| bucket >= *first && grid.times_shown(bucket, &source.zone) > 0;
        let observed = (0..).zip(&self.series.observations).skip(fit.skipped);
        for ((place, observation), (band, direction)) in observed.zip(fit.past.iter().copied()) {
            let bucket = grid.shift(self.series.first, place);
            if !is_shown(bucket) {
                continue;
            }
            let (time, value) = (grid.label(bucket), observation.value);
            if let (Some(direction), Some(value)) = (direction, value) {
                answer.odd.push(Odd {
                    time: time.clone(),
                    direction,
                    value,
                    band,
                    reason: words::bucket(measure, *grid, bucket, value, band),
                    rows: None,
                });
            }
            answer.past.push(Bucket { time, value, band });
        }
        for (place, band) in (0..).zip(fit.ahead.iter().copied()) {
            let bucket = grid.shift(*end, place);
            if is_shown(bucket) {
                let (time, value) = (grid.label(bucket), None);
                answer.forecast.push(Bucket { time, value, band });
            }
        }
        answer
    }

    /// Gives an odd bucket its rows, from the like buckets before it that were not odd.
    pub(crate) async fn explain(
        &self,
        source: &Source,
        odd: &mut Odd,
    ) -> Result<(), ForecastError> {
        let (Question { measure, grid, .. }, Ok(fit)) = (&self.question, &self.fit) else {
            return Ok(());
        };
        let bucket: DateTime = odd.time.parse()?;
        let step = grid.per_day().max(fit.season as i64);
        let judged = (fit.skipped as i64..).zip(&fit.past);
        let usual = judged.filter(|(_, (_, direction))| direction.is_none());
        let alike = usual
            .map(|(place, _)| grid.shift(self.series.first, place))
            .filter(|other| *other != bucket && grid.between(*other, bucket) % step == 0)
            .filter(|other| grid.times_shown(*other, &source.zone) == 1);
        // Later ones only for a bucket of the first weeks.
        let mut alike: Vec<DateTime> = alike.collect();
        alike.sort_by_key(|other| (*other > bucket, grid.between(*other, bucket).abs()));
        alike.truncate(COMPARED_MAX);
        let rows = causes(source, measure, *grid, (bucket, odd), &alike).await?;
        odd.reason = format!("{} {}", odd.reason, words::cause(measure, rows.first()));
        odd.rows = Some(rows);
        Ok(())
    }
}
