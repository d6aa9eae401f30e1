//! The records of operations on the whole ring. There is at most one of each kind.

use ringtail_proto::{Feature, UnixMillis};
use ringtail_ring::GroupWeights;
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    records::cluster_record::{ClusterRecord, ClusterRecordKey},
};

/// The name of a record that is the only one of its kind.
pub(crate) const SINGLE: &str = "ring";

/// The newest backup that was verified.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastBackup {
    /// The name of the backup.
    pub name: String,
    /// Its location, without credentials.
    pub to: String,
    /// The time at which it began. It has all events that were counted before.
    pub began: UnixMillis,
}

/// The newest rotation of the ring's certificate authority.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorityRotation {
    /// Increases with each attempt, so that the nodes can reject the steps of an earlier one.
    pub number: u64,
}

/// The measurements by which the partitions are placed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionWeights {
    /// The load and the size of each partition.
    pub partitions: GroupWeights,
}

impl ClusterRecord for PartitionWeights {
    const KIND: &'static str = "partition weights";
    const COUNT_MAX: u32 = 1;
    const FEATURE: Feature = Feature::WeightedPlacement;

    fn key(&self) -> ClusterRecordKey {
        single_key()
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

impl ClusterRecord for LastBackup {
    const KIND: &'static str = "last backup";
    const COUNT_MAX: u32 = 1;
    const FEATURE: Feature = Feature::LastBackup;
    /// The start of the backup is audited.
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        single_key()
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

impl ClusterRecord for AuthorityRotation {
    const KIND: &'static str = "certificate authority";
    const COUNT_MAX: u32 = 1;
    const FEATURE: Feature = Feature::AuthorityRotation;

    fn key(&self) -> ClusterRecordKey {
        single_key()
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

fn single_key() -> ClusterRecordKey {
    ClusterRecordKey {
        name: SINGLE.into(),
        site: None,
        parent: None,
    }
}
