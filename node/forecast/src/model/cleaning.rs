//! A series without its gaps and gross outliers. Medians find them, because they follow a lasting step without blurring it.

/// What the smoothing is fitted to.
pub(super) struct Cleaned {
    pub(super) values: Vec<f64>,
    /// False where a value was filled in.
    pub(super) is_real: Vec<bool>,
    /// The season that foretells it best; 1 for none.
    pub(super) season: usize,
}

/// Beyond so many deviations from the medians a value is replaced.
const GROSS_DEVIATIONS: f64 = 3.5;

/// `seasons` are those that may be in it, the shortest first. The level is the median of `reach` buckets to either side.
pub(super) fn clean(series: &[Option<f64>], seasons: &[usize], reach: usize) -> Cleaned {
    let longest = seasons.last().copied().unwrap_or(1);
    let mut level = running_medians(series, reach);
    let mut pattern = Vec::new();
    for _ in 0..2 {
        pattern = phase_medians(&minus(series, &level), longest);
        level = running_medians(&minus(series, &pattern), reach);
    }
    let usual: Vec<f64> = level.iter().zip(&pattern).map(|(a, b)| a + b).collect();
    let rest = minus(series, &usual);
    // A median is one of its values, which makes the rest of few seasons look smaller than it is.
    let cycles = (series.len() / longest).max(2) as f64;
    let limit = GROSS_DEVIATIONS
        * spread(rest.iter().flatten().copied())
        * (cycles / (cycles - 1.0)).sqrt();
    let kept = |((usual, rest), value): ((&f64, &Option<f64>), &Option<f64>)| match (value, rest) {
        (Some(value), Some(rest)) if rest.abs() <= limit => (*value, true),
        _ => (*usual, false),
    };
    let (values, is_real): (Vec<f64>, Vec<bool>) =
        usual.iter().zip(&rest).zip(series).map(kept).unzip();
    let detrended: Vec<f64> = values.iter().zip(&level).map(|(a, b)| a - b).collect();
    let errors = [1].iter().chain(seasons);
    let errors = errors.map(|season| (*season, left_out_error(&detrended, *season)));
    let best = errors.min_by(|a, b| a.1.total_cmp(&b.1));
    Cleaned {
        values,
        is_real,
        season: best.map_or(1, |(season, _)| season),
    }
}

/// The value that this share of all lie below; 0 of none.
pub(super) fn quantile(values: impl Iterator<Item = f64>, share: f64) -> f64 {
    let mut values: Vec<f64> = values.collect();
    let Some(last) = values.len().checked_sub(1) else {
        return 0.0;
    };
    let place = last as f64 * share;
    let (_, below, rest) = values.select_nth_unstable_by(place as usize, f64::total_cmp);
    let above = rest.iter().copied().reduce(f64::min).unwrap_or(*below);
    *below + (above - *below) * place.fract()
}

/// The standard deviation of normal errors, whatever the worst seventh of them are.
pub(super) fn spread(errors: impl Iterator<Item = f64>) -> f64 {
    quantile(errors.map(f64::abs), 0.85) / 1.44
}

fn minus(series: &[Option<f64>], other: &[f64]) -> Vec<Option<f64>> {
    let pairs = series.iter().zip(other);
    pairs
        .map(|(value, other)| Some((*value)? - other))
        .collect()
}

/// Near the ends the window keeps its length.
fn running_medians(series: &[Option<f64>], reach: usize) -> Vec<f64> {
    let known: Vec<f64> = series.iter().flatten().copied().collect();
    let length = known.len().min(2 * reach + 1);
    let medians = known.windows(length.max(1));
    let medians: Vec<f64> = medians
        .map(|window| quantile(window.iter().copied(), 0.5))
        .collect();
    let mut before = 0_usize;
    let median = |value: &Option<f64>| {
        let window = medians.get(before.saturating_sub(reach)).or(medians.last());
        before += usize::from(value.is_some());
        window.copied().unwrap_or_default()
    };
    series.iter().map(median).collect()
}

fn phase_medians(series: &[Option<f64>], season: usize) -> Vec<f64> {
    let of_phase = |phase| series.iter().skip(phase).step_by(season).flatten().copied();
    let medians: Vec<f64> = (0..season)
        .map(|phase| quantile(of_phase(phase), 0.5))
        .collect();
    medians.into_iter().cycle().take(series.len()).collect()
}

/// Squared errors in sum, were each value foretold by the mean of the others of its phase.
fn left_out_error(series: &[f64], season: usize) -> f64 {
    let of_phase = |phase| {
        let values = || series.iter().skip(phase).step_by(season);
        let count = values().count().max(2) as f64;
        let mean = values().sum::<f64>() / count;
        let errors = values().map(|value| (value - mean) * count / (count - 1.0));
        errors.map(|error| error * error).sum::<f64>()
    };
    (0..season).map(of_phase).sum()
}
