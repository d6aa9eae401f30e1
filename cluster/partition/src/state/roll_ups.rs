//! The queue of sites with pending rollups.

use std::collections::VecDeque;

use hashbrown::HashSet;
use ringtail_proto::SiteGeneration;

/// The maximum length of the queue. Further sites are queued with their next hourly rollups.
const WAITING_SITES_MAX: usize = 65_536;

/// A FIFO queue of sites with pending rollups, without duplicates.
#[derive(Debug, Default)]
pub(crate) struct RollUpQueue {
    waiting: VecDeque<SiteGeneration>,
    queued: HashSet<SiteGeneration>,
}

impl RollUpQueue {
    /// Appends a site unless it is already queued.
    pub(crate) fn push(&mut self, site: SiteGeneration) {
        if self.waiting.len() >= WAITING_SITES_MAX {
            metrics::counter!("ringtail_checkpoint_roll_ups_forgotten_total").increment(1);
        } else if self.queued.insert(site) {
            self.waiting.push_back(site);
        }
    }

    /// Removes and returns the site that has waited longest.
    pub(crate) fn pop(&mut self) -> Option<SiteGeneration> {
        let site = self.waiting.pop_front()?;
        self.queued.remove(&site);
        Some(site)
    }

    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::SiteId;

    use super::*;

    const fn site(number: u64) -> SiteGeneration {
        SiteGeneration::first(SiteId(number))
    }

    #[test]
    fn queue_is_fifo_deduplicated_and_bounded() {
        let mut roll_ups = RollUpQueue::default();
        for number in [3, 1, 3, 2] {
            roll_ups.push(site(number));
        }
        assert_eq!(roll_ups.pop(), Some(site(3)));
        roll_ups.push(site(3));
        let remainder: Vec<_> = std::iter::from_fn(|| roll_ups.pop()).collect();
        assert_eq!(remainder, [1, 2, 3].map(site));
        for number in 0..2 * WAITING_SITES_MAX as u64 {
            roll_ups.push(site(number));
        }
        assert_eq!(roll_ups.len(), WAITING_SITES_MAX);
    }
}
