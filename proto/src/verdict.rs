//! The outcome of applying one event.

use crate::DropReason;

/// The outcome of applying one event. A partition's reply holds one verdict code for each event of the batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// Counted, visible in the next query.
    Accepted,
    /// Counted; the next checkpoint merges it into hours that are already rolled up.
    Late,
    /// Its id was counted before.
    Duplicate,
    /// Stored but not counted, because it is a [summary](crate::EventFlags::SUMMARY).
    Summary,
    /// Not counted.
    Dropped(DropReason),
}

impl Verdict {
    const ACCEPTED: u8 = 0;
    const LATE: u8 = 1;
    const DUPLICATE: u8 = 2;
    const SUMMARY: u8 = 3;
    const DROPPED: u8 = 16;

    /// Returns the byte that encodes this verdict in replies.
    #[must_use]
    pub const fn code(self) -> u8 {
        match self {
            Self::Accepted => Self::ACCEPTED,
            Self::Late => Self::LATE,
            Self::Duplicate => Self::DUPLICATE,
            Self::Summary => Self::SUMMARY,
            Self::Dropped(reason) => Self::DROPPED + reason.code(),
        }
    }

    /// Returns the verdict with this code.
    #[must_use]
    pub const fn from_code(code: u8) -> Option<Self> {
        match code {
            Self::ACCEPTED => Some(Self::Accepted),
            Self::LATE => Some(Self::Late),
            Self::DUPLICATE => Some(Self::Duplicate),
            Self::SUMMARY => Some(Self::Summary),
            Self::DROPPED.. => match DropReason::from_code(code - Self::DROPPED) {
                Some(reason) => Some(Self::Dropped(reason)),
                None => None,
            },
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_verdict_round_trips_through_its_code() {
        let all = [
            Verdict::Accepted,
            Verdict::Late,
            Verdict::Duplicate,
            Verdict::Summary,
        ]
        .into_iter()
        .chain(
            DropReason::ALL
                .iter()
                .map(|reason| Verdict::Dropped(*reason)),
        );
        for verdict in all {
            assert_eq!(Verdict::from_code(verdict.code()), Some(verdict));
        }
        assert_eq!(Verdict::from_code(4), None);
        assert_eq!(Verdict::from_code(255), None);
    }
}
