//! The state of a drop or spike alert while it fires, which is derived from its latest notice.

use jiff::civil::DateTime;
use ringtail_metadata::{Alert, Outbox};
use serde::Deserialize as _;

use super::{AlertContent, measure};
use crate::{
    ForecastError, Forecaster, ReportSource,
    forecaster::{FittedQuery, ForecastQuery},
    grid::Grid,
    model::{BandSide, Baseline, PredictionBand, SHIFT_DAYS_MAX},
};

/// The level that a firing alert has to return to.
pub(super) struct Incident {
    /// The bucket in which the alert first fired.
    pub(super) fired: DateTime,
    /// The first bucket of the anomaly, which can precede its detection.
    start: DateTime,
    baseline: Baseline,
}

impl Incident {
    /// Fits the model as it was when the alert fired, so that later values cannot move the baseline. Returns `None` if
    /// the alert was changed and has no baseline any more.
    pub(super) async fn load(
        alert: &Alert,
        source: &ReportSource,
        forecaster: &Forecaster,
        outbox: &Outbox,
    ) -> Result<Option<Self>, ForecastError> {
        let content = outbox
            .notices
            .first()
            .and_then(|notice| AlertContent::deserialize(&notice.content).ok());
        let Some(AlertContent {
            odd: Some(anomaly),
            internal,
            metric,
            currency,
            ..
        }) = content
        else {
            return Ok(None);
        };
        let (grid, mut measure) = (Grid(alert.interval), measure(alert)?);
        let is_same_metric = measure.metric.name() == metric;
        measure.currency = measure.currency.or(currency.filter(|_| is_same_metric));
        let (kind, per_day) = (measure.kind(), grid.per_day() as usize);
        let reported: DateTime = anomaly.time.parse()?;
        let fired = grid.floor(internal.first_fired.unwrap_or(reported));
        let query = ForecastQuery {
            measure,
            grid,
            first: fired,
            end: grid.shift(fired, 1),
            horizon: 0,
        };
        let FittedQuery { series, fit, .. } = forecaster.fit(source, query).await?;
        Ok(match fit {
            Ok(fit) => Some(Self {
                fired,
                start: series.time(fit.skipped + fit.baseline_start),
                baseline: fit.baseline,
            }),
            // The history was deleted since, so the band in the notice is all that remains of it.
            Err(_) if is_same_metric && grid.label(reported) == anomaly.time => Some(Self {
                fired,
                start: fired,
                baseline: Baseline {
                    bands: vec![anomaly.band],
                    kind,
                    per_day,
                },
            }),
            Err(_) => None,
        })
    }

    /// Returns the value and the baseline's band if the metric is back in the bucket at `index`.
    pub(super) fn recovery(
        &self,
        fitted: &FittedQuery,
        index: usize,
        direction: BandSide,
        change_min: f64,
    ) -> Option<(f64, PredictionBand)> {
        let series = &fitted.series;
        let first = series.index(self.start);
        // A gap in the series is a whole number of weeks, so it does not affect the position within a season.
        let offset = usize::try_from(series.grid.between(self.start, series.time(first))).ok()?;
        let observations = series.observations.get(first..=index)?;
        let last = (
            observations.last()?.value?,
            self.baseline.band(offset + observations.len() - 1)?,
        );
        self.baseline
            .has_recovered(observations, offset, direction, change_min)
            .then_some(last)
    }

    /// Returns true if the anomaly at `index` is a new one that follows a week without any. This happens when a shift
    /// has become permanent, and is reported so that an alert that never ends does not hide it.
    pub(super) fn is_separate(
        &self,
        fitted: &FittedQuery,
        index: usize,
        direction: BandSide,
    ) -> bool {
        let (series, Ok(fit)) = (&fitted.series, &fitted.fit) else {
            return false;
        };
        let per_day = series.grid.per_day();
        let earlier = fit
            .history
            .iter()
            .take(index.saturating_sub(fit.skipped))
            .rev();
        series.grid.between(self.fired, series.time(index)) > SHIFT_DAYS_MAX as i64 * per_day
            && earlier
                .take(7 * per_day as usize)
                .all(|(_, side)| *side != Some(direction))
    }
}
