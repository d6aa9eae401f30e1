//! The users of each visitor id, from the links in the ledger.

use std::{num::NonZeroU64, ops::ControlFlow};

use ringtail_analytics::{
    SiteView,
    block::{BlockSegment, IdMap, VisitorLink},
};
use ringtail_proto::RowReader;
use smallvec::SmallVec;

use crate::query::ScanError;

/// The approximate memory that a link takes.
const LINK_BYTES: usize = 80;

/// The links between a site's visitors and users.
#[derive(Debug, Default)]
pub struct UserLinks {
    /// The links of the visitors who have several users, with the key of each user.
    links: IdMap<u64, SmallVec<[(VisitorLink, u64); 1]>>,
    /// The user of each visitor, or `None` if there are several. It is small enough for a lookup per visit.
    only_users: IdMap<u64, Option<NonZeroU64>>,
}

impl UserLinks {
    /// Loads all links of a site. Returns `None` if they need more than `bytes_max` of memory.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read, or if `is_cancelled` returns `true`.
    pub fn load(
        view: &SiteView,
        rows: &dyn RowReader,
        bytes_max: usize,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Option<Self>, ScanError> {
        let (mut bytes, mut links) = (0, Vec::new());
        view.for_each_user(rows, &mut |user, own_links| {
            links.extend(own_links.iter().map(|link| (*link, user)));
            bytes += own_links.len() * LINK_BYTES;
            if bytes > bytes_max || is_cancelled() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        if is_cancelled() {
            return Err(ScanError::Cancelled);
        }
        Ok((bytes <= bytes_max).then(|| Self::from_links(&links)))
    }

    fn from_links(links: &[(VisitorLink, u64)]) -> Self {
        let mut all = Self::default();
        all.only_users.reserve(links.len());
        for (link, user) in links {
            all.only_users
                .entry(link.visitor)
                .and_modify(|only| *only = None)
                .or_insert(NonZeroU64::new(*user));
        }
        for (link, user) in links
            .iter()
            .filter(|(link, _)| all.only_users.get(&link.visitor) == Some(&None))
        {
            all.links
                .entry(link.visitor)
                .or_default()
                .push((*link, *user));
        }
        all
    }

    /// Returns whether a visitor id was seen with any user.
    pub(crate) fn has_user(&self, visitor: u64) -> bool {
        self.only_users.contains_key(&visitor)
    }

    /// Returns the key of a visit's user. If a device has several users, it is the one whose time on the device is
    /// nearest to the visit, and the newer one in a tie.
    #[inline]
    pub(crate) fn user(&self, segment: &BlockSegment) -> Option<u64> {
        let only = self.only_users.get(&segment.visitor)?;
        only.map(NonZeroU64::get)
            .or_else(|| self.nearest_user(segment))
    }

    #[cold]
    fn nearest_user(&self, segment: &BlockSegment) -> Option<u64> {
        let (first_ms, last_ms) = segment.run;
        let nearest = self
            .links
            .get(&segment.visitor)?
            .iter()
            .min_by_key(|(link, user)| {
                let distance_ms = (link.first_ms - last_ms)
                    .max(first_ms - link.last_ms)
                    .max(0);
                (distance_ms, -link.first_ms, *user)
            });
        nearest.map(|(_, user)| *user)
    }

    /// Returns the keys of all users who were seen with a visitor id.
    pub(crate) fn users_of(&self, visitor: u64) -> impl Iterator<Item = u64> {
        let several = self
            .links
            .get(&visitor)
            .into_iter()
            .flatten()
            .map(|(_, user)| *user);
        several.chain(
            self.only_users
                .get(&visitor)
                .copied()
                .flatten()
                .map(NonZeroU64::get),
        )
    }
}
