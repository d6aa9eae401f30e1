//! The event that gives a visit its attributes.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{applied_event::AppliedEvent, remap::Remap};
use crate::{NO_VALUE, ValueId};

/// In the stored form, this bit of the acquisition means that an inherited acquisition follows. Rows without such an
/// event keep the format of the previous version.
const KEEPS_SOURCE: u64 = 1 << 32;

/// The event that gives a visit its attributes. Ordered by time, then event id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin {
    pub(crate) time_ms: i64,
    pub(crate) id: u64,
    pub(crate) client: ValueId,
    pub(crate) geo: ValueId,
    /// The event's own acquisition.
    pub(crate) acquisition: ValueId,
    /// The acquisition of the visitor's previous visit, for an event that [keeps](AppliedEvent::keeps_source) it and
    /// opens a visit. It is [`NO_VALUE`] while no previous visit is known.
    pub(crate) inherited: Option<ValueId>,
}

impl Origin {
    pub(crate) fn from_event(event: &AppliedEvent) -> Self {
        Self {
            time_ms: event.time_ms,
            id: event.id,
            client: event.client,
            geo: event.geo,
            acquisition: event.acquisition,
            inherited: event.keeps_source.then_some(NO_VALUE),
        }
    }

    /// Returns the effective acquisition of the visit that the event opens.
    pub(crate) fn acquisition(&self) -> ValueId {
        match self.inherited {
            Some(inherited) if inherited != NO_VALUE => inherited,
            _ => self.acquisition,
        }
    }

    /// Translates every value id.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.client = remap.client(self.client);
        self.geo = remap.geo(self.geo);
        self.acquisition = remap.acquisition(self.acquisition);
        self.inherited = self.inherited.map(|inherited| remap.acquisition(inherited));
    }
}

impl Serialize for Origin {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let begin = (self.time_ms, self.id, self.client, self.geo);
        let acquisition = u64::from(self.acquisition);
        match self.inherited {
            None => (begin, acquisition).serialize(serializer),
            Some(inherited) => (begin, acquisition | KEEPS_SOURCE, inherited).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Origin {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OriginVisitor;
        impl<'de> de::Visitor<'de> for OriginVisitor {
            type Value = Origin;

            fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str("the origin event of a visit")
            }

            fn visit_seq<A: de::SeqAccess<'de>>(self, mut elements: A) -> Result<Origin, A::Error> {
                let missing = || de::Error::custom("the origin event is truncated");
                let (time_ms, id, client, geo) = elements.next_element()?.ok_or_else(missing)?;
                let acquisition: u64 = elements.next_element()?.ok_or_else(missing)?;
                Ok(Origin {
                    time_ms,
                    id,
                    client,
                    geo,
                    acquisition: ValueId::try_from(acquisition & !KEEPS_SOURCE)
                        .map_err(|_| de::Error::custom("an acquisition is out of range"))?,
                    inherited: match acquisition & KEEPS_SOURCE {
                        0 => None,
                        _ => Some(elements.next_element()?.ok_or_else(missing)?),
                    },
                })
            }
        }
        deserializer.deserialize_tuple(3, OriginVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_without_inherited_source_keeps_its_encoding() {
        let check = |acquisition: ValueId, inherited: Option<ValueId>, expect: &[u8]| {
            let origin = Origin {
                time_ms: -1,
                id: 2,
                client: 3,
                geo: 4,
                acquisition,
                inherited,
            };
            assert_eq!(postcard::to_stdvec(&origin).as_deref(), Ok(expect));
            assert_eq!(postcard::from_bytes(expect), Ok(origin));
            // Decoding does not consume the bytes that follow.
            let two = postcard::to_stdvec(&(origin, origin, 7_u8)).expect("the tuple serializes");
            assert_eq!(postcard::from_bytes(&two), Ok((origin, origin, 7_u8)));
        };
        check(5, None, &[1, 2, 3, 4, 5]);
        check(NO_VALUE, None, &[1, 2, 3, 4, 255, 255, 255, 255, 15]);
        check(5, Some(6), &[1, 2, 3, 4, 133, 128, 128, 128, 16, 6]);
    }
}
