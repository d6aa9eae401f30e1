//! The exclusions of finished erasures. They are stored as rows, because a site can erase any number of people.
//!
//! An exclusion covers only the events up to its erasure, so a live event reads none of these rows.

use std::collections::BTreeSet;

use ringtail_proto::{
    RowReader, SiteRow, UnixMillis, VisitorId,
    stored::{EventBatch, SiteEvents},
    subject_hash,
};

use super::{Exclusion, ExclusionSubject, RuleSet};
use crate::{
    SiteView, StateError,
    ledger::table::{decode, encode},
    state::{RowChanges, effective_time},
};

/// The row with the latest time that any stored exclusion covers.
const BOUND_ROW: SiteRow = SiteRow::Exclusions(0);

/// The hash of a visitor or user, under which their exclusions are stored. A row names its subjects, so keys may collide.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExclusionKey(u64);

impl ExclusionKey {
    /// Returns the keys of the exclusions that can cover an event. `previous` is the visitor id of the previous day.
    pub fn of_event(
        visitor: VisitorId,
        previous: Option<VisitorId>,
        user_id: Option<&[u8]>,
    ) -> impl Iterator<Item = Self> + use<> {
        let user = user_id.map(|id| Self::of_user(subject_hash::user(id)));
        let visitors = [visitor].into_iter().chain(previous);
        visitors
            .map(|id| Self(subject_hash::visitor(id.0)))
            .chain(user)
    }

    const fn of_user(id: [u8; 16]) -> Self {
        Self(u128::from_le_bytes(id) as u64)
    }

    fn row(self) -> SiteRow {
        SiteRow::Exclusions(self.0.max(1))
    }

    fn read(self, rows: &dyn RowReader) -> Result<Vec<Exclusion>, StateError> {
        let bytes = rows.get(self.row())?;
        bytes.map_or(Ok(Vec::new()), |bytes| decode(self.row(), &bytes))
    }
}

impl Exclusion {
    /// Returns the keys of the visitors and the user that the exclusion names.
    pub fn keys(&self) -> impl Iterator<Item = ExclusionKey> + use<> {
        self.parts().into_iter().map(|(key, _)| key)
    }

    /// Returns true if this exclusion has the subject of `other`, and excludes all that `other` does.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        let has_subject = match (&self.subject, &other.subject) {
            (
                ExclusionSubject::User { id, visitors },
                ExclusionSubject::User {
                    id: other_id,
                    visitors: others,
                },
            ) => {
                id == other_id
                    && (visitors == others || others.iter().all(|it| visitors.contains(it)))
            }
            (subject, other) => subject == other,
        };
        has_subject && self.last_ms() >= other.last_ms()
    }

    fn last_ms(&self) -> i64 {
        self.until.map_or(i64::MAX, |until| until.0)
    }

    /// Splits the exclusion into one for each row. Returns no parts for an import, whose exclusion stays in the rules.
    fn parts(&self) -> Vec<(ExclusionKey, Self)> {
        let (key, visitors) = match &self.subject {
            ExclusionSubject::Visitor(visitor) | ExclusionSubject::SharedDevice { visitor, .. } => {
                (ExclusionKey(*visitor), &[][..])
            }
            ExclusionSubject::User { id, visitors } => (ExclusionKey::of_user(*id), &visitors[..]),
            ExclusionSubject::Import(_) => return Vec::new(),
        };
        let devices = visitors.iter().map(|&visitor| {
            let subject = ExclusionSubject::SharedDevice {
                visitor,
                from: UnixMillis(i64::MIN),
            };
            (
                ExclusionKey(visitor),
                Self {
                    subject,
                    until: self.until,
                },
            )
        });
        devices.chain([(key, self.clone())]).collect()
    }
}

/// A generation's access to its stored exclusions.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ExclusionRows {
    /// The value of [`BOUND_ROW`].
    last_ms: Option<i64>,
}

impl ExclusionRows {
    pub(super) fn load(rows: &dyn RowReader) -> Result<Self, StateError> {
        let last_ms = rows.get(BOUND_ROW)?.map(|bytes| decode(BOUND_ROW, &bytes));
        Ok(Self {
            last_ms: last_ms.transpose()?,
        })
    }

    /// Stores exclusions. Storing them again changes nothing.
    pub(super) fn add(
        &mut self,
        exclusions: &[Exclusion],
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        for (key, part) in exclusions.iter().flat_map(Exclusion::parts) {
            self.last_ms = self.last_ms.max(Some(part.last_ms()));
            let mut stored = RuleSet {
                exclusions: key.read(rows)?,
                ..RuleSet::default()
            };
            stored.exclude(part);
            rows.set(key.row(), Some(encode(&stored.exclusions)));
        }
        if let Some(last_ms) = self.last_ms {
            rows.set(BOUND_ROW, Some(encode(&last_ms)));
        }
        Ok(())
    }

    /// Returns the stored exclusions that may cover one of these events.
    pub(super) fn find(
        self,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
        rows: &dyn RowReader,
    ) -> Result<Vec<Exclusion>, StateError> {
        let Some(last_ms) = self.last_ms else {
            return Ok(Vec::new());
        };
        let late = events
            .events
            .iter()
            .filter(|event| effective_time(event, leader_time) <= last_ms);
        let keys = late.flat_map(|event| {
            let user = event.user_id_plus_one.checked_sub(1);
            let user = user.and_then(|position| batch.texts.get(position as usize));
            let previous =
                (event.visitor_previous != 0).then_some(VisitorId(event.visitor_previous));
            ExclusionKey::of_event(VisitorId(event.visitor), previous, user.map(|id| &id[..]))
        });
        let mut found = Vec::new();
        for key in BTreeSet::from_iter(keys) {
            found.extend(key.read(rows)?);
        }
        for exclusion in &mut found {
            // The visitors have rows of their own, so an event's verdict does not depend on the other events of its slice.
            if let ExclusionSubject::User { visitors, .. } = &mut exclusion.subject {
                visitors.clear();
            }
        }
        Ok(found)
    }
}

/// Returns the hashes of the visitors that finished erasures have linked to the user with this hash.
///
/// # Errors
///
/// Fails if a row cannot be read.
pub fn stored_visitors_of(user: [u8; 16], rows: &dyn RowReader) -> Result<Vec<u64>, StateError> {
    let mut stored = ExclusionKey::of_user(user).read(rows)?.into_iter();
    let visitors = stored.find_map(|exclusion| match exclusion.subject {
        ExclusionSubject::User { id, visitors } if id == user => Some(visitors),
        _ => None,
    });
    Ok(visitors.unwrap_or_default())
}

impl SiteView {
    /// Returns true if the subjects of these exclusions were erased in place, or if the exclusions are stored as rows.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn has_erased(
        &self,
        exclusions: &[Exclusion],
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        for exclusion in exclusions
            .iter()
            .filter(|it| !self.erasures().covers(std::slice::from_ref(it)))
        {
            // One command stores all parts, so it suffices to check the last one, which is the whole exclusion.
            let stored = exclusion
                .keys()
                .last()
                .map(|key| key.read(rows))
                .transpose()?;
            if !stored
                .iter()
                .flatten()
                .any(|stored| stored.covers(exclusion))
            {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
