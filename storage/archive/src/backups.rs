//! The backup store: content-addressed parts, and manifests that list the parts of each backup.
//!
//! The layout below `backups/v1/` in the store's prefix:
//!
//! | path | content |
//! |---|---|
//! | `cluster.json` | the cluster that owns the backups |
//! | `parts/` first two digits `/` hash | data, addressed by its BLAKE3 hash and shared between backups |
//! | `catalogues/` name | a backup's manifest, written last; a backup without one does not exist |
//! | `leases/` | the processes that are currently writing or deleting |

mod deletion;
mod lease;
mod manifest;
mod part;
mod verification;

use std::{path::Path, sync::Arc};

use bytes::Bytes;
use futures::TryStreamExt as _;
use object_store::ObjectStore;
use ringtail_runtime::boxed;

pub use deletion::DeletedParts;
pub use lease::BackupLease;
pub use manifest::{BackedUpObject, BackupManifest, BackupPosition, GroupBackup, PartListing};
pub use part::BackupPart;
pub use verification::VerifiedBackup;

use crate::{
    archive::{Archive, ArchiveOptions},
    cluster_file,
    error::ArchiveError,
    location::StoreLocation,
};

const CLUSTER_FILE: &str = "backups/v1/cluster.json";
const MANIFESTS_FOLDER: &str = "backups/v1/catalogues";
/// A part holds at least one row, and a checkpoint store accepts rows of up to 1 GiB.
const PART_BYTES_MAX: u64 = (1 << 30) + (1 << 20);
/// A longer outage of the store fails the backup. The next backup reuses the parts already stored.
const RETRY_MS_MAX: u64 = 60_000;

/// The store that holds one ring's backups. Clones share the connection.
#[derive(Clone, Debug)]
pub struct BackupStore {
    store: Arc<Archive>,
    cluster: String,
}

impl BackupStore {
    /// Opens the store for writing a ring's backups, claiming it if it is empty.
    ///
    /// # Errors
    /// Returns [`ArchiveError::OtherCluster`] if it holds another ring's backups, or fails if it cannot be reached or
    /// written.
    #[boxed]
    pub async fn open_for(location: StoreLocation, cluster: &str) -> Result<Self, ArchiveError> {
        let store = connect(location).await?;
        cluster_file::claim(&store, CLUSTER_FILE, cluster).await?;
        Ok(Self {
            store: Arc::new(store),
            cluster: cluster.to_owned(),
        })
    }

    /// Opens the backups on an existing object store. The location is only used as its name.
    ///
    /// # Errors
    /// See [`Self::open_for`].
    #[boxed]
    pub async fn open_store(
        store: Arc<dyn ObjectStore>,
        location: StoreLocation,
        cluster: &str,
    ) -> Result<Self, ArchiveError> {
        let store = Archive::from_store(
            store,
            object_store::path::Path::default(),
            options(location),
        );
        cluster_file::claim(&store, CLUSTER_FILE, cluster).await?;
        Ok(Self {
            store: Arc::new(store),
            cluster: cluster.to_owned(),
        })
    }

    /// Opens an existing backup store.
    ///
    /// # Errors
    /// Returns [`ArchiveError::NoBackups`] if it was never used for backups, or fails if it cannot be reached.
    #[boxed]
    pub async fn open(location: StoreLocation) -> Result<Self, ArchiveError> {
        let at = location.to_string();
        // Opening for reading must not create the directory.
        if location.directory().is_some_and(|path| !path.is_dir()) {
            return Err(ArchiveError::NoBackups { at });
        }
        let store = connect(location).await?;
        let file = store
            .read(CLUSTER_FILE, 0)
            .await
            .map_err(|error| match error {
                ArchiveError::Missing { .. } => ArchiveError::NoBackups { at },
                other => other,
            })?;
        Ok(Self {
            cluster: cluster_file::read(CLUSTER_FILE, &file)?,
            store: Arc::new(store),
        })
    }

    /// Returns the cluster that owns the backups.
    #[must_use]
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Returns the location of the store.
    #[must_use]
    pub fn location(&self) -> &StoreLocation {
        &self.store.options().location
    }

    /// Stores bytes unless they already exist. Returns their part and whether they were new.
    ///
    /// # Errors
    /// Fails if the store stays unavailable, rejects the write or is full.
    #[boxed]
    pub async fn put(&self, bytes: &Bytes) -> Result<(BackupPart, bool), ArchiveError> {
        let part = BackupPart::for_bytes(bytes);
        if self.contains(&part).await? {
            return Ok((part, false));
        }
        self.store.write(&part.path(), bytes).await?;
        Ok((part, true))
    }

    /// Returns true if a part with this hash and size exists. Only [`Self::get`] verifies its content.
    ///
    /// # Errors
    /// Fails if the store stays unavailable.
    #[boxed]
    pub async fn contains(&self, part: &BackupPart) -> Result<bool, ArchiveError> {
        match self.store.size(&part.path()).await {
            Ok(bytes) => Ok(bytes == part.bytes),
            Err(ArchiveError::Missing { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Reads and verifies a part.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Missing`] or [`ArchiveError::Damaged`], or fails if the store stays unavailable.
    #[boxed]
    pub async fn get(&self, part: &BackupPart) -> Result<Bytes, ArchiveError> {
        let path = part.path();
        let bytes = self.store.read(&path, part.bytes).await?;
        if BackupPart::for_bytes(&bytes) == *part {
            Ok(bytes)
        } else {
            Err(ArchiveError::damaged(
                &path,
                "its hash or size does not match",
            ))
        }
    }

    /// Completes a backup by writing its manifest. The lease must have been held since before the first part was
    /// stored.
    ///
    /// # Errors
    /// Returns [`ArchiveError::LeaseLost`] if parts may have been deleted in the meantime, or fails if the store stays
    /// unavailable.
    #[boxed]
    pub async fn finish(
        &self,
        manifest: &BackupManifest,
        lease: &BackupLease,
    ) -> Result<(), ArchiveError> {
        let bytes = manifest.encode()?;
        lease.renew().await?;
        self.store.write(&path_of(&manifest.name), &bytes).await
    }

    /// Reads the manifest of a backup by name.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Missing`], [`ArchiveError::Newer`] or [`ArchiveError::Damaged`], or fails if the store
    /// stays unavailable.
    #[boxed]
    pub async fn manifest(&self, name: &str) -> Result<BackupManifest, ArchiveError> {
        let path = path_of(name);
        if !manifest::is_valid_name(name) {
            return Err(ArchiveError::Missing { path });
        }
        BackupManifest::decode(&path, &self.store.read(&path, 0).await?)
    }

    /// Returns the names of all backups, oldest first.
    ///
    /// # Errors
    /// Fails if the store does not respond.
    #[boxed]
    pub async fn names(&self) -> Result<Vec<String>, ArchiveError> {
        let listed: Vec<_> = self.store.list(MANIFESTS_FOLDER).try_collect().await?;
        let names = listed.iter().filter_map(|object| {
            let name = Path::new(&object.path).file_name()?.to_str()?;
            manifest::is_valid_name(name).then(|| name.to_owned())
        });
        let mut names: Vec<String> = names.collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Reads the list of parts of a group's backup.
    ///
    /// # Errors
    /// See [`Self::get`].
    #[boxed]
    pub async fn listing(&self, group: &GroupBackup) -> Result<PartListing, ArchiveError> {
        let bytes = self.get(&group.listing).await?;
        serde_json::from_slice(&bytes)
            .map_err(|error| ArchiveError::damaged(&group.listing.path(), error))
    }

    /// Stores the list of a group's parts.
    ///
    /// # Errors
    /// See [`Self::put`].
    #[boxed]
    pub async fn put_listing(&self, listing: &PartListing) -> Result<BackupPart, ArchiveError> {
        let bytes = serde_json::to_vec(listing).map_err(ArchiveError::encode)?;
        Ok(self.put(&bytes.into()).await?.0)
    }
}

async fn connect(location: StoreLocation) -> Result<Archive, ArchiveError> {
    let (store, prefix) = location.connect().await?;
    Ok(Archive::from_store(store, prefix, options(location)))
}

fn options(location: StoreLocation) -> ArchiveOptions {
    ArchiveOptions {
        retry_ms_max: RETRY_MS_MAX,
        object_bytes_max: PART_BYTES_MAX,
        cached_bytes_max: 0,
        ..ArchiveOptions::new(location)
    }
}

fn path_of(name: &str) -> String {
    format!("{MANIFESTS_FOLDER}/{name}")
}
