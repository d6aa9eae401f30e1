//! Cluster records: unique names, concurrent writes, cascading deletion, limits and the stored format.

use ringtail_metadata::{
    CLUSTER_RECORD_NAME_BYTES_MAX, ClusterRecord, ClusterRecordKey, ClusterRecordWrite,
    CommandOutcome, FEATURE_LEVEL, Limits, Metadata, MetadataCommand, MetadataError,
    RECORD_BYTES_MAX, Stored,
};
use ringtail_proto::{ErrorKind, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use crate::{
    forward::admin,
    records::{copies_of, ring_at_level, setup_commands},
    support::{Replica, add_site, entry},
};

const SITE: SiteId = SiteId(1);

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct User {
    name: String,
    note: String,
    logins: u32,
}

impl ClusterRecord for User {
    const KIND: &'static str = "user";
    const COUNT_MAX: u32 = 20;

    fn key(&self) -> ClusterRecordKey {
        ClusterRecordKey {
            name: self.name.as_str().into(),
            site: None,
            parent: None,
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        match self.note.as_str() {
            "invalid" => Err(MetadataError::InvalidField {
                field: "note".into(),
                reason: "it is reserved".into(),
            }),
            _ => Ok(()),
        }
    }
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Member {
    user: u64,
    site: SiteId,
}

impl ClusterRecord for Member {
    const KIND: &'static str = "member";
    const COUNT_MAX: u32 = 20;
    const IS_AUDITED: bool = false;

    fn key(&self) -> ClusterRecordKey {
        let name = format!("{}/{}", self.user, self.site).into();
        ClusterRecordKey {
            name,
            site: Some(self.site),
            parent: Some(self.user),
        }
    }

    fn validate(&self) -> Result<(), MetadataError> {
        Ok(())
    }
}

fn user(name: &str) -> User {
    User {
        name: name.to_owned(),
        ..User::default()
    }
}

async fn insert<T: ClusterRecord>(node: &Metadata, record: T) -> Result<u64, MetadataError> {
    Ok(node.insert_cluster_record(record, &admin(), "").await?.id)
}

async fn update<T: ClusterRecord>(
    node: &Metadata,
    id: u64,
    change: impl Fn(&mut T),
) -> Result<(), MetadataError> {
    let change = |record: &mut T| {
        change(record);
        Ok(())
    };
    node.update_cluster_record(id, change, &admin(), "")
        .await
        .map(drop)
}

fn ids<T>(records: Result<Vec<Stored<T>>, MetadataError>) -> Vec<u64> {
    records.unwrap().iter().map(|record| record.id).collect()
}

fn id_of(node: &Metadata, name: &str) -> Option<u64> {
    let found = node.view().cluster_records().by_name::<User>(name);
    found.unwrap().map(|user| user.id)
}

#[tokio::test(start_paused = true)]
async fn names_are_unique_within_a_kind() {
    let [node, other, _] = ring_at_level(FEATURE_LEVEL).await;
    let taken = MetadataError::RecordExists {
        kind: "user".into(),
        id: 1,
    };
    let (first, second) = tokio::join!(insert(&node, user("ada")), insert(&other, user("ada")));
    let results = [first, second];
    assert!(
        results.contains(&Ok(1)) && results.contains(&Err(taken.clone())),
        "{results:?}"
    );

    assert_eq!(insert(&node, user("bob")).await, Ok(2));
    assert_eq!(
        update(&node, 2, |user: &mut User| user.name = "ada".into()).await,
        Err(taken)
    );
    update(&node, 2, |user: &mut User| user.name = "1/1".into())
        .await
        .unwrap();
    assert_eq!((id_of(&node, "bob"), id_of(&node, "1/1")), (None, Some(2)));
    assert_eq!(
        insert(
            &node,
            Member {
                user: 1,
                site: SITE
            }
        )
        .await,
        Ok(3)
    );

    node.remove_cluster_record::<User>(2, &admin(), "")
        .await
        .unwrap();
    assert_eq!(insert(&node, user("1/1")).await, Ok(4));
    let audit: Vec<_> = node
        .audit(3)
        .unwrap()
        .into_iter()
        .map(|record| record.what)
        .collect();
    assert_eq!(
        audit,
        ["add user \"1/1\"", "remove user 2", "change user 2 \"1/1\""]
    );
}

#[tokio::test(start_paused = true)]
async fn concurrent_updates_of_one_record_are_all_kept() {
    let nodes = ring_at_level(FEATURE_LEVEL).await;
    let id = insert(&nodes[0], user("ada")).await.unwrap();
    let mut updates = JoinSet::new();
    for number in 0..30 {
        let node = nodes[number % 3].clone();
        updates.spawn(async move { update(&node, id, |user: &mut User| user.logins += 1).await });
    }
    assert_eq!(updates.join_all().await, vec![Ok(()); 30]);
    for node in &nodes {
        node.read_barrier().await.unwrap();
        let user = node.view().cluster_records().get::<User>(id).unwrap();
        assert_eq!(user.record.logins, 30);
        assert!(
            node.audit(100)
                .unwrap()
                .iter()
                .all(|record| record.refused.is_none())
        );
    }
}

#[tokio::test(start_paused = true)]
async fn records_are_deleted_with_their_site_or_parent() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    node.execute(add_site("b.example"), &admin(), "")
        .await
        .unwrap();
    for name in ["ada", "bob"] {
        insert(&node, user(name)).await.unwrap();
    }
    for (user, site) in [(1, 1), (1, 2), (2, 1), (2, 2)] {
        insert(
            &node,
            Member {
                user,
                site: SiteId(site),
            },
        )
        .await
        .unwrap();
    }
    let records = node.view().cluster_records();
    assert_eq!(ids(records.of_site::<Member>(SITE, 0, 9)), [3, 5]);
    assert_eq!(ids(records.of_site::<Member>(SITE, 3, 9)), [5]);
    assert_eq!(ids(records.of_parent::<Member>(2, 0, 1)), [5]);
    assert_eq!(ids(records.of_parent::<Member>(2, u64::MAX, 1)), [0; 0]);
    let moved = update(&node, 3, |member: &mut Member| member.user = 2).await;
    assert_eq!(moved.unwrap_err().kind(), ErrorKind::InvalidRequest);

    node.execute(MetadataCommand::DeleteSite { site: SITE }, &admin(), "")
        .await
        .unwrap();
    assert_eq!(ids(records.list::<Member>("", 9)), [4, 6]);
    node.remove_cluster_record::<User>(2, &admin(), "")
        .await
        .unwrap();
    assert_eq!(ids(records.list::<Member>("", 9)), [4]);
    for (user, site) in [(1, SITE), (2, SiteId(2))] {
        let orphan = insert(&node, Member { user, site }).await;
        assert_eq!(orphan.unwrap_err().kind(), ErrorKind::NotFound);
    }
    let wrong_kind = node.remove_cluster_record::<User>(4, &admin(), "").await;
    assert_eq!(wrong_kind.unwrap_err().kind(), ErrorKind::NotFound);

    for copy in copies_of(&node).await {
        // The dump includes all indexes and the last id, whose record was removed.
        assert_eq!(
            format!("{:?}", copy.view().cluster_records()),
            format!("{records:?}")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn limits_are_enforced() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    let with_note = |note: String| User {
        note,
        ..user("ada")
    };
    for invalid in [
        user(" "),
        user("two\nlines"),
        user(&"x".repeat(CLUSTER_RECORD_NAME_BYTES_MAX + 1)),
        with_note("x".repeat(RECORD_BYTES_MAX)),
        with_note("invalid".into()),
    ] {
        assert_eq!(
            insert(&node, invalid).await.unwrap_err().kind(),
            ErrorKind::InvalidRequest
        );
    }
    insert(&node, user(&"x".repeat(CLUSTER_RECORD_NAME_BYTES_MAX)))
        .await
        .unwrap();
    let invalid = update(&node, 1, |user: &mut User| user.note = "invalid".into()).await;
    assert_eq!(invalid.unwrap_err().kind(), ErrorKind::InvalidRequest);
    for number in 1..User::COUNT_MAX {
        insert(&node, user(&format!("{number:02}"))).await.unwrap();
    }
    let full = MetadataError::TooManyClusterRecords {
        kind: "user".into(),
        max: User::COUNT_MAX,
    };
    assert_eq!(insert(&node, user("ada")).await, Err(full));
    assert_eq!(
        ids(node.view().cluster_records().list::<User>("02", 2)),
        [4, 5]
    );
}

#[tokio::test(start_paused = true)]
async fn no_write_enters_the_log_of_a_ring_with_an_older_node() {
    let [node, ..] = ring_at_level(6).await;
    let applied = *node.changes().borrow();
    let not_ready = MetadataError::FeatureNotReady { needed: 7, gate: 6 };
    assert_eq!(insert(&node, user("ada")).await, Err(not_ready.clone()));
    assert_eq!(
        node.execute(stored_insert(), &admin(), "").await,
        Err(not_ready)
    );
    assert_eq!(*node.changes().borrow(), applied);
}

/// A record of another version: it lacks `note` and has a field that `User` does not know.
const STORED: &str =
    "\x01{\"made_by\":\"a\",\"made_at\":1,\"record\":{\"name\":\"ada\",\"new\":1}}";

fn command(write: ClusterRecordWrite) -> MetadataCommand {
    MetadataCommand::WriteClusterRecord {
        kind: "user".into(),
        write,
        is_audited: true,
    }
}

fn stored_insert() -> MetadataCommand {
    let key = ClusterRecordKey {
        site: Some(SITE),
        ..user("ada").key()
    };
    command(ClusterRecordWrite::Insert {
        key,
        count_max: 5,
        value: STORED.into(),
    })
}

#[test]
fn commands_and_rows_keep_their_bytes() {
    let value = format!("{:02x}{}", STORED.len(), hex::encode(STORED));
    let update = ClusterRecordWrite::Update {
        id: 1,
        version: 2,
        key: user("ada").key(),
        value: STORED.into(),
    };
    for (command, write) in [
        (stored_insert(), format!("000361646101010005{value}")),
        (command(update), format!("010102036164610000{value}")),
        (
            command(ClusterRecordWrite::Remove { id: 1 }),
            "0201".to_owned(),
        ),
    ] {
        let logged = hex::encode(entry(UnixMillis(47_000), command).to_log());
        assert_eq!(
            logged,
            format!("0106746573746572b0de0506612074657374270475736572{write}01")
        );
    }

    let mut replica = Replica::initialised(Limits::default());
    for command in setup_commands() {
        replica.run(command).unwrap();
    }
    assert_eq!(
        replica.run(stored_insert()),
        Ok(CommandOutcome::ClusterRecord(1))
    );
    let rows = replica.rows();
    let name = [&b"cluster-record/"[..], &1_u64.to_be_bytes()].concat();
    assert_eq!(
        hex::encode(&rows[&name[..]]),
        format!("010104757365720103616461010100{value}")
    );
    assert_eq!(hex::encode(&rows[&b"last-cluster-record"[..]]), "0101");
    replica.reopen();
    let found = replica.view().cluster_records().get::<User>(1);
    assert_eq!(found.unwrap().record, user("ada"));

    let stale = ClusterRecordWrite::Update {
        id: 1,
        version: 0,
        key: user("ada").key(),
        value: STORED.into(),
    };
    let changed = MetadataError::ClusterRecordChanged {
        kind: "user".into(),
        id: 1,
    };
    assert_eq!(replica.run(command(stale)), Err(changed));
}
