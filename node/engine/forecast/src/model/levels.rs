//! Replaces the bands of outages and level shifts, which the model would follow, with those of the earlier level.

use super::{
    BandSide, LevelShift, MetricKind, Observation, PredictionBand, ShiftState, bands::Bands,
    reference::Profile,
};

/// The number of ordinary days that determine the earlier level.
const LEVEL_DAYS: usize = 28;

/// The ordinary buckets of a series, from which the level before any bucket can be computed.
pub(super) struct Levels {
    /// The index, the value and the model's expected value of each ordinary bucket.
    ordinary: Vec<(usize, f64, f64)>,
    /// The first buckets of permanent shifts.
    level_starts: Vec<usize>,
    season: usize,
    kind: MetricKind,
    per_day: usize,
}

impl Levels {
    pub(super) fn new(
        series: &[Observation],
        bands: &Bands,
        shifts: &[LevelShift],
        kind: MetricKind,
        per_day: usize,
    ) -> Self {
        let is_permanent = |shift: &&LevelShift| shift.state == ShiftState::Permanent;
        let buckets = series.iter().zip(&bands.history).enumerate();
        let ordinary = buckets.filter_map(|(index, (bucket, (band, side)))| {
            let is_ordinary = match shifts.iter().find(|shift| shift.buckets.contains(&index)) {
                Some(shift) => is_permanent(&shift),
                None => side.is_none(),
            };
            is_ordinary.then_some((index, bucket.value?, band.expected))
        });
        Self {
            ordinary: ordinary.collect(),
            level_starts: shifts
                .iter()
                .filter(is_permanent)
                .map(|shift| shift.buckets.start)
                .collect(),
            season: bands.season,
            kind,
            per_day,
        }
    }

    /// Returns the bands of one season at the level before `start`, beginning with that bucket.
    pub(super) fn bands_before(&self, start: usize, bands: &Bands) -> Vec<PredictionBand> {
        let since = self
            .level_starts
            .iter()
            .rfind(|since| **since < start)
            .copied()
            .unwrap_or_default();
        let earlier = self
            .ordinary
            .iter()
            .rev()
            .filter(|(index, ..)| (since..start).contains(index));
        let earlier = earlier.take(LEVEL_DAYS * self.per_day);
        let profile = Profile::new(
            earlier
                .clone()
                .map(|(index, _, expected)| (*index, *expected)),
            self.season,
        );
        // The model predicts the median, but totals over many buckets tend towards the mean.
        let (observed, expected) = earlier.fold((0.0, 0.0), |sums, (_, value, expected)| {
            (sums.0 + value, sums.1 + expected)
        });
        let factor = if self.kind.is_sum() && observed > 0.0 && expected > 0.0 {
            observed / expected
        } else {
            1.0
        };
        (start..start + self.season)
            .map(|index| bands.around(profile.at(index) * factor))
            .collect()
    }

    /// Gives each bucket of a shift the band of the earlier level, and marks it if it lies on the shift's side.
    pub(super) fn mark(&self, shift: &LevelShift, series: &[Observation], bands: &mut Bands) {
        let earlier = self.bands_before(shift.buckets.start, bands);
        let buckets = bands
            .history
            .iter_mut()
            .zip(series)
            .take(shift.buckets.end)
            .skip(shift.buckets.start);
        for ((evaluated, bucket), band) in buckets.zip(earlier.iter().cycle()) {
            let is_shifted =
                bucket
                    .reliable_value(self.kind)
                    .is_some_and(|value| match shift.side {
                        BandSide::Drop => value < band.expected,
                        BandSide::Spike => value > band.expected,
                    });
            *evaluated = (*band, is_shifted.then_some(shift.side));
        }
    }
}
