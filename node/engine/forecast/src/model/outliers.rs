//! Replaces gaps and gross outliers in a series. Medians are used because they follow a lasting step without blurring
//! it.

/// The cleaned series that the model is fitted to.
pub(super) struct CleanedSeries {
    pub(super) values: Vec<f64>,
    /// False where a value was filled in.
    pub(super) is_observed: Vec<bool>,
    /// The season length that predicts the series best, or 1 for none.
    pub(super) season: usize,
}

/// A value that is more than this many deviations from the medians is replaced.
const GROSS_DEVIATIONS: f64 = 3.5;

/// Cleans a series. `seasons` lists the candidate season lengths, shortest first. The level is the median of `radius`
/// buckets on each side.
pub(super) fn clean(series: &[Option<f64>], seasons: &[usize], radius: usize) -> CleanedSeries {
    let longest = seasons.last().copied().unwrap_or(1);
    let mut level = running_medians(series, radius);
    let mut pattern = Vec::new();
    for _ in 0..2 {
        pattern = phase_medians(&minus(series, &level), longest);
        level = running_medians(&minus(series, &pattern), radius);
    }
    let usual: Vec<f64> = level.iter().zip(&pattern).map(|(a, b)| a + b).collect();
    let residuals = minus(series, &usual);
    // A median equals one of its inputs, so the residuals of a few seasons understate the spread.
    let cycles = (series.len() / longest).max(2) as f64;
    let limit = GROSS_DEVIATIONS
        * spread(residuals.iter().flatten().copied())
        * (cycles / (cycles - 1.0)).sqrt();
    let kept = |((usual, residual), value): ((&f64, &Option<f64>), &Option<f64>)| match (
        value, residual,
    ) {
        (Some(value), Some(residual)) if residual.abs() <= limit => (*value, true),
        _ => (*usual, false),
    };
    let (values, is_observed): (Vec<f64>, Vec<bool>) =
        usual.iter().zip(&residuals).zip(series).map(kept).unzip();
    let detrended: Vec<f64> = values.iter().zip(&level).map(|(a, b)| a - b).collect();
    let errors = [1].iter().chain(seasons);
    let errors = errors.map(|season| (*season, leave_one_out_error(&detrended, *season)));
    let best = errors.min_by(|a, b| a.1.total_cmp(&b.1));
    CleanedSeries {
        values,
        is_observed,
        season: best.map_or(1, |(season, _)| season),
    }
}

/// Returns the quantile of `values` at `share`, or 0 if there are no values.
pub(super) fn quantile(values: impl Iterator<Item = f64>, share: f64) -> f64 {
    let mut values: Vec<f64> = values.collect();
    let Some(last) = values.len().checked_sub(1) else {
        return 0.0;
    };
    let position = last as f64 * share;
    let (_, below, larger) = values.select_nth_unstable_by(position as usize, f64::total_cmp);
    let above = larger.iter().copied().reduce(f64::min).unwrap_or(*below);
    *below + (above - *below) * position.fract()
}

/// Estimates the standard deviation of normal errors. The largest seventh of the errors does not affect the result.
pub(super) fn spread(errors: impl Iterator<Item = f64>) -> f64 {
    quantile(errors.map(f64::abs), 0.85) / 1.44
}

fn minus(series: &[Option<f64>], other: &[f64]) -> Vec<Option<f64>> {
    let pairs = series.iter().zip(other);
    pairs
        .map(|(value, other)| Some((*value)? - other))
        .collect()
}

/// Returns the running medians. Near the ends the window is shifted instead of shortened.
fn running_medians(series: &[Option<f64>], radius: usize) -> Vec<f64> {
    let known: Vec<f64> = series.iter().flatten().copied().collect();
    let length = known.len().min(2 * radius + 1);
    let medians = known.windows(length.max(1));
    let medians: Vec<f64> = medians
        .map(|window| quantile(window.iter().copied(), 0.5))
        .collect();
    let mut before = 0_usize;
    let median = |value: &Option<f64>| {
        let window = medians
            .get(before.saturating_sub(radius))
            .or(medians.last());
        before += usize::from(value.is_some());
        window.copied().unwrap_or_default()
    };
    series.iter().map(median).collect()
}

fn phase_medians(series: &[Option<f64>], season: usize) -> Vec<f64> {
    let for_phase = |phase| series.iter().skip(phase).step_by(season).flatten().copied();
    let medians: Vec<f64> = (0..season)
        .map(|phase| quantile(for_phase(phase), 0.5))
        .collect();
    medians.into_iter().cycle().take(series.len()).collect()
}

/// Returns the leave-one-out sum of squared errors, predicting each value by the mean of the others in its phase.
fn leave_one_out_error(series: &[f64], season: usize) -> f64 {
    let for_phase = |phase| {
        let values = || series.iter().skip(phase).step_by(season);
        let count = values().count().max(2) as f64;
        let mean = values().sum::<f64>() / count;
        let errors = values().map(|value| (value - mean) * count / (count - 1.0));
        errors.map(|error| error * error).sum::<f64>()
    };
    (0..season).map(for_phase).sum()
}
