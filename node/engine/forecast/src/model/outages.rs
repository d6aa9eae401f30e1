//! Finds outages: periods in which a value is zero or nearly zero. They never become the expected level.

use std::ops::Range;

use super::{
    outliers::quantile,
    reference::{Profile, REFERENCE_DAYS, Reference, known, mean, total_before},
};

/// An outage has at most this share of the value of a weak ordinary day.
const SHARE_MAX: f64 = 0.1;
const DEVIATIONS_MIN: f64 = 5.0;
/// Days are assumed to vary by at least this fraction, because a short history can understate their spread.
const VARIATION_MIN: f64 = 0.25;
/// The number of stray visits that do not end an outage.
const STRAY_MAX: f64 = 3.0;

/// Returns the outages in a series of non-negative values.
pub(super) fn find(values: &[Option<f64>], is_count: bool, per_day: usize) -> Vec<Range<usize>> {
    let mut values = values.to_vec();
    let mut outages = Vec::new();
    let mut start = if per_day == 1 { 7 } else { 2 * per_day };
    while start < values.len() {
        let Some((end, is_outage)) = quiet_period(&values, start, is_count, per_day) else {
            start += 1;
            continue;
        };
        if is_outage {
            values.get_mut(start..end).unwrap_or_default().fill(None);
            outages.push(start..end);
        }
        start = end;
    }
    outages
}

/// Returns the end of the period of very low values that begins at `start`, if any, and whether it is an outage.
fn quiet_period(
    values: &[Option<f64>],
    start: usize,
    is_count: bool,
    per_day: usize,
) -> Option<(usize, bool)> {
    let first = (*values.get(start)?)?;
    // Earlier outages are skipped, however long they were.
    let earlier = known(values, 0..start).rev();
    let same_hour = (0..start).rev().skip(per_day - 1).step_by(per_day);
    let usual = mean(
        same_hour
            .filter_map(|index| *values.get(index)?)
            .take(REFERENCE_DAYS),
    )?;
    if usual <= 0.0 || first > SHARE_MAX * usual {
        return None;
    }
    let earlier = earlier.take(REFERENCE_DAYS * per_day);
    let (oldest, _) = earlier.clone().last()?;
    let ends = (oldest + per_day..=start).rev().step_by(per_day);
    let totals: Vec<Option<f64>> = ends.map(|end| total_before(values, end, per_day)).collect();
    let active = || {
        totals
            .iter()
            .flatten()
            .copied()
            .filter(|total| *total > 0.0)
    };
    // Spikes are capped so that they do not make ordinary days look quiet.
    let cap = 2.0 * quantile(active(), 0.75);
    let capped: Vec<Option<f64>> = totals
        .iter()
        .map(|total| Some((*total)?.min(cap)))
        .collect();
    let reference = Reference::new(&capped)?;
    let daily = mean(totals.iter().flatten().copied())?;
    let capped_daily = mean(capped.iter().flatten().copied())?;
    let profile = Profile::new(earlier, reference.cycle() * per_day);

    // The score rises while the values are below the limit for an outage, and the period ends at its maximum.
    let weight = daily / (SHARE_MAX * quantile(active(), 0.25));
    let (mut score, mut best_score, mut observed, mut expected) = (0.0, 0.0, 0.0, 0.0);
    let (mut best, mut is_ongoing) = (None, true);
    for (index, value) in known(values, start..values.len()) {
        score += profile.at(index) - weight * value;
        observed += value;
        expected += profile.at(index) * capped_daily / daily;
        if score >= best_score {
            (best_score, best) = (score, Some((index + 1, observed, expected)));
        } else if score < 0.0 || best_score - score > daily.max(STRAY_MAX * weight) {
            is_ongoing = false;
            break;
        }
    }
    let (end, observed, expected) = best?;
    let days = (end - start) as f64 / per_day as f64;
    let dispersion_min = f64::max(capped_daily * VARIATION_MIN.powi(2), f64::from(is_count));
    let deviations = reference.deviations(observed, expected, days, dispersion_min);
    // Before the weekdays are known, a period that ended within a week may be a weekend.
    let may_recur = !is_ongoing && reference.cycle() == 1 && days < 7.0;
    Some((end, deviations >= DEVIATIONS_MIN && !may_recur))
}
