//! The start of a visit, and the attributes that its events supply.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{applied_event::AppliedEvent, attendance::Attendance, remap::Remap};
use crate::{NO_VALUE, ValueId, Values};

/// In the stored form, this bit of the acquisition means that an inherited acquisition follows. Rows without such an
/// event keep the format of the previous version.
const KEEPS_SOURCE: u64 = 1 << 32;
/// Likewise, this bit means that a [`Provenance`] follows.
const HAS_PROVENANCE: u64 = 1 << 33;

/// The earliest of some events, with each attribute from the first event that knows it. Ordered by time, then event id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin {
    pub(crate) time_ms: i64,
    pub(crate) id: u64,
    pub(crate) client: ValueId,
    pub(crate) geo: ValueId,
    /// The acquisition that the events state.
    pub(crate) acquisition: ValueId,
    /// The acquisition of the visitor's previous visit, for an event that [keeps](AppliedEvent::keeps_source) it and
    /// opens a visit. It is [`NO_VALUE`] while no previous visit is known.
    pub(crate) inherited: Option<ValueId>,
    pub(crate) provenance: Provenance,
}

/// The events that supplied the attributes of an [`Origin`]. By default, the earliest event supplied all of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Provenance {
    pub(crate) attendance: Attendance,
    /// The suppliers of the client, the location and the acquisition.
    suppliers: [Supplier; 3],
    /// Whether a later event has a source, which takes precedence over an inherited one.
    has_later_source: bool,
}

/// An event, relative to the earliest one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Supplier {
    delay_ms: u32,
    /// The bits in which the upper halves of the two event ids differ.
    id_bits: u32,
}

impl Supplier {
    /// No event knows the attribute.
    const NONE: Self = Self {
        delay_ms: u32::MAX,
        id_bits: 0,
    };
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
            provenance: Provenance {
                attendance: event.attendance,
                suppliers: event.knows.map(|knows| {
                    if knows {
                        Supplier::default()
                    } else {
                        Supplier::NONE
                    }
                }),
                has_later_source: false,
            },
        }
    }

    /// Combines the origins of two sets of events in one hour. The order of merging does not affect the result.
    pub(crate) fn merge(one: Option<Self>, other: Option<Self>, values: &Values) -> Option<Self> {
        let (Some(one), Some(other)) = (one, other) else {
            return one.or(other);
        };
        let (mut first, later) = (one.min(other), one.max(other));
        if first.provenance == Provenance::default() {
            return Some(first);
        }
        let (own_keys, provenance) = (first.supplier_keys(), &mut first.provenance);
        provenance.attendance = provenance.attendance.min(later.provenance.attendance);
        let attributes = [
            (&mut first.client, later.client),
            (&mut first.geo, later.geo),
            (&mut first.acquisition, later.acquisition),
        ];
        let keys = own_keys.into_iter().zip(later.supplier_keys());
        for (((value, offered), supplier), (own, key)) in attributes
            .into_iter()
            .zip(&mut provenance.suppliers)
            .zip(keys)
        {
            if let Some((time_ms, id)) = key.filter(|_| own.is_none() || key < own) {
                *value = offered;
                *supplier = Supplier {
                    delay_ms: (time_ms - first.time_ms) as u32,
                    id_bits: id ^ (first.id >> 32) as u32,
                };
            }
        }
        provenance.has_later_source = first.inherited.is_some()
            && values
                .acquisition(first.acquisition)
                .is_some_and(|it| !it.source.is_empty());
        Some(first)
    }

    /// Returns the time and the upper half of the id of each attribute's supplier.
    fn supplier_keys(&self) -> [Option<(i64, u32)>; 3] {
        self.provenance.suppliers.map(|it| {
            (it != Supplier::NONE).then(|| {
                (
                    self.time_ms + i64::from(it.delay_ms),
                    it.id_bits ^ (self.id >> 32) as u32,
                )
            })
        })
    }

    /// Returns whether the client, the location and the acquisition are known.
    pub(crate) fn knows(&self) -> [bool; 3] {
        let [client, geo, acquisition] = self.provenance.suppliers.map(|it| it != Supplier::NONE);
        [
            client,
            geo,
            acquisition || self.inherited.is_some_and(|it| it != NO_VALUE),
        ]
    }

    /// Returns the effective acquisition of the visit that the event opens.
    pub(crate) fn acquisition(&self) -> ValueId {
        match self.inherited {
            Some(inherited) if inherited != NO_VALUE && !self.provenance.has_later_source => {
                inherited
            }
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
        let provenance = Some(self.provenance).filter(|it| *it != Provenance::default());
        let acquisition = acquisition | provenance.map_or(0, |_| HAS_PROVENANCE);
        match (self.inherited, provenance) {
            (None, None) => (begin, acquisition).serialize(serializer),
            (None, Some(provenance)) => (begin, acquisition, provenance).serialize(serializer),
            (Some(inherited), None) => {
                (begin, acquisition | KEEPS_SOURCE, inherited).serialize(serializer)
            }
            (Some(inherited), Some(provenance)) => {
                (begin, acquisition | KEEPS_SOURCE, inherited, provenance).serialize(serializer)
            }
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
                    acquisition: ValueId::try_from(acquisition & !(KEEPS_SOURCE | HAS_PROVENANCE))
                        .map_err(|_| de::Error::custom("an acquisition is out of range"))?,
                    inherited: match acquisition & KEEPS_SOURCE {
                        0 => None,
                        _ => Some(elements.next_element()?.ok_or_else(missing)?),
                    },
                    provenance: match acquisition & HAS_PROVENANCE {
                        0 => Provenance::default(),
                        _ => elements.next_element()?.ok_or_else(missing)?,
                    },
                })
            }
        }
        deserializer.deserialize_tuple(4, OriginVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_without_inherited_source_keeps_its_encoding() {
        let check = |acquisition: ValueId, inherited: Option<ValueId>, expect: &[u8]| {
            let origin = Origin {
                provenance: Provenance::default(),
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
