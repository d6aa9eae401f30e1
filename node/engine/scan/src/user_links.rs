//! The users of each visitor id, from the links in the ledger.

use std::{
    num::NonZeroU64,
    ops::ControlFlow,
    sync::{Arc, OnceLock},
};

use ringtail_analytics::{
    FoundVisit, MergedUsers, Sale, SiteView, VisitorHistory,
    block::{BlockSegment, IdMap, Sighting, VisitorLink, key_of},
};
use ringtail_proto::{MemoryBudget, Reservation, RowReader, is_placeholder_id};

use crate::{cache::Derived, query::ScanError};

/// The approximate memory that a link takes.
const LINK_BYTES: usize = 80;

/// The links between a site's visitors and users.
#[derive(Debug, Default)]
pub struct UserLinks {
    /// The periods of each user, for the visitors who have several.
    shared: IdMap<u64, Vec<Sighting>>,
    /// For those visitors, the time from which the periods are exact. Earlier ones reach from a user's first event to the last.
    sighted_since: IdMap<u64, i64>,
    /// The user of each visitor, or `None` if there are several. It is small enough for a lookup per visit.
    only_users: IdMap<u64, Option<NonZeroU64>>,
    /// The users with several ids. The other fields name them by their current one.
    pub(crate) merged: MergedUsers,
    visit_timeout_ms: i64,
    /// Pairs of a user and a visitor, sorted on first use.
    visitors: OnceLock<Vec<(u64, u64)>>,
    memory: Option<Reservation>,
}

impl Derived for UserLinks {
    fn reserved_bytes(&self) -> usize {
        self.memory.as_ref().map_or(0, Reservation::bytes)
    }
}

impl UserLinks {
    /// Loads all links of a site. Returns `None` if they exceed the budget.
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
        let (memory, mut fits) = (budget.reservation(), true);
        let (mut links, mut aliases) = (Vec::new(), Vec::new());
        view.for_each_user(rows, &mut |user, own_links| {
            for link in own_links {
                match link.as_alias(user) {
                    Some(alias) => aliases.push(alias),
                    None => links.push((*link, user)),
                }
            }
            fits = memory.grow(own_links.len() * LINK_BYTES).is_ok();
            if !fits || is_cancelled() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        if is_cancelled() {
            return Err(ScanError::Cancelled);
        }
        if !fits {
            return Ok(None);
        }
        let merged = MergedUsers::resolve(aliases, view, rows)?;
        for (_, user) in &mut links {
            *user = merged.current(*user);
        }
        let mut all = Self {
            merged,
            visit_timeout_ms: view.settings().visit_timeout_ms,
            ..Self::from_links(&links)
        };
        for (visitor, periods) in &mut all.shared {
            let mut sightings = view.sightings(*visitor, rows)?;
            if memory.grow(size_of_val(sightings.as_slice())).is_err() {
                return Ok(None);
            }
            for sighting in &mut sightings {
                sighting.user = all.merged.current(sighting.user);
            }
            // Before the first sighting, only the links show who had the device.
            if let Some(since_ms) = sightings.first().map(|first| first.first_ms) {
                let earlier = periods.iter().filter(|it| it.first_ms < since_ms);
                sightings.extend(earlier.map(|it| Sighting {
                    last_ms: it.last_ms.min(since_ms - 1),
                    ..*it
                }));
                *periods = sightings;
                all.sighted_since.insert(*visitor, since_ms);
            } else if periods.iter().all(|it| it.first_ms == it.last_ms) {
                // A link from a single event, such as an order, is as exact as a sighting.
                all.sighted_since.insert(*visitor, i64::MIN);
            }
        }
        all.memory = Some(memory);
        Ok(Some(all))
    }

    /// Returns the visitors who were seen with a user.
    pub(crate) fn visitors_of(&self, user: u64) -> impl Iterator<Item = u64> {
        let pairs = self.visitors.get_or_init(|| {
            let pairs = self
                .only_users
                .keys()
                .flat_map(|visitor| self.users_of(*visitor).map(|user| (user, *visitor)));
            let mut pairs = Vec::from_iter(pairs);
            pairs.sort_unstable();
            pairs.dedup();
            pairs
        });
        let later = pairs
            .iter()
            .skip(pairs.partition_point(|(known, _)| *known < user));
        later.map_while(move |(known, visitor)| (*known == user).then_some(*visitor))
    }

    /// Returns the key of a visit's user, or else its visitor.
    #[inline]
    pub(crate) fn person(&self, segment: &BlockSegment) -> u64 {
        self.user(segment).unwrap_or(segment.owner())
    }

    fn from_links(links: &[(VisitorLink, u64)]) -> Self {
        let mut all = Self::default();
        all.only_users.reserve(links.len());
        for (link, user) in links {
            all.only_users
                .entry(link.visitor)
                .and_modify(|only| *only = only.filter(|known| known.get() == *user))
                .or_insert(NonZeroU64::new(*user));
        }
        for (link, user) in links
            .iter()
            .filter(|(link, _)| all.only_users.get(&link.visitor) == Some(&None))
        {
            all.shared.entry(link.visitor).or_default().push(Sighting {
                first_ms: link.first_ms,
                last_ms: link.last_ms,
                user: *user,
            });
        }
        all
    }

    /// Returns the key of the user that an event states, or `None` for a placeholder.
    #[must_use]
    pub fn stated_user(&self, user_id: &str) -> Option<u64> {
        let id = user_id.as_bytes();
        (!is_placeholder_id(id)).then(|| self.merged.current(key_of(id)))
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
    pub fn user_at(&self, visitor: u64, period: (i64, i64)) -> Option<u64> {
        let only = self.only_users.get(&visitor)?;
        only.map(NonZeroU64::get)
            .or_else(|| self.nearest_user(visitor, period))
    }

    /// Returns the person to whom a visitor's summarized history belongs.
    pub(crate) fn person_of(&self, visitor: u64, history: &VisitorHistory) -> u64 {
        let known = history.user.map(|user| self.merged.current(user));
        known
            .or_else(|| self.user_at(visitor, history.period?))
            .unwrap_or(visitor)
    }

    #[cold]
    fn nearest_user(&self, visitor: u64, period: (i64, i64)) -> Option<u64> {
        let periods = self.shared.get(&visitor)?.iter();
        Some(
            periods
                .min_by_key(|it| (it.distance_ms(period), -it.first_ms, it.user))?
                .user,
        )
    }

    pub(crate) fn is_shared(&self, visitor: u64) -> bool {
        self.shared.contains_key(&visitor)
    }

    pub(crate) fn has_shared_devices(&self) -> bool {
        !self.shared.is_empty()
    }

    /// Returns the keys of the users of a visit on a shared device. A key can occur several times.
    pub(crate) fn users_during(&self, visitor: u64, run: (i64, i64)) -> impl Iterator<Item = u64> {
        let first = self
            .is_shared(visitor)
            .then(|| self.user_of_event(visitor, run, run.0));
        self.sightings_in(visitor, run)
            .map(|it| it.user)
            .chain(first.flatten())
    }

    /// Returns the exact sightings on a shared device that overlap a period.
    fn sightings_in(&self, visitor: u64, period: (i64, i64)) -> impl Iterator<Item = &Sighting> {
        let since_ms = self
            .sighted_since
            .get(&visitor)
            .copied()
            .unwrap_or(i64::MAX);
        let sightings = self.shared.get(&visitor).into_iter().flatten();
        sightings.filter(move |it| it.first_ms >= since_ms && it.distance_ms(period) == 0)
    }

    /// Returns the keys of all users who were seen with a visitor id. A key can occur several times.
    pub(crate) fn users_of(&self, visitor: u64) -> impl Iterator<Item = u64> {
        let several = self
            .shared
            .get(&visitor)
            .into_iter()
            .flatten()
            .map(|it| it.user);
        several.chain(
            self.only_users
                .get(&visitor)
                .copied()
                .flatten()
                .map(NonZeroU64::get),
        )
    }
}

/// Returns the visitor and the period of a visit, or those of the event if it has no visit.
fn visitor_and_period(visitor: u64, time_ms: i64, visit: Option<&FoundVisit>) -> (u64, (i64, i64)) {
    visit
        .and_then(|visit| Some((visit.visitor?.0, visit.period)))
        .unwrap_or((visitor, (time_ms, time_ms)))
}
