//! Creation of the first node of a new ring from a backup or the mirror.

mod latest;
#[cfg(feature = "mirror")]
mod mirror;

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use ringtail_archive::{Archive, BackupManifest, BackupStore, GroupBackup, StoreLocation};
use ringtail_backup::{BackupError, BackupRestorer};
use ringtail_checkpoint::{CheckpointStore, EmbeddedOptions, EmbeddedStore};
use ringtail_cli::group_document;
use ringtail_gateway::Salts;
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_membership::data_directory::{BOOTSTRAP_NODE, NodeIdentity, RestoreDirectory};
use ringtail_metadata::{ClusterId, FEATURE_LEVEL, METADATA_GROUP, Scope, Secret};
use ringtail_proto::UnixMillis;
use ringtail_runtime::{Clock as _, SystemClock, spawn_blocking};
use serde_json::Value;
use uuid::Uuid;

use self::latest::most_complete;
use crate::{
    config::{self, Config},
    exit::{ExitError, ExitKind, exit_error},
};

pub(crate) use latest::{last_entry, latest_backups};

/// The result of a restore.
pub(crate) struct RestoreSummary {
    pub(crate) cluster: Uuid,
    /// The name of the backup or of the mirror's keyspace.
    pub(crate) name: String,
    /// The time of the last administrative change that was restored.
    pub(crate) metadata_time: UnixMillis,
    /// A summary of each restored group.
    pub(crate) groups: Vec<Value>,
}

/// The parameters of a restore.
pub(crate) struct RestoreRequest {
    /// The URL of the backup or the mirror.
    pub(crate) from: String,
    /// The name of the backup, or `None` for the latest.
    pub(crate) backup: Option<String>,
    /// The salts file of a node of the old ring, if available.
    pub(crate) salts: Option<PathBuf>,
}

/// Restores into the configured data directory, which becomes node 1 of a new ring. A node cannot start from it until
/// the restore is complete, and it is emptied on error. Calls `on_group_done` with the number and size of each restored
/// group.
pub(crate) async fn restore(
    config: &Config,
    request: &RestoreRequest,
    on_group_done: impl Fn(u32, u64),
) -> Result<RestoreSummary, ExitError> {
    #[cfg(feature = "mirror")]
    if let Some(address) = request.from.strip_prefix(mirror::SCHEME) {
        return mirror::restore(config, request, address, on_group_done).await;
    }
    let location = StoreLocation::parse(&request.from)?;
    let backups = BackupStore::open(location).await?;
    let manifest = match &request.backup {
        Some(name) => backups.manifest(name).await?,
        None => most_complete(latest_backups(&backups).await?)?,
    };
    let target = RestoreTarget::begin(config, Uuid::new_v4(), request.salts.as_deref())?;
    let (directory, cluster) = (&target.directory, target.cluster);
    let archive = match config::archive::options(config, &directory.data)? {
        Some(options) => Some(Archive::open_unclaimed(options).await?),
        None => None,
    };
    let restorer = BackupRestorer {
        location: backups,
        node: BOOTSTRAP_NODE,
        store: target.store()?,
        log: target.log()?,
        archive,
    };
    restore_groups(&restorer, &manifest, cluster, on_group_done).await?;
    let BackupRestorer {
        store,
        log,
        archive,
        ..
    } = restorer;
    close(store, log).await?;
    let directory = target.with_token()?;
    if let Some(archive) = archive {
        // Claim the archive last: if the restore failed after the claim, the archive would need manual cleanup.
        archive.claim(&cluster.to_string()).await?;
    }
    directory.finish().map_err(exit_error)?;
    let mut groups = manifest.groups.iter();
    let metadata = groups.find(|group| group.group == METADATA_GROUP.0);
    Ok(RestoreSummary {
        cluster,
        metadata_time: UnixMillis(metadata.map_or(manifest.began_ms, |group| group.stamp_ms)),
        groups: manifest.groups.iter().map(group_document).collect(),
        name: manifest.name,
    })
}

/// The data directory of the node that is being restored.
pub(crate) struct RestoreTarget {
    pub(crate) directory: RestoreDirectory,
    pub(crate) cluster: Uuid,
}

impl RestoreTarget {
    /// Prepares the configured data directory for the first node of `cluster`, with a copy of a salts file.
    pub(crate) fn begin(
        config: &Config,
        cluster: Uuid,
        salts: Option<&Path>,
    ) -> Result<Self, ExitError> {
        let salts = salts.map(read_salts).transpose()?;
        let identity = NodeIdentity {
            cluster,
            node: BOOTSTRAP_NODE,
        };
        let directory =
            RestoreDirectory::begin(&config.data_directory, identity).map_err(exit_error)?;
        if let Some(salts) = salts {
            Salts::initialize_from(&directory.data.salts(), &salts).map_err(input_error)?;
        }
        Ok(Self { directory, cluster })
    }

    pub(crate) fn store(&self) -> Result<Arc<dyn CheckpointStore>, ExitError> {
        let path = self.directory.data.store();
        let store = EmbeddedStore::open(&path, EmbeddedOptions::default());
        Ok(Arc::new(store.map_err(ExitError::failure)?))
    }

    pub(crate) fn log(&self) -> Result<Arc<SegmentLog>, ExitError> {
        let (disk, path) = (Arc::new(LocalDisk), self.directory.data.log());
        let log = SegmentLog::open(disk, &path, LogOptions::default());
        Ok(log.map_err(ExitError::failure)?.0)
    }

    /// Writes a new admin token and returns the directory.
    pub(crate) fn with_token(self) -> Result<RestoreDirectory, ExitError> {
        self.directory
            .data
            .write_admin_token(&new_secret()?)
            .map_err(exit_error)?;
        Ok(self.directory)
    }
}

fn read_salts(path: &Path) -> Result<String, ExitError> {
    let text = fs::read_to_string(path);
    text.map_err(|error| input_error(format!("{}: {error}", path.display())))
}

async fn restore_groups(
    restorer: &BackupRestorer,
    manifest: &BackupManifest,
    cluster: Uuid,
    on_group_done: impl Fn(u32, u64),
) -> Result<(), ExitError> {
    for group in &manifest.groups {
        if group.group == METADATA_GROUP.0 {
            restore_metadata(restorer, manifest, group, cluster).await?
        } else {
            restorer
                .restore_partition(group)
                .await
                .map_err(to_exit_error)?
        }
        on_group_done(group.group, group.bytes);
    }
    Ok(())
}

async fn restore_metadata(
    restorer: &BackupRestorer,
    manifest: &BackupManifest,
    group: &GroupBackup,
    cluster: Uuid,
) -> Result<(), ExitError> {
    let (id, now) = (ClusterId(cluster.as_u128()), SystemClock::new().now());
    let audit_text = format!("restore backup {} of {}", manifest.name, manifest.cluster);
    let restored = restorer.restore_metadata(group, id, now, audit_text).await;
    check_features(restored.map_err(to_exit_error)?)
}

/// Fails if the restored data requires a higher feature level than this binary supports.
pub(crate) fn check_features(level: u32) -> Result<(), ExitError> {
    if level <= FEATURE_LEVEL {
        return Ok(());
    }
    let message = format!(
        "the restored ring uses feature level {level}, but this binary supports up to {FEATURE_LEVEL}; use \
         a newer ringtail"
    );
    Err(ExitError::new(ExitKind::Input, message))
}

/// Closes the log and syncs the store to disk.
pub(crate) async fn close(
    store: Arc<dyn CheckpointStore>,
    log: Arc<SegmentLog>,
) -> Result<(), ExitError> {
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

pub(crate) fn to_exit_error(error: BackupError) -> ExitError {
    match error {
        BackupError::Archive(error) => error.into(),
        BackupError::Damaged { .. } => ExitError::new(ExitKind::Input, error),
        BackupError::NoArchive { .. } => {
            let hint = "specify one with --archive, matching the nodes' configuration";
            ExitError::new(ExitKind::Usage, format!("{error}: {hint}"))
        }
        other => ExitError::failure(other),
    }
}

fn input_error(error: impl std::fmt::Display) -> ExitError {
    ExitError::new(ExitKind::Input, error)
}
