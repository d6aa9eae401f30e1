//! The mirror of checkpoints in ScyllaDB or Cassandra, and who writes it.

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
use ringtail_metadata::{MetadataView, LEVEL_5, METADATA_GROUP, Metadata};
use ringtail_mirror::{MirroredRows, MirrorJob, MirrorJobOptions, RingMirror};
use ringtail_partition::Partitions;
use ringtail_proto::{Generation, SiteId, UnixMillis};
use ringtail_raft::RaftNode;
use ringtail_runtime::JobRunner;
use tokio::{runtime::Handle, time::sleep};
use uuid::Uuid;

/// How often it is tried to remove what older versions left in the keyspace.
const REMOVAL_INTERVAL: Duration = Duration::from_secs(10);

/// The mirror, if there is one; clones are the same.
#[derive(Clone, Default)]
pub struct Mirroring {
    place: Option<Arc<Place>>,
}

struct Place {
    options: CassandraOptions,
    mirror: Mirror,
    fills_replicas: bool,
    mirrorer: OnceLock<Arc<MirrorJob>>,
    /// Nothing is left of what older versions kept there.
    is_renewed: AtomicBool,
}

impl Mirroring {
    /// Looks for the servers in the background: a node starts without them.
    pub fn open(options: CassandraOptions, fills_replicas: bool, cluster: Uuid) -> Self {
        let mirror = Mirror::start(options.clone(), cluster, &Handle::current());
        let place = Place {
            options,
            mirror,
            fills_replicas,
            mirrorer: OnceLock::new(),
            is_renewed: AtomicBool::new(false),
        };
        Self {
            place: Some(Arc::new(place)),
        }
    }

    /// True when checkpoints are mirrored.
    pub const fn is_on(&self) -> bool {
        self.place.is_some()
    }

    /// Lets new replicas of this node read from the mirror what it has of them.
    pub fn fill_replicas(&self, raft: &RaftNode) {
        if let Some(place) = self.place.as_ref().filter(|place| place.fills_replicas) {
            let rows = MirroredRows::new(place.mirror.clone());
            raft.set_snapshot_prefetch(Arc::new(rows));
        }
    }

    /// Mirrors what this node leads until all are aborted.
    pub fn start(
        &self,
        jobs: &mut JobRunner,
        partitions: &Arc<Partitions>,
        metadata: &Metadata,
        raft: &Arc<RaftNode>,
    ) {
        let Some(place) = &self.place else {
            return;
        };
        let mirrorer = place.mirrorer.get_or_init(|| {
            let options = MirrorJobOptions::default();
            let mirrorer = MirrorJob::new(Arc::clone(partitions), place.mirror.clone(), options);
            Arc::new(mirrorer.with_metadata_view(metadata.view()))
        });
        let ring = RingMirror::new(metadata.clone(), place.mirror.clone());
        let raft = Arc::clone(raft);
        let leads = move || {
            let group = raft.group(METADATA_GROUP);
            group.is_some_and(|group| group.is_leader())
        };
        jobs.spawn("partition mirror", Arc::clone(mirrorer).run());
        jobs.spawn("metadata mirror", ring.run(leads));
        jobs.spawn(
            "mirror upgrade",
            Arc::clone(place).renew(metadata.view()),
        );
    }

    /// True when the mirror has nothing of a site but of these generations and knows what was decided up to a time, so that a
    /// ring that begins with it carries on with that; also when there is no mirror.
    pub(crate) async fn has_only(
        &self,
        site: SiteId,
        wanted: &BTreeSet<Generation>,
        decided: Option<UnixMillis>,
    ) -> bool {
        let Some(place) = &self.place else {
            return true;
        };
        let found = place.mirror.reader().generations(site).await;
        if !place.is_renewed.load(Ordering::Relaxed)
            || !found.is_ok_and(|found| found.is_subset(wanted))
        {
            return false;
        }
        let known = RingMirror::known_until(&place.mirror).await;
        let known = known.ok().flatten();
        known
            .zip(decided)
            .is_some_and(|(known, decided)| known >= decided)
    }

    /// Why the servers take nothing, or not everything.
    pub fn failure(&self) -> Option<String> {
        let place = self.place.as_ref()?;
        match place.mirror.state() {
            MirrorState::Up => {
                let groups = place.mirrorer.get()?.progress();
                groups.into_values().find_map(|group| group.rejection)
            }
            MirrorState::Connecting { last_error } | MirrorState::Paused { last_error } => {
                last_error.map(|error| error.to_string())
            }
        }
    }

    /// How it is, for operators; null when nothing is mirrored.
    pub fn document(&self) -> Option<MirrorDocument> {
        let place = self.place.as_ref()?;
        let state = match place.mirror.state() {
            MirrorState::Connecting { .. } => "connecting",
            MirrorState::Up => "up",
            MirrorState::Paused { .. } => "paused",
        };
        let progress = place.mirrorer.get().map(|mirrorer| mirrorer.progress());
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
            nodes: place.options.nodes.clone(),
            keyspace: place.options.keyspace.clone(),
            state: state.to_owned(),
            error: self.failure(),
            groups: groups.collect(),
        })
    }
}

impl Place {
    /// Removes the tables of older versions once no node writes them any more.
    async fn renew(self: Arc<Self>, directory: Arc<MetadataView>) {
        loop {
            if directory.is_feature_level_enabled(LEVEL_5) {
                match self.mirror.remove_old_tables().await {
                    Ok(()) => {
                        self.is_renewed.store(true, Ordering::Relaxed);
                        return;
                    }
                    Err(error) => {
                        tracing::debug!(%error, "checkpoint: old tables of the mirror stay for a while");
                    }
                }
            }
            sleep(REMOVAL_INTERVAL).await;
        }
    }
}
