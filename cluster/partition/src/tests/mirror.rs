//! Tests of how long change records are kept for the mirror.

use std::ops::ControlFlow;

use ringtail_checkpoint::{GroupBatch, GroupKey};
use ringtail_proto::{LogIndex, SiteGeneration, SiteId, SiteRow};

use super::world::{Process, World, add, run};
use crate::{
    options::PartitionOptions,
    rows::{
        change_record::ChangeRecord,
        codec::index_row,
        recorded_since::{RECORDED_SINCE_KEY, recorded_since},
    },
};

fn world(is_mirror_enabled: bool) -> World {
    let world = World::new();
    let options = PartitionOptions {
        is_mirror_enabled,
        ..world.options.clone()
    };
    World { options, ..world }
}

/// Advances the clock and runs all checkpoints that are due.
async fn run_checkpoint(world: &World, process: &Process) {
    world.advance_clock(10);
    process.run_maintenance().await;
}

fn change_records(process: &Process) -> Vec<(u64, u64, ChangeRecord)> {
    let (first, last) = (
        GroupKey::Site(SiteGeneration::MIN, SiteRow::ChangeRecord(LogIndex(0), 0)),
        GroupKey::Site(
            SiteGeneration::MAX,
            SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX),
        ),
    );
    let mut records = Vec::new();
    let rows = process.partition.rows().snapshot();
    rows.range(&first, &last, &mut |key, value| {
        if let GroupKey::Site(site, SiteRow::ChangeRecord(index, _)) = key {
            records.push((site.site.0, index.0, ChangeRecord::decode(&value).unwrap()));
        }
        ControlFlow::Continue(())
    })
    .unwrap();
    records
}

#[test]
fn change_records_list_changed_rows_and_are_kept_until_mirrored() {
    run(async {
        let world = world(true);
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(1, 1)])).await;
        process.apply(world.log.append_events(&[add(2, 2)])).await;
        run_checkpoint(&world, &process).await;
        process.apply(world.log.append_events(&[add(1, 3)])).await;
        run_checkpoint(&world, &process).await;
        run_checkpoint(&world, &process).await;
        let indexes = |process: &Process| -> Vec<(u64, u64)> {
            let records = change_records(process).into_iter();
            records.map(|(site, index, _)| (site, index)).collect()
        };
        assert_eq!(indexes(&process), [(1, 1), (1, 3), (2, 2)]);
        for (site, _, record) in change_records(&process) {
            let site = SiteGeneration::first(SiteId(site));
            let site_row = GroupKey::Site(site, SiteRow::Site).encode();
            assert!(record.changed.contains(&site_row), "{record:?}");
            for key in record.changed {
                let key = GroupKey::decode(&key).unwrap();
                let GroupKey::Site(owner, row) = key else {
                    panic!("{key:?} is not a site row");
                };
                let is_rolled_up = matches!(row, SiteRow::DayRollup(..) | SiteRow::MonthRollup(..));
                assert!(owner == site && !is_rolled_up, "{row:?}");
            }
        }
        process.apply(world.log.append_mirrored(2)).await;
        run_checkpoint(&world, &process).await;
        assert_eq!(indexes(&process), [(1, 3)]);
        process.kill().await;
        // Without a mirror, change records do not have to be kept.
        let world = World {
            options: PartitionOptions {
                is_mirror_enabled: false,
                ..world.options.clone()
            },
            ..world
        };
        let process = world.start().await;
        process.apply(world.log.append_events(&[add(2, 4)])).await;
        run_checkpoint(&world, &process).await;
        assert_eq!(indexes(&process), []);
    });
}

#[test]
fn disabling_the_mirror_clears_the_recorded_since_marker() {
    run(async {
        let mirroring = world(true);
        let process = mirroring.start().await;
        process
            .apply(mirroring.log.append_events(&[add(1, 1)]))
            .await;
        run_checkpoint(&mirroring, &process).await;
        let mut batch = GroupBatch::new();
        batch.put(&RECORDED_SINCE_KEY, index_row(LogIndex(1)));
        process.partition.rows().commit(batch).unwrap();
        process.kill().await;
        let since =
            |process: &Process| recorded_since(&*process.partition.rows().snapshot()).unwrap();
        let process = mirroring.start().await;
        assert_eq!(since(&process), Some(LogIndex(1)));
        process.kill().await;
        let options = PartitionOptions {
            is_mirror_enabled: false,
            ..mirroring.options.clone()
        };
        let without_mirror = World {
            options,
            ..mirroring.clone()
        };
        let process = without_mirror.start().await;
        assert_eq!(since(&process), None);
        process.kill().await;
        let process = mirroring.start().await;
        assert_eq!(since(&process), None);
    });
}
