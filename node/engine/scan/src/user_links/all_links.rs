//! All links of a site as they were at one time. Later queries add the changes since then.

use std::{mem::take, ops::ControlFlow, sync::Arc};

use ringtail_analytics::{MergedUsers, SiteView, block::VisitorLink};
use ringtail_proto::{LogIndex, MemoryBudget, Reservation, RowReader};

use super::table::{Link, LinkTable};
use crate::{ScanError, cache::Derived};

/// The approximate memory that a link takes.
pub(super) const LINK_BYTES: usize = 90;

/// All links of a site.
#[derive(Debug)]
pub(crate) struct AllLinks {
    /// The version of the ledger.
    pub(super) version: LogIndex,
    /// Sorted by visitor.
    links: Vec<Link>,
    pub(super) table: LinkTable,
    pub(super) merged: MergedUsers,
    memory: Reservation,
}

impl Derived for AllLinks {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

impl AllLinks {
    /// Reads the links. Fails with [`ScanError::TooManyEvents`] if they exceed the budget.
    pub(crate) fn load(
        view: &SiteView,
        rows: &dyn RowReader,
        budget: &Arc<MemoryBudget>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Self, ScanError> {
        let (memory, mut reserved) = (budget.reservation(), Ok(()));
        let mut links = Vec::new();
        view.for_each_link(rows, &mut |user, link| {
            links.push((link, user));
            reserved = memory.grow(size_of::<Link>());
            if reserved.is_err() || is_cancelled() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        if is_cancelled() {
            return Err(ScanError::Cancelled);
        }
        reserved?;
        links.sort_unstable_by_key(|(link, _)| (link.visitor, link.is_of_buyer()));
        // A device's own users take precedence, because a server may know the same people under other ids.
        links.dedup_by(|(link, _), (kept, _)| {
            link.visitor == kept.visitor && link.is_of_buyer() && !kept.is_of_buyer()
        });
        links.shrink_to_fit();
        memory.resize(links.len() * LINK_BYTES)?;
        let aliases = Vec::from_iter(links.iter().filter_map(|(link, user)| link.as_alias(*user)));
        links.retain(|(link, user)| link.as_alias(*user).is_none());
        let merged = MergedUsers::resolve(aliases, view, rows)?;
        let table = LinkTable::new(&links, &merged, view, rows)?;
        memory.grow(table.period_bytes())?;
        Ok(Self {
            version: view.ledger_version(),
            links,
            table,
            merged,
            memory,
        })
    }

    /// Frees the memory that only [`Self::changes`] and the search for a user's visitors need.
    pub(super) fn keep_only_lookups(&mut self) {
        let freed_bytes =
            take(&mut self.links).len() * (size_of::<Link>() + size_of::<(u64, u64)>());
        self.memory.shrink_to(self.memory.bytes() - freed_bytes);
    }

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
            let all = kept.chain(new);
            let has_own_user = all.clone().any(|(link, _)| !link.is_of_buyer());
            links.extend(all.filter(|(link, _)| link.is_of_buyer() != has_own_user));
        }
        LinkTable::new(&links, &self.merged, view, rows).map(Some)
    }
}
