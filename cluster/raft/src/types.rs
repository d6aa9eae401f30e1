//! The types that openraft is instantiated with.

use std::fmt;

use bytes::Bytes;
use openraft::type_config::alias;
use ringtail_runtime::trace::TraceParent;
use serde::{Deserialize, Serialize};

use crate::machine_adapter::MachineAdapter;
use crate::responder::CallbackResponder;
use crate::runtime::Runtime;
use crate::snapshot::SnapshotData;

/// A proposed command, which is opaque to this crate.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Command {
    pub(crate) bytes: Bytes,
    #[serde(skip)]
    pub(crate) trace: TraceParent,
}

impl From<Bytes> for Command {
    fn from(bytes: Bytes) -> Self {
        let trace = TraceParent::default();
        Self { bytes, trace }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "command of {} bytes", self.bytes.len())
    }
}

/// A state machine's reply to a command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reply(pub(crate) Bytes);

impl fmt::Display for Reply {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "reply of {} bytes", self.0.len())
    }
}

/// The openraft type configuration. Memberships contain only node ids; addresses are stored in the metadata group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TypeConfig;

impl openraft::RaftTypeConfig for TypeConfig {
    type D = Command;
    type R = Reply;
    type NodeId = u64;
    type Node = openraft::EmptyNode;
    type Term = u64;
    type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
    type Vote = openraft::impls::Vote<Self::LeaderId>;
    type Payload = openraft::EntryPayload<Command, u64, openraft::EmptyNode>;
    type Entry = openraft::Entry<Self::LeaderId, Self::Payload>;
    type AsyncRuntime = Runtime;
    type Responder<T>
        = CallbackResponder<T>
    where
        T: Send + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: Send + 'static;
    type ErrorSource = openraft::AnyError;
}

pub(crate) type CommittedLeaderId = alias::CommittedLeaderIdOf<TypeConfig>;
pub(crate) type Entry = alias::EntryOf<TypeConfig>;
pub(crate) type LeaderId = alias::LeaderIdOf<TypeConfig>;
pub(crate) type LogId = alias::LogIdOf<TypeConfig>;
pub(crate) type Membership = openraft::Membership<u64, openraft::EmptyNode>;
pub(crate) type Raft = openraft::Raft<TypeConfig, MachineAdapter>;
pub(crate) type Snapshot = alias::SnapshotOf<TypeConfig, SnapshotData>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<TypeConfig>;
pub(crate) type StoredMembership = alias::StoredMembershipOf<TypeConfig>;
pub(crate) type Vote = alias::VoteOf<TypeConfig>;
