//! The times at which each user had a device, which decide whose visit it was if several users share the device.

use serde::{Deserialize, Serialize};

use crate::{DAY_MS, zone::MINUTE_MS};

/// A user's events with a longer gap are separate sightings.
const GAP_MS_MAX: i64 = 30 * MINUTE_MS;
/// The maximum number of sightings of a visitor. The earliest one is dropped.
const SIGHTINGS_MAX: usize = 1_000;
/// The number of users that a household has at most. A device that names more within a month may be guessing ids.
const HOUSEHOLD_USERS_MAX: usize = 5;
const HOUSEHOLD_PERIOD_MS: i64 = 30 * DAY_MS;

/// The users of one visitor id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Visitor {
    /// Sorted by time.
    pub(super) sightings: Vec<Sighting>,
}

/// A period in which a device sent events of one user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Sighting {
    /// The time of the first event.
    pub first_ms: i64,
    /// The time of the last event.
    pub last_ms: i64,
    /// The key of the user.
    pub user: u64,
}

impl Sighting {
    /// Returns the gap between this period and another, or 0 if they overlap.
    #[must_use]
    pub fn distance_ms(&self, (first_ms, last_ms): (i64, i64)) -> i64 {
        (self.first_ms - last_ms)
            .max(first_ms - self.last_ms)
            .max(0)
    }
}

impl Visitor {
    pub(crate) fn record(&mut self, user: u64, time_ms: i64) {
        let mut new = Sighting {
            first_ms: time_ms,
            last_ms: time_ms,
            user,
        };
        for near in self.sightings.extract_if(.., |it| {
            it.user == user && it.distance_ms((time_ms, time_ms)) <= GAP_MS_MAX
        }) {
            (new.first_ms, new.last_ms) = (
                new.first_ms.min(near.first_ms),
                new.last_ms.max(near.last_ms),
            );
        }
        self.sightings
            .insert(self.sightings.partition_point(|known| *known < new), new);
        if self.sightings.len() > SIGHTINGS_MAX {
            self.sightings.remove(0);
        }
    }

    /// Returns true if the device has more users around a time than a household.
    pub(crate) fn is_crowded(&self, time_ms: i64) -> bool {
        let mut users = smallvec::SmallVec::<[u64; 8]>::new();
        self.sightings.iter().any(|it| {
            if it.distance_ms((time_ms, time_ms)) <= HOUSEHOLD_PERIOD_MS
                && !users.contains(&it.user)
            {
                users.push(it.user);
            }
            users.len() > HOUSEHOLD_USERS_MAX
        })
    }
}
