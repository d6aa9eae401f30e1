//! Tests of whether a segment changed differently from the rest.
//!
//! Sums are treated as quasi-Poisson counts: their variance is a dispersion times their mean. The dispersion is estimated
//! from whole visitors, because the events of one visitor are not independent. Tests compare deviances, which stay
//! accurate for counts near zero.

use std::ops::{Add, Sub};

use super::period::Observation;

/// A quantity that is tested.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Quantity {
    Visitors,
    Value,
    /// Purchases vary less than their revenue, so they reveal a change sooner.
    Purchases,
}

/// The sums over some visits. A product multiplies a visit's term by the total of its visitor.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Moments {
    pub(super) visitors: f64,
    pub(super) value: f64,
    pub(super) base: f64,
    purchases: f64,
    visitor_products: f64,
    value_products: f64,
    base_products: f64,
    mixed_products: f64,
    purchase_products: f64,
}

/// The factors that remove the causes found so far from some visits.
#[derive(Clone, Copy)]
pub(super) struct Weight {
    pub(super) volume: f64,
    pub(super) rate: f64,
}

impl Weight {
    pub(super) const ONE: Self = Self {
        volume: 1.0,
        rate: 1.0,
    };

    pub(super) fn times(self, other: Self) -> Self {
        Self {
            volume: self.volume * other.volume,
            rate: self.rate * other.rate,
        }
    }
}

impl Moments {
    /// Returns the moments of each visit of one visitor.
    pub(super) fn of_visitor(visits: &[Observation]) -> impl Iterator<Item = Self> {
        let terms = |visit: &Observation| {
            (
                visit.value,
                f64::from(visit.base),
                f64::from(visit.purchases),
            )
        };
        let all = visits.iter().map(terms).fold((0.0, 0.0, 0.0), |sum, it| {
            (sum.0 + it.0.abs(), sum.1 + it.1, sum.2 + it.2)
        });
        visits.iter().map(move |visit| {
            let ((value, base, purchases), visitors) = (terms(visit), f64::from(visit.visitors));
            Self {
                visitors,
                value,
                base,
                purchases,
                visitor_products: visitors,
                value_products: value.abs() * all.0,
                base_products: base * all.1,
                mixed_products: value * all.1,
                purchase_products: purchases * all.2,
            }
        })
    }

    pub(super) fn weighted(self, Weight { volume, rate }: Weight) -> Self {
        let both = volume * rate;
        Self {
            visitors: self.visitors * volume,
            value: self.value * both,
            base: self.base * volume,
            purchases: self.purchases * both,
            visitor_products: self.visitor_products * volume * volume,
            value_products: self.value_products * both * both,
            base_products: self.base_products * volume * volume,
            mixed_products: self.mixed_products * both * volume,
            purchase_products: self.purchase_products * both * both,
        }
    }

    #[inline]
    fn combine(self, other: Self, both: impl Fn(f64, f64) -> f64) -> Self {
        Self {
            visitors: both(self.visitors, other.visitors),
            value: both(self.value, other.value),
            base: both(self.base, other.base),
            purchases: both(self.purchases, other.purchases),
            visitor_products: both(self.visitor_products, other.visitor_products),
            value_products: both(self.value_products, other.value_products),
            base_products: both(self.base_products, other.base_products),
            mixed_products: both(self.mixed_products, other.mixed_products),
            purchase_products: both(self.purchase_products, other.purchase_products),
        }
    }

    /// Returns the variance of the metric, given whether it is divided by the base.
    pub(super) fn metric_variance(&self, is_ratio: bool) -> f64 {
        if is_ratio {
            self.residual_variance() / (self.base * self.base)
        } else {
            self.value_products
        }
    }

    /// Returns the variance of the value for a fixed base.
    fn residual_variance(&self) -> f64 {
        let rate = self.value / self.base;
        let residuals = self.value_products - 2.0 * rate * self.mixed_products
            + rate * rate * self.base_products;
        // A few terms can be similar by chance, so they are treated like plain counts.
        let terms = self.value * self.value / self.value_products;
        residuals.max(self.value_products * (5.0 / terms).clamp(0.01, 1.0))
    }

    /// Returns a quantity with its exposure and dispersion. The dispersion is 0 if the quantity is.
    fn measure(&self, quantity: Quantity) -> (f64, f64, f64) {
        let (sum, exposure, variance) = match quantity {
            Quantity::Visitors => (self.visitors, 1.0, self.visitor_products),
            Quantity::Value => (self.value, self.base, self.residual_variance()),
            Quantity::Purchases => (self.purchases, self.base, self.purchase_products),
        };
        if sum > 0.0 {
            (sum, exposure, variance / sum)
        } else {
            (0.0, exposure, 0.0)
        }
    }

    /// Like [`Self::sample`], for the visits outside a segment. The segment's change inflates the dispersion of the `whole`, so
    /// that is used only if these visits have none.
    pub(super) fn rest_sample(&self, quantity: Quantity, whole: &Self) -> Sample {
        self.sample(
            quantity,
            if self.measure(quantity).0 > 0.0 {
                self
            } else {
                whole
            },
        )
    }

    /// Returns a quantity as a Poisson count. A small sample can underestimate its dispersion, so that of the `whole`
    /// period is a lower bound.
    pub(super) fn sample(&self, quantity: Quantity, whole: &Self) -> Sample {
        let (sum, exposure, dispersion) = self.measure(quantity);
        let dispersion = dispersion.max(whole.measure(quantity).2);
        Sample {
            count: sum / dispersion,
            exposure: exposure / dispersion,
        }
    }
}

impl Add for Moments {
    type Output = Self;

    #[inline]
    fn add(self, other: Self) -> Self {
        self.combine(other, |one, other| one + other)
    }
}

impl Sub for Moments {
    type Output = Self;

    /// Subtracts a part from the whole. A remainder that is only a rounding error becomes zero.
    fn sub(self, other: Self) -> Self {
        self.combine(other, |whole, part| {
            if (whole - part).abs() < whole.abs() * 1e-9 {
                0.0
            } else {
                whole - part
            }
        })
    }
}

/// A count whose expectation is a rate times its exposure.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    count: f64,
    exposure: f64,
}

/// Returns the later rate divided by the earlier one. It is infinite or NaN if the earlier one is zero or undefined.
pub(super) fn growth([before, after]: [Sample; 2]) -> f64 {
    (after.count / after.exposure) / (before.count / before.exposure)
}

/// Returns the logarithm of a segment's growth relative to that of the rest, and the variance that sampling gives it.
/// Half a count is added to each sample, so that both are finite for a segment that appears or vanishes.
pub(super) fn log_excess(
    [[own_before, own_after], [rest_before, rest_after]]: [[Sample; 2]; 2],
) -> (f64, f64) {
    let log_rate = |it: Sample| ((it.count + 0.5) / it.exposure).ln();
    let variance = [own_before, own_after, rest_before, rest_after]
        .iter()
        .map(|it| (it.count + 0.5).recip())
        .sum();
    (
        log_rate(own_after) - log_rate(own_before) - log_rate(rest_after) + log_rate(rest_before),
        variance,
    )
}

/// Returns the deviance of the hypothesis that the rate grew by a factor.
pub(super) fn deviance([before, after]: [Sample; 2], factor: f64) -> f64 {
    let rate = (before.count + after.count) / (before.exposure + factor * after.exposure);
    let term = |count: f64, expected: f64| {
        if count > 0.0 {
            count * (count / expected).ln()
        } else {
            0.0
        }
    };
    2.0 * (term(before.count, rate * before.exposure)
        + term(after.count, rate * factor * after.exposure))
}

/// Returns the deviance of the hypothesis that two rates grew by the same factor.
pub(super) fn common_growth_deviance(pairs: [[Sample; 2]; 2]) -> f64 {
    // The iterated Mantel–Haenszel estimate converges to the maximum likelihood.
    let mut factor = 1.0;
    for _ in 0..10 {
        let (mut later, mut earlier) = (0.0, 0.0);
        for [before, after] in pairs {
            let exposure = before.exposure + factor * after.exposure;
            later += after.count * before.exposure / exposure;
            earlier += before.count * after.exposure / exposure;
        }
        factor = later / earlier;
    }
    pairs.into_iter().map(|pair| deviance(pair, factor)).sum()
}

/// Returns an upper bound on the probability of a deviance this large by chance. It is tight for large deviances.
pub(super) fn chance_of(deviance: f64) -> f64 {
    (-deviance / 2.0).exp() * (2.0 / (std::f64::consts::PI * deviance)).sqrt()
}
