//! Tests that a snapshot of group 0 is installed completely or not at all.

use bytes::Bytes;
use ringtail_metadata::{JoinTokenId, KeyId, Limits, MetadataCommand, NodeAddresses, Scope};
use ringtail_proto::{LogIndex, NodeId, SiteId, UnixMillis};
use ringtail_raft::{DurableIndex, EntryBody, Machine as _, SnapshotPart};

use crate::support::{Replica, add_site, hash};

/// Returns a replica with several kinds of rows.
fn sender() -> Replica {
    let mut replica = Replica::initialised(Limits::default());
    replica.apply(vec![EntryBody::Membership(Bytes::from_static(b"members"))]);
    let register = MetadataCommand::RegisterNode {
        node: NodeId(1),
        addresses: NodeAddresses::default(),
    };
    let token = MetadataCommand::CreateJoinToken {
        name: "a node".into(),
        secret_hash: hash(9),
        expires: UnixMillis(9_000_000),
    };
    let key = MetadataCommand::AddKey {
        name: "key".into(),
        scope: Scope::Read,
        site: None,
        secret_hash: hash(1),
        expires: None,
    };
    for command in [register, token, key] {
        replica.run(command).unwrap();
    }
    for number in 0..200 {
        replica
            .run(add_site(&format!("s{number}.example")))
            .unwrap();
    }
    replica
}

/// Returns an outdated replica of the same ring, with a site that the sender lacks.
fn receiver() -> Replica {
    let mut replica = Replica::initialised(Limits::default());
    replica.run(add_site("old.example")).unwrap();
    replica
}

async fn parts(replica: &Replica) -> (DurableIndex, Vec<SnapshotPart>) {
    let (durable_index, mut source) = replica.machine.snapshot().await.unwrap();
    let mut parts = Vec::new();
    while let Some(part) = source.next().await.unwrap() {
        parts.push(part);
    }
    (durable_index, parts)
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap()
}

#[test]
fn installed_snapshot_becomes_visible_atomically() {
    let mut sender = sender();
    let (durable_index, mut source) = runtime().block_on(sender.machine.snapshot()).unwrap();
    let (visible, rows) = (sender.visible(), sender.rows());
    let position = sender.machine.current_durable_index();
    assert_eq!(durable_index, position);
    // Later changes are not in the snapshot.
    sender.run(add_site("later.example")).unwrap();

    let mut receiver = receiver();
    let view = receiver.view();
    let mut applied = receiver.machine.applied();
    applied.mark_unchanged();
    let received = runtime().block_on(async {
        let mut sink = receiver.machine.receive_snapshot().await.unwrap();
        while let Some(part) = source.next().await.unwrap() {
            // A part can also contain a single row.
            for row in part.rows {
                sink.put(SnapshotPart { rows: vec![row] }).await.unwrap();
                assert!(view.site_by_domain("old.example").is_some());
                assert_eq!(view.site_count(), 1);
            }
        }
        assert!(!applied.has_changed().unwrap());
        sink.finish().await.unwrap()
    });
    assert_eq!(received, durable_index);
    assert_eq!((receiver.visible(), receiver.rows()), (visible, rows));
    // Existing views show the new state, and watchers were notified.
    assert!(view.site_by_domain("old.example").is_none());
    assert_eq!(view.site_count(), 200);
    assert!(view.key_of_hash(&hash(1)).is_some());
    assert_eq!(view.join_tokens()[0].id, JoinTokenId(1));
    assert!(applied.has_changed().unwrap());
    assert_eq!(*applied.borrow(), position.position.unwrap().index);

    // The replica continues with the entries after the snapshot, and the snapshot survives a crash.
    let later = sender.log.last().unwrap().clone();
    crate::support::apply(&receiver.machine, vec![later]);
    assert_eq!(receiver.visible(), sender.visible());
    receiver.crash(0);
    assert_eq!(receiver.machine.current_durable_index(), durable_index);
    assert_eq!(receiver.view().site_count(), 200);
}

#[test]
fn incomplete_snapshot_changes_nothing() {
    let mut receiver = receiver();
    let (visible, rows) = (receiver.visible(), receiver.rows());
    let (_, parts) = runtime().block_on(parts(&sender()));
    runtime().block_on(async {
        let mut sink = receiver.machine.receive_snapshot().await.unwrap();
        sink.put(parts[0].clone()).await.unwrap();
        drop(sink);
    });
    assert_eq!(
        (receiver.visible(), receiver.rows()),
        (visible.clone(), rows.clone())
    );

    // Rows that are out of order or have invalid keys abort the snapshot.
    let mut backwards = parts[0].clone();
    backwards.rows.reverse();
    let no_row = |key: &'static [u8]| SnapshotPart {
        rows: vec![(Bytes::from_static(key), Bytes::new())],
    };
    for bad in [backwards, no_row(b""), no_row(b"\xff")] {
        runtime().block_on(async {
            let mut sink = receiver.machine.receive_snapshot().await.unwrap();
            assert!(sink.put(bad).await.is_err());
            assert!(sink.put(parts[0].clone()).await.is_err());
            assert!(sink.finish().await.is_err());
        });
        assert_eq!(
            (receiver.visible(), receiver.rows()),
            (visible.clone(), rows.clone())
        );
    }
    // The replica still works.
    receiver.run(add_site("more.example")).unwrap();
    assert_eq!(receiver.view().site_count(), 2);
}

#[test]
fn unpersisted_key_uses_survive_a_snapshot() {
    let sender = sender();
    let mut receiver = Replica::initialised(Limits::default());
    crate::support::apply(&receiver.machine, sender.log[1..].to_vec());
    let secret = "a secret for this test";
    let key = MetadataCommand::AddKey {
        name: "used".into(),
        scope: Scope::Read,
        site: None,
        secret_hash: ringtail_metadata::SecretHash::of(secret),
        expires: None,
    };
    let mut sender = sender;
    sender.run(key.clone()).unwrap();
    let last = sender.log.last().unwrap().clone();
    crate::support::apply(&receiver.machine, vec![last]);
    let view = receiver.view();
    view.key_by_secret(secret, UnixMillis(77)).unwrap();
    sender.run(add_site("more.example")).unwrap();
    runtime().block_on(async {
        let (_, parts) = parts(&sender).await;
        let mut sink = receiver.machine.receive_snapshot().await.unwrap();
        for part in parts {
            sink.put(part).await.unwrap();
        }
        sink.finish().await.unwrap();
    });
    assert_eq!(view.unwritten_uses(9), [(KeyId(2), UnixMillis(77))]);
    assert!(view.site(SiteId(201)).is_some());
    assert!(*receiver.machine.applied().borrow() > LogIndex(200));
    receiver.reopen();
}

#[test]
fn parts_are_bounded() {
    let mut sender = sender();
    for number in 200..6_000 {
        let name = format!("{}.s{number}.example", "x".repeat(60));
        sender.run(add_site(&name)).unwrap();
    }
    let (_, parts) = runtime().block_on(parts(&sender));
    assert!(parts.len() > 1, "{} parts", parts.len());
    for part in &parts {
        let bytes: usize = part
            .rows
            .iter()
            .map(|(key, value)| key.len() + value.len())
            .sum();
        assert!(bytes <= ringtail_raft::SNAPSHOT_PART_BYTES_MAX, "{bytes}");
    }
}
