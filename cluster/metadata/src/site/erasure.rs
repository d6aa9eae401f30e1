//! Who is being erased from a site, or which site as a whole, and how far that is.

use std::collections::BTreeMap;

use ringtail_proto::{NodeId, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{domain::Domain, ids::ErasureId, ring::node::Node};

/// Erasures that are remembered: finished ones give way to new ones, the oldest first. It decides over commands: all
/// binaries of a ring have the same.
pub const ERASURES_MAX: usize = 1_000;
/// Visitors that one erasure may cover.
pub const ERASED_VISITORS_MAX: usize = 10_000;

/// Who or what goes. Only hashes: the order to forget somebody must not be what remembers them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureSubject {
    /// A visitor, by the hashes of all numbers that may be theirs.
    Visitor(Vec<u64>),
    /// The hash of a user id.
    User([u8; 16]),
    /// The site itself, which is deleted.
    Site,
}

/// How far an erasure is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureStage {
    /// Who is the same person is being looked for in the site's past.
    Asked,
    /// That is known, and a generation without them has to be begun.
    Known,
    /// The replicas derive the generation without them.
    Building,
    /// No question finds the subject any more; what is left of them on disks goes.
    Clearing,
    /// Every node has said that nothing is left.
    Done(UnixMillis),
    /// It cannot be carried out, for this reason; nothing was changed.
    Refused(String),
}

/// Where a node keeps something of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ErasurePlace {
    /// Events that wait for their group.
    Spool,
    /// Rows of the generations before, counted.
    State,
    /// Objects of the archive.
    Archive,
    /// Checkpoints in ScyllaDB or Cassandra.
    Mirror,
    /// Segments of the log.
    Log,
    /// Old values in the files of the store.
    Store,
}

impl ErasurePlace {
    /// All places, in the order in which a node clears them: what comes first may leave traces in what comes later.
    pub const ALL: [Self; 6] = [
        Self::Spool,
        Self::State,
        Self::Archive,
        Self::Mirror,
        Self::Log,
        Self::Store,
    ];

    /// Its name in reports.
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

/// An erasure and how far it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// Its id.
    pub id: ErasureId,
    /// The site.
    pub site: SiteId,
    /// What the site was called when it was asked for.
    pub domain: Domain,
    /// Who or what goes.
    pub subject: ErasureSubject,
    /// When it was asked for.
    pub asked: UnixMillis,
    /// Hashes of the visitors whose events without any user id are the user's. Found once, while there is something to
    /// find them in, and kept from then on.
    pub visitors: Vec<u64>,
    /// Events of the subject up to here go, whenever they come; later ones count.
    pub until: UnixMillis,
    /// The first generation that does not know them; 0 until one is begun, and for a deleted site.
    pub generation: u32,
    /// How far it is.
    pub stage: ErasureStage,
    /// When each node had cleared which place.
    pub cleared: BTreeMap<NodeId, BTreeMap<ErasurePlace, UnixMillis>>,
}

impl Erasure {
    /// True until every node has done its part, or it has turned out that none can.
    #[must_use]
    pub const fn is_open(&self) -> bool {
        !matches!(self.stage, ErasureStage::Done(_) | ErasureStage::Refused(_))
    }

    /// True as long as questions may find the subject.
    #[must_use]
    pub const fn is_visible(&self) -> bool {
        matches!(
            self.stage,
            ErasureStage::Asked | ErasureStage::Known | ErasureStage::Building
        )
    }

    /// True once a node has cleared a place.
    #[must_use]
    pub fn is_cleared(&self, node: NodeId, place: ErasurePlace) -> bool {
        let places = self.cleared.get(&node);
        places.is_some_and(|places| places.contains_key(&place))
    }

    /// True when none of these nodes has anything left to clear.
    pub(crate) fn is_cleared_by<'a>(&self, mut members: impl Iterator<Item = &'a Node>) -> bool {
        members.all(|node| {
            let mut places = ErasurePlace::ALL.into_iter();
            places.all(|place| self.is_cleared(node.id, place))
        })
    }
}
