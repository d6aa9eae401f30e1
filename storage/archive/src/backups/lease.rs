//! Who writes or deletes here now.
//!
//! A backup counts on parts that are there already, and a deletion takes parts away that no catalogue names yet: so
//! neither begins while the other is under way. Each leaves a small file first and then looks for those of others, so of
//! two that begin at once at least one sees the other. That takes a store whose lists show what was written: one that does not
//! show one's own file is refused. A holder renews its file; one that was not renewed for an hour, by
//! the store's own clock, belongs to a process that died. A holder that merely slept finds its file gone.

use std::{
    hash::{BuildHasher as _, Hasher as _, RandomState},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures::TryStreamExt as _;
use ringtail_runtime::boxed;
use tokio::task::AbortHandle;

use super::BackupPlace;
use crate::{archive::Archive, error::ArchiveError};

const LEASES: &str = "backups/v1/leases";
const RENEWAL_INTERVAL: Duration = Duration::from_secs(60);
const DEAD_AFTER_MS: i64 = 3_600_000;

/// What somebody does here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Deed {
    Write,
    Delete,
}

impl Deed {
    const fn prefix(self) -> &'static str {
        match self {
            Self::Write => "write-",
            Self::Delete => "delete-",
        }
    }

    /// Several may write at once; who deletes is alone.
    const fn excludes(self, other: Self) -> bool {
        !matches!((self, other), (Self::Write, Self::Write))
    }

    fn of(path: &str) -> Option<Self> {
        let (_, name) = path.rsplit_once('/')?;
        let mut deeds = [Self::Write, Self::Delete].into_iter();
        deeds.find(|deed| name.starts_with(deed.prefix()))
    }
}

/// While it lives no part is deleted, or no other one is written. Give it back with [`Lease::release`]; one that is only
/// dropped ends after an hour.
#[derive(Debug)]
pub struct Lease {
    store: Arc<Archive>,
    path: String,
    renewing: AbortHandle,
}

impl BackupPlace {
    /// Begins to write a backup of this name.
    ///
    /// # Errors
    /// [`ArchiveError::Busy`] while backups are being deleted, or when the store stays unavailable.
    #[boxed]
    pub async fn begin_writing(&self, name: &str) -> Result<Lease, ArchiveError> {
        let path = format!("{LEASES}/{}{name}", Deed::Write.prefix());
        self.take(Deed::Write, path).await
    }

    /// Makes sure that a backup of this name is being written here, as another process said.
    ///
    /// # Errors
    /// [`ArchiveError::NotShared`] when it is not, or when the store stays unavailable.
    #[boxed]
    pub async fn check_writing(&self, name: &str) -> Result<(), ArchiveError> {
        let path = format!("{LEASES}/{}{name}", Deed::Write.prefix());
        match self.store.size(&path).await {
            Ok(_) => Ok(()),
            Err(ArchiveError::Missing { .. }) => Err(ArchiveError::NotShared {
                at: self.location().to_string(),
            }),
            Err(error) => Err(error),
        }
    }

    /// Begins to delete.
    pub(super) async fn begin_deleting(&self, name: &str) -> Result<Lease, ArchiveError> {
        // Of two that delete the same backup each has a file of its own.
        let own = RandomState::new().build_hasher().finish();
        let path = format!("{LEASES}/{}{name}-{own:016x}", Deed::Delete.prefix());
        self.take(Deed::Delete, path).await
    }

    async fn take(&self, deed: Deed, path: String) -> Result<Lease, ArchiveError> {
        self.store.write(&path, &Bytes::from_static(b"\n")).await?;
        let lease = Lease::new(Arc::clone(&self.store), path);
        match self.find_other(deed, &lease.path).await {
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

    /// Somebody who has to be waited for. What the dead left is removed.
    async fn find_other(&self, deed: Deed, own: &str) -> Result<Option<String>, ArchiveError> {
        let leases: Vec<_> = self.store.list(LEASES).try_collect().await?;
        if !leases.iter().any(|lease| lease.path == own) {
            let at = self.location().to_string();
            return Err(ArchiveError::ListsLag { at });
        }
        let now = leases.iter().map(|lease| lease.modified.0).max();
        for lease in leases.iter().filter(|lease| lease.path != own) {
            if now.is_some_and(|now| now - lease.modified.0 > DEAD_AFTER_MS) {
                self.store.delete(&lease.path).await?;
                continue;
            }
            if Deed::of(&lease.path).is_some_and(|other| deed.excludes(other)) {
                let by = lease.path.rsplit('/').next().unwrap_or_default();
                return Ok(Some(by.to_owned()));
            }
        }
        Ok(None)
    }
}

impl Lease {
    fn new(store: Arc<Archive>, path: String) -> Self {
        let (renewed, at) = (Arc::clone(&store), path.clone());
        let renewing = tokio::spawn(async move {
            loop {
                tokio::time::sleep(RENEWAL_INTERVAL).await;
                match renew(&renewed, &at).await {
                    Ok(()) => {}
                    // Who holds it learns that at the end.
                    Err(ArchiveError::LeaseLost { .. }) => return,
                    Err(error) => tracing::warn!(%error, "backup: a lease is not renewed"),
                }
            }
        });
        Self {
            store,
            path,
            renewing: renewing.abort_handle(),
        }
    }

    /// Makes sure that it still holds.
    pub(super) async fn renew(&self) -> Result<(), ArchiveError> {
        renew(&self.store, &self.path).await
    }

    /// Lets others begin at once.
    #[boxed]
    pub async fn release(self) {
        self.renewing.abort();
        if let Err(error) = self.store.delete(&self.path).await {
            tracing::warn!(%error, "backup: a lease stays for an hour");
        }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.renewing.abort();
    }
}

async fn renew(store: &Archive, path: &str) -> Result<(), ArchiveError> {
    match store.size(path).await {
        Ok(_) => store.write(path, &Bytes::from_static(b"\n")).await,
        Err(ArchiveError::Missing { path }) => Err(ArchiveError::LeaseLost { path }),
        Err(error) => Err(error),
    }
}
