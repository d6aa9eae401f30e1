//! The data directories from which a ring is recovered.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ringtail_archive::{Archive, ArchiveOptions, StoreLocation};
use ringtail_backup::{OldArchives, SurvivingNode};
use ringtail_checkpoint::{EmbeddedOptions, EmbeddedStore};
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_membership::data_directory::{
    DataDirectory, DataDirectoryError, RecoveryFence, SurvivorDirectory, is_complete, read_archive,
    read_identity,
};
use ringtail_metadata::{MetadataView, Secret};
use ringtail_peers::{NodeCredentials, PeerIdentity};
use ringtail_proto::NodeId;
use ringtail_router::MergedSpools;
use ringtail_runtime::{Clock as _, SystemClock};
use uuid::Uuid;

use crate::exit::{ExitError, ExitKind, exit_error};

/// The locked data directories of different nodes of one ring.
pub(crate) struct Survivors {
    /// The id of their ring.
    pub(super) cluster: Uuid,
    directories: Vec<SurvivorDirectory>,
}

impl Survivors {
    /// Locks the directories. Fails if a node is running, appears twice or belongs to another ring than the others.
    pub(crate) fn lock(paths: &[PathBuf]) -> Result<Self, ExitError> {
        let usage = |message: String| ExitError::new(ExitKind::Usage, message);
        let mut directories: Vec<SurvivorDirectory> = Vec::new();
        for path in paths {
            let identity = read_identity(path).map_err(exit_error)?;
            for other in directories.iter().map(|other| &other.data) {
                let both = format!("{} and {}", other.path().display(), path.display());
                match &identity {
                    Some(identity) if identity.cluster != other.identity.cluster => {
                        return Err(usage(format!("{both} belong to different rings")));
                    }
                    Some(identity) if identity.node == other.identity.node => {
                        return Err(usage(format!(
                            "{both} both belong to node {}",
                            identity.node
                        )));
                    }
                    _ => {}
                }
            }
            directories.push(SurvivorDirectory::open(path).map_err(|error| match error {
                DataDirectoryError::InUse { .. } => {
                    ExitError::damaged(format!("{error}; stop all surviving nodes first"))
                }
                error => exit_error(error),
            })?);
        }
        let first = directories.first();
        let first = first.ok_or_else(|| usage("no surviving node is specified".to_owned()))?;
        Ok(Self {
            cluster: first.data.identity.cluster,
            directories,
        })
    }

    fn data(&self) -> impl Iterator<Item = &DataDirectory> + Clone {
        self.directories.iter().map(|directory| &directory.data)
    }

    fn fences(&self) -> impl Iterator<Item = RecoveryFence> + Clone {
        self.directories
            .iter()
            .filter_map(|directory| directory.fence)
    }

    /// Returns the id of the ring that was recovered from these nodes earlier, if any.
    pub(super) fn finished_recovery(&self) -> Option<Uuid> {
        let finished = self.fences().find(|fence| fence.is_finished);
        finished.map(|fence| fence.cluster)
    }

    /// Returns the id that an interrupted recovery chose for the new ring, if any.
    pub(super) fn unfinished_recovery(&self) -> Option<Uuid> {
        let fence = self.fences().next();
        let fence = fence.filter(|_| self.finished_recovery().is_none());
        fence.map(|fence| fence.cluster)
    }

    /// If `target` was already recovered from all of these nodes, completes their fences and returns its ring's id.
    pub(crate) fn finish_if_recovered_into(
        &self,
        target: &Path,
    ) -> Result<Option<Uuid>, ExitError> {
        let Some(cluster) = read_identity(target)
            .map_err(exit_error)?
            .map(|found| found.cluster)
        else {
            return Ok(None);
        };
        let fenced = self.fences().filter(|fence| fence.cluster == cluster);
        // A killed recovery may have written the identity without completing the directory.
        if fenced.count() < self.directories.len() || !is_complete(target) {
            return Ok(None);
        }
        self.fence(RecoveryFence {
            cluster,
            is_finished: true,
        })?;
        Ok(Some(cluster))
    }

    /// Prevents all of these nodes from starting.
    pub(super) fn fence(&self, fence: RecoveryFence) -> Result<(), ExitError> {
        let mut directories = self.directories.iter();
        directories.try_for_each(|directory| directory.write_fence(fence).map_err(exit_error))
    }

    /// Opens the store and the log of each node.
    pub(super) fn open_nodes(&self) -> Result<Vec<SurvivingNode>, ExitError> {
        let open = |data: &DataDirectory| {
            let id = data.identity.node;
            let damaged =
                |error: &dyn std::fmt::Display| ExitError::damaged(format!("node {id}: {error}"));
            let store = EmbeddedStore::open(&data.store(), EmbeddedOptions::default());
            let options = LogOptions {
                keeps_purged: true,
                ..LogOptions::default()
            };
            let log = SegmentLog::open(Arc::new(LocalDisk), &data.log(), options);
            Ok(SurvivingNode {
                id,
                store: Arc::new(store.map_err(|error| damaged(&error))?),
                log: log.map_err(|error| damaged(&error))?.0,
            })
        };
        self.data().map(open).collect()
    }

    /// Opens the archives at `urls` and those in the directories. Fails if a node used another one and `urls` is empty.
    pub(super) async fn open_archives(&self, urls: &[String]) -> Result<OldArchives, ExitError> {
        let mut locations = Vec::new();
        for url in urls {
            locations.push(StoreLocation::parse(url)?);
        }
        for data in self.data() {
            let used = read_archive(data.path()).map_err(exit_error)?;
            let has_own = data.archive().join("v1").exists();
            let elsewhere = used.filter(|used| !has_own || !used.starts_with("file://"));
            match elsewhere {
                Some(used) if urls.is_empty() => {
                    let node = data.identity.node;
                    let message =
                        format!("node {node} archived to {used}; pass its URL with --old-archive");
                    return Err(ExitError::new(ExitKind::Usage, message));
                }
                None if has_own => locations.push(StoreLocation::Local(data.archive())),
                _ => {}
            }
        }
        let (mut archives, cluster) = (Vec::new(), self.cluster.to_string());
        for location in locations {
            archives.push(Archive::reopen(ArchiveOptions::new(location), &cluster).await?);
        }
        Ok(OldArchives(archives))
    }

    /// Reads the spools of all nodes.
    pub(super) fn read_spools(&self) -> Result<MergedSpools, ExitError> {
        let spools: Vec<PathBuf> = self.data().map(DataDirectory::spool).collect();
        let merged = MergedSpools::read(Arc::new(LocalDisk), &spools);
        merged.map_err(|error| ExitError::damaged(format!("cannot read a spool: {error}")))
    }

    /// Returns the salts file of the `preferred` node, or else that of any node.
    pub(super) fn salts(&self, preferred: NodeId) -> Option<PathBuf> {
        let with_salts = self.data().filter(|data| data.salts().exists());
        let chosen = with_salts.max_by_key(|data| data.identity.node == preferred);
        chosen.map(DataDirectory::salts)
    }

    /// Returns an admin token of one of the nodes, unless the metadata rejects all of them.
    pub(super) fn admin_token(&self, view: &MetadataView) -> Result<Option<Secret>, ExitError> {
        let now = SystemClock::new().now();
        for data in self.data() {
            let token = data.admin_token().map_err(exit_error)?;
            // The first start registers a token that the metadata does not know.
            let is_usable = |token: &Secret| {
                view.key_of_hash(&token.hash()).is_none()
                    || view.key_by_secret(token.expose(), now).is_ok()
            };
            if let Some(token) = token.filter(is_usable) {
                return Ok(Some(token));
            }
        }
        Ok(None)
    }

    /// Returns the certificates of any node that has them.
    pub(super) fn credentials(&self) -> Result<Option<NodeCredentials>, ExitError> {
        let load = |data: &DataDirectory| {
            let identity = PeerIdentity {
                cluster: self.cluster.as_u128(),
                node: data.identity.node,
            };
            NodeCredentials::load(&data.tls(), identity).transpose()
        };
        self.data()
            .find_map(load)
            .transpose()
            .map_err(ExitError::damaged)
    }
}
