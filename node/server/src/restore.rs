//! From a backup, or from the mirror, to the first node of a new ring.

#[cfg(feature = "mirror")]
mod mirror;

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use ringtail_archive::{Archive, ArchiveError, BackupStore, BackupManifest, GroupBackup, StoreLocation};
use ringtail_backup::{BackupError, BackupRestorer};
use ringtail_checkpoint::{CheckpointStore, EmbeddedOptions, EmbeddedStore};
use ringtail_cli::group_document;
use ringtail_gateway::Salts;
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_membership::data_directory::{BOOTSTRAP_NODE, NodeIdentity, RestoreDirectory};
use ringtail_metadata::{ClusterId, FEATURE_LEVEL, METADATA_GROUP, Scope, Secret};
use ringtail_runtime::{Clock as _, SystemClock, spawn_blocking};
use serde_json::Value;
use uuid::Uuid;

use crate::{
    config::{self, Config},
    exit::{ExitKind, ExitError, exit_error},
};

/// A ring that was made from another one.
pub(crate) struct Restored {
    pub(crate) cluster: Uuid,
    /// The backup, or the mirror's keyspace.
    pub(crate) name: String,
    /// What came of each group.
    pub(crate) groups: Vec<Value>,
}

/// What to restore.
pub(crate) struct Wanted {
    /// Where the backup is, or the mirror.
    pub(crate) from: String,
    /// Its name; none for the latest.
    pub(crate) backup: Option<String>,
    /// The salts of a node of the old ring, if one is left.
    pub(crate) salts: Option<PathBuf>,
}

/// Makes the data directory of the configuration that of node 1 of a new ring. Until the end it cannot be started; after an
/// error it is empty again. Each group that is done is told by its number and size.
pub(crate) async fn restore(
    config: &Config,
    wanted: &Wanted,
    is_done: impl Fn(u32, u64),
) -> Result<Restored, ExitError> {
    #[cfg(feature = "mirror")]
    if let Some(place) = wanted.from.strip_prefix(mirror::SCHEME) {
        return mirror::restore(config, wanted, place, is_done).await;
    }
    let location = StoreLocation::parse(&wanted.from)?;
    let place = BackupStore::open(location).await?;
    let catalogue = find(&place, wanted.backup.as_deref()).await?;
    let making = Making::begin(config, wanted)?;
    let (directory, cluster) = (&making.directory, making.cluster);
    let archive = match config::archive::options(config, &directory.data)? {
        Some(options) => Some(Archive::open_unclaimed(options).await?),
        None => None,
    };
    let restorer = BackupRestorer {
        location: place,
        node: BOOTSTRAP_NODE,
        store: making.store()?,
        log: making.log()?,
        archive,
    };
    fill(&restorer, &catalogue, cluster, is_done).await?;
    let BackupRestorer {
        store,
        log,
        archive,
        ..
    } = restorer;
    close(store, log).await?;
    let directory = making.with_token()?;
    if let Some(archive) = archive {
        // A place that is claimed for a ring that never comes would have to be cleared by hand.
        archive.claim(&cluster.to_string()).await?;
    }
    directory.finish().map_err(exit_error)?;
    Ok(Restored {
        cluster,
        groups: catalogue.groups.iter().map(group_document).collect(),
        name: catalogue.name,
    })
}

/// A node's directory on its way.
struct Making {
    directory: RestoreDirectory,
    cluster: Uuid,
}

impl Making {
    fn begin(config: &Config, wanted: &Wanted) -> Result<Self, ExitError> {
        let salts = wanted.salts.as_deref().map(read_salts).transpose()?;
        let cluster = Uuid::new_v4();
        let identity = NodeIdentity {
            cluster,
            node: BOOTSTRAP_NODE,
        };
        let directory = RestoreDirectory::begin(&config.data_directory, identity).map_err(exit_error)?;
        if let Some(salts) = salts {
            Salts::initialize_from(&directory.data.salts(), &salts).map_err(unreadable)?;
        }
        Ok(Self { directory, cluster })
    }

    fn store(&self) -> Result<Arc<dyn CheckpointStore>, ExitError> {
        let path = self.directory.data.store();
        let store = EmbeddedStore::open(&path, EmbeddedOptions::default());
        Ok(Arc::new(store.map_err(ExitError::failure)?))
    }

    fn log(&self) -> Result<Arc<SegmentLog>, ExitError> {
        let (disk, path) = (Arc::new(LocalDisk), self.directory.data.log());
        let log = SegmentLog::open(disk, &path, LogOptions::default());
        Ok(log.map_err(ExitError::failure)?.0)
    }

    /// With the key of its administrator.
    fn with_token(self) -> Result<RestoreDirectory, ExitError> {
        self.directory
            .data
            .write_admin_token(&new_secret()?)
            .map_err(exit_error)?;
        Ok(self.directory)
    }
}

fn read_salts(path: &Path) -> Result<String, ExitError> {
    let text = fs::read_to_string(path);
    text.map_err(|error| unreadable(format!("{}: {error}", path.display())))
}

async fn find(place: &BackupStore, backup: Option<&str>) -> Result<BackupManifest, ExitError> {
    let names = place.names().await?;
    let name = backup.or(names.last().map(String::as_str));
    let none = || ArchiveError::NoBackups {
        at: place.location().to_string(),
    };
    let name = name.ok_or_else(none)?;
    Ok(place.manifest(name).await?)
}

async fn fill(
    restorer: &BackupRestorer,
    catalogue: &BackupManifest,
    cluster: Uuid,
    is_done: impl Fn(u32, u64),
) -> Result<(), ExitError> {
    for group in &catalogue.groups {
        match group.group == METADATA_GROUP.0 {
            true => restore_metadata(restorer, catalogue, group, cluster).await?,
            false => restorer.restore_partition(group).await.map_err(broken)?,
        }
        is_done(group.group, group.bytes);
    }
    Ok(())
}

async fn restore_metadata(
    restorer: &BackupRestorer,
    catalogue: &BackupManifest,
    group: &GroupBackup,
    cluster: Uuid,
) -> Result<(), ExitError> {
    let (id, now) = (ClusterId(cluster.as_u128()), SystemClock::new().now());
    let what = format!("restore backup {} of {}", catalogue.name, catalogue.cluster);
    let restored = restorer.restore_metadata(group, id, now, what).await;
    check_features(restored.map_err(broken)?)
}

/// The log, or the rows, hold what only a newer binary knows.
fn check_features(wanted: u32) -> Result<(), ExitError> {
    if wanted <= FEATURE_LEVEL {
        return Ok(());
    }
    let message = format!(
        "it is of a ring with features up to {wanted}, this binary knows {FEATURE_LEVEL}: use a newer ringtail"
    );
    Err(ExitError::new(ExitKind::Input, message))
}

/// Everything is on the disk afterwards, and nobody writes any more.
async fn close(store: Arc<dyn CheckpointStore>, log: Arc<SegmentLog>) -> Result<(), ExitError> {
    let closed = spawn_blocking(move || {
        log.close();
        if let Some(failure) = log.failure() {
            return Err(ExitError::failure(failure));
        }
        store.persist().map_err(ExitError::failure)
    });
    closed.await.map_err(ExitError::failure)?
}

fn new_secret() -> Result<Secret, ExitError> {
    let mut random = [0; 32];
    getrandom::fill(&mut random).map_err(ExitError::failure)?;
    Ok(Secret::new(Scope::Admin, random))
}

fn broken(error: BackupError) -> ExitError {
    match error {
        BackupError::Archive(error) => error.into(),
        BackupError::Damaged { .. } => ExitError::new(ExitKind::Input, error),
        BackupError::NoArchive { .. } => {
            let hint = "name one with --archive, as the nodes' configuration will";
            ExitError::new(ExitKind::Usage, format!("{error}: {hint}"))
        }
        other => ExitError::failure(other),
    }
}

fn unreadable(error: impl std::fmt::Display) -> ExitError {
    ExitError::new(ExitKind::Input, error)
}
