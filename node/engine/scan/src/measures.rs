//! The measures of a scan's row that are not sums.

use ringtail_analytics::block::IdSet;

/// The distinct users of a row. A visitor who is not linked to a user counts as one.
#[derive(Clone, Debug, Default)]
pub struct UserCount {
    /// The number of the row's visitors who are linked to a user.
    pub(crate) linked_visitors: u64,
    pub(crate) people: IdSet<u64>,
}

impl UserCount {
    /// Returns the number of users, given the number of the row's visitors.
    #[must_use]
    pub fn among(&self, visitors: u64) -> u64 {
        visitors.saturating_sub(self.linked_visitors) + self.people.len() as u64
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.linked_visitors += other.linked_visitors;
        self.people.extend(&other.people);
    }
}

/// The samples of LCP and INP in milliseconds, and of CLS in thousandths.
#[derive(Clone, Debug, Default)]
pub struct VitalSamples(pub(crate) [Vec<u32>; 3]);

impl VitalSamples {
    /// Returns the samples of LCP, INP and CLS.
    #[must_use]
    pub const fn samples(&self) -> &[Vec<u32>; 3] {
        &self.0
    }

    /// Returns the 75th percentiles of LCP, INP and CLS: the smallest sample that three quarters do not exceed.
    #[must_use]
    pub fn into_p75(self) -> [Option<u32>; 3] {
        self.0.map(|mut samples| {
            let position = (samples.len() * 3).div_ceil(4).checked_sub(1)?;
            Some(*samples.select_nth_unstable(position).1)
        })
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (samples, added) in self.0.iter_mut().zip(&other.0) {
            samples.extend(added);
        }
    }
}
