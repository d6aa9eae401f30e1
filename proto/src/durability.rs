//! The guarantee under which events are acknowledged.

/// Where acknowledged events are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// A quorum of the group has the events on disk.
    Quorum,
    /// This node has the events on disk, as does one other node if any was reachable. They are forwarded to their group
    /// once it has a leader again.
    Spooled,
}
