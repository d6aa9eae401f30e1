//! The number of partitions, and their splits.

use serde::{Deserialize, Serialize};

/// A request for more partitions. It has exactly one of these fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PartitionsChange {
    /// The new number of partitions, up to 256. The current number cancels the splits that have not switched yet.
    pub count: Option<u32>,
    /// The domain of a site whose slot gets a further partition to itself.
    pub site: Option<String>,
}

/// The partitions of the ring.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct PartitionsDocument {
    /// The current number of partitions.
    pub count: u32,
    /// The number after all requested splits.
    pub target: u32,
    /// The split that is under way.
    pub split: Option<SplitDocument>,
}

/// The transfer of some of a partition's sites to a new partition.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SplitDocument {
    /// The partition that splits.
    pub parent: u32,
    /// The new partition.
    pub child: u32,
    /// `copying`, `switching`, `dividing` or `cleaning`.
    pub stage: String,
}
