//! The users of each visitor id, from the links in the ledger.

mod all_links;
mod table;

use std::{num::NonZeroU64, ops::ControlFlow, sync::Arc};

use ringtail_analytics::{
    FoundVisit, MergedUsers, Sale, SiteView, VisitorHistory,
    block::{BlockSegment, IdSet, Sighting, key_of},
};
use ringtail_proto::{LogIndex, MemoryBudget, RowReader, is_placeholder_id};

pub(crate) use self::all_links::AllLinks;
use self::table::{LinkTable, SharedDevice};
use crate::query::ScanError;

/// The links between a site's visitors and users.
#[derive(Debug)]
pub struct UserLinks {
    all: Arc<AllLinks>,
    /// The visitors who have changed since `all` was read.
    changed: LinkTable,
    visit_timeout_ms: i64,
}

impl UserLinks {
    /// Loads all links of a site, for looking up the users of visitors. Returns `None` if they exceed the budget.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read, or if `is_cancelled` returns `true`.
    pub fn load(
        view: &SiteView,
        rows: &dyn RowReader,
        budget: &Arc<MemoryBudget>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Option<Self>, ScanError> {
        let mut all = match AllLinks::load(view, rows, budget, is_cancelled) {
            Err(ScanError::TooManyEvents) => return Ok(None),
            all => all?,
        };
        all.keep_only_lookups();
        Ok(Some(Self {
            all: Arc::new(all),
            changed: LinkTable::default(),
            visit_timeout_ms: view.settings().visit_timeout_ms,
        }))
    }

    /// Estimates the memory that [`Self::load`] needs, without holding the links.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn bytes_to_load(view: &SiteView, rows: &dyn RowReader) -> Result<usize, ScanError> {
        let mut bytes = 0;
        view.for_each_link(rows, &mut |_, _| {
            bytes += all_links::LINK_BYTES;
            ControlFlow::Continue(())
        })?;
        Ok(bytes)
    }

    /// Adds the changes of a site to links that were read earlier. Returns `None` if those are no longer of use.
    pub(crate) fn update(
        all: Arc<AllLinks>,
        view: &SiteView,
        rows: &dyn RowReader,
    ) -> Result<Option<Self>, ScanError> {
        Ok(all.changes(view, rows)?.map(|changed| Self {
            all,
            changed,
            visit_timeout_ms: view.settings().visit_timeout_ms,
        }))
    }

    /// Returns the users with several ids.
    pub(crate) fn merged(&self) -> &MergedUsers {
        &self.all.merged
    }

    /// Returns the version of the ledger from which all links were read.
    pub(crate) fn base_version(&self) -> LogIndex {
        self.all.version
    }

    /// Returns the visitors whose person, or whose person's other visitors, may have changed since [`Self::base_version`].
    pub(crate) fn changed_visitors(&self) -> IdSet<u64> {
        let (old, mut visitors, mut users) = (&self.all.table, IdSet::default(), IdSet::default());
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
            &self.all.table
        }
    }

    fn shared_device(&self, visitor: u64) -> Option<&SharedDevice> {
        self.table_of(visitor).shared.get(&visitor)
    }

    /// Returns the visitors who were seen with a user.
    pub(crate) fn visitors_of(&self, user: u64) -> impl Iterator<Item = u64> {
        let known = self.all.table.visitors_of(user);
        known
            .filter(|visitor| !self.changed.only_users.contains_key(visitor))
            .chain(self.changed.visitors_of(user))
    }

    /// Returns the key of a visit's user, or else its visitor.
    #[inline]
    pub(crate) fn person(&self, segment: &BlockSegment) -> u64 {
        self.user(segment).unwrap_or(segment.owner())
    }

    /// Returns the key of the user that an event states, or `None` for a placeholder.
    #[must_use]
    pub fn stated_user(&self, user_id: &str) -> Option<u64> {
        let id = user_id.as_bytes();
        (!is_placeholder_id(id)).then(|| self.merged().current(key_of(id)))
    }

    /// Returns the key of the person who placed an order.
    #[must_use]
    pub fn buyer(&self, sale: &Sale) -> Option<u64> {
        let origin = sale.origin.filter(|_| !sale.is_refund)?;
        Some(self.person_of_event(&sale.user_id, origin.visitor.0, origin.time.0, None))
    }

    /// Returns the key of the user that an event states, or else of the user of its device, or else the visitor.
    #[must_use]
    pub fn person_of_event(
        &self,
        user_id: &str,
        visitor: u64,
        time_ms: i64,
        visit: Option<&FoundVisit>,
    ) -> u64 {
        let (visitor, period) = visitor_and_period(visitor, time_ms, visit);
        self.stated_user(user_id)
            .or_else(|| self.user_of_event(visitor, period, time_ms))
            .unwrap_or(visitor)
    }

    /// Returns the key of a visit's user, or else its visitor. Of several users, it returns the last one.
    #[must_use]
    pub fn person_of_visit(&self, visitor: u64, start_ms: i64, visit: Option<&FoundVisit>) -> u64 {
        let (visitor, period) = visitor_and_period(visitor, start_ms, visit);
        self.user_at(visitor, period).unwrap_or(visitor)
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
        !self.all.table.shared.is_empty() || !self.changed.shared.is_empty()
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

/// Returns the visitor and the period of a visit, or those of the event if it has no visit.
fn visitor_and_period(visitor: u64, time_ms: i64, visit: Option<&FoundVisit>) -> (u64, (i64, i64)) {
    visit
        .and_then(|visit| Some((visit.visitor?.0, visit.period)))
        .unwrap_or((visitor, (time_ms, time_ms)))
}
