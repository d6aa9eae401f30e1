//! The groups of attributes that describe a visit.

use super::BlockSegment;
use crate::ValueId;

/// An attribute group that a visit takes from the first event that knows it. Each is one dictionary entry with several fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attribute {
    /// The browser and the device.
    Client,
    /// The location.
    Geo,
    /// The source and the campaign.
    Acquisition,
}

impl Attribute {
    /// All groups.
    pub const ALL: [Self; 3] = [Self::Client, Self::Geo, Self::Acquisition];

    /// Returns the id of this attribute group in a segment.
    #[inline]
    #[must_use]
    pub const fn of(self, segment: &BlockSegment) -> ValueId {
        match self {
            Self::Client => segment.client,
            Self::Geo => segment.geo,
            Self::Acquisition => segment.acquisition,
        }
    }
}
