//! Tests of the metadata handle with a real Raft group, a real log and the embedded store.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU8, Ordering},
    },
};

use ringtail_checkpoint::{CheckpointStore, EmbeddedOptions, EmbeddedStore};
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_metadata::{
    Actor, ClusterId, CommandOutcome, GoalCondition, KeyId, Limits, Metadata, MetadataCommand,
    MetadataDeps, MetadataError, MetadataMachine, NewKey, Scope,
};
use ringtail_proto::{ErrorKind, GroupId, NodeId, SiteId, UnixMillis};
use ringtail_raft::{Group, PeerTransport, RaftNode, RaftOptions};

struct FixedDeps(AtomicU8);

impl MetadataDeps for FixedDeps {
    fn now(&self) -> UnixMillis {
        UnixMillis(1_000)
    }

    fn random(&self) -> [u8; 32] {
        [self.0.fetch_add(1, Ordering::Relaxed); 32]
    }
}

struct Node {
    raft: RaftNode,
    group: Group,
    store: Arc<dyn CheckpointStore>,
    metadata: Metadata,
}

impl Node {
    async fn start(data_dir: &Path) -> Self {
        let store = EmbeddedStore::open(&data_dir.join("store"), EmbeddedOptions::default());
        let store: Arc<dyn CheckpointStore> = Arc::new(store.unwrap());
        let log_directory = data_dir.join("log");
        std::fs::create_dir_all(&log_directory).unwrap();
        let options = LogOptions::default();
        let (log, _) = SegmentLog::open(Arc::new(LocalDisk), &log_directory, options).unwrap();
        let raft =
            RaftNode::start(RaftOptions::new(NodeId(1)), log, PeerTransport::none()).unwrap();
        let machine = MetadataMachine::open(store.clone()).unwrap();
        let machine = Arc::new(machine);
        let group = raft.open_group(GroupId(0), machine.clone()).await.unwrap();
        group.initialize_single().await.unwrap();
        group.ready().await.unwrap();
        let metadata = Metadata::new(
            group.clone(),
            machine,
            Arc::new(FixedDeps(AtomicU8::new(1))),
        );
        Self {
            raft,
            group,
            store,
            metadata,
        }
    }

    async fn stop(self) {
        self.raft.shutdown().await.unwrap();
    }
}

fn admin() -> Actor {
    Actor::new("an administrator")
}

fn init() -> MetadataCommand {
    MetadataCommand::InitCluster {
        cluster: ClusterId(1),
        groups: 16,
        limits: Limits::default(),
    }
}

fn admin_key() -> NewKey {
    NewKey {
        name: "admin".to_owned(),
        scope: Scope::Admin,
        site: None,
        expires: None,
    }
}

#[tokio::test]
async fn acknowledged_changes_survive_a_restart_without_a_persist() {
    let data_dir = tempfile::tempdir().unwrap();
    let node = Node::start(data_dir.path()).await;
    let metadata = &node.metadata;
    metadata
        .execute(init(), &admin(), "first start")
        .await
        .unwrap();
    let site = metadata
        .add_site("a.example", "europe/berlin", &admin(), "")
        .await
        .unwrap();
    assert_eq!((site.id, &*site.timezone), (SiteId(1), "Europe/Berlin"));
    let (key, secret) = metadata.add_key(admin_key(), &admin(), "").await.unwrap();
    metadata
        .confirm_settings_delivered(vec![(site.id, 1)], &admin())
        .await
        .unwrap();
    let sites = metadata.view().sites();
    let audit = metadata.audit(10).unwrap();
    node.stop().await;

    let node = Node::start(data_dir.path()).await;
    let metadata = &node.metadata;
    assert_eq!(metadata.view().sites(), sites);
    assert_eq!(metadata.audit(10).unwrap(), audit);
    let found = metadata
        .view()
        .key_by_secret(secret.expose(), UnixMillis(1))
        .unwrap();
    assert_eq!(found.id, key.id);
    let next = metadata
        .add_site("b.example", "UTC", &admin(), "")
        .await
        .unwrap();
    assert_eq!(next.id, SiteId(2));
    node.stop().await;
}

#[tokio::test]
async fn durable_index_advances_to_the_applied_index_and_the_state_survives() {
    let data_dir = tempfile::tempdir().unwrap();
    let node = Node::start(data_dir.path()).await;
    node.metadata.execute(init(), &admin(), "").await.unwrap();
    for number in 0..20 {
        let name = format!("s{number}.example");
        node.metadata
            .add_site(&name, "UTC", &admin(), "")
            .await
            .unwrap();
    }
    node.metadata
        .advance_durable_index(node.store.clone())
        .await
        .unwrap();
    assert_eq!(node.group.metrics().durable_index, node.group.applied());
    // The second call has nothing to do.
    node.metadata
        .advance_durable_index(node.store.clone())
        .await
        .unwrap();
    node.stop().await;

    let node = Node::start(data_dir.path()).await;
    assert_eq!(node.metadata.view().site_count(), 20);
    let site = node
        .metadata
        .add_site("more.example", "UTC", &admin(), "")
        .await
        .unwrap();
    assert_eq!(site.id, SiteId(21));
    node.stop().await;
}

#[tokio::test]
async fn bad_commands_never_reach_the_log() {
    let data_dir = tempfile::tempdir().unwrap();
    let node = Node::start(data_dir.path()).await;
    let metadata = &node.metadata;
    metadata.execute(init(), &admin(), "").await.unwrap();
    let site = metadata
        .add_site("a.example", "UTC", &admin(), "")
        .await
        .unwrap();
    let applied = node.group.applied();
    let kind = |result: Result<_, MetadataError>| result.map(drop).unwrap_err().kind();
    let bad = ErrorKind::InvalidRequest;
    assert_eq!(
        kind(
            metadata
                .add_site("https://x.example", "UTC", &admin(), "")
                .await
        ),
        bad
    );
    assert_eq!(
        kind(
            metadata
                .add_site("x.example", "Mars/Olympus", &admin(), "")
                .await
        ),
        bad
    );
    let anonymous = Actor::new("");
    assert_eq!(
        kind(metadata.add_site("x.example", "UTC", &anonymous, "").await),
        bad
    );
    let long = "x".repeat(501);
    assert_eq!(
        kind(metadata.add_site("x.example", "UTC", &admin(), &long).await),
        bad
    );
    let goal = MetadataCommand::AddGoal {
        site: site.id,
        name: String::new(),
        condition: GoalCondition::EventName("signup".to_owned()),
    };
    assert_eq!(
        metadata
            .execute(goal, &admin(), "")
            .await
            .unwrap_err()
            .kind(),
        bad
    );
    assert_eq!(node.group.applied(), applied);
    node.stop().await;
}

#[tokio::test]
async fn adopting_a_saved_secret_is_idempotent() {
    let data_dir = tempfile::tempdir().unwrap();
    let node = Node::start(data_dir.path()).await;
    let metadata = &node.metadata;
    metadata.execute(init(), &admin(), "").await.unwrap();
    let secret = metadata.new_secret(Scope::Admin);
    let first = metadata
        .adopt_key(admin_key(), &secret, &admin(), "")
        .await
        .unwrap();
    let again = metadata
        .adopt_key(admin_key(), &secret, &admin(), "")
        .await
        .unwrap();
    assert_eq!((first.id, again.id), (KeyId(1), KeyId(1)));
    // Adopting the saved secret again does not restore a revoked key.
    let revoke = MetadataCommand::RevokeKey { key: first.id };
    metadata.execute(revoke, &admin(), "").await.unwrap();
    let again = metadata
        .adopt_key(admin_key(), &secret, &admin(), "")
        .await
        .unwrap();
    assert!(again.is_revoked);
    assert_eq!(metadata.view().key_count(), 1);
    node.stop().await;
}

#[tokio::test]
async fn key_uses_are_flushed_in_one_entry() {
    let data_dir = tempfile::tempdir().unwrap();
    let node = Node::start(data_dir.path()).await;
    let metadata = &node.metadata;
    metadata.execute(init(), &admin(), "").await.unwrap();
    let mut secrets = Vec::new();
    for _ in 0..5 {
        secrets.push(metadata.add_key(admin_key(), &admin(), "").await.unwrap().1);
    }
    for secret in &secrets {
        metadata
            .view()
            .key_by_secret(secret.expose(), UnixMillis(77))
            .unwrap();
    }
    let before = node.group.applied().unwrap().index.0;
    assert_eq!(metadata.flush_key_uses(&admin()).await, Ok(5));
    assert_eq!(metadata.flush_key_uses(&admin()).await, Ok(0));
    assert_eq!(node.group.applied().unwrap().index.0, before + 1);
    let keys = metadata.view().keys();
    assert!(keys.iter().all(|key| key.last_used == Some(UnixMillis(77))));
    node.stop().await;
}

#[tokio::test]
async fn watchers_see_each_change_and_a_stopped_group_is_unavailable() {
    let data_dir = tempfile::tempdir().unwrap();
    let node = Node::start(data_dir.path()).await;
    let metadata = node.metadata.clone();
    let mut changes = metadata.changes();
    changes.mark_unchanged();
    let outcome = metadata.execute(init(), &admin(), "").await;
    assert_eq!(outcome, Ok(CommandOutcome::Done));
    changes.changed().await.unwrap();
    assert_eq!(*changes.borrow(), node.group.applied().unwrap().index);
    node.stop().await;
    let error = metadata
        .add_site("a.example", "UTC", &admin(), "")
        .await
        .unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
}
