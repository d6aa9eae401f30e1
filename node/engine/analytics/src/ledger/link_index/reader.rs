//! Finds the links that concern some ids, without reading those of other people.

use std::sync::Arc;

use ringtail_proto::RowReader;

use super::{
    entries::{Entries, Entry, LinkRow, Progress, Role},
    upkeep::estimate_links,
};
use crate::{
    SiteView, StateError,
    id_hash::IdSet,
    ledger::{
        Ledger, Link,
        links::{Links, remove_overridden},
    },
};

/// How far a lookup follows links from its ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkReach {
    /// The users of each visitor, and the current id of each user.
    Users,
    /// Also all visitors of those users, with the users of each.
    Devices,
}

/// The complete link index of one view of a site. Its methods must get the rows of that view.
pub struct LinkIndex {
    ledger: Arc<Ledger>,
    /// The ids and entries of the rows that have changed since the last checkpoint, sorted.
    unsaved: Vec<(u64, Entry)>,
}

impl SiteView {
    /// Like [`Self::counted_links`], but may omit the links that are beyond [`LinkReach::Devices`] from some users. Their keys must be
    /// sorted and distinct.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn counted_links_near(
        &self,
        users: &[u64],
        rows: &dyn RowReader,
        is_selected: impl Fn(&Link) -> bool,
    ) -> Result<Vec<Link>, StateError> {
        let Some(index) = self.link_index(rows)? else {
            return self.counted_links(rows, is_selected);
        };
        let mut links = Vec::new();
        index.for_each_link::<StateError>(users, LinkReach::Devices, rows, &mut |link| {
            links.push(link);
            Ok(())
        })?;
        remove_overridden(&mut links);
        links.retain(is_selected);
        Ok(links)
    }

    /// Returns the site's link index, or `None` if it has no complete one.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn link_index(&self, rows: &dyn RowReader) -> Result<Option<LinkIndex>, StateError> {
        if Progress::load(rows)? != Some(Progress::Complete) {
            return Ok(None);
        }
        let mut unsaved = Vec::new();
        for row in self.ledger.unsaved_link_rows().filter_map(LinkRow::of) {
            unsaved.extend(row.entries(&self.ledger.links_in(row.site_row(), rows)?));
        }
        unsaved.sort_unstable();
        Ok(Some(LinkIndex {
            ledger: Arc::clone(&self.ledger),
            unsaved,
        }))
    }
}

impl LinkIndex {
    /// Estimates the number of the site's links.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn estimate_links(&self, rows: &dyn RowReader) -> Result<usize, StateError> {
        Ok(estimate_links(rows)?.saturating_add(self.unsaved.len()))
    }

    /// Visits the links within reach of some visitor ids and user keys. If it visits a link of a visitor, it visits
    /// all of them. The ids must be sorted and distinct.
    ///
    /// # Errors
    /// Fails if a row cannot be read, or if `each` fails.
    pub fn for_each_link<E: From<StateError>>(
        &self,
        ids: &[u64],
        reach: LinkReach,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(Link) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut further = match reach {
            LinkReach::Users => Vec::new(),
            LinkReach::Devices => self.other_devices(ids, rows)?,
        };
        for id in ids {
            self.visit(*id, rows, &mut further, each)?;
        }
        let mut seen = IdSet::default();
        while let Some(id) = further.pop() {
            if ids.binary_search(&id).is_err() && seen.insert(id) {
                self.visit(id, rows, &mut further, each)?;
            }
        }
        Ok(())
    }

    /// Visits the links from an id to its users, and adds the ids on which their meaning depends to `further`.
    fn visit<E: From<StateError>>(
        &self,
        id: u64,
        rows: &dyn RowReader,
        further: &mut Vec<u64>,
        each: &mut dyn FnMut(Link) -> Result<(), E>,
    ) -> Result<(), E> {
        let links = self.links_of(id, Role::Visitor, rows)?;
        // An alias may have replaced a user's id.
        further.extend(links.iter().map(|(_, user)| *user));
        // An alias without a key counts only if the former id has no verified link.
        if links
            .iter()
            .any(|(link, user)| link.as_alias(*user).is_some_and(|it| it.is_unverified))
        {
            let own = self.links_of(id, Role::User, rows)?.into_iter();
            further.extend(
                own.filter(|(link, _)| link.is_verified())
                    .map(|(link, _)| link.visitor),
            );
        }
        links.into_iter().try_for_each(each)
    }

    /// Returns the visitors and the former ids of all users whom some ids or their aliases name.
    fn other_devices(&self, ids: &[u64], rows: &dyn RowReader) -> Result<Vec<u64>, StateError> {
        let (mut found, mut users, mut seen) = (Vec::new(), Vec::new(), IdSet::default());
        let mut requested = ids.iter().map(|id| (*id, true));
        while let Some((id, is_requested)) =
            requested.next().or_else(|| Some((users.pop()?, false)))
        {
            if !is_requested && !seen.insert(id) {
                continue;
            }
            for (link, user) in self.links_of(id, Role::Visitor, rows)? {
                users.extend((is_requested || link.as_alias(user).is_some()).then_some(user));
            }
            for (link, user) in self.links_of(id, Role::User, rows)? {
                found.push(link.visitor);
                users.extend(link.as_alias(user).map(|_| link.visitor));
            }
        }
        Ok(found)
    }

    /// Returns the links in which an id has a role.
    fn links_of(&self, id: u64, role: Role, rows: &dyn RowReader) -> Result<Links, StateError> {
        let mut entries = Entries::default().of(id, rows)?;
        let unsaved = self
            .unsaved
            .iter()
            .skip(self.unsaved.partition_point(|(it, _)| *it < id));
        entries.extend(unsaved.map_while(|(it, entry)| (*it == id).then_some(*entry)));
        entries.extend((role == Role::User).then_some((role, LinkRow::Person(id))));
        entries.sort_unstable();
        entries.dedup();
        let mut links = Links::new();
        for (_, row) in entries.into_iter().filter(|(it, _)| *it == role) {
            let all = self.ledger.links_in(row.site_row(), rows)?.into_iter();
            links.extend(all.filter(|(link, user)| {
                id == if role == Role::User {
                    *user
                } else {
                    link.visitor
                }
            }));
        }
        Ok(links)
    }
}
