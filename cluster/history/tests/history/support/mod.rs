//! Test nodes that run a counting machine and an archiver, with helpers that read the archive back and count its
//! events.
#![allow(dead_code, unreachable_pub)]

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use parking_lot::Mutex;
use ringtail_archive::{
    Archive, ArchiveOptions, ArchiveSelection, MergeOptions, Replay, ReplayItem, StoreLocation,
    verify,
};
use ringtail_checkpoint::FreeSpace;
use ringtail_cluster_testkit::{NodeChannels, PartitionNode, SITES};
use ringtail_history::{
    Archiver, FreeSpaceGuard, HistoryOptions, ObjectPeers, ObjectsService, Removal, RemovalSource,
};
use ringtail_partition::{PartitionOptions, Partitions};
use ringtail_proto::{
    GroupId, LogIndex, NodeId, SiteId, UnixMillis,
    stored::ArchiveObject,
    wire::peer::{FetchObjectRequest, objects_server::Objects as _},
};
use ringtail_raft::RaftError;
pub(crate) use ringtail_testkit::faults;
use tokio::time::{sleep, timeout};
use tonic::{Request, Status};

pub(crate) const GROUP: GroupId = GroupId(1);
/// The time after which a wait fails the test.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

/// Polls until a condition is true, and panics after the timeout.
pub(crate) async fn wait_until(description: &str, mut condition: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !condition().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(TIMEOUT, waiting)
        .await
        .unwrap_or_else(|_| panic!("timed out waiting until {description}"));
}

/// Returns options with which removals run immediately and nothing is deleted. Visits are disabled, because tests count
/// objects.
pub(crate) fn eager() -> HistoryOptions {
    HistoryOptions {
        merge_interval_ms: u64::MAX >> 1,
        removal_interval_ms: 0,
        clean_interval_ms: u64::MAX >> 1,
        visit_rows_max: 0,
        ..HistoryOptions::default()
    }
}

/// Returns options with which two objects are enough for a merge and replaced objects are deleted immediately. Visits
/// are disabled.
pub(crate) fn tidy() -> HistoryOptions {
    HistoryOptions {
        merge_interval_ms: 0,
        merge: MergeOptions {
            objects_min: 2,
            ..MergeOptions::default()
        },
        removal_interval_ms: 0,
        clean_interval_ms: 0,
        grace_ms: 0,
        visit_rows_max: 0,
        ..HistoryOptions::default()
    }
}

/// The archives of all nodes, which peers fetch from as they would over the network.
#[derive(Clone, Default)]
pub(crate) struct TestPeers(Arc<Mutex<BTreeMap<NodeId, Option<Arc<Archive>>>>>);

impl TestPeers {
    /// Stops serving the node's objects.
    pub(crate) fn remove(&self, id: u64) {
        self.0.lock().remove(&NodeId(id));
    }

    /// Makes requests to the node fail, although it is still a peer.
    pub(crate) fn disconnect(&self, id: u64) {
        self.0.lock().insert(NodeId(id), None);
    }
}

#[async_trait]
impl ObjectPeers for TestPeers {
    fn nodes(&self) -> Vec<NodeId> {
        self.0.lock().keys().copied().collect()
    }

    async fn fetch(
        &self,
        node: NodeId,
        object: &ArchiveObject,
    ) -> Result<BoxStream<'static, Result<Bytes, Status>>, Status> {
        let archive = self.0.lock().get(&node).cloned().flatten();
        let archive = archive.ok_or_else(|| Status::unavailable("the node is unavailable"))?;
        let request = FetchObjectRequest {
            path: object.path.clone(),
            hash: object.hash.clone(),
            bytes: object.bytes,
        };
        let reply = ObjectsService { archive }
            .fetch(Request::new(request))
            .await?;
        let chunks = reply.into_inner().map_ok(|reply| reply.bytes);
        Ok(chunks.boxed())
    }
}

/// A disk whose free space is set by the test.
pub(crate) struct Disk(pub(crate) AtomicU64);

impl FreeSpace for Disk {
    fn free_bytes(&self) -> io::Result<u64> {
        Ok(self.0.load(Ordering::Relaxed))
    }
}

/// A list of removals that is set by the test.
#[derive(Default)]
pub(crate) struct TestRemovals(pub(crate) Mutex<Vec<Removal>>);

impl RemovalSource for TestRemovals {
    fn for_group(&self, is_in_group: &dyn Fn(SiteId) -> bool, _now: UnixMillis) -> Vec<Removal> {
        let removals = self.0.lock();
        let of_group = removals.iter().filter(|removal| is_in_group(removal.site));
        of_group.cloned().collect()
    }
}

/// A test ring of connected nodes.
pub(crate) struct Ring {
    directory: tempfile::TempDir,
    addresses: NodeChannels,
    pub(crate) peers: TestPeers,
    pub(crate) options: HistoryOptions,
    /// The free bytes of every archive's disk. The reserve is 1,000,000 bytes.
    pub(crate) free: Arc<Disk>,
    pub(crate) removals: Arc<TestRemovals>,
}

pub(crate) struct RingNode {
    id: u64,
    path: PathBuf,
    node: PartitionNode,
    pub(crate) archive: Arc<Archive>,
    pub(crate) archiver: Archiver,
}

impl Ring {
    /// Starts a single node whose archive is in the returned bucket.
    pub(crate) async fn bootstrap_with_bucket(&self) -> (RingNode, faults::FaultStore) {
        let store = faults::FaultStore::new();
        let options = ArchiveOptions::new(StoreLocation::parse("s3://bucket").unwrap());
        let archive = Archive::open_store(Arc::new(store.clone()), options, "ring");
        let node = self
            .start_with_archive(1, &[GROUP], archive.await.unwrap())
            .await;
        node.initialize().await;
        (node, store)
    }

    pub(crate) fn new(options: HistoryOptions) -> Self {
        Self {
            directory: tempfile::tempdir().unwrap(),
            addresses: NodeChannels::default(),
            peers: TestPeers::default(),
            options,
            free: Arc::new(Disk(AtomicU64::new(u64::MAX))),
            removals: Arc::default(),
        }
    }

    fn path(&self, id: u64) -> PathBuf {
        self.directory.path().join(id.to_string())
    }

    /// Starts a node with its own local archive.
    pub(crate) async fn start(&self, id: u64, hosted: &[GroupId]) -> RingNode {
        let location = StoreLocation::Local(self.path(id).join("archive"));
        let archive = Archive::open(ArchiveOptions::new(location), "ring").await;
        self.start_with_archive(id, hosted, archive.unwrap()).await
    }

    /// Starts a node with the given archive.
    pub(crate) async fn start_with_archive(
        &self,
        id: u64,
        hosted: &[GroupId],
        archive: Archive,
    ) -> RingNode {
        let path = self.path(id);
        let options = PartitionOptions {
            dirty_age_ms_max: 0,
            durable_index_age_ms_max: 0,
            is_archive_enabled: true,
            has_local_archive: !archive.options().location.is_shared(),
            ..PartitionOptions::default()
        };
        let hosted: BTreeSet<GroupId> = hosted.iter().copied().collect();
        let node = PartitionNode::start_in(&self.addresses, id, &path, hosted, options).await;
        let archive = Arc::new(archive);
        self.peers
            .0
            .lock()
            .insert(NodeId(id), Some(archive.clone()));
        RingNode {
            id,
            archiver: self.archiver(&node.partitions, &archive),
            archive,
            node,
            path,
        }
    }

    /// Creates an archiver with the current options.
    pub(crate) fn archiver(
        &self,
        partitions: &Arc<Partitions>,
        archive: &Arc<Archive>,
    ) -> Archiver {
        let peers = Arc::new(self.peers.clone());
        Archiver::new(
            partitions.clone(),
            archive.clone(),
            peers,
            self.options.clone(),
        )
        .with_removals(self.removals.clone())
        .with_space_guard(FreeSpaceGuard {
            free: self.free.clone(),
            reserve_bytes: 1_000_000,
        })
    }

    /// Starts the first node and initializes the group.
    pub(crate) async fn bootstrap(&self) -> RingNode {
        let node = self.start(1, &[GROUP]).await;
        node.initialize().await;
        node
    }

    /// Starts three voters of the group. The first one leads.
    pub(crate) async fn bootstrap_three(&self) -> [RingNode; 3] {
        let first = self.bootstrap().await;
        let others = [self.start(2, &[]).await, self.start(3, &[]).await];
        add_two_voters(first, others).await
    }
}

/// Adds two voters to the group of `first`, which stays the leader.
pub(crate) async fn add_two_voters(first: RingNode, others: [RingNode; 2]) -> [RingNode; 3] {
    let leader = first.partitions().group(GROUP).unwrap();
    for node in &others {
        let opened = node.partitions().open_replica(&node.node.raft, GROUP);
        opened.await.unwrap();
        leader.add_learner(NodeId(node.id)).await.unwrap();
    }
    let voters = BTreeSet::from([NodeId(1), NodeId(2), NodeId(3)]);
    wait_until("the group has three voters", async || {
        let changed = leader.change_voters(&voters, false).await;
        changed.is_ok() && leader.members().voters == voters
    })
    .await;
    let [second, third] = others;
    [first, second, third]
}

impl RingNode {
    pub(crate) async fn initialize(&self) {
        self.partitions()
            .initialize_single([GROUP].into())
            .await
            .unwrap();
        self.partitions().ready().await.unwrap();
    }

    pub(crate) const fn partitions(&self) -> &Arc<Partitions> {
        &self.node.partitions
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.path
    }

    pub(crate) async fn take_leadership(&self, leader: &Self) {
        let group = self.partitions().group(GROUP).unwrap();
        let old = leader.partitions().group(GROUP).unwrap();
        wait_until("leadership moves", async || {
            if old.is_leader() {
                drop(old.transfer_leader(NodeId(self.id)).await);
            }
            group.is_leader()
        })
        .await;
    }

    /// Returns the sites of the group.
    pub(crate) fn sites(&self) -> Vec<u64> {
        let slots = self.partitions().slots();
        let sites = 1..=SITES;
        sites
            .filter(|site| slots.group_of(SiteId(*site)) == GROUP)
            .collect()
    }

    /// Submits two events for each visitor and site, with one entry per pair.
    pub(crate) async fn submit(&self, visitors: std::ops::Range<u64>) {
        for visitor in visitors {
            for site in self.sites() {
                self.node.submit(site, visitor).await;
            }
        }
    }

    /// Like [`Self::submit`], but through the current leader among `nodes`.
    pub(crate) async fn submit_via_leader(nodes: &[Self], visitor: u64) {
        for site in nodes[0].sites() {
            wait_until("an entry is accepted", async || {
                for node in nodes {
                    match node.node.try_submit(site, visitor).await {
                        Ok(_) => return true,
                        Err(RaftError::NotLeader { .. }) => {}
                        Err(error) => panic!("{error}"),
                    }
                }
                false
            })
            .await;
        }
    }

    /// Checkpoints and archives all applied entries through the current leader among `nodes`.
    pub(crate) async fn archive_via_leader(nodes: &[Self]) {
        wait_until("all entries are archived", async || {
            for node in nodes {
                node.checkpoint().await;
                node.archiver.run_once(true).await;
            }
            nodes.iter().any(|node| {
                let state = node.partitions().archive_state(GROUP).unwrap();
                state.leading_term.is_some() && state.first_unarchived.is_none()
            })
        })
        .await;
    }

    /// Transfers leadership to a different node.
    pub(crate) async fn move_leadership(nodes: &[Self]) {
        let is_leader = |node: &&Self| node.partitions().is_leader(GROUP);
        let old = nodes.iter().find(is_leader).map_or(0, |node| node.id);
        wait_until("leadership moves", async || {
            for node in nodes.iter().filter(is_leader) {
                if node.id != old {
                    return true;
                }
                let next = nodes.iter().find(|next| next.id != old).unwrap();
                let group = node.partitions().group(GROUP).unwrap();
                drop(group.transfer_leader(NodeId(next.id)).await);
            }
            false
        })
        .await;
    }

    /// Checkpoints all applied entries.
    pub(crate) async fn checkpoint(&self) {
        self.partitions().run_maintenance().await.unwrap();
    }

    /// Checkpoints and archives all applied entries. This node must be the leader.
    pub(crate) async fn archive_all(&self) {
        wait_until("all entries are archived", async || {
            self.checkpoint().await;
            self.archiver.run_once(true).await;
            self.partitions()
                .archive_state(GROUP)
                .unwrap()
                .first_unarchived
                .is_none()
        })
        .await;
    }

    pub(crate) fn objects(&self) -> BTreeMap<Bytes, ArchiveObject> {
        let manifest = self.partitions().archive_manifest(GROUP).unwrap();
        (*manifest.objects).clone()
    }

    /// Lists all objects in the archive, including unreferenced ones.
    pub(crate) async fn listed(&self) -> BTreeSet<String> {
        let listed: Vec<_> = self.archive.list("v1").try_collect().await.unwrap();
        let paths = listed.into_iter().map(|object| object.path);
        paths.filter(|path| path.ends_with(".parquet")).collect()
    }

    /// Asserts that the archive contains exactly the objects in the manifest and that they are intact.
    pub(crate) async fn assert_tidy(&self) {
        let objects = self.objects();
        for object in objects.values() {
            verify(&self.archive, object).await.unwrap();
        }
        let referenced = objects
            .keys()
            .map(|path| String::from_utf8(path.to_vec()).unwrap());
        assert_eq!(self.listed().await, referenced.collect());
    }

    /// Returns the number of archived events for each site and visitor.
    pub(crate) async fn archived_counts(&self) -> BTreeMap<(u64, u64), usize> {
        let objects: Vec<ArchiveObject> = self.objects().into_values().collect();
        let mut replay =
            Replay::new(self.archive.clone(), &objects, ArchiveSelection::default()).unwrap();
        let mut counts = BTreeMap::new();
        let mut last = LogIndex(0);
        while let Some(item) = replay.next().await.unwrap() {
            assert!(item.entry().index >= last, "entries are in log order");
            last = item.entry().index;
            let ReplayItem::Events(slice) = item else {
                continue;
            };
            let site = slice.events().unwrap();
            for event in &site.events {
                *counts.entry((site.site, event.visitor)).or_default() += 1;
            }
        }
        counts
    }

    /// Asserts that the archive has exactly two events for each of these visitors on each site, and no others.
    pub(crate) async fn assert_archived(&self, visitors: std::ops::Range<u64>) {
        let sites = self.sites();
        let all = visitors.flat_map(|visitor| sites.iter().map(move |site| ((*site, visitor), 2)));
        assert_eq!(self.archived_counts().await, all.collect());
    }

    pub(crate) async fn stop(self) {
        self.node.stop().await;
    }
}

/// Returns options that limit the number of events in an archive batch.
pub(crate) fn with_batch_events_max(batch_events_max: u64) -> HistoryOptions {
    HistoryOptions {
        batch_events_max,
        ..eager()
    }
}
