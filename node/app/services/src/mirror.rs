//! Integration of the checkpoint mirror in ScyllaDB or Cassandra, and its background jobs.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ringtail_api_model::{GroupMirrorDocument, MirrorDocument};
use ringtail_cassandra::{CassandraOptions, Mirror, MirrorState};
use ringtail_metadata::{METADATA_GROUP, Metadata, MetadataView};
use ringtail_mirror::{MirrorJob, MirrorJobOptions, MirroredRows, RingMirror};
use ringtail_partition::Partitions;
use ringtail_proto::{Feature, Generation, SiteId, UnixMillis};
use ringtail_raft::RaftNode;
use ringtail_runtime::JobRunner;
use tokio::{runtime::Handle, time::sleep};
use uuid::Uuid;

/// The interval between attempts to drop the tables of older versions.
const REMOVAL_INTERVAL: Duration = Duration::from_secs(10);

/// Manages the mirror, if one is configured. Clones share their state.
#[derive(Clone, Default)]
pub struct MirrorService {
    configured: Option<Arc<ConfiguredMirror>>,
}

struct ConfiguredMirror {
    options: CassandraOptions,
    mirror: Mirror,
    fills_replicas: bool,
    job: OnceLock<Arc<MirrorJob>>,
    metadata_job: OnceLock<Arc<RingMirror>>,
    /// Set once the tables of older versions have been dropped.
    has_dropped_old_tables: AtomicBool,
}

impl MirrorService {
    /// Connects to the mirror in the background, so that the node can start while it is down.
    pub fn open(options: CassandraOptions, fills_replicas: bool, cluster: Uuid) -> Self {
        let mirror = Mirror::start(options.clone(), cluster, &Handle::current());
        let configured = ConfiguredMirror {
            options,
            mirror,
            fills_replicas,
            job: OnceLock::new(),
            metadata_job: OnceLock::new(),
            has_dropped_old_tables: AtomicBool::new(false),
        };
        Self {
            configured: Some(Arc::new(configured)),
        }
    }

    /// Returns `true` if checkpoints are mirrored.
    pub const fn is_enabled(&self) -> bool {
        self.configured.is_some()
    }

    /// Lets new replicas on this node prefetch their rows from the mirror.
    pub fn enable_prefetch(&self, raft: &RaftNode) {
        if let Some(configured) = self
            .configured
            .as_ref()
            .filter(|configured| configured.fills_replicas)
        {
            let rows = MirroredRows::new(configured.mirror.clone());
            raft.set_snapshot_prefetch(Arc::new(rows));
        }
    }

    /// Starts the jobs that mirror the groups this node leads. They run until aborted.
    pub fn start(
        &self,
        jobs: &mut JobRunner,
        partitions: &Arc<Partitions>,
        metadata: &Metadata,
        raft: &Arc<RaftNode>,
    ) {
        let Some(configured) = &self.configured else {
            return;
        };
        let job = configured.job.get_or_init(|| {
            let options = MirrorJobOptions::default();
            let job = MirrorJob::new(Arc::clone(partitions), configured.mirror.clone(), options);
            Arc::new(job.with_metadata_view(metadata.view()))
        });
        let ring = RingMirror::new(metadata.clone(), configured.mirror.clone());
        let ring = Arc::clone(configured.metadata_job.get_or_init(|| Arc::new(ring)));
        let raft = Arc::clone(raft);
        let leads = move || {
            let group = raft.group(METADATA_GROUP);
            group.is_some_and(|group| group.is_leader())
        };
        jobs.spawn("partition mirror", Arc::clone(job).run());
        jobs.spawn("metadata mirror", ring.run(leads));
        jobs.spawn(
            "mirror upgrade",
            Arc::clone(configured).drop_old_tables(metadata.view()),
        );
    }

    /// Returns `true` if the mirror holds only the `desired` generations of the site and includes the metadata up to
    /// `decided`, so that a ring restored from it would continue the erasure. Also returns `true` if there is no
    /// mirror.
    pub(crate) async fn has_only_generations(
        &self,
        site: SiteId,
        desired: &BTreeSet<Generation>,
        decided: Option<UnixMillis>,
    ) -> bool {
        let Some(configured) = &self.configured else {
            return true;
        };
        let found = configured.mirror.reader().generations(site).await;
        if !configured.has_dropped_old_tables.load(Ordering::Relaxed)
            || !found.is_ok_and(|found| found.is_subset(desired))
        {
            return false;
        }
        let mirrored_until = RingMirror::known_until(&configured.mirror).await;
        let mirrored_until = mirrored_until.ok().flatten();
        mirrored_until
            .zip(decided)
            .is_some_and(|(mirrored_until, decided)| mirrored_until >= decided)
    }

    /// Returns the reason why some or all writes to the mirror fail.
    pub fn failure(&self) -> Option<String> {
        let configured = self.configured.as_ref()?;
        match configured.mirror.state() {
            MirrorState::Up => {
                let groups = configured.job.get()?.progress();
                let rejection = groups.into_values().find_map(|group| group.rejection);
                rejection.or_else(|| configured.metadata_job.get()?.rejection())
            }
            MirrorState::Connecting { last_error } | MirrorState::Paused { last_error } => {
                last_error.map(|error| error.to_string())
            }
        }
    }

    /// Returns the mirror's status as JSON, or null if no mirror is configured.
    pub fn document(&self) -> Option<MirrorDocument> {
        let configured = self.configured.as_ref()?;
        let state = match configured.mirror.state() {
            MirrorState::Connecting { .. } => "connecting",
            MirrorState::Up => "up",
            MirrorState::Paused { .. } => "paused",
        };
        let progress = configured.job.get().map(|job| job.progress());
        let groups = progress
            .into_iter()
            .flatten()
            .map(|(group, progress)| GroupMirrorDocument {
                group: group.0,
                through: progress.through.0,
                lag: progress.lag_entries(),
                sites_left: progress.sites_left,
                sites_waiting: progress.sites_waiting,
                failure: progress.failure,
            });
        Some(MirrorDocument {
            nodes: configured.options.nodes.clone(),
            keyspace: configured.options.keyspace.clone(),
            state: state.to_owned(),
            error: self.failure(),
            groups: groups.collect(),
        })
    }
}

impl ConfiguredMirror {
    /// Drops the tables of older versions once no node writes to them.
    async fn drop_old_tables(self: Arc<Self>, metadata_view: Arc<MetadataView>) {
        loop {
            if metadata_view.has_feature(Feature::MirroredChanges) {
                match self.mirror.remove_old_tables().await {
                    Ok(()) => {
                        self.has_dropped_old_tables.store(true, Ordering::Relaxed);
                        return;
                    }
                    Err(error) => {
                        tracing::debug!(%error, "checkpoint: cannot drop the mirror's old tables yet");
                    }
                }
            }
            sleep(REMOVAL_INTERVAL).await;
        }
    }
}
