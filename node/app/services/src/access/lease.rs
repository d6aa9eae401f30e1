//! Bounds how outdated this node's metadata may be when it accepts a session.

use std::time::Duration;

use ringtail_metadata::Metadata;
use ringtail_proto::ErrorKind;
use tokio::time::{Instant, timeout};

use crate::error::ApiError;

/// How long the leader's confirmation lasts. A revocation therefore reaches every node within this time, even one that
/// is cut off from the others.
const LEASE: Duration = Duration::from_secs(2);
/// How long a request waits for the leader. This allows for an election.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(5);

/// Confirms with the leader that the local metadata is current. Concurrent requests share one confirmation, and nothing
/// is written to the log.
pub(crate) struct MetadataLease {
    metadata: Metadata,
    /// The start of the latest successful confirmation.
    confirmed: parking_lot::Mutex<Option<Instant>>,
    confirming: tokio::sync::Mutex<()>,
}

impl MetadataLease {
    pub(crate) fn new(metadata: Metadata) -> Self {
        Self {
            metadata,
            confirmed: Default::default(),
            confirming: Default::default(),
        }
    }

    /// Waits until the metadata includes all writes older than the lease.
    pub(crate) async fn require_recent(&self) -> Result<(), ApiError> {
        self.require(LEASE).await
    }

    /// Waits until the metadata includes all writes that were acknowledged before this call.
    pub(crate) async fn require_current(&self) -> Result<(), ApiError> {
        self.require(Duration::ZERO).await
    }

    async fn require(&self, age_max: Duration) -> Result<(), ApiError> {
        let requested = Instant::now();
        let is_confirmed = || {
            self.confirmed
                .lock()
                .is_some_and(|at| at + age_max > requested)
        };
        if is_confirmed() {
            return Ok(());
        }
        let confirm = async {
            let _turn = self.confirming.lock().await;
            if !is_confirmed() {
                let started = Instant::now();
                self.metadata.read_barrier().await.ok()?;
                *self.confirmed.lock() = Some(started);
            }
            Some(())
        };
        let confirmed = timeout(CONFIRMATION_TIMEOUT, confirm).await.ok().flatten();
        confirmed.ok_or_else(|| {
            ApiError::new(
                ErrorKind::Unavailable,
                "accounts are unavailable; try again in a moment",
            )
        })
    }
}
