//! Links as they were at one time. If they are all of a site's links, later queries add the changes since then.

use std::{mem::take, sync::Arc};

use ringtail_analytics::{
    Link, LinkIndex, LinkReach, MergedUsers, SiteView, StateError, block::VisitorLink,
    remove_overridden,
};
use ringtail_proto::{LogIndex, MemoryBudget, Reservation, RowReader, SiteRow};

use super::{UserLinks, table::LinkTable};
use crate::{ScanError, cache::Derived};

/// The approximate memory that a link takes.
pub(super) const LINK_BYTES: usize = 90;
/// All links replace a damaged index only if the budget can hold this many times as much.
const FALLBACKS_PER_BUDGET: usize = 4;

/// The ledger from which links are read, and the limits of the reading.
pub struct LinkSource<'a> {
    /// The site's state.
    pub view: &'a SiteView,
    /// The site's rows.
    pub rows: &'a dyn RowReader,
    /// The budget against which the links count until they are dropped.
    pub memory: &'a Arc<MemoryBudget>,
    /// Polled periodically. Returning `true` cancels the reading.
    pub is_cancelled: &'a dyn Fn() -> bool,
}

/// All links of a site, or those that concern some ids.
#[derive(Debug)]
pub(super) struct LoadedLinks {
    /// The version of the ledger.
    pub(super) version: LogIndex,
    /// Sorted by visitor.
    links: Vec<Link>,
    pub(super) table: LinkTable,
    pub(super) merged: MergedUsers,
    /// Whether these are all links of the site.
    pub(super) is_complete: bool,
    memory: Reservation,
}

impl Derived for LoadedLinks {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

impl LinkSource<'_> {
    /// Loads all links, for resolving [identities](super::Identity).
    ///
    /// # Errors
    /// Fails with [`ScanError::TooManyEvents`] if they exceed the budget. Also fails if a row cannot be read, or on a cancellation.
    pub fn load_all(&self) -> Result<UserLinks, ScanError> {
        let mut all = self.load(None)?;
        // Only the updates and the search for a user's visitors need this memory.
        let freed_bytes =
            take(&mut all.links).len() * (size_of::<Link>() + size_of::<(u64, u64)>());
        all.memory.shrink_to(all.memory.bytes() - freed_bytes);
        Ok(UserLinks::new(
            Arc::new(all),
            LinkTable::default(),
            self.view,
        ))
    }

    /// Estimates the memory that [`Self::load_all`] needs, without holding the links.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn bytes_of_all(&self) -> Result<usize, StateError> {
        let mut bytes = 0;
        self.view
            .for_each_counted_link::<StateError>(self.rows, |_| true, &mut |_| {
                bytes += LINK_BYTES;
                Ok(())
            })?;
        Ok(bytes)
    }

    /// Loads the links that concern some visitor ids and user keys. The result may know nothing about other ids.
    /// If the index is damaged, it loads all links instead, unless they take too much memory.
    ///
    /// # Errors
    /// See [`Self::load_all`].
    pub fn look_up(
        &self,
        index: &LinkIndex,
        mut ids: Vec<u64>,
        reach: LinkReach,
    ) -> Result<UserLinks, ScanError> {
        ids.sort_unstable();
        ids.dedup();
        let links = match self.load(Some((index, &ids, reach))) {
            // The ledger has the same links, and the scrub replaces the index.
            Err(
                damage @ ScanError::Rows(StateError::Row {
                    row: SiteRow::LinkIndex(..),
                    ..
                }),
            ) => {
                let memory = &self
                    .memory
                    .child(self.memory.bytes_max() / FALLBACKS_PER_BUDGET);
                LinkSource { memory, ..*self }
                    .load(None)
                    .map_err(|error| match error {
                        ScanError::TooManyEvents => damage,
                        error => error,
                    })
            }
            links => links,
        }?;
        Ok(UserLinks::new(
            Arc::new(links),
            LinkTable::default(),
            self.view,
        ))
    }

    fn load(
        &self,
        lookup: Option<(&LinkIndex, &[u64], LinkReach)>,
    ) -> Result<LoadedLinks, ScanError> {
        let (mut links, memory) = (Vec::new(), self.memory.reservation());
        let mut add = |link| {
            memory.grow(size_of::<Link>())?;
            links.push(link);
            if (self.is_cancelled)() {
                Err(ScanError::Cancelled)
            } else {
                Ok(())
            }
        };
        match lookup {
            Some((index, ids, reach)) => index.for_each_link(ids, reach, self.rows, &mut add)?,
            None => self.view.for_each_link(self.rows, &mut add)?,
        }
        self.resolve(links, lookup.is_none(), memory)
    }

    /// Builds the tables of some links. `memory` is their reservation so far.
    pub(super) fn resolve(
        &self,
        mut links: Vec<Link>,
        is_complete: bool,
        memory: Reservation,
    ) -> Result<LoadedLinks, ScanError> {
        remove_overridden(&mut links);
        links.shrink_to_fit();
        memory.resize(links.len() * LINK_BYTES)?;
        let merged = MergedUsers::resolve(&links);
        links.retain(|(link, user)| link.as_alias(*user).is_none());
        let table = LinkTable::new(&links, &merged, self.view, self.rows)?;
        memory.grow(table.period_bytes())?;
        Ok(LoadedLinks {
            version: self.view.ledger_version(),
            links,
            table,
            merged,
            is_complete,
            memory,
        })
    }
}

impl LoadedLinks {
    /// Returns the current links of the visitors who have changed since these were read, or `None` if all links must be read again.
    pub(super) fn changes(
        &self,
        view: &SiteView,
        rows: &dyn RowReader,
    ) -> Result<Option<LinkTable>, ScanError> {
        if !(view.link_changes_since()..=view.ledger_version()).contains(&self.version) {
            return Ok(None);
        }
        let mut links = Vec::new();
        for (visitor, new) in view.link_changes(self.version) {
            let later = self.links.iter().skip(
                self.links
                    .partition_point(|(link, _)| link.visitor < visitor),
            );
            let known = later.take_while(|(link, _)| link.visitor == visitor);
            if known
                .clone()
                .chain(new)
                .any(|link| self.merged.depends_on(*link))
            {
                return Ok(None);
            }
            let kept =
                known.filter(|old| !new.iter().any(|new| VisitorLink::supersedes(*new, **old)));
            links.extend(kept.chain(new));
        }
        remove_overridden(&mut links);
        LinkTable::new(&links, &self.merged, view, rows).map(Some)
    }
}
