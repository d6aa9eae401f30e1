//! Tests the model on synthetic series with known properties.

#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

mod shifts;

use rand::{Rng as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use ringtail_forecast::model::{
    BandSide, MetricKind, ModelFit, Observation, UnavailableReason, fit,
};

const WEEK: [f64; 7] = [1.1, 1.15, 1.1, 1.05, 1.0, 0.7, 0.9];

/// Generates counts around these means, with 6% noise plus Poisson noise.
fn counts(seed: u64, means: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let count = |mean: f64| {
        let normal = (0..12).map(|_| random.random::<f64>()).sum::<f64>() - 6.0;
        let mut remaining = mean * (1.0 + 0.06 * normal);
        let arrivals = std::iter::from_fn(|| {
            remaining += random.random::<f64>().ln();
            (remaining > 0.0).then_some(())
        });
        arrivals.count() as f64
    };
    means.map(count).collect()
}

fn days(seed: u64, mean: f64, length: usize) -> Vec<f64> {
    counts(seed, (0..length).map(|day| mean * WEEK[day % 7]))
}

fn hours(seed: u64, mean: f64, length: usize) -> Vec<f64> {
    let daily_factor =
        |hour: usize| 1.0 - 0.85 * ((hour as f64 - 3.0) * std::f64::consts::TAU / 24.0).cos();
    counts(
        seed,
        (0..length).map(|hour| mean * daily_factor(hour % 24) * WEEK[hour / 24 % 7]),
    )
}

fn try_fit(
    values: &[f64],
    kind: MetricKind,
    per_day: usize,
    horizon: usize,
) -> Result<ModelFit, UnavailableReason> {
    let observe = |value: &f64| Observation {
        value: Some(*value),
        visitors: Some(100.0),
    };
    fit(
        &values.iter().map(observe).collect::<Vec<_>>(),
        kind,
        per_day,
        horizon,
    )
}

fn anomalies(fit: &ModelFit) -> Vec<(usize, BandSide)> {
    let buckets = (fit.skipped..).zip(&fit.history);
    buckets
        .filter_map(|(index, (_, detected))| Some((index, (*detected)?)))
        .collect()
}

#[test]
fn bands_have_the_stated_coverage_and_few_false_anomalies() {
    for (per_day, mean, length, seeds) in [
        (1, 3.0, 112, 12),
        (1, 500.0, 14, 60),
        (1, 500.0, 28, 40),
        (1, 500.0, 112, 20),
        (24, 0.3, 240, 5),
        (24, 30.0, 72, 12),
        (24, 300.0, 840, 3),
    ] {
        let horizon = if per_day == 1 { 7 } else { 48 };
        let (mut history, mut future, mut anomaly_count) = (Vec::new(), Vec::new(), 0);
        for seed in 0..seeds {
            let values = if per_day == 1 { days } else { hours }(seed, mean, length + horizon);
            let fit = try_fit(&values[..length], MetricKind::Count, per_day, horizon).unwrap();
            let bands = fit.history.iter().map(|(band, _)| band).chain(&fit.future);
            for (index, band) in (fit.skipped..).zip(bands) {
                let is_covered = (band.lower..=band.upper).contains(&values[index]);
                if index < length {
                    &mut history
                } else {
                    &mut future
                }
                .push(is_covered);
            }
            anomaly_count += anomalies(&fit).len();
        }
        let share = |covered: &[bool]| {
            covered.iter().filter(|is_covered| **is_covered).count() as f64 / covered.len() as f64
        };
        let (anomaly_share, history, future) = (
            anomaly_count as f64 / history.len() as f64,
            share(&history),
            share(&future),
        );
        let case = format!(
            "{length} buckets of {mean}, seeds 0..{seeds}: {history:.3} {future:.3} {anomaly_share:.4}"
        );
        // A band from 0 to 2 contains nearly all such small counts.
        let upper_limit = if mean < 1.0 { 1.0 } else { 0.995 };
        assert!(
            (0.92..=upper_limit).contains(&history) && future >= 0.88 && anomaly_share < 0.005,
            "{case}"
        );
    }
}

#[test]
fn spike_and_drop_are_anomalies_and_do_not_distort_the_forecast() {
    let mut values = days(1, 500.0, 70);
    let baseline = try_fit(&values, MetricKind::Count, 1, 7).unwrap();
    (values[40], values[69]) = (values[40] * 20.0, values[69] * 0.6);
    let fit = try_fit(&values, MetricKind::Count, 1, 7).unwrap();
    assert_eq!(
        anomalies(&fit),
        [(40, BandSide::Spike), (69, BandSide::Drop)]
    );
    assert_eq!(fit.season, 7);
    for (baseline, band) in baseline.future.iter().zip(&fit.future) {
        assert!(
            (band.expected / baseline.expected - 1.0).abs() < 0.05,
            "{baseline:?} {band:?}"
        );
        assert!(
            (band.upper / baseline.upper - 1.0).abs() < 0.05,
            "{baseline:?} {band:?}"
        );
    }
}

#[test]
fn halved_visitors_on_a_small_site_are_an_anomaly() {
    let is_found = |seed: &u64| {
        let mut values = days(*seed, 200.0, 35);
        values[34] /= 2.0;
        let fit = try_fit(&values, MetricKind::Count, 1, 0).unwrap();
        anomalies(&fit).contains(&(34, BandSide::Drop))
    };
    let found = (0..50).filter(is_found).count();
    assert!(found >= 45, "{found} of the seeds 0..50");
}

#[test]
fn outage_is_an_anomaly_and_its_end_is_not_a_spike() {
    let mut values = hours(2, 100.0, 24 * 14);
    let outage = 24 * 13 + 9..24 * 13 + 19;
    values[outage.clone()].fill(0.0);
    let fit = try_fit(&values, MetricKind::Count, 24, 0).unwrap();
    let expected: Vec<_> = outage.map(|hour| (hour, BandSide::Drop)).collect();
    assert_eq!(anomalies(&fit), expected);
}

#[test]
fn lasting_step_is_an_anomaly_and_then_the_new_level() {
    let mut values = days(3, 500.0, 84);
    values[70..].iter_mut().for_each(|value| *value *= 2.0);
    let fit = try_fit(&values, MetricKind::Count, 1, 7).unwrap();
    let detected = anomalies(&fit);
    assert_eq!(detected[0], (70, BandSide::Spike));
    assert_eq!(detected.len(), 14, "{detected:?}");
    assert!(
        (950.0..1250.0).contains(&fit.future[0].expected),
        "{:?}",
        fit.future
    );
}

#[test]
fn insufficient_data_is_reported() {
    let young = [vec![0.0; 99], days(4, 500.0, 13)].concat();
    let reason = UnavailableReason::TooLittleHistory {
        buckets: 13,
        buckets_min: 14,
    };
    assert_eq!(
        try_fit(&young, MetricKind::Count, 1, 7).unwrap_err(),
        reason
    );
    let rare_sales = [80.0, 0.0, 0.0].repeat(20);
    assert_eq!(
        try_fit(&rare_sales, MetricKind::Amount, 1, 7).unwrap_err(),
        UnavailableReason::TooSparse
    );
}

#[test]
fn bands_are_valid_for_degenerate_series() {
    let cases = [
        (vec![7.0; 30], MetricKind::Count),
        (vec![100.0; 30], MetricKind::Percent),
        (vec![0.0; 30], MetricKind::Percent),
        (WEEK.repeat(4), MetricKind::Mean),
        ([vec![1.0], vec![0.0; 40]].concat(), MetricKind::Count),
        ([50.0, -20.0, 35.0].repeat(9), MetricKind::Amount),
        (
            (0..40).map(|day| 2_f64.powi(day)).collect(),
            MetricKind::Amount,
        ),
    ];
    for (values, kind) in cases {
        let fit = try_fit(&values, kind, 1, 35).unwrap();
        assert_eq!((fit.history.len(), fit.future.len()), (values.len(), 35));
        for band in fit.history.iter().map(|(band, _)| band).chain(&fit.future) {
            let is_ordered = band.lower <= band.expected && band.expected <= band.upper;
            let upper_limit = if kind == MetricKind::Percent {
                100.0
            } else {
                f64::MAX
            };
            assert!(
                is_ordered && band.upper <= upper_limit,
                "{values:?}: {band:?}"
            );
            assert!(band.lower >= 0.0 || values.iter().any(|value| *value < 0.0));
        }
        if values.iter().all(|value| *value == values[0]) {
            assert_eq!(
                (anomalies(&fit), fit.future[34].expected),
                (Vec::new(), values[0])
            );
        }
    }
}

#[test]
fn a_rate_of_few_visitors_has_a_wider_band() {
    let rates = days(5, 50.0, 56).into_iter();
    let series = rates.map(|rate| Observation {
        value: Some(rate),
        visitors: Some(400.0),
    });
    let mut series: Vec<Observation> = series.collect();
    series[20] = Observation {
        value: Some(100.0),
        visitors: Some(12.0),
    };
    series[30] = Observation::default();
    series[40].value = Some(100.0);
    assert_eq!(
        anomalies(&fit(&series, MetricKind::Percent, 1, 0).unwrap()),
        [(40, BandSide::Spike)]
    );
}
