//! MSTL and AutoETS: the only code that knows augurs.

use augurs::{
    Fit as _, Forecast, Predict,
    ets::AutoETS,
    mstl::{
        MSTLModel,
        stlrs::{MstlParams, StlParams},
    },
};

use super::{BAND_DEVIATIONS, LEVEL, cleaning::Cleaned};

/// Expected values, on the scale of the series.
pub(super) struct Smooth {
    pub(super) past: Vec<f64>,
    /// Each with the deviation that its distance adds to that of one step.
    pub(super) ahead: Vec<(f64, f64)>,
}

pub(super) fn smooth(cleaned: &Cleaned, horizon: usize) -> Smooth {
    let Some((fitted, forecast)) = predictions(cleaned, horizon) else {
        return last_season(cleaned, horizon);
    };
    let (count, season) = (cleaned.values.len(), cleaned.season);
    let buckets = fitted
        .point
        .iter()
        .zip(&cleaned.values)
        .zip(&cleaned.is_real);
    let past = buckets
        .enumerate()
        .map(|(place, ((fitted, value), is_real))| {
            if season == 1 || !is_real {
                return *fitted;
            }
            // The season is a mean that has this very value in it; that share is taken out again.
            let cycles = (count - place % season).div_ceil(season) as f64;
            fitted - (value - fitted) / (cycles - 1.0)
        });
    let uppers = forecast.intervals.iter().flat_map(|band| &band.upper);
    let ahead = forecast.point.iter().zip(uppers);
    let ahead: Vec<(f64, f64)> = ahead
        .map(|(point, upper)| (*point, (upper - point) / BAND_DEVIATIONS))
        .collect();
    let first = ahead.first().map_or(0.0, |(_, deviation)| *deviation);
    let drift = |(point, deviation): (f64, f64)| {
        (point, (deviation.powi(2) - first.powi(2)).max(0.0).sqrt())
    };
    Smooth {
        past: past.collect(),
        ahead: ahead.into_iter().map(drift).collect(),
    }
}

/// One step ahead for each bucket, and the forecast. None when no model fits.
fn predictions(cleaned: &Cleaned, horizon: usize) -> Option<(Forecast, Forecast)> {
    // Errors add up on this scale; whether there is a trend, and whether it lasts, is left to the data.
    let level = AutoETS::new(1, "AZN").ok()?;
    if cleaned.season == 1 {
        return predict(&level.fit(&cleaned.values).ok()?, horizon);
    }
    // A window this long makes the season the same in all cycles.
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
    let is_sound = points.all(|point| point.is_finite());
    is_sound.then_some((fitted, forecast))
}

/// No model fits a series without any noise, which goes on as it was.
fn last_season(cleaned: &Cleaned, horizon: usize) -> Smooth {
    let Cleaned { values, season, .. } = cleaned;
    let earlier = values.iter().take(*season).chain(values).take(values.len());
    let last = values.iter().skip(values.len().saturating_sub(*season));
    Smooth {
        past: earlier.copied().collect(),
        ahead: last
            .cycle()
            .take(horizon)
            .map(|value| (*value, 0.0))
            .collect(),
    }
}
