//! Opens the archive and starts its background jobs.

use std::{
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use ringtail_api_model::ArchiveHealthDocument;
use ringtail_archive::{Archive, ArchiveError, ArchiveOptions};
use ringtail_checkpoint::DiskFreeSpace;
use ringtail_history::{
    ArchiveBacklog, Archiver, BuildProgress, DesiredGenerations, FreeSpaceGuard, GenerationBuilder,
    GenerationReconciler, HistoryError, HistoryOptions, ObjectsService, PeerObjects,
    SealedFilesService, Sealing, SiteHistory,
};
use ringtail_membership::{
    MissingArchiveFiles,
    data_directory::{DataDirectory, read_archive, write_archive},
};
use ringtail_metadata::Metadata;
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_proto::{ErrorKind, GroupId, LogIndex, SiteGeneration, SiteId, stored::ArchiveObject};
use ringtail_runtime::JobRunner;
use tokio::sync::watch;

use super::{
    desired_generations::MetadataGenerations,
    removals::MetadataRemovals,
    sealing::{MetadataSealing, SealedHistory},
};
use crate::retention::ExpiredSites;

/// The interval between attempts to open an unreachable archive.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The interval between health checks of the archive. Without them, an idle node would not notice an outage.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The time limit for the archive probe at startup.
const PROBE_MS_MAX: u64 = 3_000;

/// Manages the connection to the archive, its health and its background jobs.
#[derive(Clone)]
pub struct ArchiveService {
    options: Option<ArchiveOptions>,
    history: HistoryOptions,
    cluster: String,
    /// The data directory, which records the archive that the node has used.
    data: PathBuf,
    archive: watch::Sender<Option<Arc<Archive>>>,
    /// The current error, or `None` while the archive works.
    failure: watch::Sender<Option<String>>,
    disk_reserve_bytes: u64,
    archiver: Arc<OnceLock<Arc<NodeArchiver>>>,
    builder: Arc<OnceLock<Arc<NodeBuilder>>>,
    pub(crate) expired_sites: ExpiredSites,
    /// Held while an expiry or an erasure replaces stored hours of a site.
    pub(crate) rewriting_hours: Arc<tokio::sync::Mutex<()>>,
}

type NodeArchiver = Archiver;
type NodeBuilder = GenerationBuilder;

impl ArchiveService {
    /// Opens a local archive. A shared archive is only probed, so that the node can start while it is down.
    pub async fn open(
        options: Option<ArchiveOptions>,
        history: HistoryOptions,
        disk_reserve_bytes: u64,
        data: &DataDirectory,
    ) -> Result<Self, ArchiveError> {
        let archive_service = Self {
            options,
            history,
            cluster: data.identity.cluster.to_string(),
            data: data.path().to_owned(),
            archive: watch::Sender::new(None),
            failure: watch::Sender::new(None),
            disk_reserve_bytes,
            archiver: Arc::default(),
            builder: Arc::default(),
            expired_sites: ExpiredSites::default(),
            rewriting_hours: Arc::default(),
        };
        let Some(options) = &archive_service.options else {
            return Ok(archive_service);
        };
        if archive_service.is_local() {
            archive_service.connect(options).await?;
        } else {
            archive_service.probe(options).await?;
        }
        Ok(archive_service)
    }

    /// Returns `true` if an archive is configured.
    pub const fn is_enabled(&self) -> bool {
        self.options.is_some()
    }

    /// Returns `true` if each node has its own local archive.
    pub fn is_local(&self) -> bool {
        let options = self.options.as_ref();
        options.is_some_and(|options| !options.location.is_shared())
    }

    /// Returns the archive, once it has been opened.
    pub fn archive(&self) -> Option<Arc<Archive>> {
        self.archive.borrow().clone()
    }

    /// Returns a site's history up to an entry that this node has applied.
    pub(crate) fn site_history(
        &self,
        partitions: &Arc<Partitions>,
        site: SiteId,
        through: LogIndex,
    ) -> Result<SiteHistory, HistoryError> {
        Ok(SiteHistory {
            partitions: Arc::clone(partitions),
            archive: self.archive().ok_or(HistoryError::ArchiveUnavailable)?,
            site,
            through,
        })
    }

    /// Returns the archive if one is configured, and opens it now if necessary.
    pub async fn connected(&self) -> Result<Option<Arc<Archive>>, ArchiveError> {
        if let (Some(options), None) = (&self.options, self.archive()) {
            self.connect(options).await?;
        }
        Ok(self.archive())
    }

    /// Returns the archiver, once the archive has been opened.
    pub(crate) fn archiver(&self) -> Option<Arc<NodeArchiver>> {
        self.archiver.get().cloned()
    }

    /// Returns the state of this node's copy of a group's archive. Without a local archive, nothing is ever missing.
    pub(crate) fn backlog(&self, group: GroupId) -> ArchiveBacklog {
        if !self.is_local() {
            return ArchiveBacklog {
                complete_through: LogIndex(u64::MAX),
                ..ArchiveBacklog::default()
            };
        }
        // The archiver or the replica may still be starting.
        let backlog = self.archiver.get().and_then(|it| it.backlog(group).ok());
        backlog.unwrap_or_default()
    }

    /// Returns the numbers of files that all replicas of this node lack.
    pub fn missing_files(&self) -> MissingArchiveFiles {
        let mut missing = MissingArchiveFiles::default();
        for backlog in self.archiver.get().into_iter().flat_map(|it| it.backlogs()) {
            missing.waiting += backlog.waiting as u64;
            missing.lost += backlog.lost as u64;
        }
        missing
    }

    /// Returns the objects of a group of which the ring has no intact copy.
    pub(crate) fn lost_objects(&self, group: GroupId) -> Vec<ArchiveObject> {
        let lost = self
            .archiver
            .get()
            .and_then(|it| it.lost_objects(group).ok());
        lost.unwrap_or_default()
    }

    /// Returns the progress of a generation that this node is building.
    pub(crate) fn build_progress(&self, site: SiteGeneration) -> Option<BuildProgress> {
        self.builder.get()?.progress(site)
    }

    /// Returns the archive's location, if one is configured.
    pub fn location(&self) -> Option<String> {
        let options = self.options.as_ref();
        options.map(|options| options.location.to_string())
    }

    /// Returns the archive's status as JSON.
    pub fn document(&self) -> ArchiveHealthDocument {
        ArchiveHealthDocument {
            location: self.location(),
            is_reached: self.is_reachable(),
            failure: self.failure(),
        }
    }

    /// Returns the reason why archiving currently fails.
    pub fn failure(&self) -> Option<String> {
        self.failure.borrow().clone()
    }

    /// Returns `true` if the archive is open and working.
    pub(crate) fn is_reachable(&self) -> bool {
        self.archive().is_some() && self.failure.borrow().is_none()
    }

    /// Returns the free space limit for an archive on a local disk.
    fn disk_limit(&self) -> Option<FreeSpaceGuard> {
        let directory = self.options.as_ref()?.location.directory()?;
        Some(FreeSpaceGuard {
            free: Arc::new(DiskFreeSpace::new(directory.to_owned())),
            reserve_bytes: self.disk_reserve_bytes,
        })
    }

    /// Warns if the logs of local groups are waiting for an archive that is no longer configured.
    pub fn warn_if_archive_removed(&self, partitions: &Partitions) {
        if self.is_enabled() {
            return;
        }
        let hosted = partitions.hosted().into_iter();
        let waiting = hosted.filter(|group| {
            let state = partitions.archive_state(*group);
            state.is_ok_and(|state| state.archived.is_some())
        });
        let groups = waiting.count();
        if groups > 0 {
            let message = format!(
                "{groups} groups on this node wait for their log to be archived, but `archive` is now `none`; \
                 the log will fill the disk"
            );
            tracing::warn!(message);
            self.failure.send_replace(Some(message));
        }
    }

    /// Returns the service that sends objects to other nodes, if each node has a local archive.
    pub(crate) fn objects(&self) -> Option<ObjectsService> {
        let archive = self.archive().filter(|_| self.is_local())?;
        Some(ObjectsService { archive })
    }

    /// Returns the service that releases sealed files for the leaders.
    pub(crate) fn sealed_files(&self) -> SealedFilesService {
        SealedFilesService {
            archiver: Arc::clone(&self.archiver),
        }
    }

    /// Starts the generation reconciler. If an archive is configured, also opens it and starts the archiver and the
    /// generation builder.
    pub fn start(
        &self,
        jobs: &mut JobRunner,
        partitions: &Arc<Partitions>,
        metadata: &Metadata,
        peers: &Peers,
        sealed: SealedHistory,
    ) {
        let metadata_view = metadata.view();
        let desired: Arc<dyn DesiredGenerations> = Arc::new(MetadataGenerations::new(
            metadata_view,
            Arc::clone(partitions),
        ));
        let reconciler = GenerationReconciler::new(
            Arc::clone(partitions),
            Arc::clone(&desired),
            self.history.clone(),
        );
        jobs.spawn("generation reconciler", Arc::new(reconciler).run());
        self.start_archiving(jobs, partitions, (desired, metadata.clone()), peers, sealed);
    }

    fn start_archiving(
        &self,
        jobs: &mut JobRunner,
        partitions: &Arc<Partitions>,
        (desired, metadata): (Arc<dyn DesiredGenerations>, Metadata),
        peers: &Peers,
        sealed: SealedHistory,
    ) {
        let Some(location) = self.options.clone() else {
            return;
        };
        let (archive_service, partitions, peers) =
            (self.clone(), Arc::clone(partitions), peers.clone());
        let removals = MetadataRemovals {
            metadata_view: metadata.view(),
            expired_sites: self.expired_sites.clone(),
            partitions: Arc::clone(&partitions),
        };
        let connections = peers.clone();
        let sealing = Sealing {
            store: sealed.store,
            policy: Arc::new(MetadataSealing {
                node: sealed.node,
                after_days: sealed.after_days,
                metadata_view: metadata.view(),
                partitions: Arc::clone(&partitions),
            }),
            channels: Arc::new(move |node| connections.channel(node)),
        };
        let options = self.history.clone();
        jobs.spawn("archive", async move {
            let archive = archive_service.wait_until_open(&location).await;
            let peers = Arc::new(PeerObjects { peers });
            let mut archiver = Archiver::new(
                Arc::clone(&partitions),
                Arc::clone(&archive),
                peers,
                options.clone(),
            )
            .with_removals(Arc::new(removals))
            .with_sealing(sealing);
            if let Some(disk_limit) = archive_service.disk_limit() {
                archiver = archiver.with_space_guard(disk_limit);
            }
            let archiver = Arc::clone(archive_service.archiver.get_or_init(|| Arc::new(archiver)));
            let builder =
                GenerationBuilder::new(partitions, Arc::clone(&archive), desired, options);
            let builder = Arc::clone(archive_service.builder.get_or_init(|| Arc::new(builder)));
            let watching = archive_service.watch_failures(archive.failure());
            tokio::join!(
                archiver.run(),
                builder.run(),
                watching,
                poll_health(&archive)
            );
        });
    }

    /// Logs and exports changes in the archive's availability.
    async fn watch_failures(&self, mut failure: watch::Receiver<Option<String>>) {
        while failure.changed().await.is_ok() {
            let failure = failure.borrow_and_update().clone();
            match &failure {
                Some(error) => tracing::warn!(
                    error,
                    "archive: unreachable; the log is retained until it is back"
                ),
                None => tracing::info!("archive: reachable again"),
            }
            metrics::gauge!("ringtail_archive_reached").set(f64::from(failure.is_none()));
            self.failure.send_replace(failure);
        }
    }

    /// Briefly checks that the archive belongs to this ring. A wrong archive fails the startup, but an unreachable one
    /// does not.
    async fn probe(&self, options: &ArchiveOptions) -> Result<(), ArchiveError> {
        let brief = ArchiveOptions {
            retry_ms_max: PROBE_MS_MAX,
            attempt_ms_max: PROBE_MS_MAX,
            ..options.clone()
        };
        match self.open_archive(brief).await {
            Ok(_) => Ok(()),
            Err(error) if is_unreachable(&error) => {
                self.record_failure(&error);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    fn record_failure(&self, error: &ArchiveError) {
        metrics::counter!("ringtail_archive_failures_total").increment(1);
        metrics::gauge!("ringtail_archive_reached").set(0.0);
        self.failure.send_replace(Some(error.to_string()));
        if is_unreachable(error) {
            tracing::warn!(%error, "archive: unreachable; the log is retained until it is back")
        } else {
            tracing::error!(%error, "archive: unusable; the log is retained until it is fixed")
        }
    }

    async fn wait_until_open(&self, options: &ArchiveOptions) -> Arc<Archive> {
        loop {
            if let Some(archive) = self.archive() {
                return archive;
            }
            if let Err(error) = self.connect(options).await {
                self.record_failure(&error);
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }

    /// Opens the archive. An empty location is initialized, unless this node has used it before.
    async fn open_archive(&self, options: ArchiveOptions) -> Result<Archive, ArchiveError> {
        let location = options.location.to_string();
        let known = read_archive(&self.data).unwrap_or_else(|error| {
            tracing::warn!(%error, "archive: cannot read the previously used location");
            None
        });
        if known.as_ref() == Some(&location) {
            return Archive::reopen(options, &self.cluster).await;
        }
        let archive = Archive::open(options, &self.cluster).await?;
        if let Err(error) = write_archive(&self.data, &location) {
            tracing::warn!(%error, "archive: cannot record the location; an emptied archive would be mistaken for a new one");
        }
        Ok(archive)
    }

    async fn connect(&self, options: &ArchiveOptions) -> Result<(), ArchiveError> {
        let archive = self.open_archive(options.clone()).await?;
        tracing::debug!(location = %options.location, "archive: open");
        self.archive.send_replace(Some(Arc::new(archive)));
        self.failure.send_replace(None);
        metrics::gauge!("ringtail_archive_reached").set(1.0);
        Ok(())
    }
}

async fn poll_health(archive: &Archive) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        archive.check_health().await;
    }
}

/// Returns `true` if the node should serve without the archive, because waiting or a restart with credentials may fix
/// the error.
fn is_unreachable(error: &ArchiveError) -> bool {
    error.kind() == ErrorKind::Unavailable || matches!(error, ArchiveError::NoKeys { .. })
}
