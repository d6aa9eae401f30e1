//! Starts, joins and administers the nodes of a test ring.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    time::Duration,
};

use anyhow::Context;
use reqwest::Method;
use serde_json::Value;
use tokio::sync::watch;

use super::{
    GRPC_PORT, HTTP_PORT, PEER_PORT, POSTGRES_PORT, bucket::TestBucket, network::TestNetwork,
    proxies::PeerProxies, sandbox::Sandbox, volume::NodeVolume,
};
use ringtail_harness::{
    process::{TestNodeOptions, WorkloadNode},
    ring_client::RingAdminClient,
    workload::NodeEndpoint,
};

/// The interval between two polls.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The disk space that nodes keep free.
pub(super) const RESERVE_BYTES: u64 = 64 << 20;
/// The zones over which the nodes are spread.
pub(super) const ZONES: [&str; 3] = ["a", "b", "c"];

/// Options for creating a ring.
#[derive(Clone, Debug)]
pub struct TestRingOptions {
    /// The isolation in which the nodes run.
    pub sandbox: Sandbox,
    /// The number of nodes at the start and at the end of each round.
    pub nodes: u8,
    /// The number of partitions.
    pub partitions: u32,
    /// The path of the `ringtail` binary.
    pub binary: PathBuf,
    /// Extra environment variables for every node.
    pub environment: Vec<(String, String)>,
    /// The folder for the nodes' disks and logs.
    pub folder: PathBuf,
}

/// The node that currently occupies a slot.
#[derive(Debug)]
pub(super) struct TestRingMember {
    /// The node's id in the ring.
    pub(super) id: u64,
    pub(super) zone: &'static str,
    pub(super) options: TestNodeOptions,
    /// `None` while the node is down.
    pub(super) node: Option<WorkloadNode>,
    /// The number of this start, counted across all nodes.
    pub(super) incarnation: u32,
}

/// A ring of real nodes with their network, disks and admin client.
#[derive(Debug)]
pub struct TestRing {
    options: TestRingOptions,
    pub(super) network: TestNetwork,
    pub(super) volumes: BTreeMap<u8, NodeVolume>,
    pub(super) members: BTreeMap<u8, TestRingMember>,
    /// The directed pairs of slots whose link is currently cut.
    pub(super) cuts: BTreeSet<(u8, u8)>,
    /// The archive's bucket, unless the nodes archive to their own disks.
    pub(super) bucket: Option<TestBucket>,
    pub(super) client: RingAdminClient,
    endpoints: watch::Sender<Vec<NodeEndpoint>>,
    pub(super) incarnations: u32,
}

impl TestRing {
    /// Starts the nodes and waits until every group has its replicas. They archive to a bucket or to their own disks.
    ///
    /// # Errors
    /// Fails if a node does not start or the ring does not converge.
    pub async fn bootstrap(options: TestRingOptions, has_bucket: bool) -> anyhow::Result<Self> {
        let network = match options.sandbox {
            Sandbox::Namespaces { .. } => TestNetwork::bridge()?,
            Sandbox::Loopback => TestNetwork::Proxied(PeerProxies::new()),
        };
        let bucket = if has_bucket {
            Some(TestBucket::start(&options.folder).await?)
        } else {
            None
        };
        let nodes = options.nodes;
        let mut ring = Self {
            options,
            network,
            volumes: BTreeMap::new(),
            members: BTreeMap::new(),
            cuts: BTreeSet::new(),
            bucket,
            client: RingAdminClient::new()?,
            endpoints: watch::channel(Vec::new()).0,
            incarnations: 0,
        };
        for slot in 1..=nodes {
            ring.join(slot).await?;
        }
        ring.wait_until_converged().await?;
        Ok(ring)
    }

    /// Subscribes to the endpoints of the running nodes.
    pub(super) fn endpoints(&self) -> watch::Receiver<Vec<NodeEndpoint>> {
        self.endpoints.subscribe()
    }

    /// Returns the admin token.
    pub(super) fn token(&self) -> &str {
        self.client.token()
    }

    /// Returns the slots of all members, running or not.
    pub(super) fn slots(&self) -> Vec<u8> {
        self.members.keys().copied().collect()
    }

    /// Returns the slots of the members in a zone.
    pub(super) fn slots_in(&self, zone: &str) -> Vec<u8> {
        let members = self
            .members
            .iter()
            .filter(|(_, member)| member.zone == zone);
        members.map(|(slot, _)| *slot).collect()
    }

    /// Returns an unoccupied slot.
    pub(super) fn free_slot(&self) -> u8 {
        let mut slots = 1..=u8::MAX;
        slots
            .find(|slot| !self.members.contains_key(slot))
            .unwrap_or(u8::MAX)
    }

    pub(super) fn member(&self, slot: u8) -> anyhow::Result<&TestRingMember> {
        let member = self.members.get(&slot);
        member.with_context(|| format!("no node at slot {slot}"))
    }

    pub(super) fn node(&self, slot: u8) -> anyhow::Result<&WorkloadNode> {
        let node = self.member(slot)?.node.as_ref();
        node.with_context(|| format!("the node at slot {slot} is down"))
    }

    /// Returns the disk of a slot that has or had a node.
    pub(super) fn volume(&self, slot: u8) -> anyhow::Result<&NodeVolume> {
        let volume = self.volumes.get(&slot);
        volume.context("a slot has a volume")
    }

    /// Starts a node with an empty disk in the smallest zone. The first node bootstraps the ring and the others join it.
    pub(super) async fn join(&mut self, slot: u8) -> anyhow::Result<()> {
        if !self.volumes.contains_key(&slot) {
            self.network.add(slot).await?;
            let has_own_disk = self.options.sandbox.has_disks();
            let volume = NodeVolume::create(&self.options.folder, slot, has_own_disk)?;
            self.volumes.insert(slot, volume);
        }
        // Keep the options without the join token: it is single-use, and restarts need none.
        let mut options = self.node_options(slot)?;
        let zone = ZONES
            .into_iter()
            .min_by_key(|zone| self.slots_in(zone).len());
        let zone = zone.unwrap_or_default();
        options
            .environment
            .push(("RINGTAIL_ZONE".to_owned(), zone.to_owned()));
        let mut client = self.client.clone();
        let node = client.join(options.clone(), &self.up()).await?;
        self.client = client;
        let id = self.id_of(&node).await?;
        let member = TestRingMember {
            id,
            zone,
            options,
            node: None,
            incarnation: 0,
        };
        self.members.insert(slot, member);
        self.mark_up(slot, node);
        Ok(())
    }

    fn node_options(&self, slot: u8) -> anyhow::Result<TestNodeOptions> {
        let address = self.network.address(slot);
        let volume = self.volume(slot)?;
        let mut arguments = Vec::new();
        for (flag, port) in [
            ("--http", HTTP_PORT),
            ("--grpc", GRPC_PORT),
            ("--postgres", POSTGRES_PORT),
            ("--peer", PEER_PORT),
        ] {
            arguments.extend([flag.to_owned(), format!("{address}:{port}")]);
        }
        let mut environment = vec![
            // The alerts of the greedy tenant name the node itself as their webhook.
            (
                "RINGTAIL_WEBHOOK_NETWORKS".to_owned(),
                format!("[{address}/32]"),
            ),
            (
                "RINGTAIL_PARTITIONS".to_owned(),
                self.options.partitions.to_string(),
            ),
            (
                "RINGTAIL_DISK_RESERVE_BYTES".to_owned(),
                RESERVE_BYTES.to_string(),
            ),
            // Log truncation waits for archiving. Archive often so that faults coincide with it.
            (
                "RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX".to_owned(),
                "2".to_owned(),
            ),
            // The older months of the imported log are sealed, so that faults also meet sealed files.
            ("RINGTAIL_HISTORY_SEAL_DAYS".to_owned(), "3".to_owned()),
            (
                "RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX".to_owned(),
                "2".to_owned(),
            ),
        ];
        if let Some(advertised) = self.network.advertised(slot) {
            environment.push(("RINGTAIL_PEER_ADVERTISED".to_owned(), advertised));
        }
        match &self.bucket {
            Some(bucket) => environment.extend(bucket.environment()),
            None => environment.push(("RINGTAIL_ARCHIVE".to_owned(), "own".to_owned())),
        }
        environment.extend(self.options.environment.iter().cloned());
        Ok(TestNodeOptions {
            binary: self.options.binary.clone(),
            data_dir: volume.data(),
            arguments,
            environment,
            launcher: self.network.launcher(slot),
            stderr: Some(self.options.folder.join(format!("node{slot}.stderr"))),
        })
    }

    /// Records that a node is running, so that clients send to it.
    pub(super) fn mark_up(&mut self, slot: u8, node: WorkloadNode) {
        self.incarnations += 1;
        let incarnation = self.incarnations;
        if let Some(member) = self.members.get_mut(&slot) {
            member.node = Some(node);
            member.incarnation = incarnation;
        }
        self.publish();
    }

    /// Publishes the endpoints of the running nodes to the clients.
    pub(super) fn publish(&self) {
        let up = self.members.values().filter_map(|member| {
            let node = member.node.as_ref()?;
            Some(NodeEndpoint {
                http: node.http.clone(),
                grpc: node.grpc.clone(),
                incarnation: member.incarnation,
            })
        });
        self.endpoints.send_replace(up.collect());
    }

    /// Returns the running nodes.
    fn up(&self) -> Vec<&WorkloadNode> {
        let members = self.members.values();
        members.filter_map(|member| member.node.as_ref()).collect()
    }

    async fn id_of(&self, node: &WorkloadNode) -> anyhow::Result<u64> {
        let status = self
            .admin_request_to(node, Method::GET, "/api/v1/status", Value::Null)
            .await?;
        let id = status.pointer("/node/id").and_then(Value::as_u64);
        id.with_context(|| format!("no id in {status}"))
    }

    /// Sends an admin request to one node.
    pub(super) async fn admin_request_to(
        &self,
        node: &WorkloadNode,
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        self.client.request(node, method, path, body).await
    }

    /// Sends an admin request to each node in turn until one succeeds.
    pub(super) async fn admin(
        &self,
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        self.client
            .request_any(&self.up(), method, path, body)
            .await
    }

    /// Waits until every running node reports a converged ring in which every group has its voters and a leader.
    pub(super) async fn wait_until_converged(&self) -> anyhow::Result<()> {
        let members = self.members.len();
        self.client.wait_until_converged(&self.up(), members).await
    }

    /// Returns the slot of the metadata leader, which makes the ring's decisions, or the first slot if no leader is
    /// known.
    pub(super) async fn leader(&self) -> anyhow::Result<u8> {
        for node in self.up() {
            let Ok(ring) = self.client.ring_status(node).await else {
                continue;
            };
            let leader = ring.pointer("/groups/0/leader").and_then(Value::as_u64);
            let mut found = self.members.iter();
            if let Some((slot, _)) = found.find(|(_, member)| Some(member.id) == leader) {
                return Ok(*slot);
            }
        }
        self.slots().first().copied().context("a ring has nodes")
    }
}
