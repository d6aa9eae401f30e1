//! The cursor of a subscription.

use std::collections::BTreeMap;

use prost::Message as _;
use ringtail_history::EventPosition;
use ringtail_proto::{GroupId, SiteId, wire::peer};

use super::{from_wire, to_wire};
use crate::error::ApiError;

const VERSION: u8 = 1;
/// The maximum size of an encoded cursor, enough for 256 groups.
const CURSOR_BYTES_MAX: usize = 16 << 10;

/// A subscriber's position in each group that has reported one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SubscriptionCursor {
    site: Option<SiteId>,
    after: BTreeMap<GroupId, EventPosition>,
}

impl SubscriptionCursor {
    /// Creates a cursor without any positions.
    pub(super) const fn new(site: Option<SiteId>) -> Self {
        Self {
            site,
            after: BTreeMap::new(),
        }
    }

    /// Returns the position in a group.
    pub(super) fn after(&self, group: GroupId) -> Option<EventPosition> {
        self.after.get(&group).copied()
    }

    /// Returns the position in the newest group. In the cursor of a site, the others are groups that the site has left.
    pub(super) fn latest(&self) -> Option<EventPosition> {
        self.after.values().next_back().copied()
    }

    /// Sets the position in a group. Returns `true` if the group had no position before.
    pub(super) fn advance(&mut self, group: GroupId, through: EventPosition) -> bool {
        self.after.insert(group, through).is_none()
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let groups = self.after.iter();
        let message = peer::Cursor {
            site: self.site.map_or(0, |site| site.0),
            groups: groups
                .map(|(group, position)| peer::GroupPosition {
                    group: group.0,
                    after: Some(to_wire(*position)),
                })
                .collect(),
        };
        let mut bytes = vec![VERSION];
        bytes.extend(message.encode_to_vec());
        bytes
    }

    /// Decodes a cursor and checks that it belongs to `site`.
    pub(super) fn decode(bytes: &[u8], site: Option<SiteId>) -> Result<Self, ApiError> {
        let invalid = || ApiError::invalid("invalid cursor");
        let body = match bytes.split_first() {
            Some((&VERSION, body)) if body.len() <= CURSOR_BYTES_MAX => body,
            _ => return Err(invalid()),
        };
        let message = peer::Cursor::decode(body).map_err(|_| invalid())?;
        if message.site != site.map_or(0, |site| site.0) {
            return Err(ApiError::invalid("the cursor belongs to another site"));
        }
        let groups = message.groups.into_iter();
        let after: Option<BTreeMap<GroupId, EventPosition>> = groups
            .map(|group| Some((GroupId(group.group), from_wire(group.after?))))
            .collect();
        Ok(Self {
            site,
            after: after.ok_or_else(invalid)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::LogIndex;

    use super::*;

    #[test]
    fn cursor_round_trips_only_for_its_own_site() {
        let site = Some(SiteId(7));
        let mut cursor = SubscriptionCursor::new(site);
        let position = EventPosition {
            index: LogIndex(900),
            slice: 2,
            offset: 31,
        };
        assert!(cursor.advance(GroupId(3), position));
        assert!(!cursor.advance(GroupId(3), EventPosition::end_of(LogIndex(901))));
        let bytes = cursor.encode();
        assert_eq!(SubscriptionCursor::decode(&bytes, site).ok(), Some(cursor));
        for (bytes, site, expected) in [
            (&bytes[..], None, "another site"),
            (&bytes[..], Some(SiteId(8)), "another site"),
            (&[], site, "invalid cursor"),
            (&[9, 1], site, "invalid cursor"),
            (&bytes[..bytes.len() - 1], site, "invalid cursor"),
        ] {
            let error =
                SubscriptionCursor::decode(bytes, site).expect_err("the cursor is rejected");
            assert!(error.message.contains(expected), "{error}");
        }
    }
}
