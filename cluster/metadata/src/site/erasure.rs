//! Erasures of a person or a whole site, and their progress.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_proto::{HourStart, LogIndex, NodeId, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{domain::Domain, ids::ErasureId, ring::node::Node};

/// The maximum number of stored erasures. Finished ones are evicted for new ones, oldest first. This limit affects the
/// outcome of commands, so it must be the same in all binaries of a ring.
pub const ERASURES_MAX: usize = 1_000;
/// The maximum number of visitors that one erasure covers.
pub const ERASED_VISITORS_MAX: usize = 10_000;
/// The maximum number of hours that an erasure changes in place.
pub const ERASED_HOURS_MAX: usize = 5_000;

/// The person or site to erase. People are identified only by hashes, so that the erasure itself does not retain their
/// identity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureSubject {
    /// A visitor, identified by the hashes of all ids that may belong to them.
    Visitor(Vec<u64>),
    /// The hash of a user id.
    User([u8; 16]),
    /// The whole site, which is deleted.
    Site,
    /// Imports that are undone, identified by the hashes of their sources.
    Imports(Vec<u64>),
}

/// The progress of an erasure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureStage {
    /// The site's archive is being searched for visitors that are the same person.
    Requested,
    /// The visitors are known. They are erased in place, or a generation that excludes them has to be started.
    Resolved,
    /// The replicas are building the generation that excludes the subject.
    Building,
    /// Queries no longer find the subject, and the remaining data is being removed from disk.
    Clearing,
    /// Every node has confirmed that no data remains.
    Done(UnixMillis),
    /// The erasure cannot be completed, for the given reason. Nothing was changed.
    Rejected(String),
}

/// A location in which a node can hold data of an erasure's subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ErasureLocation {
    /// Spooled events that are waiting for their group.
    Spool,
    /// The rows of earlier generations, which are counted to confirm their removal.
    State,
    /// Objects of the archive.
    Archive,
    /// Checkpoints in ScyllaDB or Cassandra.
    Mirror,
    /// Segments of the log.
    Log,
    /// Obsolete values in the store's files.
    Store,
}

impl ErasureLocation {
    /// All locations, in the order in which a node clears them. Clearing an earlier one can leave data in a later one.
    pub const ALL: [Self; 6] = [
        Self::Spool,
        Self::State,
        Self::Archive,
        Self::Mirror,
        Self::Log,
        Self::Store,
    ];

    /// Returns the location's name in status reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Spool => "spool",
            Self::State => "state",
            Self::Archive => "archive",
            Self::Mirror => "mirror",
            Self::Log => "log",
            Self::Store => "store",
        }
    }
}

/// The change with which an erasure removed its subject from a generation, instead of building a new one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InPlaceChange {
    /// The generation that was changed.
    pub generation: u32,
    /// The entry of the partition's log that completed the change.
    pub index: LogIndex,
    /// The hours whose visits changed. They show when the subject was active, so they are cleared when the erasure is
    /// done.
    pub hours: BTreeSet<HourStart>,
}

/// A period in which a visitor's events without a user id belong to an erased user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceSpan {
    /// The hash of the visitor.
    pub visitor: u64,
    /// The first instant of the period.
    pub from: UnixMillis,
    /// The last instant of the period.
    pub until: UnixMillis,
}

/// An erasure and its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Erasure {
    pub id: ErasureId,
    pub site: SiteId,
    /// The site's domain at the time of the request.
    pub domain: Domain,
    pub subject: ErasureSubject,
    pub requested_at: UnixMillis,
    /// The hashes of the visitors whose events without a user id belong to the user. They are resolved once, while the
    /// data still exists, and kept afterwards.
    pub visitors: Vec<u64>,
    /// The subject's events up to this time are erased, whenever they arrive. Later events are counted.
    pub until: UnixMillis,
    /// The first generation that never counted the subject. 0 until that is decided, and for a deleted site.
    pub generation: u32,
    pub stage: ErasureStage,
    /// The time at which each node cleared each location.
    pub cleared: BTreeMap<NodeId, BTreeMap<ErasureLocation, UnixMillis>>,
    /// Set if the subject was erased in place.
    pub in_place: Option<InPlaceChange>,
    /// The times at which the user had devices that other users have too.
    pub shared_devices: Vec<DeviceSpan>,
    /// The hashes of the other ids that aliases have given the user.
    pub other_user_ids: Vec<[u8; 16]>,
}

impl Erasure {
    /// Marks the erasure as done.
    pub(crate) fn finish(&mut self, at: UnixMillis) {
        self.stage = ErasureStage::Done(at);
        if let Some(change) = &mut self.in_place {
            change.hours.clear();
        }
    }

    /// Returns true if the erasure undoes an import.
    #[must_use]
    pub const fn undoes_import(&self) -> bool {
        matches!(self.subject, ErasureSubject::Imports(_))
    }

    /// Returns true until the erasure is done or rejected.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        !matches!(
            self.stage,
            ErasureStage::Done(_) | ErasureStage::Rejected(_)
        )
    }

    /// Returns true while queries can still find the subject.
    #[must_use]
    pub const fn is_visible(&self) -> bool {
        matches!(
            self.stage,
            ErasureStage::Requested | ErasureStage::Resolved | ErasureStage::Building
        )
    }

    /// Returns true if a generation has stopped counting the subject. A restore reopens such an erasure, but does not change this.
    #[must_use]
    pub const fn has_taken_effect(&self) -> bool {
        matches!(self.stage, ErasureStage::Clearing | ErasureStage::Done(_))
            || self.in_place.is_some()
    }

    /// Returns true if the node has cleared the location.
    #[must_use]
    pub fn is_cleared(&self, node: NodeId, location: ErasureLocation) -> bool {
        let locations = self.cleared.get(&node);
        locations.is_some_and(|locations| locations.contains_key(&location))
    }

    /// Returns true if all these nodes have cleared all locations.
    pub(crate) fn is_cleared_by<'a>(&self, mut members: impl Iterator<Item = &'a Node>) -> bool {
        members.all(|node| {
            let mut locations = ErasureLocation::ALL.into_iter();
            locations.all(|location| self.is_cleared(node.id, location))
        })
    }
}
