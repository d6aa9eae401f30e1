//! The recent changes of the links between visitors and users. Every login changes a link, so a query that had to read all
//! links again after each change would cost as much as the site has users.
//!
//! The list is not stored. It only has links that were added or extended, and begins again after any other change.

use std::collections::BTreeMap;

use ringtail_proto::LogIndex;
use smallvec::SmallVec;

use super::VisitorLink;
use crate::SiteView;

/// The number of visitors and links at which the list begins again, because every query of users processes the whole list.
const ENTRIES_MAX: usize = 4_000;

/// The visitors whose links or sightings have changed after a log index.
#[derive(Clone, Debug, Default)]
pub(crate) struct LinkChanges {
    since: LogIndex,
    visitors: BTreeMap<u64, VisitorChange>,
    /// The number of links of all visitors.
    links: usize,
}

#[derive(Clone, Debug, Default)]
struct VisitorChange {
    index: LogIndex,
    /// The current form of each changed link, with the key of its user.
    links: SmallVec<[(VisitorLink, u64); 1]>,
}

impl LinkChanges {
    /// Creates a list that begins after an index.
    pub(super) const fn since(since: LogIndex) -> Self {
        Self {
            since,
            visitors: BTreeMap::new(),
            links: 0,
        }
    }

    /// Records that the sightings of a visitor have changed, or that it has a new or an extended link to a user.
    pub(super) fn record(
        &mut self,
        index: LogIndex,
        visitor: u64,
        link: Option<(VisitorLink, u64)>,
    ) {
        let change = self.visitors.entry(visitor).or_default();
        change.index = index;
        if let Some(new) = link {
            self.links -= change.links.len();
            change
                .links
                .retain(|known| !VisitorLink::supersedes(new, *known));
            change.links.push(new);
            self.links += change.links.len();
        }
        if self.visitors.len() + self.links > ENTRIES_MAX {
            *self = Self::since(index);
        }
    }

    /// Records the difference between two versions of a user's links, which are sorted by visitor.
    pub(super) fn record_user(
        &mut self,
        index: LogIndex,
        user: u64,
        [before, after]: [&[VisitorLink]; 2],
    ) {
        let mut before = before.iter().peekable();
        for link in after {
            let known = before.next_if(|known| known.visitor == link.visitor);
            if known.and_then(|known| known.as_alias(user)) != link.as_alias(user) {
                *self = Self::since(index);
            } else if known != Some(link) && link.as_alias(user).is_none() {
                self.record(index, link.visitor, Some((*link, user)));
            }
        }
        if before.next().is_some() {
            *self = Self::since(index);
        }
    }

    /// Returns the approximate memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.visitors.len() * 2 * size_of::<(u64, VisitorChange)>()
            + self.links * size_of::<(VisitorLink, u64)>()
    }
}

impl SiteView {
    /// Returns the log index after which [`Self::link_changes`] is complete.
    #[must_use]
    pub fn link_changes_since(&self) -> LogIndex {
        self.ledger.link_changes.since
    }

    /// Returns the visitors whose links or sightings have changed after an index. Each comes with its new and its extended
    /// links, and the keys of their users. Aliases have not changed, and no link was removed.
    pub fn link_changes(
        &self,
        after: LogIndex,
    ) -> impl Iterator<Item = (u64, &[(VisitorLink, u64)])> {
        let visitors = self.ledger.link_changes.visitors.iter();
        visitors
            .filter(move |(_, it)| it.index > after)
            .map(|(visitor, it)| (*visitor, it.links.as_slice()))
    }
}
