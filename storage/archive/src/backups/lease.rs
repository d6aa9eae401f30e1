//! Leases that make writing and deleting backups mutually exclusive.
//!
//! A backup reuses existing parts, and a deletion removes parts that no manifest references yet, so the two must not
//! overlap. Each first writes a small lease file and then lists the others, so at least one of two concurrent
//! operations sees the other. This requires list-after-write consistency, and a store that does not list the process's
//! own file is rejected. A holder renews its file periodically. A file that was not renewed for an hour, by the store's
//! clock, is considered abandoned and is deleted. A holder that was only suspended then finds its file missing.

use std::{
    hash::{BuildHasher as _, Hasher as _, RandomState},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures::TryStreamExt as _;
use ringtail_runtime::boxed;
use tokio::task::AbortHandle;

use super::BackupStore;
use crate::{archive::Archive, error::ArchiveError};

const LEASES: &str = "backups/v1/leases";
const RENEWAL_INTERVAL: Duration = Duration::from_secs(60);
const EXPIRY_MS: i64 = 3_600_000;

/// The operation that a lease protects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LeaseKind {
    Write,
    Delete,
}

impl LeaseKind {
    const fn prefix(self) -> &'static str {
        match self {
            Self::Write => "write-",
            Self::Delete => "delete-",
        }
    }

    /// Returns true unless both operations are writes. Deletion is exclusive.
    const fn excludes(self, other: Self) -> bool {
        !matches!((self, other), (Self::Write, Self::Write))
    }

    fn from_path(path: &str) -> Option<Self> {
        let (_, name) = path.rsplit_once('/')?;
        let mut kinds = [Self::Write, Self::Delete].into_iter();
        kinds.find(|kind| name.starts_with(kind.prefix()))
    }
}

/// A lease for writing, which blocks deletions, or for deleting, which blocks all other operations. Release it with
/// [`BackupLease::release`]; if it is only dropped, it expires after an hour.
#[derive(Debug)]
pub struct BackupLease {
    store: Arc<Archive>,
    path: String,
    renewal_task: AbortHandle,
}

impl BackupStore {
    /// Acquires the lease for writing a backup with this name.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Busy`] while backups are being deleted, or fails if the store stays unavailable.
    #[boxed]
    pub async fn begin_writing(&self, name: &str) -> Result<BackupLease, ArchiveError> {
        let path = format!("{LEASES}/{}{name}", LeaseKind::Write.prefix());
        self.acquire_lease(LeaseKind::Write, path).await
    }

    /// Checks that another process's write lease for this backup is visible in this store.
    ///
    /// # Errors
    /// Returns [`ArchiveError::NotShared`] if it is not, or fails if the store stays unavailable.
    #[boxed]
    pub async fn check_writing(&self, name: &str) -> Result<(), ArchiveError> {
        let path = format!("{LEASES}/{}{name}", LeaseKind::Write.prefix());
        match self.store.size(&path).await {
            Ok(_) => Ok(()),
            Err(ArchiveError::Missing { .. }) => Err(ArchiveError::NotShared {
                at: self.location().to_string(),
            }),
            Err(error) => Err(error),
        }
    }

    /// Acquires the lease for deleting.
    pub(super) async fn begin_deleting(&self, name: &str) -> Result<BackupLease, ArchiveError> {
        // A random suffix gives concurrent deletions of the same backup separate files.
        let own = RandomState::new().build_hasher().finish();
        let path = format!("{LEASES}/{}{name}-{own:016x}", LeaseKind::Delete.prefix());
        self.acquire_lease(LeaseKind::Delete, path).await
    }

    async fn acquire_lease(
        &self,
        kind: LeaseKind,
        path: String,
    ) -> Result<BackupLease, ArchiveError> {
        self.store.write(&path, &Bytes::from_static(b"\n")).await?;
        let lease = BackupLease::new(Arc::clone(&self.store), path);
        match self.find_conflicting_lease(kind, &lease.path).await {
            Ok(None) => Ok(lease),
            Ok(Some(by)) => {
                lease.release().await;
                let at = self.location().to_string();
                Err(ArchiveError::Busy { at, by })
            }
            Err(error) => {
                lease.release().await;
                Err(error)
            }
        }
    }

    /// Returns the name of a conflicting lease, if any, and deletes expired leases.
    async fn find_conflicting_lease(
        &self,
        kind: LeaseKind,
        own: &str,
    ) -> Result<Option<String>, ArchiveError> {
        let leases: Vec<_> = self.store.list(LEASES).try_collect().await?;
        if !leases.iter().any(|lease| lease.path == own) {
            let at = self.location().to_string();
            return Err(ArchiveError::InconsistentListing { at });
        }
        let now = leases.iter().map(|lease| lease.modified.0).max();
        for lease in leases.iter().filter(|lease| lease.path != own) {
            if now.is_some_and(|now| now - lease.modified.0 > EXPIRY_MS) {
                self.store.delete(&lease.path).await?;
                continue;
            }
            if LeaseKind::from_path(&lease.path).is_some_and(|other| kind.excludes(other)) {
                let by = lease.path.rsplit('/').next().unwrap_or_default();
                return Ok(Some(by.to_owned()));
            }
        }
        Ok(None)
    }
}

impl BackupLease {
    fn new(store: Arc<Archive>, path: String) -> Self {
        let (renewed, at) = (Arc::clone(&store), path.clone());
        let renewal_task = tokio::spawn(async move {
            loop {
                tokio::time::sleep(RENEWAL_INTERVAL).await;
                match renew(&renewed, &at).await {
                    Ok(()) => {}
                    // The holder detects the loss when it finishes.
                    Err(ArchiveError::LeaseLost { .. }) => return,
                    Err(error) => tracing::warn!(%error, "backup: cannot renew a lease"),
                }
            }
        });
        Self {
            store,
            path,
            renewal_task: renewal_task.abort_handle(),
        }
    }

    /// Renews the lease, or fails if it was lost.
    pub(super) async fn renew(&self) -> Result<(), ArchiveError> {
        renew(&self.store, &self.path).await
    }

    /// Releases the lease, so that other operations can start immediately.
    #[boxed]
    pub async fn release(self) {
        self.renewal_task.abort();
        if let Err(error) = self.store.delete(&self.path).await {
            tracing::warn!(%error, "backup: cannot release a lease; it expires in an hour");
        }
    }
}

impl Drop for BackupLease {
    fn drop(&mut self) {
        self.renewal_task.abort();
    }
}

async fn renew(store: &Archive, path: &str) -> Result<(), ArchiveError> {
    match store.size(path).await {
        Ok(_) => store.write(path, &Bytes::from_static(b"\n")).await,
        Err(ArchiveError::Missing { path }) => Err(ArchiveError::LeaseLost { path }),
        Err(error) => Err(error),
    }
}
