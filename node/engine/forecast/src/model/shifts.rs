//! Finds level shifts: runs of buckets that differ from the preceding weeks together, even if none does on its own.
//!
//! The series is scanned in order, so a shift is found from earlier buckets alone, as an alert would find it. At each
//! bucket, several windows that end there are compared with a [`Reference`]. A cumulative sum then locates both ends.

use std::ops::Range;

use super::{
    BandSide,
    reference::{Profile, REFERENCE_DAYS, Reference, known, total_before},
    student_quantile,
};

/// A shift that lasts this long becomes the expected level.
pub const SHIFT_DAYS_MAX: usize = 14;
/// The second, shorter reference, which suits a series with a trend.
const SHORT_REFERENCE_DAYS: usize = 21;
/// The share of a change that must remain when it is measured from the latest days. This excludes gradual trends.
const ABRUPT_SHARE_MIN: f64 = 0.6;
/// The share of the required deviations that must remain without the most extreme bucket, or without the trend.
const REMAINING_SHARE_MIN: f64 = 0.7;
/// Days are assumed to vary by at least this fraction, in addition to the Poisson noise of counts.
const VARIATION_MIN: f64 = 0.05;
/// The minimum expected count for which a drop gets a lower threshold.
const COUNT_MIN: f64 = 30.0;
/// A shift is over once the log-likelihood ratio in favour of the earlier level reaches this value.
const END_EVIDENCE: f64 = 5.0;
/// With less evidence than this, a shift extends to the latest bucket.
const DOUBT_EVIDENCE: f64 = 2.0;

/// The `span` buckets before the current time of day, on each of the last `days` days.
#[derive(Clone, Copy)]
struct Window {
    span: usize,
    days: usize,
}

const fn window(span: usize, days: usize) -> Window {
    Window { span, days }
}

#[rustfmt::skip]
const DAILY_WINDOWS: &[Window] =
    &[window(1, 3), window(1, 4), window(1, 5), window(1, 6), window(1, 7), window(1, 10), window(1, 13)];
#[rustfmt::skip]
const HOURLY_WINDOWS: &[Window] =
    &[window(4, 1), window(10, 1), window(24, 1), window(24, 2), window(24, 3), window(24, 5), window(24, 7)];

/// A run of buckets at an unusual level.
#[derive(Clone, Debug, PartialEq)]
pub struct LevelShift {
    /// The indices of the buckets.
    pub buckets: Range<usize>,
    /// The direction of the shift.
    pub side: BandSide,
    /// The state of the shift at the end of the series.
    pub state: ShiftState,
}

/// The state of a level shift.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShiftState {
    /// The shift extends to the end of the series.
    Ongoing,
    /// The value returned to its earlier level.
    Ended,
    /// The shift lasted long enough to become the expected level.
    Permanent,
}

/// A window that differs significantly from its reference.
struct Detection {
    start: usize,
    ratio: f64,
    deviations: f64,
    dispersion: f64,
    profile: Profile,
}

struct Scan<'a> {
    observed: &'a [Option<f64>],
    /// The values that references are computed from.
    usual: Vec<Option<f64>>,
    /// For each span, the totals of `usual` that end at each index.
    usual_totals: Vec<(usize, Vec<Option<f64>>)>,
    is_count: bool,
    per_day: usize,
    /// The first bucket at the current level.
    level_start: usize,
    /// The end of the previous shift.
    previous_end: usize,
}

/// Returns the shifts in a series of non-negative values. `usual` is the same series without its single anomalies.
pub(super) fn find(
    observed: &[Option<f64>],
    usual: Vec<Option<f64>>,
    is_count: bool,
    per_day: usize,
) -> Vec<LevelShift> {
    let mut scan = Scan {
        observed,
        usual,
        usual_totals: Vec::new(),
        is_count,
        per_day,
        level_start: 0,
        previous_end: 0,
    };
    scan.update_totals();
    let mut shifts = Vec::new();
    for end in 1..=observed.len() {
        let detections = scan
            .windows()
            .iter()
            .filter_map(|window| scan.test(*window, end));
        if let Some(best) = detections.max_by(|a, b| a.deviations.total_cmp(&b.deviations)) {
            let shift = scan.follow(&best, end);
            scan.record(&shift);
            shifts.push(shift);
        }
    }
    shifts
}

impl Scan<'_> {
    const fn windows(&self) -> &'static [Window] {
        if self.per_day == 1 {
            DAILY_WINDOWS
        } else {
            HOURLY_WINDOWS
        }
    }

    fn update_totals(&mut self) {
        let mut spans: Vec<usize> = self.windows().iter().map(|window| window.span).collect();
        spans.dedup();
        let totals = |span| {
            (0..=self.usual.len())
                .map(|end| total_before(&self.usual, end, span))
                .collect()
        };
        self.usual_totals = spans.into_iter().map(|span| (span, totals(span))).collect();
    }

    /// Updates the reference values after a shift.
    fn record(&mut self, shift: &LevelShift) {
        let is_permanent = shift.state == ShiftState::Permanent;
        let pairs = self.usual.iter_mut().zip(self.observed);
        for (usual, observed) in pairs.take(shift.buckets.end).skip(shift.buckets.start) {
            *usual = observed.filter(|_| is_permanent);
        }
        if is_permanent {
            self.level_start = shift.buckets.start;
        }
        self.previous_end = shift.buckets.end;
        self.update_totals();
    }

    /// Tests the window that ends at `end`.
    fn test(&self, window: Window, end: usize) -> Option<Detection> {
        let first_end = end.checked_sub((window.days - 1) * self.per_day)?;
        let start = first_end
            .checked_sub(window.span)
            .filter(|start| *start >= self.previous_end)?;
        let days = (first_end..=end).step_by(self.per_day);
        let observed: Vec<f64> = days
            .map(|end| total_before(self.observed, end, window.span))
            .collect::<Option<_>>()?;
        let (_, totals) = self
            .usual_totals
            .iter()
            .find(|(span, _)| *span == window.span)?;
        let ends = (self.level_start + window.span..=first_end)
            .rev()
            .step_by(self.per_day)
            .skip(1);
        let totals: Vec<Option<f64>> = ends
            .take(REFERENCE_DAYS)
            .map(|end| *totals.get(end)?)
            .collect();
        self.compare(window, start..end, &observed, &totals, true)
            .or_else(|| {
                let recent = totals.get(..SHORT_REFERENCE_DAYS)?;
                self.compare(window, start..end, &observed, recent, false)
            })
    }

    /// Compares a window's daily totals with earlier ones. `is_complete` is false for the short reference.
    fn compare(
        &self,
        window: Window,
        buckets: Range<usize>,
        daily: &[f64],
        totals: &[Option<f64>],
        is_complete: bool,
    ) -> Option<Detection> {
        let reference = Reference::new(totals).filter(|reference| reference.cycle() == 7)?;
        let observed: f64 = daily.iter().sum();
        let expected: f64 = reference.expected().take(window.days).sum();
        let ratio = observed / expected;
        let change = ratio - 1.0;
        let change_min = if (3..=7).contains(&window.days) {
            0.15
        } else {
            0.3
        };
        let is_abrupt = (ratio / reference.recent_ratio - 1.0) / change >= ABRUPT_SHARE_MIN;
        if expected <= 0.0 || change.abs() < change_min || !is_abrupt {
            return None;
        }
        let daily_mean = expected / window.days as f64;
        let dispersion_min = f64::from(self.is_count) + daily_mean * VARIATION_MIN.powi(2);
        let deviations = |observed, expected| {
            reference.deviations(observed, expected, window.days as f64, dispersion_min)
        };
        // Small counts such as daily buyers carry so little information that even a halved week is below the usual
        // threshold. Large drops of such counts get a lower one, which leaves other series unaffected.
        let is_drop = change < 0.0 && is_complete && (!self.is_count || expected >= COUNT_MIN);
        let is_poisson = self.is_count && reference.dispersion < 1.8;
        let is_large_drop = is_drop && is_poisson && window.days >= 5 && change <= -0.4;
        let required =
            self.required_deviations(window, &reference, daily_mean, (is_drop, is_large_drop));
        let is_shifted = |(value, expected): &(&f64, f64)| {
            (*value - expected * (1.0 + change / 2.0)) * change > 0.0
        };
        let shifted_days = daily
            .iter()
            .zip(reference.expected())
            .filter(is_shifted)
            .count();
        if deviations(observed, expected) < required || 2 * shifted_days <= window.days {
            return None;
        }
        let continued = expected * reference.trend(window.days);
        let exceeds_trend = (observed - continued) * change > 0.0
            && deviations(observed, continued) >= REMAINING_SHARE_MIN * required;
        if !exceeds_trend && !is_large_drop {
            return None;
        }
        // One extreme bucket is an anomaly of its own and not a shift.
        let since = buckets
            .start
            .saturating_sub(totals.len() * self.per_day)
            .max(self.level_start);
        let profile = Profile::new(known(&self.usual, since..buckets.start), 7 * self.per_day);
        let pairs =
            known(self.observed, buckets.clone()).map(|(index, value)| (value, profile.at(index)));
        let excess = |(value, expected): &(f64, f64)| (value - expected) * change;
        let (extreme, extreme_expected) = pairs.max_by(|a, b| excess(a).total_cmp(&excess(b)))?;
        let rest = (observed - extreme, expected - extreme_expected);
        let is_spread =
            excess(&rest) > 0.0 && deviations(rest.0, rest.1) >= REMAINING_SHARE_MIN * required;
        is_spread.then(|| Detection {
            start: buckets.start,
            ratio,
            deviations: deviations(observed, expected),
            dispersion: reference.dispersion.max(dispersion_min),
            profile,
        })
    }

    /// Returns the threshold in standard deviations. It is higher for hourly series, which are tested more often,
    /// and for rises, which ordinary growth resembles.
    fn required_deviations(
        &self,
        window: Window,
        reference: &Reference,
        daily_mean: f64,
        (is_drop, is_large_drop): (bool, bool),
    ) -> f64 {
        let normal = match (self.per_day, window.days) {
            (1, _) if is_large_drop => 3.2,
            (1, _) if is_drop => 3.8,
            (1, _) => 4.2,
            _ if is_large_drop => 3.7,
            (_, 2..) => 4.4,
            _ => 5.0,
        };
        // Only the variance in excess of Poisson noise has to be estimated.
        let plausible = 1.0 + daily_mean * (2.0 * VARIATION_MIN).powi(2);
        let known_share = f64::from(self.is_count) / reference.dispersion.max(plausible);
        let student = student_quantile(normal, (reference.days - reference.cycle()) as f64);
        student + (normal - student) * known_share
    }

    /// Locates the start and the end of a shift that was detected in the bucket before `detected`.
    fn follow(&self, detection: &Detection, detected: usize) -> LevelShift {
        let ratio = detection.ratio.clamp(0.1, 10.0);
        let scale = ratio.ln() / detection.dispersion.max(f64::MIN_POSITIVE.sqrt());
        // The log-likelihood ratio of one bucket in favour of the shifted level.
        let evidence = |index: usize, value: f64| {
            (value - detection.profile.at(index) * (ratio - 1.0) / ratio.ln()) * scale
        };
        let earliest = detection
            .start
            .saturating_sub(3 * self.per_day)
            .max(self.previous_end);
        let (mut start, mut sum, mut best) = (detection.start, 0.0, 0.0);
        for (index, value) in known(self.observed, earliest..detected).rev() {
            sum += evidence(index, value);
            if sum > best {
                (start, best) = (index, sum);
            }
        }
        let limit = (start + SHIFT_DAYS_MAX * self.per_day).max(detected);
        let last = limit.min(self.observed.len());
        let (mut end, mut doubt) = (detected, 0.0);
        for (index, value) in known(self.observed, detected..last) {
            doubt = f64::max(doubt - evidence(index, value), 0.0);
            if doubt == 0.0 {
                end = index + 1;
            } else if doubt >= END_EVIDENCE {
                break;
            }
        }
        // An outage hides its buckets, and interrupts a shift instead of prolonging it.
        let is_observed = 2 * known(self.observed, start..last).count() > last - start;
        let (end, state) = match (
            doubt < DOUBT_EVIDENCE && is_observed,
            last < self.observed.len(),
        ) {
            (false, _) => (end, ShiftState::Ended),
            (true, false) => (last, ShiftState::Ongoing),
            (true, true) => (last, ShiftState::Permanent),
        };
        LevelShift {
            buckets: start..end,
            side: if ratio < 1.0 {
                BandSide::Drop
            } else {
                BandSide::Spike
            },
            state,
        }
    }
}
