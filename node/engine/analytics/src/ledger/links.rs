//! Reads of the links between visitors and users, which are in the rows of users, of buyers and of summaries.

use std::ops::{ControlFlow, RangeInclusive};

use ringtail_proto::{RowReader, SiteRow};
use smallvec::SmallVec;

use super::{
    BUYER_ROWS, Ledger, PERSON_ROWS, Person, SUMMARY_ROWS, Summary, VisitorLink, table::decode,
};
use crate::{SiteView, StateError, id_hash::IdSet};

/// The number of buyers' links that are held until a further pass has shown which of them are overridden.
const PENDING_BUYERS_MAX: usize = 200_000;

/// The first and the last key of each kind of row with links.
pub(super) const LINK_ROWS: [(SiteRow, SiteRow); 3] = [PERSON_ROWS, SUMMARY_ROWS, BUYER_ROWS];

/// A link with the key of its user.
pub type Link = (VisitorLink, u64);

/// The links of one row or one id.
pub(super) type Links = SmallVec<[Link; 4]>;

fn of_person(user: u64, person: &Person) -> Links {
    person.links.iter().map(|link| (*link, user)).collect()
}

fn of_buyer(buyer: Option<(u64, VisitorLink)>) -> Links {
    buyer.into_iter().map(|(user, link)| (link, user)).collect()
}

fn of_summaries(summaries: &[Summary]) -> Links {
    summaries
        .iter()
        .filter_map(Summary::history)
        .filter_map(|it| it.link.zip(it.user))
        .collect()
}

/// Returns the links in a stored row.
pub(super) fn decode_links(row: SiteRow, bytes: &[u8]) -> Result<Links, StateError> {
    Ok(match row {
        SiteRow::Person(user) => of_person(user, &decode(row, bytes)?),
        SiteRow::Buyer(_) => of_buyer(decode(row, bytes)?),
        SiteRow::Summaries(_) => of_summaries(&decode::<Vec<Summary>>(row, bytes)?),
        _ => Links::new(),
    })
}

/// Sorts links by visitor, and removes those from orders if their device has users of its own. A server may know the same people
/// under other ids.
pub fn remove_overridden(links: &mut Vec<Link>) {
    links.sort_unstable_by_key(|(link, _)| (link.visitor, link.is_of_buyer()));
    links.dedup_by(|(link, _), (kept, _)| {
        link.visitor == kept.visitor && link.is_of_buyer() && !kept.is_of_buyer()
    });
}

impl Ledger {
    /// Returns the current links of a row.
    pub(super) fn links_in(&self, row: SiteRow, rows: &dyn RowReader) -> Result<Links, StateError> {
        Ok(match row {
            SiteRow::Person(user) => of_person(user, &*self.people.get(row, rows)?),
            SiteRow::Buyer(_) => of_buyer(*self.buyers.get(row, rows)?),
            SiteRow::Summaries(_) => of_summaries(&self.summaries.get(row, rows)?),
            _ => Links::new(),
        })
    }

    /// Returns the rows with links that have changed since the last checkpoint.
    pub(super) fn unsaved_link_rows(&self) -> impl Iterator<Item = SiteRow> {
        self.people
            .unsaved_keys(PERSON_ROWS)
            .chain(self.summaries.unsaved_keys(SUMMARY_ROWS))
            .chain(self.buyers.unsaved_keys(BUYER_ROWS))
    }
}

impl SiteView {
    /// Visits all links in no particular order, including the [overridden](remove_overridden) ones.
    ///
    /// # Errors
    /// Fails if a row cannot be read, or if `each` fails.
    pub fn for_each_link<E: From<StateError>>(
        &self,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(Link) -> Result<(), E>,
    ) -> Result<(), E> {
        self.for_each_link_in(u64::MIN..=u64::MAX, rows, each)
    }

    /// Like [`Self::for_each_link`], but reads only the rows whose keys are in `keys`. The keys are hashes, so ranges of equal length
    /// have similar numbers of links.
    ///
    /// # Errors
    /// Fails if a row cannot be read, or if `each` fails.
    pub fn for_each_link_in<E: From<StateError>>(
        &self,
        keys: RangeInclusive<u64>,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(Link) -> Result<(), E>,
    ) -> Result<(), E> {
        let range = |row: fn(u64) -> SiteRow| (row(*keys.start()), row(*keys.end()));
        let mut error = None;
        let mut visit = |links: Links| {
            error = error
                .take()
                .or_else(|| links.into_iter().try_for_each(&mut *each).err());
            if error.is_some() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        };
        self.ledger.people.for_each(
            range(SiteRow::Person),
            rows,
            &mut |row, person| match row {
                SiteRow::Person(user) => visit(of_person(user, person)),
                _ => ControlFlow::Continue(()),
            },
        )?;
        self.ledger
            .summaries
            .for_each(range(SiteRow::Summaries), rows, &mut |_, summaries| {
                visit(of_summaries(summaries))
            })?;
        self.ledger
            .buyers
            .for_each(range(SiteRow::Buyer), rows, &mut |_, buyer| {
                visit(of_buyer(*buyer))
            })?;
        error.map_or(Ok(()), Err)
    }

    /// Visits the selected links that are not [overridden](remove_overridden), in no particular order and in limited memory.
    ///
    /// # Errors
    /// Fails if a row cannot be read, or if `each` fails.
    pub fn for_each_counted_link<E: From<StateError>>(
        &self,
        rows: &dyn RowReader,
        is_selected: impl Fn(&Link) -> bool,
        each: &mut dyn FnMut(Link) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut buyers = Vec::new();
        self.for_each_link(rows, &mut |link| {
            if !is_selected(&link) {
                return Ok(());
            }
            if !link.0.is_of_buyer() {
                return each(link);
            }
            buyers.push(link);
            if buyers.len() == PENDING_BUYERS_MAX {
                self.retain_counted_buyers(&mut buyers, rows)?;
                buyers.drain(..).try_for_each(&mut *each)?;
            }
            Ok(())
        })?;
        self.retain_counted_buyers(&mut buyers, rows)?;
        buyers.into_iter().try_for_each(each)
    }

    /// Returns the links that [`Self::for_each_counted_link`] visits.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn counted_links(
        &self,
        rows: &dyn RowReader,
        is_selected: impl Fn(&Link) -> bool,
    ) -> Result<Vec<Link>, StateError> {
        let mut links = Vec::new();
        self.for_each_counted_link::<StateError>(rows, is_selected, &mut |link| {
            links.push(link);
            Ok(())
        })?;
        Ok(links)
    }

    fn retain_counted_buyers(
        &self,
        buyers: &mut Vec<Link>,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if buyers.is_empty() {
            return Ok(());
        }
        let mut without_own_user = IdSet::from_iter(buyers.iter().map(|(link, _)| link.visitor));
        self.for_each_link::<StateError>(rows, &mut |(link, _)| {
            if !link.is_of_buyer() {
                without_own_user.remove(&link.visitor);
            }
            Ok(())
        })?;
        buyers.retain(|(link, _)| without_own_user.contains(&link.visitor));
        Ok(())
    }
}
