//! Tests of outages, level shifts and recoveries. The printed figures are listed in `ops/docs/accuracy.md`.

#![allow(clippy::print_stderr)]

use ringtail_forecast::model::{BandSide, MetricKind, ModelFit, Observation};

use super::{WEEK, anomalies, counts, days, hours, try_fit};

fn fit_counts(values: &[f64], per_day: usize) -> ModelFit {
    try_fit(values, MetricKind::Count, per_day, 7 * per_day).unwrap()
}

/// Generates daily counts whose mean is multiplied by `factor(day)`.
fn scaled_days(seed: u64, mean: f64, length: usize, factor: impl Fn(usize) -> f64) -> Vec<f64> {
    counts(
        seed,
        (0..length).map(|day| mean * WEEK[day % 7] * factor(day)),
    )
}

fn last_side(fit: &ModelFit) -> Option<BandSide> {
    fit.history.last().unwrap().1
}

/// Returns the first bucket at which an alert that fired in the bucket `fired` ends.
fn recovery(values: &[f64], per_day: usize, fired: usize, side: BandSide) -> Option<usize> {
    let fit = fit_counts(&values[..=fired], per_day);
    let start = fit.skipped + fit.baseline_start;
    let observe = |value: &f64| Observation {
        value: Some(*value),
        visitors: None,
    };
    let series: Vec<Observation> = values.iter().map(observe).collect();
    (fired + 1..values.len()).find(|last| {
        fit.baseline
            .has_recovered(&series[start..=*last], 0, side, 0.2)
    })
}

#[test]
fn daily_outage_of_any_length_never_becomes_expected() {
    for (before, length, stray) in [(40, 5, 0.0), (10, 30, 0.0), (60, 300, 0.0), (60, 90, 0.03)] {
        let values = scaled_days(7, 40.0, before + length, |day| {
            if day < before { 1.0 } else { stray }
        });
        let fit = fit_counts(&values, 1);
        let mut found = anomalies(&fit);
        found.retain(|(day, _)| *day >= before);
        let expected: Vec<_> = (before..before + length)
            .map(|day| (day, BandSide::Drop))
            .collect();
        assert_eq!(found, expected, "{before} {length}");
        let mut bands = fit.history[before..]
            .iter()
            .map(|(band, _)| band)
            .chain(&fit.future);
        assert!(
            bands.all(|band| (18.0..65.0).contains(&band.expected)),
            "{fit:?}"
        );
    }
}

#[test]
fn hourly_outage_never_becomes_expected() {
    for (before, length) in [(3, 9), (15, 20)] {
        let mut values = hours(8, 3.0, 24 * (before + length));
        values[24 * before..].fill(0.0);
        let fit = fit_counts(&values, 24);
        let last_day = &fit.history[fit.history.len() - 24..];
        let expected: f64 = last_day.iter().map(|(band, _)| band.expected).sum();
        assert!((40.0..100.0).contains(&expected), "{expected}");
        assert!(
            last_day[9..21]
                .iter()
                .all(|(_, side)| *side == Some(BandSide::Drop))
        );
        assert!(
            fit.future[..24]
                .iter()
                .map(|band| band.expected)
                .sum::<f64>()
                > 40.0
        );
    }
}

#[test]
fn revenue_that_stops_is_an_outage_and_not_a_sparse_series() {
    let orders = scaled_days(9, 12.0, 100, |day| f64::from(day < 30));
    let revenue: Vec<f64> = orders.iter().map(|orders| orders * 39.5).collect();
    let fit = try_fit(&revenue, MetricKind::Amount, 1, 0).unwrap();
    assert_eq!(last_side(&fit), Some(BandSide::Drop));
}

#[test]
fn return_after_an_outage_or_a_shift_is_not_a_spike() {
    for (factor, length) in [(0.0, 30), (0.5, 8)] {
        for after in [1, 3, 10] {
            let affected = 56..56 + length;
            let values = scaled_days(10, 300.0, affected.end + after, |day| {
                if affected.contains(&day) { factor } else { 1.0 }
            });
            let expected: Vec<_> = affected.map(|day| (day, BandSide::Drop)).collect();
            assert_eq!(
                anomalies(&fit_counts(&values, 1)),
                expected,
                "{factor} {after}"
            );
        }
    }
}

#[test]
fn closed_weekends_trends_and_a_fading_launch_are_not_shifts() {
    let factors: [&dyn Fn(usize) -> f64; 4] = [
        &|day| f64::from(day % 7 < 5),
        &|day| 1.01_f64.powi(day as i32),
        &|day| 0.99_f64.powi(day as i32),
        &|day| 1.0 + 60.0 * 0.6_f64.powi(day as i32),
    ];
    let shifts = |factor| -> usize {
        let fit = |seed| fit_counts(&scaled_days(seed, 100.0, 112, factor), 1);
        (0..10).map(|seed| fit(seed).shifts.len()).sum()
    };
    let found = factors.map(shifts);
    assert!(found.iter().sum::<usize>() <= 1, "{found:?}");
}

#[test]
#[ignore = "slow: fits about 1,000 models"]
fn daily_shifts_are_detected() {
    const SEEDS: u64 = 60;
    for (mean, factor, week_share_min, share_min) in [
        (7.0, 0.5, 0.6, 0.85),
        (7.0, 2.0, 0.85, 0.95),
        (30.0, 0.5, 0.95, 1.0),
        (200.0, 0.75, 0.85, 0.9),
    ] {
        let side = if factor < 1.0 {
            BandSide::Drop
        } else {
            BandSide::Spike
        };
        let delay = |seed| {
            let values = scaled_days(seed, mean, 70, |day| if day < 56 { 1.0 } else { factor });
            (1..=14).find(|delay| last_side(&fit_counts(&values[..56 + delay], 1)) == Some(side))
        };
        let mut delays: Vec<usize> = (0..SEEDS).filter_map(delay).collect();
        delays.sort_unstable();
        let share =
            |days| delays.iter().filter(|delay| **delay <= days).count() as f64 / SEEDS as f64;
        let case = format!(
            "{mean} a day times {factor}: {:.2} in 7 days, {:.2} in 14, median delay {}",
            share(7),
            share(14),
            delays[delays.len() / 2]
        );
        eprintln!("{case}");
        assert!(
            share(7) >= week_share_min && share(14) >= share_min,
            "{case}"
        );
    }
}

#[test]
fn halved_hours_are_detected_within_three_days() {
    for seed in 0..3 {
        let mut values = hours(seed, 5.0, 24 * 31);
        values[24 * 28..].copy_from_slice(&hours(seed + 100, 2.5, 72));
        let fit = fit_counts(&values, 24);
        let shift = fit.shifts.last().unwrap();
        assert_eq!((fit.shifts.len(), shift.side), (1, BandSide::Drop));
        assert!(
            (fit.skipped + shift.buckets.start).abs_diff(24 * 28) <= 12,
            "{shift:?}"
        );
    }
}

#[test]
#[ignore = "slow: fits 118 long series"]
fn stationary_series_have_almost_no_shifts() {
    let mut failures = Vec::new();
    for (per_day, mean, length, seeds, buckets_per_shift_min) in [
        (1, 1.5, 400, 25, 1_000),
        (1, 7.0, 400, 25, 700),
        (1, 60.0, 400, 25, 5_000),
        (1, 2_000.0, 400, 25, 5_000),
        (24, 0.3, 840, 6, 2_500),
        (24, 3.0, 840, 6, 2_500),
        (24, 100.0, 840, 6, 2_500),
    ] {
        let shifts = |seed| {
            let values = if per_day == 1 { days } else { hours }(seed, mean, length);
            fit_counts(&values, per_day).shifts.len()
        };
        let shifts: usize = (0..seeds).map(shifts).sum();
        let buckets = seeds as usize * (length - 14 * per_day);
        let case =
            format!("{mean} per bucket, {per_day} per day: {shifts} shifts in {buckets} buckets");
        eprintln!("{case}");
        failures.extend((shifts * buckets_per_shift_min > buckets).then_some(case));
    }
    assert!(failures.is_empty(), "{failures:?}");
}

/// Evaluates each day from its history alone, as an alert does. Single anomalies count as well.
#[test]
#[ignore = "slow: fits 2,000 models"]
fn stationary_series_have_few_false_alarms() {
    let is_false_alarm = |values: &[f64]| last_side(&fit_counts(values, 1)).is_some();
    let (mut alarms, mut buckets) = (0, 0);
    for (seed, mean) in (20..).zip([1.5, 7.0, 60.0, 2_000.0].repeat(5)) {
        let values = days(seed, mean, 128);
        let marked: Vec<bool> = (28..=128)
            .map(|end| is_false_alarm(&values[..end]))
            .collect();
        alarms += marked
            .windows(2)
            .filter(|pair| pair == &[false, true])
            .count();
        buckets += marked.len() - 1;
    }
    eprintln!("{alarms} false alarms in {buckets} days");
    assert!(alarms * 500 <= buckets, "{alarms} in {buckets}");
}

#[test]
fn daily_recovery_needs_the_earlier_level() {
    for seed in 0..10 {
        // The site is dead for 20 days, then at half its level for 40, and then back.
        let factor = |day| match day {
            42..62 => 0.0,
            62..102 => 0.5,
            _ => 1.0,
        };
        let ended = recovery(&scaled_days(seed, 80.0, 110, factor), 1, 42, BandSide::Drop);
        assert!(matches!(ended, Some(102..=104)), "seed {seed}: {ended:?}");
        let doubled = scaled_days(seed, 80.0, 80, |day| {
            if (42..72).contains(&day) { 2.0 } else { 1.0 }
        });
        let ended = recovery(&doubled, 1, 42, BandSide::Spike);
        assert!(matches!(ended, Some(72..=74)), "seed {seed}: {ended:?}");
    }
}

#[test]
fn one_good_day_of_a_small_count_is_rarely_a_recovery() {
    let ended = |seed| {
        let values = scaled_days(seed, 7.0, 100, |day| {
            if (56..77).contains(&day) { 0.5 } else { 1.0 }
        });
        let fired = (56..70)
            .find(|day| last_side(&fit_counts(&values[..=*day], 1)) == Some(BandSide::Drop))?;
        Some(recovery(&values, 1, fired, BandSide::Drop))
    };
    let ends: Vec<Option<usize>> = (0..30).filter_map(ended).collect();
    let timely = ends
        .iter()
        .filter(|end| matches!(end, Some(77..=92)))
        .count();
    assert!(timely * 10 >= ends.len() * 9, "{ends:?}");
}

#[test]
fn quiet_night_is_not_a_recovery() {
    let (stop, restart) = (24 * 21 + 12, 24 * 27 + 10);
    for seed in 0..3 {
        let mut values = hours(seed, 3.0, 24 * 29);
        values[stop..restart].fill(0.0);
        // Stray visits in the night are as many as usual.
        (values[24 * 23 + 2], values[24 * 23 + 3]) = (1.0, 2.0);
        let ended = recovery(&values, 24, stop + 3, BandSide::Drop).unwrap();
        assert!(
            (restart..restart + 6).contains(&ended),
            "seed {seed}: {ended}"
        );
    }
}
