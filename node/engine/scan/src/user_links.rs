//! The users of each visitor id, from the links in the ledger.

mod identity;
mod loaded;
mod site_links;
mod table;

use std::{num::NonZeroU64, sync::Arc};

use ringtail_analytics::{
    MergedUsers, SiteView, VisitorHistory,
    block::{BlockSegment, IdSet, Sighting},
};
use ringtail_proto::LogIndex;

pub(crate) use self::identity::user_key;
pub use self::{
    identity::Identity,
    loaded::LinkSource,
    site_links::{LookupCount, SiteLinks},
};
use self::{
    loaded::LoadedLinks,
    table::{LinkTable, SharedDevice},
};
use crate::cache::Derived as _;

/// The links between visitors and users: all of a site, or those that concern some ids.
#[derive(Debug)]
pub struct UserLinks {
    loaded: Arc<LoadedLinks>,
    /// The visitors who have changed since `loaded` was read.
    changed: LinkTable,
    visit_timeout_ms: i64,
}

impl UserLinks {
    fn new(loaded: Arc<LoadedLinks>, changed: LinkTable, view: &SiteView) -> Self {
        Self {
            loaded,
            changed,
            visit_timeout_ms: view.settings().visit_timeout_ms,
        }
    }

    pub(crate) fn reserved_bytes(&self) -> usize {
        self.loaded.reserved_bytes()
    }

    /// Returns the users with several ids.
    pub(crate) fn merged(&self) -> &MergedUsers {
        &self.loaded.merged
    }

    /// Returns the version of the ledger from which all links were read.
    pub(crate) fn base_version(&self) -> LogIndex {
        self.loaded.version
    }

    /// Returns the visitors whose person, or whose person's other visitors, may have changed since [`Self::base_version`].
    pub(crate) fn changed_visitors(&self) -> IdSet<u64> {
        let (old, mut visitors, mut users) =
            (&self.loaded.table, IdSet::default(), IdSet::default());
        for (&visitor, user) in &self.changed.only_users {
            if user.is_none() || old.only_users.get(&visitor) != Some(user) {
                visitors.insert(visitor);
                users.extend(old.users_of(visitor).chain(self.changed.users_of(visitor)));
            }
        }
        visitors.extend(users.into_iter().flat_map(|user| old.visitors_of(user)));
        visitors
    }

    #[inline]
    fn table_of(&self, visitor: u64) -> &LinkTable {
        if self.changed.only_users.contains_key(&visitor) {
            &self.changed
        } else {
            &self.loaded.table
        }
    }

    fn shared_device(&self, visitor: u64) -> Option<&SharedDevice> {
        self.table_of(visitor).shared.get(&visitor)
    }

    /// Returns the visitors who were seen with a user.
    pub(crate) fn visitors_of(&self, user: u64) -> impl Iterator<Item = u64> {
        let known = self.loaded.table.visitors_of(user);
        known
            .filter(|visitor| !self.changed.only_users.contains_key(visitor))
            .chain(self.changed.visitors_of(user))
    }

    /// Returns the key of a visit's user, or else its visitor.
    #[inline]
    pub(crate) fn person(&self, segment: &BlockSegment) -> u64 {
        self.user(segment).unwrap_or(segment.owner())
    }

    /// Returns the key of the user who had a device at one time of a visit. A user keeps the device until the next one
    /// appears, and the first user also has the events before their login.
    pub(crate) fn user_of_event(
        &self,
        visitor: u64,
        visit: (i64, i64),
        time_ms: i64,
    ) -> Option<u64> {
        // An `identify` call starts no visit, so it can precede the visit's first event.
        let period = (visit.0 - self.visit_timeout_ms, visit.1);
        let best = self.sightings_in(visitor, period).min_by_key(|it| {
            let distance_ms = it.distance_ms((time_ms, time_ms));
            // Sightings overlap if users take turns. Only their ends are known to be events of the user.
            let is_at_end = it.first_ms == time_ms || it.last_ms == time_ms;
            (
                it.first_ms > time_ms,
                distance_ms,
                !is_at_end,
                -it.first_ms,
                it.user,
            )
        });
        best.map(|it| it.user)
            .or_else(|| self.user_at(visitor, visit))
    }

    /// Returns the key of a visit's user. If a device has several users, it is the one whose time on the device is
    /// nearest to the visit, and the newer one in a tie.
    #[inline]
    pub(crate) fn user(&self, segment: &BlockSegment) -> Option<u64> {
        self.user_at(segment.owner(), segment.run)
    }

    /// Returns the key of the user who had a device in a period.
    #[must_use]
    #[inline]
    pub fn user_at(&self, visitor: u64, period: (i64, i64)) -> Option<u64> {
        let only = self.table_of(visitor).only_users.get(&visitor)?;
        only.map(NonZeroU64::get)
            .or_else(|| self.nearest_user(visitor, period))
    }

    /// Returns the person to whom a visitor's summarized history belongs.
    pub(crate) fn person_of(&self, visitor: u64, history: &VisitorHistory) -> u64 {
        let known = history.user.map(|user| self.merged().current(user));
        known
            .or_else(|| self.user_at(visitor, history.period?))
            .unwrap_or(visitor)
    }

    #[cold]
    fn nearest_user(&self, visitor: u64, period: (i64, i64)) -> Option<u64> {
        let periods = self.shared_device(visitor)?.periods.iter();
        Some(
            periods
                .min_by_key(|it| (it.distance_ms(period), -it.first_ms, it.user))?
                .user,
        )
    }

    pub(crate) fn is_shared(&self, visitor: u64) -> bool {
        self.has_shared_devices() && self.shared_device(visitor).is_some()
    }

    pub(crate) fn has_shared_devices(&self) -> bool {
        !self.loaded.table.shared.is_empty() || !self.changed.shared.is_empty()
    }

    /// Returns the keys of the users of a visit on a shared device. A key can occur several times.
    pub(crate) fn users_during(&self, visitor: u64, run: (i64, i64)) -> impl Iterator<Item = u64> {
        let first = self
            .is_shared(visitor)
            .then(|| self.user_of_event(visitor, run, run.0));
        let sightings = first.map(|_| self.sightings_in(visitor, run));
        sightings
            .into_iter()
            .flatten()
            .map(|it| it.user)
            .chain(first.flatten())
    }

    /// Returns the exact sightings on a shared device that overlap a period.
    fn sightings_in(&self, visitor: u64, period: (i64, i64)) -> impl Iterator<Item = &Sighting> {
        let exact = self.shared_device(visitor).into_iter().flat_map(|device| {
            device
                .periods
                .iter()
                .filter(|it| it.first_ms >= device.exact_since_ms)
        });
        exact.filter(move |it| it.distance_ms(period) == 0)
    }

    /// Returns the keys of all users who were seen with a visitor id. A key can occur several times.
    pub(crate) fn users_of(&self, visitor: u64) -> impl Iterator<Item = u64> {
        self.table_of(visitor).users_of(visitor)
    }
}
