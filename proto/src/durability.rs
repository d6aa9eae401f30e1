//! The guarantee under which events are acknowledged.

/// What keeps events from being lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// A quorum of the group holds them on disk.
    Quorum,
    /// This node holds them on disk, and one other if any was within reach; they go to their group once it has a
    /// leader again.
    Spooled,
}
