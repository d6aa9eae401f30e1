//! The measures of a scan's row that are not sums.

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
