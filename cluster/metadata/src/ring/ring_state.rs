//! Ring-wide state other than nodes and groups.

use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize};

/// The `ring` row, which is absent in a ring that never had a second node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RingState {
    /// Ids are assigned from 1 and never reused.
    pub(crate) last_node: u64,
    pub(crate) last_token: u64,
    /// The maximum number of replicas per group.
    pub(crate) replicas_max: u8,
    /// The minimum feature level of a joining node.
    pub(crate) feature_gate: u32,
    /// The time at which the gate reached level 9. Earlier events were counted under other definitions.
    pub(crate) order_records_since: Option<UnixMillis>,
}

impl Default for RingState {
    fn default() -> Self {
        Self {
            last_node: 0,
            last_token: 0,
            replicas_max: 3,
            feature_gate: 0,
            order_records_since: None,
        }
    }
}
