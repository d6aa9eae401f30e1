//! Where backups are: parts named by what they hold, and catalogues that say which of them are one backup.
//!
//! Below the place's prefix lie `backups/v1/`:
//!
//! | path | what |
//! |---|---|
//! | `cluster.json` | whose backups these are |
//! | `parts/` first two digits `/` hash | bytes, by their BLAKE3: backups that hold the same share them |
//! | `catalogues/` name | a backup: written last, so that what has none is no backup |
//! | `leases/` | who writes or deletes here now |

mod catalogue;
mod deletion;
mod lease;
mod part;
mod verification;

use std::{path::Path, sync::Arc};

use bytes::Bytes;
use futures::TryStreamExt as _;
use object_store::ObjectStore;
use ringtail_runtime::boxed;

pub use catalogue::{BackupPosition, Catalogue, GroupBackup, Listing, StoredObject};
pub use deletion::Deleted;
pub use lease::Lease;
pub use part::Part;
pub use verification::VerifiedBackup;

use crate::{
    archive::{Archive, ArchiveOptions},
    cluster_file,
    error::ArchiveError,
    location::Location,
};

const CLUSTER_FILE: &str = "backups/v1/cluster.json";
const CATALOGUES: &str = "backups/v1/catalogues";
/// A part holds at least one row, and a store of checkpoints takes rows of a gigabyte.
const PART_BYTES_MAX: u64 = (1 << 30) + (1 << 20);
/// A store that fails for longer fails the backup: the next one goes on with what is there.
const RETRY_MS_MAX: u64 = 60_000;

/// An open place of one ring's backups. Clones are the same.
#[derive(Clone, Debug)]
pub struct BackupPlace {
    store: Arc<Archive>,
    cluster: String,
}

impl BackupPlace {
    /// Opens the place in which a ring writes its backups; an empty one becomes its own.
    ///
    /// # Errors
    /// [`ArchiveError::OtherCluster`] when another ring's backups are there, or when it cannot be reached or written.
    #[boxed]
    pub async fn open_for(location: Location, cluster: &str) -> Result<Self, ArchiveError> {
        let store = connect(location).await?;
        cluster_file::claim(&store, CLUSTER_FILE, cluster).await?;
        Ok(Self {
            store: Arc::new(store),
            cluster: cluster.to_owned(),
        })
    }

    /// Opens it over a store that exists already; the location then only names it.
    ///
    /// # Errors
    /// As [`Self::open_for`].
    #[boxed]
    pub async fn open_store(
        store: Arc<dyn ObjectStore>,
        location: Location,
        cluster: &str,
    ) -> Result<Self, ArchiveError> {
        let store = Archive::over(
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

    /// Opens a place where backups are.
    ///
    /// # Errors
    /// [`ArchiveError::NoBackups`] when there never were any, or when it cannot be reached.
    #[boxed]
    pub async fn open(location: Location) -> Result<Self, ArchiveError> {
        let at = location.to_string();
        // To look must not make a directory.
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

    /// Whose backups these are.
    #[must_use]
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Where it is.
    #[must_use]
    pub fn location(&self) -> &Location {
        &self.store.options().location
    }

    /// Stores bytes unless they are there already; tells which part they are, and whether they were new.
    ///
    /// # Errors
    /// When the store stays unavailable, refuses, or is full.
    #[boxed]
    pub async fn put(&self, bytes: &Bytes) -> Result<(Part, bool), ArchiveError> {
        let part = Part::of(bytes);
        if self.holds(&part).await? {
            return Ok((part, false));
        }
        self.store.write(&part.path(), bytes).await?;
        Ok((part, true))
    }

    /// True when a part of this hash and size is there. Only [`Self::get`] knows whether its bytes are right.
    ///
    /// # Errors
    /// When the store stays unavailable.
    #[boxed]
    pub async fn holds(&self, part: &Part) -> Result<bool, ArchiveError> {
        match self.store.size(&part.path()).await {
            Ok(bytes) => Ok(bytes == part.bytes),
            Err(ArchiveError::Missing { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The bytes of a part.
    ///
    /// # Errors
    /// [`ArchiveError::Missing`], [`ArchiveError::Damaged`], or when the store stays unavailable.
    #[boxed]
    pub async fn get(&self, part: &Part) -> Result<Bytes, ArchiveError> {
        let path = part.path();
        let bytes = self.store.read(&path, part.bytes).await?;
        match Part::of(&bytes) == *part {
            true => Ok(bytes),
            false => Err(ArchiveError::damaged(
                &path,
                "its bytes are not those that were written",
            )),
        }
    }

    /// Makes a backup of what was stored: from now on it counts. The lease has to be held since before the first part.
    ///
    /// # Errors
    /// [`ArchiveError::LeaseLost`] when parts may have been deleted meanwhile, or when the store stays unavailable.
    #[boxed]
    pub async fn finish(&self, catalogue: &Catalogue, lease: &Lease) -> Result<(), ArchiveError> {
        let bytes = catalogue.encode()?;
        lease.renew().await?;
        self.store.write(&path_of(&catalogue.name), &bytes).await
    }

    /// A backup by its name.
    ///
    /// # Errors
    /// [`ArchiveError::Missing`] when there is none, [`ArchiveError::Newer`], [`ArchiveError::Damaged`], or when the
    /// store stays unavailable.
    #[boxed]
    pub async fn catalogue(&self, name: &str) -> Result<Catalogue, ArchiveError> {
        let path = path_of(name);
        if !catalogue::is_name(name) {
            return Err(ArchiveError::Missing { path });
        }
        Catalogue::decode(&path, &self.store.read(&path, 0).await?)
    }

    /// The names of all backups, the oldest first.
    ///
    /// # Errors
    /// When the store does not answer.
    #[boxed]
    pub async fn names(&self) -> Result<Vec<String>, ArchiveError> {
        let listed: Vec<_> = self.store.list(CATALOGUES).try_collect().await?;
        let names = listed.iter().filter_map(|object| {
            let name = Path::new(&object.path).file_name()?.to_str()?;
            catalogue::is_name(name).then(|| name.to_owned())
        });
        let mut names: Vec<String> = names.collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Which parts a group's backup consists of.
    ///
    /// # Errors
    /// As [`Self::get`].
    #[boxed]
    pub async fn listing(&self, group: &GroupBackup) -> Result<Listing, ArchiveError> {
        let bytes = self.get(&group.listing).await?;
        serde_json::from_slice(&bytes)
            .map_err(|error| ArchiveError::damaged(&group.listing.path(), error))
    }

    /// Stores the list of a group's parts.
    ///
    /// # Errors
    /// As [`Self::put`].
    #[boxed]
    pub async fn put_listing(&self, listing: &Listing) -> Result<Part, ArchiveError> {
        let bytes = serde_json::to_vec(listing).map_err(ArchiveError::encode)?;
        Ok(self.put(&bytes.into()).await?.0)
    }
}

async fn connect(location: Location) -> Result<Archive, ArchiveError> {
    let (store, prefix) = location.connect().await?;
    Ok(Archive::over(store, prefix, options(location)))
}

fn options(location: Location) -> ArchiveOptions {
    ArchiveOptions {
        retry_ms_max: RETRY_MS_MAX,
        object_bytes_max: PART_BYTES_MAX,
        cached_bytes_max: 0,
        ..ArchiveOptions::new(location)
    }
}

fn path_of(name: &str) -> String {
    format!("{CATALOGUES}/{name}")
}
