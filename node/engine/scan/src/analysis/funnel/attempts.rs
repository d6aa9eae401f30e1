//! The search for attempts at a funnel in a sequence of events.

/// The maximum number of steps in a funnel.
pub const FUNNEL_STEPS_MAX: usize = 10;

/// The conditions under which events pass a funnel.
#[derive(Clone, Copy)]
pub(super) struct AttemptRules {
    pub(super) steps: usize,
    pub(super) within_ms: i64,
    pub(super) is_consecutive: bool,
}

/// An event in a funnel.
#[derive(Clone, Copy)]
pub(super) struct FunnelEvent {
    pub(super) time_ms: i64,
    /// One bit for each step that the event matches.
    pub(super) steps: u16,
    /// The index of the event's visit among those of the person, and the event's index in the records.
    pub(super) location: (u32, u32),
}

impl AttemptRules {
    /// Calls `each` for every event that matches the first step, with the indexes of the events that fill the steps.
    ///
    /// A later attempt never uses an earlier event for a step, so one cursor for each step makes the search linear.
    pub(super) fn for_each_attempt(self, events: &[FunnelEvent], mut each: impl FnMut(&[usize])) {
        let mut cursors = [0; FUNNEL_STEPS_MAX];
        for (start, first) in events
            .iter()
            .enumerate()
            .filter(|(_, event)| event.steps & 1 != 0)
        {
            let (mut next, mut reached) = (start, 0);
            for (step, cursor) in cursors.iter_mut().enumerate().take(self.steps) {
                *cursor = next.max(*cursor);
                while events
                    .get(*cursor)
                    .is_some_and(|event| event.steps >> step & 1 == 0)
                {
                    *cursor += 1;
                }
                let is_in_time = events
                    .get(*cursor)
                    .is_some_and(|event| event.time_ms - first.time_ms <= self.within_ms);
                if !is_in_time || self.is_consecutive && *cursor != next {
                    break;
                }
                (next, reached) = (*cursor + 1, step + 1);
            }
            each(cursors.get(..reached).unwrap_or_default());
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::vec, prelude::*};

    use super::*;

    proptest! {
        #[test]
        fn cursors_find_the_same_attempts_as_separate_searches(
            masks in vec(0_u16..16, 0..30), within_ms in 0_i64..12, is_consecutive: bool,
        ) {
            let events = (0..).zip(masks).map(|(time, steps)| FunnelEvent { time_ms: time / 2, steps, location: (0, 0) });
            let events: Vec<_> = events.collect();
            let mut expected = Vec::new();
            for (start, first) in events.iter().enumerate().filter(|(_, event)| event.steps & 1 == 1) {
                let mut attempt = Vec::new();
                for (index, event) in events.iter().enumerate().skip(start) {
                    if event.steps >> attempt.len() & 1 == 1 && event.time_ms - first.time_ms <= within_ms {
                        attempt.push(index);
                    } else if is_consecutive {
                        break;
                    }
                }
                expected.push(attempt);
            }
            let mut found = Vec::new();
            AttemptRules { steps: 4, within_ms, is_consecutive }.for_each_attempt(&events, |it| found.push(it.to_vec()));
            prop_assert_eq!(found, expected);
        }
    }
}
