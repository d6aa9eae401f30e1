//! Injected bugs that the checkers must detect.

use std::{fmt, str::FromStr, sync::Arc};

use ringtail_log::{Disk, FaultDisk};
use ringtail_server::faults::InjectedFault;

/// The bug that is injected into the nodes of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SimBug {
    /// No bug.
    #[default]
    None,
    /// An entry is acknowledged before it is proposed.
    AckBeforeWrite,
    /// A site that is loaded from its rows has lost its deduplication state.
    ForgetDedup,
    /// Spooled events are lost when the process exits.
    VolatileSpool,
    /// A replica that receives a snapshot omits the last rows.
    TruncatedSnapshot,
    /// The disk reports syncs that it has not performed.
    LyingDisk,
    /// A leader that restarts keeps leading in its old term.
    LeaderRestore,
}

impl SimBug {
    /// All bugs, excluding [`Self::None`].
    pub const ALL: [Self; 6] = [
        Self::AckBeforeWrite,
        Self::ForgetDedup,
        Self::VolatileSpool,
        Self::TruncatedSnapshot,
        Self::LyingDisk,
        Self::LeaderRestore,
    ];

    const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::AckBeforeWrite => "ack-before-write",
            Self::ForgetDedup => "forget-dedup",
            Self::VolatileSpool => "volatile-spool",
            Self::TruncatedSnapshot => "cut-snapshot",
            Self::LyingDisk => "lying-disk",
            Self::LeaderRestore => "leader-restore",
        }
    }

    /// Returns the fault that is injected when a node is assembled.
    pub(crate) const fn fault(self) -> InjectedFault {
        match self {
            // These bugs are injected into the disk instead.
            Self::None | Self::VolatileSpool | Self::LyingDisk => InjectedFault::None,
            Self::AckBeforeWrite => InjectedFault::AckBeforeWrite,
            Self::ForgetDedup => InjectedFault::ForgetDedup,
            Self::TruncatedSnapshot => InjectedFault::TruncatedSnapshots,
            Self::LeaderRestore => InjectedFault::LeaderRestore,
        }
    }

    pub(crate) fn spool_disk(self, disk: FaultDisk) -> Arc<dyn Disk> {
        match self {
            Self::VolatileSpool => Arc::new(FaultDisk::new()),
            _ => Arc::new(disk),
        }
    }
}

impl fmt::Display for SimBug {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl FromStr for SimBug {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == Self::None.name() {
            return Ok(Self::None);
        }
        let named = Self::ALL.into_iter().find(|bug| bug.name() == text);
        named.ok_or_else(|| {
            format!(
                "unknown bug {text}; expected one of {}",
                Self::ALL.map(Self::name).join(", ")
            )
        })
    }
}
