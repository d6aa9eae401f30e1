//! Retention periods for the state of log imports.

use std::fmt;

use crate::{HourStart, UnixMillis};

/// A five-week period, numbered from the Unix epoch.
///
/// The data used to recognize visitors and lines of imported logs is kept for the period in which it was created and
/// for the next one. That is at least five weeks, enough to cover a monthly log, and at most ten, after which visitors
/// can no longer be linked to addresses.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub struct ImportPeriod(pub i64);

impl ImportPeriod {
    /// The length of a period in milliseconds.
    pub const LENGTH_MS: i64 = 35 * UnixMillis::DAY;
    /// A period in the distant future, for data that does not depend on an import key and is therefore kept.
    pub const PERMANENT: Self = Self(1_000_000);
    const PREFIX: &str = "period-";

    /// Returns the period that contains `moment`.
    #[must_use]
    pub const fn containing(moment: UnixMillis) -> Self {
        Self(moment.0.div_euclid(Self::LENGTH_MS))
    }

    /// Parses the output of `Display`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        text.strip_prefix(Self::PREFIX)?.parse().ok().map(Self)
    }

    /// Returns the previous period.
    #[must_use]
    pub const fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }

    /// Returns the start of the period.
    #[must_use]
    pub const fn start(self) -> HourStart {
        HourStart(self.0.saturating_mul(Self::LENGTH_MS))
    }

    /// Returns true if data created in this period is still retained at `now`.
    #[must_use]
    pub fn is_retained(self, now: UnixMillis) -> bool {
        self >= Self::containing(now).previous()
    }
}

impl fmt::Display for ImportPeriod {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", Self::PREFIX, self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_is_kept_for_five_to_ten_weeks() {
        let week = 7 * UnixMillis::DAY;
        let period = ImportPeriod(20);
        let at = |weeks: i64, ms: i64| UnixMillis(period.start().0 + weeks * week + ms);
        assert_eq!(ImportPeriod::containing(at(0, 0)), period);
        assert_eq!(ImportPeriod::containing(at(5, -1)), period);
        assert!(period.is_retained(at(10, -1)));
        assert!(!period.is_retained(at(10, 0)));
        assert_eq!(ImportPeriod::parse(&period.to_string()), Some(period));
        assert_eq!(ImportPeriod::parse("access.log"), None);
    }
}
