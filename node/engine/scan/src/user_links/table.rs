//! The users of some visitors, in the form that a lookup per visit needs.

use std::{num::NonZeroU64, sync::OnceLock};

use ringtail_analytics::{
    Link, MergedUsers, SiteView,
    block::{IdMap, IdSet, Sighting},
};
use ringtail_proto::RowReader;

use crate::ScanError;

/// The users of some visitors. Users with several ids are named by their current one.
#[derive(Debug, Default)]
pub(super) struct LinkTable {
    /// The user of each visitor, or `None` if there are several.
    pub(super) only_users: IdMap<u64, Option<NonZeroU64>>,
    pub(super) shared: IdMap<u64, SharedDevice>,
    /// Pairs of a user and a visitor, sorted on first use.
    visitors: OnceLock<Vec<(u64, u64)>>,
}

/// A visitor with several users.
#[derive(Debug)]
pub(super) struct SharedDevice {
    /// The periods of each user.
    pub(super) periods: Vec<Sighting>,
    /// The time from which the periods are exact. Earlier ones reach from a user's first event to the last.
    pub(super) exact_since_ms: i64,
}

impl LinkTable {
    /// Creates the table of some links, among which those of each visitor are adjacent.
    pub(super) fn new(
        links: &[Link],
        merged: &MergedUsers,
        view: &SiteView,
        rows: &dyn RowReader,
    ) -> Result<Self, ScanError> {
        let mut table = Self::default();
        table.only_users.reserve(links.len());
        for own in links.chunk_by(|(one, _), (other, _)| one.visitor == other.visitor) {
            let mut users = own
                .iter()
                .map(|(link, user)| (link.visitor, merged.current(*user)));
            let Some(first @ (visitor, user)) = users.next() else {
                continue;
            };
            let only = NonZeroU64::new(user).filter(|_| users.all(|other| other == first));
            table.only_users.insert(visitor, only);
            if only.is_none() {
                table.shared.insert(
                    visitor,
                    SharedDevice::new(own, view.sightings(visitor, rows)?, merged),
                );
            }
        }
        Ok(table)
    }

    /// Returns the memory of the periods of shared devices.
    pub(super) fn period_bytes(&self) -> usize {
        self.shared
            .values()
            .map(|it| size_of_val(it.periods.as_slice()))
            .sum()
    }

    /// Returns the keys of all users who were seen with a visitor id. A key can occur several times.
    pub(super) fn users_of(&self, visitor: u64) -> impl Iterator<Item = u64> {
        let several = self
            .shared
            .get(&visitor)
            .into_iter()
            .flat_map(|it| &it.periods);
        let only = self.only_users.get(&visitor).copied().flatten();
        several.map(|it| it.user).chain(only.map(NonZeroU64::get))
    }

    /// Returns the visitors who were seen with a user.
    pub(super) fn visitors_of(&self, user: u64) -> impl Iterator<Item = u64> {
        let pairs = self.visitors.get_or_init(|| {
            let visitors = self.only_users.keys();
            let mut pairs = Vec::from_iter(
                visitors.flat_map(|visitor| self.users_of(*visitor).map(|user| (user, *visitor))),
            );
            pairs.sort_unstable();
            pairs.dedup();
            pairs
        });
        let later = pairs
            .iter()
            .skip(pairs.partition_point(|(known, _)| *known < user));
        later.map_while(move |(known, visitor)| (*known == user).then_some(*visitor))
    }
}

impl SharedDevice {
    fn new(links: &[Link], mut sightings: Vec<Sighting>, merged: &MergedUsers) -> Self {
        // A user with too many devices loses links but not sightings, and a lookup finds users only through links.
        let users = IdSet::from_iter(links.iter().map(|(_, user)| *user));
        sightings.retain(|it| users.contains(&it.user));
        // Before the first sighting, only the links show who had the device.
        let since_ms = sightings.first().map_or(i64::MAX, |first| first.first_ms);
        // A link from a single event, such as an order, is as exact as a sighting.
        let is_exact =
            sightings.is_empty() && links.iter().all(|(link, _)| link.first_ms == link.last_ms);
        let earlier = links.iter().filter(|(link, _)| link.first_ms < since_ms);
        sightings.extend(earlier.map(|(link, user)| Sighting {
            first_ms: link.first_ms,
            last_ms: link.last_ms.min(since_ms - 1),
            user: *user,
        }));
        for sighting in &mut sightings {
            sighting.user = merged.current(sighting.user);
        }
        Self {
            periods: sightings,
            exact_since_ms: if is_exact { i64::MIN } else { since_ms },
        }
    }
}
