//! The model on series whose truth is known.

#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use rand::{Rng as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use ringtail_forecast::model::{Direction, Fit, Kind, Lack, Observation, fit};

const WEEK: [f64; 7] = [1.1, 1.15, 1.1, 1.05, 1.0, 0.7, 0.9];

/// Counts around these means, with noise of 6% and that of chance.
fn counts(seed: u64, means: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let count = |mean: f64| {
        let normal = (0..12).map(|_| random.random::<f64>()).sum::<f64>() - 6.0;
        let mut left = mean * (1.0 + 0.06 * normal);
        let arrivals = std::iter::from_fn(|| {
            left += random.random::<f64>().ln();
            (left > 0.0).then_some(())
        });
        arrivals.count() as f64
    };
    means.map(count).collect()
}

fn days(seed: u64, mean: f64, length: usize) -> Vec<f64> {
    counts(seed, (0..length).map(|day| mean * WEEK[day % 7]))
}

fn hours(seed: u64, mean: f64, length: usize) -> Vec<f64> {
    let of_day =
        |hour: usize| 1.0 - 0.85 * ((hour as f64 - 3.0) * std::f64::consts::TAU / 24.0).cos();
    counts(
        seed,
        (0..length).map(|hour| mean * of_day(hour % 24) * WEEK[hour / 24 % 7]),
    )
}

fn try_fit(values: &[f64], kind: Kind, per_day: usize, horizon: usize) -> Result<Fit, Lack> {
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

fn odd(fit: &Fit) -> Vec<(usize, Direction)> {
    let buckets = (fit.skipped..).zip(&fit.past);
    buckets
        .filter_map(|(place, (_, odd))| Some((place, (*odd)?)))
        .collect()
}

#[test]
fn bands_hold_what_they_promise_and_chance_is_seldom_odd() {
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
        let (mut past, mut ahead, mut odd_ones) = (Vec::new(), Vec::new(), 0);
        for seed in 0..seeds {
            let values = if per_day == 1 { days } else { hours }(seed, mean, length + horizon);
            let fit = try_fit(&values[..length], Kind::Count, per_day, horizon).unwrap();
            let bands = fit.past.iter().map(|(band, _)| band).chain(&fit.ahead);
            for (place, band) in (fit.skipped..).zip(bands) {
                let is_held = (band.lower..=band.upper).contains(&values[place]);
                if place < length {
                    &mut past
                } else {
                    &mut ahead
                }
                .push(is_held);
            }
            odd_ones += odd(&fit).len();
        }
        let share = |held: &[bool]| {
            held.iter().filter(|is_held| **is_held).count() as f64 / held.len() as f64
        };
        let (odd_share, past, ahead) = (
            odd_ones as f64 / past.len() as f64,
            share(&past),
            share(&ahead),
        );
        let case = format!(
            "{length} buckets of {mean}, seeds 0..{seeds}: {past:.3} {ahead:.3} {odd_share:.4}"
        );
        // A band from none to two holds nearly all of such small counts.
        let most = if mean < 1.0 { 1.0 } else { 0.995 };
        assert!(
            (0.92..=most).contains(&past) && ahead >= 0.88 && odd_share < 0.005,
            "{case}"
        );
    }
}

#[test]
fn a_spike_and_a_drop_are_odd_and_bend_nothing() {
    let mut values = days(1, 500.0, 70);
    let calm = try_fit(&values, Kind::Count, 1, 7).unwrap();
    (values[40], values[69]) = (values[40] * 20.0, values[69] * 0.6);
    let fit = try_fit(&values, Kind::Count, 1, 7).unwrap();
    assert_eq!(odd(&fit), [(40, Direction::Spike), (69, Direction::Drop)]);
    assert_eq!(fit.season, 7);
    for (calm, band) in calm.ahead.iter().zip(&fit.ahead) {
        assert!(
            (band.expected / calm.expected - 1.0).abs() < 0.05,
            "{calm:?} {band:?}"
        );
        assert!(
            (band.upper / calm.upper - 1.0).abs() < 0.05,
            "{calm:?} {band:?}"
        );
    }
}

#[test]
fn a_day_with_half_the_visitors_of_a_small_site_is_odd() {
    let is_found = |seed: &u64| {
        let mut values = days(*seed, 200.0, 35);
        values[34] /= 2.0;
        let fit = try_fit(&values, Kind::Count, 1, 0).unwrap();
        odd(&fit).contains(&(34, Direction::Drop))
    };
    let found = (0..50).filter(is_found).count();
    assert!(found >= 45, "{found} of the seeds 0..50");
}

#[test]
fn an_outage_is_odd_while_it_lasts_and_its_end_is_no_spike() {
    let mut values = hours(2, 100.0, 24 * 14);
    let outage = 24 * 13 + 9..24 * 13 + 19;
    values[outage.clone()].fill(0.0);
    let fit = try_fit(&values, Kind::Count, 24, 0).unwrap();
    let expect: Vec<_> = outage.map(|hour| (hour, Direction::Drop)).collect();
    assert_eq!(odd(&fit), expect);
}

#[test]
fn a_lasting_step_is_odd_at_first_and_then_the_new_normal() {
    let mut values = days(3, 500.0, 84);
    values[70..].iter_mut().for_each(|value| *value *= 2.0);
    let fit = try_fit(&values, Kind::Count, 1, 7).unwrap();
    let odd = odd(&fit);
    assert_eq!(odd[0], (70, Direction::Spike));
    assert!(odd.iter().all(|(day, _)| *day < 74), "{odd:?}");
    assert!(
        (950.0..1250.0).contains(&fit.ahead[0].expected),
        "{:?}",
        fit.ahead
    );
}

#[test]
fn too_little_is_said_and_not_guessed() {
    let young = [vec![0.0; 99], days(4, 500.0, 13)].concat();
    let lack = Lack::TooLittleHistory {
        buckets: 13,
        buckets_min: 14,
    };
    assert_eq!(try_fit(&young, Kind::Count, 1, 7).unwrap_err(), lack);
    let rare_sales = [80.0, 0.0, 0.0].repeat(20);
    assert_eq!(
        try_fit(&rare_sales, Kind::Amount, 1, 7).unwrap_err(),
        Lack::TooSparse
    );
}

#[test]
fn no_series_gives_a_band_that_cannot_be() {
    let cases = [
        (vec![7.0; 30], Kind::Count),
        (vec![100.0; 30], Kind::Percent),
        (vec![0.0; 30], Kind::Percent),
        (WEEK.repeat(4), Kind::Mean),
        ([vec![1.0], vec![0.0; 40]].concat(), Kind::Count),
        ([50.0, -20.0, 35.0].repeat(9), Kind::Amount),
        ((0..40).map(|day| 2_f64.powi(day)).collect(), Kind::Amount),
    ];
    for (values, kind) in cases {
        let fit = try_fit(&values, kind, 1, 35).unwrap();
        assert_eq!((fit.past.len(), fit.ahead.len()), (values.len(), 35));
        for band in fit.past.iter().map(|(band, _)| band).chain(&fit.ahead) {
            let is_ordered = band.lower <= band.expected && band.expected <= band.upper;
            let most = if kind == Kind::Percent {
                100.0
            } else {
                f64::MAX
            };
            assert!(is_ordered && band.upper <= most, "{values:?}: {band:?}");
            assert!(band.lower >= 0.0 || values.iter().any(|value| *value < 0.0));
        }
        if values.iter().all(|value| *value == values[0]) {
            assert_eq!((odd(&fit), fit.ahead[34].expected), (Vec::new(), values[0]));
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
        odd(&fit(&series, Kind::Percent, 1, 0).unwrap()),
        [(40, Direction::Spike)]
    );
}
