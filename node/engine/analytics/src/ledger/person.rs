//! The visitors of one user, and the joins that keep a visit whole when its sender drops the visitor id at login.
//!
//! Event runs merge if they share a visitor id. An event that names only its user therefore also takes the ids of the
//! user's visitors. Its minute is remembered, so that a link that arrives later can add its id to the same run. Events
//! that name their device take no other ids, which keeps simultaneous visits on two devices apart.
//!
//! An app may use the user id in place of its device id from the login on. Such a visit is attributed to the user's device,
//! so that the device remains one visitor.
//!
//! Joins cannot be undone, so the result depends on the order of arrival once a user exceeds one of the limits below.

use std::ops::Range;

use ringtail_proto::EventFlags;
use serde::{Deserialize, Serialize};

use super::Alias;
use crate::{DAY_MS, zone::MINUTE_MS};

/// The maximum number of links of a user. The least recently seen one is dropped, and unverified ones first.
const LINKS_MAX: usize = 1_000;
/// The maximum number of remembered minutes. The earliest one is dropped.
const MINUTES_MAX: usize = 2_000;
/// A user id with more visitors at one time is shared, and joins no further visits.
const ACTIVE_LINKS_MAX: usize = 64;
/// The number of days before its first event and after its last one on which a lasting id joins visits.
const LASTING_JOIN_DAYS: (i64, i64) = (3, 30);
/// The corresponding numbers of days for a daily hash.
const DAILY_JOIN_DAYS: (i64, i64) = (1, 1);

/// The data about one user id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Person {
    /// Sorted by visitor.
    pub(crate) links: Vec<VisitorLink>,
    /// The earliest event without a device of each minute and visitor, sorted by those two.
    minutes: Vec<UserEvent>,
}

/// A visitor id or a former user id that occurred together with the user id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VisitorLink {
    /// The visitor id, or the key of the former user id.
    pub visitor: u64,
    class: LinkClass,
    /// The time of the first event with both ids.
    pub first_ms: i64,
    /// The time of the last event with both ids.
    pub last_ms: i64,
}

/// The kind of a link and the trust in it. Rows store both in one byte, which is 0 or 1 before feature level 9.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "u8", try_from = "u8")]
struct LinkClass {
    kind: LinkKind,
    /// Whether all events of the link are known to have come without a key.
    is_unverified: bool,
}

/// Decides which visits a link joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum LinkKind {
    Daily,
    Lasting,
    /// Like `Lasting`, for an id that is known to be a device's own.
    Device,
    /// A device with many users sent this user id without a key, so the link joins no visits.
    Doubtful,
    /// The link names an id that the user had before, and not a visitor.
    FormerUser,
    /// The visitor sent a copy of the user's order. The link is not in the user's row, and requires feature level 10.
    Buyer,
}

/// How far an event that names a user is believed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkTrust {
    /// The event came with a key, or before feature level 9.
    Verified,
    /// The event came without a key.
    Unverified,
    /// The event came without a key from a device with many users.
    Doubtful,
}

/// The time and visitor of an event with the user id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UserEvent {
    pub(crate) time_ms: i64,
    pub(crate) visitor: u64,
    pub(crate) kind: VisitorKind,
}

/// The meaning of an event's visitor id. Rows store the first two variants like a boolean, and the others require
/// feature level 9.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum VisitorKind {
    /// A hash of the address and the user agent.
    Daily,
    /// An id from the sender.
    Lasting,
    /// The user id, which a device sends in place of its own.
    UserOnDevice,
    /// A device's own id.
    Device,
}

/// A visitor id that must be added to the run of an event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Join {
    pub(crate) event: UserEvent,
    pub(crate) visitor: u64,
    /// Whether `visitor` takes the place of the event's own id.
    pub(crate) replaces_visitor: bool,
}

impl LinkClass {
    const UNVERIFIED_BIT: u8 = 1 << 4;
}

impl From<LinkClass> for u8 {
    fn from(class: LinkClass) -> Self {
        class.kind as Self | (Self::from(class.is_unverified) * LinkClass::UNVERIFIED_BIT)
    }
}

impl TryFrom<u8> for LinkClass {
    type Error = &'static str;

    fn try_from(code: u8) -> Result<Self, Self::Error> {
        let kind = match code & !Self::UNVERIFIED_BIT {
            0 => LinkKind::Daily,
            1 => LinkKind::Lasting,
            2 => LinkKind::Device,
            3 => LinkKind::Doubtful,
            4 => LinkKind::FormerUser,
            5 => LinkKind::Buyer,
            _ => return Err("unknown kind of link"),
        };
        Ok(Self {
            kind,
            is_unverified: code & Self::UNVERIFIED_BIT != 0,
        })
    }
}

impl UserEvent {
    const fn key(&self) -> (i64, u64) {
        (self.time_ms.div_euclid(MINUTE_MS), self.visitor)
    }
}

impl VisitorLink {
    fn new(visitor: u64, kind: LinkKind, trust: LinkTrust, time_ms: i64) -> Self {
        Self {
            visitor,
            class: LinkClass {
                kind,
                is_unverified: trust != LinkTrust::Verified,
            },
            first_ms: time_ms,
            last_ms: time_ms,
        }
    }

    /// Creates the link to a visitor who sent a copy of the user's order.
    pub(super) fn of_buyer(visitor: u64, time_ms: i64) -> Self {
        Self::new(visitor, LinkKind::Buyer, LinkTrust::Verified, time_ms)
    }

    /// Returns true if the link comes from an order. A device's own users take precedence over such links.
    #[must_use]
    pub fn is_of_buyer(&self) -> bool {
        self.class.kind == LinkKind::Buyer
    }

    /// Returns true if a link of a visitor is a later form of another one. Both come with the keys of their users.
    #[must_use]
    pub fn supersedes((new, new_user): (Self, u64), (old, old_user): (Self, u64)) -> bool {
        // The test of the periods keeps a summary's link from before the new one.
        new_user == old_user
            && new.is_of_buyer() == old.is_of_buyer()
            && new.first_ms <= old.first_ms
            && old.last_ms <= new.last_ms
    }

    /// Returns true if an event with a key may have made the link.
    #[must_use]
    pub const fn is_verified(&self) -> bool {
        !self.class.is_unverified
    }

    /// Returns the alias that a link of `user` records, or `None` if it names a visitor.
    #[must_use]
    pub fn as_alias(&self, user: u64) -> Option<Alias> {
        (self.class.kind == LinkKind::FormerUser).then_some(Alias {
            is_unverified: self.class.is_unverified,
            time_ms: self.first_ms,
            former: self.visitor,
            user,
        })
    }

    /// Returns the period in which events join this visitor. It consists of whole days, so it rarely changes.
    const fn join_period(&self) -> Range<i64> {
        let (before, after) = match self.class.kind {
            LinkKind::Daily => DAILY_JOIN_DAYS,
            LinkKind::Lasting | LinkKind::Device => LASTING_JOIN_DAYS,
            LinkKind::Doubtful | LinkKind::FormerUser | LinkKind::Buyer => return 0..0,
        };
        (self.first_ms.div_euclid(DAY_MS) - before) * DAY_MS
            ..(self.last_ms.div_euclid(DAY_MS) + after + 1) * DAY_MS
    }

    /// Two daily hashes are never joined, because their addresses or user agents show that they are different devices.
    fn join(&self, event: UserEvent) -> Option<Join> {
        let visitor = self.visitor;
        let is_joined = visitor != event.visitor
            && (self.class.kind != LinkKind::Daily || event.kind != VisitorKind::Daily)
            && self.join_period().contains(&event.time_ms);
        is_joined.then_some(Join {
            event,
            visitor,
            replaces_visitor: self.class.kind == LinkKind::Device
                && event.kind == VisitorKind::UserOnDevice,
        })
    }
}

impl Person {
    /// Links the visitor of an event to the user, and adds the resulting joins of earlier events.
    pub(crate) fn link(
        &mut self,
        event: UserEvent,
        trust: LinkTrust,
        flags: EventFlags,
        joins: &mut Vec<Join>,
    ) {
        let kind = match event.kind {
            _ if trust == LinkTrust::Doubtful => LinkKind::Doubtful,
            VisitorKind::Daily => LinkKind::Daily,
            VisitorKind::Lasting | VisitorKind::UserOnDevice => LinkKind::Lasting,
            VisitorKind::Device => LinkKind::Device,
        };
        let mut link = VisitorLink::new(event.visitor, kind, trust, event.time_ms);
        let before = self.merge_link(&mut link);
        let reach = |link: VisitorLink| (link.join_period(), link.class.kind);
        if before.map(reach) != Some(reach(link)) && self.may_join_at(event.time_ms, flags)(&link) {
            let is_new = |join: &Join| {
                let known = before.and_then(|before| before.join(join.event));
                known.is_none_or(|known| known.replaces_visitor != join.replaces_visitor)
            };
            let all = self.minutes.iter().filter_map(|event| link.join(*event));
            joins.extend(all.filter(is_new));
        }
        self.limit_links();
    }

    /// Records the key of an id that the user had before.
    pub(crate) fn link_former_user(&mut self, key: u64, trust: LinkTrust, time_ms: i64) {
        self.merge_link(&mut VisitorLink::new(
            key,
            LinkKind::FormerUser,
            trust,
            time_ms,
        ));
        self.limit_links();
    }

    /// Stores a link after combining it with the known link of its visitor, and returns that earlier link.
    fn merge_link(&mut self, link: &mut VisitorLink) -> Option<VisitorLink> {
        let position = self
            .links
            .partition_point(|known| known.visitor < link.visitor);
        match self.links.get_mut(position) {
            Some(known) if known.visitor == link.visitor => {
                link.class.kind = match (known.class.kind, link.class.kind) {
                    (kind, LinkKind::Doubtful) | (LinkKind::Doubtful, kind) => kind,
                    (known, new) => known.max(new),
                };
                link.class.is_unverified &= known.class.is_unverified;
                link.first_ms = link.first_ms.min(known.first_ms);
                link.last_ms = link.last_ms.max(known.last_ms);
                Some(std::mem::replace(known, *link))
            }
            _ => {
                self.links.insert(position, *link);
                None
            }
        }
    }

    fn limit_links(&mut self) {
        if self.links.len() > LINKS_MAX {
            let rank = |link: &&VisitorLink| (!link.class.is_unverified, link.last_ms);
            let least = self.links.iter().min_by_key(rank).copied();
            self.links.retain(|link| Some(*link) != least);
        }
    }

    /// Records an event without a device, and adds its joins.
    pub(crate) fn add_event_without_device(
        &mut self,
        mut event: UserEvent,
        flags: EventFlags,
        joins: &mut Vec<Join>,
    ) {
        let position = self
            .minutes
            .partition_point(|known| known.key() < event.key());
        if let Some(known) = self
            .minutes
            .get_mut(position)
            .filter(|known| known.key() == event.key())
        {
            event.time_ms = event.time_ms.min(known.time_ms);
            event.kind = event.kind.max(known.kind);
            // The shortest visit timeout is a minute, so the event is in a run that already has the ids. Only a join that
            // replaces the visitor depends on the exact time.
            if std::mem::replace(known, event) == event || event.kind != VisitorKind::UserOnDevice {
                return;
            }
        } else {
            self.minutes.insert(position, event);
            if self.minutes.len() > MINUTES_MAX {
                self.minutes.remove(0);
            }
        }
        let may_join = self.may_join_at(event.time_ms, flags);
        let links = self.links.iter().filter(|link| may_join(link));
        joins.extend(links.filter_map(|link| link.join(event)));
    }

    /// Returns the test of whether a link is within the limit on a user's visitors at one time. From feature level 10, links
    /// without a key do not count against those with one.
    fn may_join_at(
        &self,
        time_ms: i64,
        flags: EventFlags,
    ) -> impl Fn(&VisitorLink) -> bool + use<> {
        let active = || {
            self.links
                .iter()
                .filter(|link| link.join_period().contains(&time_ms))
        };
        let admits_all = active().nth(ACTIVE_LINKS_MAX).is_none();
        let admits_verified = admits_all
            || flags.uses_keyed_orders()
                && active()
                    .filter(|link| link.is_verified())
                    .nth(ACTIVE_LINKS_MAX)
                    .is_none();
        move |link| admits_all || admits_verified && link.is_verified()
    }

    /// Returns true if the user's links may have joined visits.
    pub(super) const fn has_events_without_device(&self) -> bool {
        !self.minutes.is_empty()
    }

    pub(super) fn has_data_before(&self, time_ms: i64) -> bool {
        self.links.iter().any(|link| link.last_ms < time_ms)
            || self.minutes.iter().any(|event| event.time_ms < time_ms)
    }

    pub(super) fn remove_before(&mut self, time_ms: i64) {
        self.links.retain(|link| link.last_ms >= time_ms);
        self.minutes.retain(|event| event.time_ms >= time_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn class_of_a_link_keeps_its_stored_byte() {
        for (kind, trust, code) in [
            (LinkKind::Daily, LinkTrust::Verified, 0),
            (LinkKind::Lasting, LinkTrust::Verified, 1),
            (LinkKind::Device, LinkTrust::Unverified, 18),
            (LinkKind::Doubtful, LinkTrust::Doubtful, 19),
            (LinkKind::FormerUser, LinkTrust::Verified, 4),
            (LinkKind::Buyer, LinkTrust::Verified, 5),
        ] {
            let (link, row) = (VisitorLink::new(7, kind, trust, 0), [7, code, 0, 0]);
            assert_eq!(postcard::to_extend(&link, Vec::new()).unwrap(), row);
            assert_eq!(postcard::from_bytes(&row), Ok(link));
        }
        assert!(postcard::from_bytes::<VisitorLink>(&[7, 6, 0, 0]).is_err());
    }
}
