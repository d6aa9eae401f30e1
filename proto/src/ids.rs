//! Newtypes for ids, indexes and instants.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
        )]
        #[serde(transparent)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(formatter)
            }
        }

        impl From<$inner> for $name {
            fn from(value: $inner) -> Self {
                Self(value)
            }
        }
    };
}

number! {
    /// The id of a site. It stays the same when the site's domains change.
    SiteId(u64)
}
number! {
    /// A Raft group: 0 holds the metadata, 1..=N are partitions.
    GroupId(u32)
}
number! {
    /// A hash slot of sites; a table in the metadata maps slots to groups.
    Slot(u16)
}
number! {
    /// The id of a node in the ring. It is never reused after the node is removed.
    NodeId(u64)
}
number! {
    /// Position in a group's log.
    LogIndex(u64)
}
number! {
    /// The number of a generation, which is all derived state of a site under one set of rules.
    Generation(u32)
}

/// One generation of a site. Each has its own rows in the store and its own actor in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SiteGeneration {
    /// The site id.
    pub site: SiteId,
    /// The generation number.
    pub generation: Generation,
}

impl SiteGeneration {
    /// The smallest value in sort order.
    pub const MIN: Self = Self {
        site: SiteId(u64::MIN),
        generation: Generation(u32::MIN),
    };
    /// The largest value in sort order.
    pub const MAX: Self = Self {
        site: SiteId(u64::MAX),
        generation: Generation(u32::MAX),
    };

    /// Returns the initial generation of a site.
    #[must_use]
    pub const fn first(site: SiteId) -> Self {
        Self {
            site,
            generation: Generation(0),
        }
    }
}

impl fmt::Display for SiteGeneration {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { site, generation } = self;
        match generation.0 {
            0 => write!(formatter, "{site}"),
            _ => write!(formatter, "{site}#{generation}"),
        }
    }
}

number! {
    /// A keyed hash that identifies a visitor within one site.
    VisitorId(u64)
}
number! {
    /// Milliseconds since the Unix epoch.
    UnixMillis(i64)
}

impl UnixMillis {
    /// The length of a UTC day in milliseconds.
    pub const DAY: i64 = 24 * 3_600_000;

    /// Returns true if this time is more than 15 minutes after `other`, which ordinary clock skew does not explain.
    #[must_use]
    pub const fn is_far_ahead_of(self, other: Self) -> bool {
        self.0.saturating_sub(other.0) > 15 * 60_000
    }

    /// Returns the number of whole UTC days since the Unix epoch.
    #[must_use]
    pub const fn utc_day(self) -> i64 {
        self.0.div_euclid(Self::DAY)
    }
}

number! {
    /// UTC start of a site's local hour, in milliseconds since the Unix epoch.
    HourStart(i64)
}

/// Id of an event: 128 bits, normally a UUID. An event counts once per site and id.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct EventId(pub u128);

impl EventId {
    /// Returns the 64-bit hash used for deduplication and tie-breaking.
    #[must_use]
    pub fn hash(self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(&self.0.to_le_bytes())
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        uuid::Uuid::from_u128(self.0).fmt(formatter)
    }
}

impl SiteId {
    /// The number of hash slots over which sites are distributed.
    pub const SLOTS: u16 = 4096;

    /// Returns the slot of this site. The hash is fixed, so all nodes and versions agree.
    #[must_use]
    pub fn slot(self) -> Slot {
        let hash = xxhash_rust::xxh3::xxh3_64(&self.0.to_le_bytes());
        Slot((hash % u64::from(Self::SLOTS)) as u16)
    }
}
