//! Where the past goes: the archive, and those who carry it there.

use std::{
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use ringtail_api_model::ArchiveHealthDocument;
use ringtail_archive::{Archive, ArchiveError, ArchiveOptions};
use ringtail_checkpoint::DiskFreeSpace;
use ringtail_history::{
    Archiver, BuildProgress, GenerationBuilder, GenerationReconciler, HistoryOptions, ObjectsService,
    PeerObjects, FreeSpaceGuard, DesiredGenerations,
};
use ringtail_membership::data_directory::{DataDirectory, read_archive, write_archive};
use ringtail_metadata::MetadataView;
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_proto::{ErrorKind, SiteGeneration};
use ringtail_runtime::JobRunner;
use tokio::sync::watch;

use super::{removals::DecidedRemovals, wishes::DecidedGenerations};

/// How often an archive that could not be reached is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How often one is looked at that was reached: without traffic nobody else would notice that it is gone.
const LOOK_INTERVAL: Duration = Duration::from_secs(10);

/// At the start, one out of reach is waited for so long.
const PROBE_MS_MAX: u64 = 3_000;

/// Where the archive is, and when it was reached.
#[derive(Clone)]
pub struct Past {
    options: Option<ArchiveOptions>,
    history: HistoryOptions,
    cluster: String,
    /// Remembers which archive the node has used.
    data: PathBuf,
    archive: watch::Sender<Option<Arc<Archive>>>,
    /// Why it does not do what it is asked; none while it does.
    failure: watch::Sender<Option<String>>,
    disk_reserve_bytes: u64,
    archivist: Arc<OnceLock<Arc<NodeArchivist>>>,
    builder: Arc<OnceLock<Arc<NodeBuilder>>>,
}

type NodeArchivist = Archiver;
type NodeBuilder = GenerationBuilder;

impl Past {
    /// Opens an archive of this node; one elsewhere is only looked for, so that the node starts without it.
    pub async fn open(
        options: Option<ArchiveOptions>,
        history: HistoryOptions,
        disk_reserve_bytes: u64,
        data: &DataDirectory,
    ) -> Result<Self, ArchiveError> {
        let past = Self {
            options,
            history,
            cluster: data.identity.cluster.to_string(),
            data: data.path().to_owned(),
            archive: watch::Sender::new(None),
            failure: watch::Sender::new(None),
            disk_reserve_bytes,
            archivist: Arc::default(),
            builder: Arc::default(),
        };
        let Some(options) = &past.options else {
            return Ok(past);
        };
        if past.is_own() {
            past.reach(options).await?;
        } else {
            past.probe(options).await?;
        }
        Ok(past)
    }

    /// True when something is archived at all.
    pub const fn is_archived(&self) -> bool {
        self.options.is_some()
    }

    /// True when each node has an archive of its own.
    pub fn is_own(&self) -> bool {
        let options = self.options.as_ref();
        options.is_some_and(|options| !options.location.is_shared())
    }

    /// The archive, once it was reached.
    pub fn archive(&self) -> Option<Arc<Archive>> {
        self.archive.borrow().clone()
    }

    /// Who seals, once the archive was reached.
    pub(crate) fn archivist(&self) -> Option<Arc<NodeArchivist>> {
        self.archivist.get().cloned()
    }

    /// How far a generation is that is being built here.
    pub(crate) fn build_progress(&self, site: SiteGeneration) -> Option<BuildProgress> {
        self.builder.get()?.progress(site)
    }

    /// Where the archive is, if anything is archived.
    pub fn location(&self) -> Option<String> {
        let options = self.options.as_ref();
        options.map(|options| options.location.to_string())
    }

    /// How the archive is, for operators.
    pub fn document(&self) -> ArchiveHealthDocument {
        ArchiveHealthDocument {
            location: self.location(),
            is_reached: self.is_reached(),
            failure: self.failure(),
        }
    }

    /// Why nothing is archived now.
    pub fn failure(&self) -> Option<String> {
        self.failure.borrow().clone()
    }

    /// True while the archive does what it is asked.
    pub(crate) fn is_reached(&self) -> bool {
        self.archive().is_some() && self.failure.borrow().is_none()
    }

    /// The disk of an archive of this node.
    fn room(&self) -> Option<FreeSpaceGuard> {
        let directory = self.options.as_ref()?.location.directory()?;
        Some(FreeSpaceGuard {
            free: Arc::new(DiskFreeSpace::new(directory.to_owned())),
            reserve_bytes: self.disk_reserve_bytes,
        })
    }

    /// Says so when groups here wait for an archive that the configuration has no more.
    pub fn warn_of_waiting(&self, partitions: &Partitions) {
        if self.is_archived() {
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
                "{groups} groups here were archived and their log waits for seals, but `archive` is `none` now: \
                 the log will fill the disk"
            );
            tracing::warn!(message);
            self.failure.send_replace(Some(message));
        }
    }

    /// What gives objects to other nodes, where each has an archive of its own.
    pub(crate) fn objects(&self) -> Option<ObjectsService> {
        let archive = self.archive().filter(|_| self.is_own())?;
        Some(ObjectsService { archive })
    }

    /// Follows what is decided about generations. Where there is an archive, reaches for it, then seals, copies and builds.
    pub fn start(
        &self,
        jobs: &mut JobRunner,
        partitions: &Arc<Partitions>,
        directory: Arc<MetadataView>,
        peers: &Peers,
    ) {
        let removals = DecidedRemovals {
            directory: Arc::clone(&directory),
        };
        let wishes: Arc<dyn DesiredGenerations> = Arc::new(DecidedGenerations { directory });
        let options = self.history.clone();
        let keeper =
            GenerationReconciler::new(Arc::clone(partitions), Arc::clone(&wishes), options.clone());
        jobs.spawn("generation reconciler", Arc::new(keeper).run());
        self.start_archiving(jobs, partitions, (wishes, removals), peers, options);
    }

    fn start_archiving(
        &self,
        jobs: &mut JobRunner,
        partitions: &Arc<Partitions>,
        (wishes, removals): (Arc<dyn DesiredGenerations>, DecidedRemovals),
        peers: &Peers,
        options: HistoryOptions,
    ) {
        let Some(location) = self.options.clone() else {
            return;
        };
        let (past, partitions, peers) = (self.clone(), Arc::clone(partitions), peers.clone());
        jobs.spawn("archive", async move {
            let archive = past.until_reached(&location).await;
            let peers = Arc::new(PeerObjects { peers });
            let mut archivist = Archiver::new(
                Arc::clone(&partitions),
                Arc::clone(&archive),
                peers,
                options.clone(),
            )
            .with_removals(Arc::new(removals));
            if let Some(room) = past.room() {
                archivist = archivist.with_space_guard(room);
            }
            let archivist = Arc::clone(past.archivist.get_or_init(|| Arc::new(archivist)));
            let builder = GenerationBuilder::new(partitions, Arc::clone(&archive), wishes, options);
            let builder = Arc::clone(past.builder.get_or_init(|| Arc::new(builder)));
            let watching = past.follow(archive.failure());
            tokio::join!(archivist.run(), builder.run(), watching, look_on(&archive));
        });
    }

    /// Tells operators when the archive goes away and when it is back.
    async fn follow(&self, mut failure: watch::Receiver<Option<String>>) {
        while failure.changed().await.is_ok() {
            let failure = failure.borrow_and_update().clone();
            match &failure {
                Some(error) => tracing::warn!(error, "archive: not reached, the log waits for it"),
                None => tracing::info!("archive: reached again"),
            }
            metrics::gauge!("ringtail_archive_reached").set(f64::from(failure.is_none()));
            self.failure.send_replace(failure);
        }
    }

    /// Looks once, briefly, whether the archive is this ring's: a wrong one ends the start, one out of reach does not.
    async fn probe(&self, options: &ArchiveOptions) -> Result<(), ArchiveError> {
        let brief = ArchiveOptions {
            retry_ms_max: PROBE_MS_MAX,
            attempt_ms_max: PROBE_MS_MAX,
            ..options.clone()
        };
        match self.open_archive(brief).await {
            Ok(_) => Ok(()),
            Err(error) if is_out_of_reach(&error) => {
                self.note_failure(&error);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    fn note_failure(&self, error: &ArchiveError) {
        metrics::counter!("ringtail_archive_failures_total").increment(1);
        metrics::gauge!("ringtail_archive_reached").set(0.0);
        self.failure.send_replace(Some(error.to_string()));
        match is_out_of_reach(error) {
            true => tracing::warn!(%error, "archive: not reached, the log waits for it"),
            false => tracing::error!(%error, "archive: not usable, the log waits for it"),
        }
    }

    async fn until_reached(&self, options: &ArchiveOptions) -> Arc<Archive> {
        loop {
            if let Some(archive) = self.archive() {
                return archive;
            }
            if let Err(error) = self.reach(options).await {
                self.note_failure(&error);
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }

    /// An empty place becomes the ring's archive, unless it should be that already.
    async fn open_archive(&self, options: ArchiveOptions) -> Result<Archive, ArchiveError> {
        let location = options.location.to_string();
        let known = read_archive(&self.data).unwrap_or_else(|error| {
            tracing::warn!(%error, "archive: it is not known which one was used");
            None
        });
        if known.as_ref() == Some(&location) {
            return Archive::reopen(options, &self.cluster).await;
        }
        let archive = Archive::open(options, &self.cluster).await?;
        if let Err(error) = write_archive(&self.data, &location) {
            tracing::warn!(%error, "archive: an empty place would be taken for a new one");
        }
        Ok(archive)
    }

    async fn reach(&self, options: &ArchiveOptions) -> Result<(), ArchiveError> {
        let archive = self.open_archive(options.clone()).await?;
        tracing::debug!(location = %options.location, "archive: open");
        self.archive.send_replace(Some(Arc::new(archive)));
        self.failure.send_replace(None);
        metrics::gauge!("ringtail_archive_reached").set(1.0);
        Ok(())
    }
}

async fn look_on(archive: &Archive) {
    loop {
        tokio::time::sleep(LOOK_INTERVAL).await;
        archive.check_health().await;
    }
}

/// True when the node had better serve without it: waiting may help, or a start with keys.
fn is_out_of_reach(error: &ArchiveError) -> bool {
    error.kind() == ErrorKind::Unavailable || matches!(error, ArchiveError::NoKeys { .. })
}
