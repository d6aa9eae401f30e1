//! MSTL and AutoETS. This is the only module that uses augurs.

use augurs::{
    Fit as _, Forecast, Predict,
    ets::AutoETS,
    mstl::{
        MSTLModel,
        stlrs::{MstlParams, StlParams},
    },
};

use super::{BAND_DEVIATIONS, LEVEL, outliers::CleanedSeries};

/// The expected values, on the scale of the series.
pub(super) struct Smoothed {
    pub(super) history: Vec<f64>,
    /// Each future value with the deviation that its distance adds to the one-step deviation.
    pub(super) future: Vec<(f64, f64)>,
}

pub(super) fn smooth(cleaned: &CleanedSeries, horizon: usize) -> Smoothed {
    let Some((fitted, forecast)) = predictions(cleaned, horizon) else {
        return last_season(cleaned, horizon);
    };
    let (count, season) = (cleaned.values.len(), cleaned.season);
    let buckets = fitted
        .point
        .iter()
        .zip(&cleaned.values)
        .zip(&cleaned.is_observed);
    let history = buckets
        .enumerate()
        .map(|(index, ((fitted, value), is_observed))| {
            if season == 1 || !is_observed {
                return *fitted;
            }
            // The seasonal component is a mean that includes this value, so remove its contribution.
            let cycles = (count - index % season).div_ceil(season) as f64;
            fitted - (value - fitted) / (cycles - 1.0)
        });
    let uppers = forecast.intervals.iter().flat_map(|band| &band.upper);
    let future = forecast.point.iter().zip(uppers);
    let future: Vec<(f64, f64)> = future
        .map(|(point, upper)| (*point, (upper - point) / BAND_DEVIATIONS))
        .collect();
    let first = future.first().map_or(0.0, |(_, deviation)| *deviation);
    let drift = |(point, deviation): (f64, f64)| {
        (point, (deviation.powi(2) - first.powi(2)).max(0.0).sqrt())
    };
    Smoothed {
        history: history.collect(),
        future: future.into_iter().map(drift).collect(),
    }
}

/// Returns the one-step predictions for each bucket and the forecast, or `None` if no model fits.
fn predictions(cleaned: &CleanedSeries, horizon: usize) -> Option<(Forecast, Forecast)> {
    // Errors are additive on this scale. The trend and its damping are selected from the data.
    let level = AutoETS::new(1, "AZN").ok()?;
    if cleaned.season == 1 {
        return predict(&level.fit(&cleaned.values).ok()?, horizon);
    }
    // A window this long makes the seasonal component identical in all cycles.
    let mut periodic = StlParams::new();
    periodic.seasonal_degree(0);
    let mut params = MstlParams::new();
    params
        .seasonal_lengths(&[10 * cleaned.values.len() + 1])
        .stl_params(periodic);
    let model = MSTLModel::new(vec![cleaned.season], level.into_trend_model());
    predict(
        &model.mstl_params(params).fit(&cleaned.values).ok()?,
        horizon,
    )
}

fn predict(model: &impl Predict, horizon: usize) -> Option<(Forecast, Forecast)> {
    let fitted = model.predict_in_sample(None).ok()?;
    let forecast = model.predict(horizon, LEVEL).ok()?;
    let mut points = fitted.point.iter().chain(&forecast.point);
    let is_finite = points.all(|point| point.is_finite());
    is_finite.then_some((fitted, forecast))
}

/// Repeats the last season. This is the fallback for a series without noise, which no model fits.
fn last_season(cleaned: &CleanedSeries, horizon: usize) -> Smoothed {
    let CleanedSeries { values, season, .. } = cleaned;
    let earlier = values.iter().take(*season).chain(values).take(values.len());
    let last = values.iter().skip(values.len().saturating_sub(*season));
    Smoothed {
        history: earlier.copied().collect(),
        future: last
            .cycle()
            .take(horizon)
            .map(|value| (*value, 0.0))
            .collect(),
    }
}
