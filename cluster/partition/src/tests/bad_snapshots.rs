//! Tests of invalid snapshots.

use bytes::Bytes;
use futures::FutureExt as _;
use ringtail_raft::{DurableIndex, Machine as _, SNAPSHOT_PART_BYTES_MAX, SnapshotPart};

use super::{
    snapshots::{joiner, receive, rows_of, snapshot_parts},
    world::{World, add, run},
};
use crate::{rows::durable_index_row::DurableIndexRow, snapshot::snapshot_row::chunk_key};

#[test]
fn invalid_snapshot_is_rejected_and_leaves_the_replica_unchanged() {
    run(async {
        let mut world = World::new();
        world.options.snapshot_value_bytes_max = 3 << 20;
        let process = world.start().await;
        process
            .apply(world.log.append_events(&[add(1, 1), add(2, 1)]))
            .await;
        let (_, good) = snapshot_parts(&process).await;
        let good = good
            .into_iter()
            .flat_map(|part| part.rows)
            .collect::<Vec<_>>();
        let durable_index = good[0].clone();
        assert_eq!(durable_index.0, DurableIndexRow::KEY.encode());

        let other = joiner(&world);
        let joined = other.start().await;
        // A replica with a state keeps it, and an empty replica stays empty.
        let behind = joiner(&world);
        let lagging = behind.start().await;
        lagging.apply(behind.log.append_events(&[add(1, 7)])).await;
        let messages = std::cell::RefCell::new(Vec::new());
        let check = async |rows: Vec<(Bytes, Bytes)>, case: &str| {
            for process in [&joined, &lagging] {
                // Each row is sent in a separate part.
                let parts = rows.iter().map(|row| SnapshotPart {
                    rows: vec![row.clone()],
                });
                let error = receive(process, parts.collect()).await.unwrap_err();
                messages.borrow_mut().push(format!("{case} => {error}"));
            }
            assert!(!joined.partition.is_initialized());
            assert_eq!(
                joined.raft.durable_index().await.unwrap(),
                DurableIndex::default()
            );
            assert_eq!(rows_of(&*joined.partition.rows()), []);
            assert_eq!(lagging.sum(1).await.sum, 7);
        };
        let row =
            |key: &[u8], value: &[u8]| (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
        let with = |extra: &[(Bytes, Bytes)]| [&good[..], extra].concat();

        check(good[1..].to_vec(), "first row missing").await;
        check(Vec::new(), "no rows").await;
        check(vec![row(&durable_index.0, b"\x09")], "newer version").await;
        check(vec![row(&durable_index.0, b"")], "empty first row").await;
        check(with(&[row(b"\xffodd", b"x")]), "unknown key").await;
        check(with(&[row(b"", b"x")]), "empty key").await;
        check(with(&[good[1].clone()]), "earlier row repeated").await;
        check(with(&[good.last().unwrap().clone()]), "last row repeated").await;
        let mut swapped = good.clone();
        swapped.swap(1, 2);
        check(swapped, "swapped rows").await;
        let too_large = Bytes::from(vec![0; SNAPSHOT_PART_BYTES_MAX]);
        check(vec![(durable_index.0.clone(), too_large)], "large part").await;
        let names_limit = |bytes: &str| messages.borrow().last().unwrap().contains(bytes);
        assert!(names_limit("1048576"), "{messages:?}");
        // Chunks that are out of sequence, and a value that never ends.
        let last = good.last().unwrap().0.clone();
        check(
            with(&[(chunk_key(&last, 2), Bytes::new())]),
            "chunk out of sequence",
        )
        .await;
        let chunk = Bytes::from(vec![0; 1 << 19]);
        let endless = (1..9).map(|number| (chunk_key(&last, number), chunk.clone()));
        check(with(&endless.collect::<Vec<_>>()), "endless value").await;
        assert!(names_limit("3145728"), "{messages:?}");
        ringtail_testkit::assert_wording("malformed_snapshots", messages.take().join("\n"));

        receive(&joined, vec![SnapshotPart { rows: good.clone() }])
            .await
            .unwrap();
        assert_eq!(joined.hash(1).await, process.hash(1).await);
        assert!(joined.node.failure.wait().now_or_never().is_none());
    });
}

#[test]
fn rows_of_a_site_in_another_group_are_rejected() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        let events: Vec<_> = (1..=8).map(|site| add(site, 1)).collect();
        process.apply(world.log.append_events(&events)).await;
        let (_, parts) = snapshot_parts(&process).await;
        let mut other = joiner(&world);
        other.groups = 2;
        let joined = other.start().await;
        let error = receive(&joined, parts).await.unwrap_err();
        assert!(error.contains("group 2"), "{error}");
        assert!(!joined.partition.is_initialized());
    });
}

#[test]
fn snapshot_below_the_applied_index_is_rejected() {
    run(async {
        let world = World::new();
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        let (_, old) = snapshot_parts(&process).await;
        process.apply(world.log.append_events(&[add(1, 2)])).await;
        let error = receive(&process, old).await.unwrap_err();
        ringtail_testkit::assert_wording("snapshot_below_the_applied_index", error);
        assert_eq!(process.sum(1).await.sum, 3);
        world.advance_clock(20);
        assert_eq!(process.run_maintenance().await.checkpoints, 1);
    });
}
