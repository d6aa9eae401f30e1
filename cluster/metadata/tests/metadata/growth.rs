//! The rules for splitting partitions.

use std::{collections::BTreeSet, time::Duration};

use ringtail_metadata::{
    GrowthChange, MetadataCommand, NodeAddresses, SplitStage, reconcile::next_growth_change,
};
use ringtail_proto::{Feature, GroupId, NodeId, SiteId};

use crate::{erasures::replica_at_level, support::Replica};

const LEVEL: u32 = Feature::Splits.level();
const CHILD: GroupId = GroupId(17);

fn run(replica: &mut Replica, change: GrowthChange) {
    replica.run(MetadataCommand::ChangeGrowth(change)).unwrap();
}

fn due(replica: &Replica, minutes: u64) -> Option<GrowthChange> {
    next_growth_change(
        &replica.view(),
        &BTreeSet::from([NodeId(1)]),
        Duration::from_mins(minutes),
        Duration::from_mins(minutes),
    )
}

/// Runs all requested splits. Each step is repeated, and followed by a restart.
fn finish(replica: &mut Replica) {
    loop {
        let by_hosts = replica.view().split().map(|it| match it.stage {
            SplitStage::Copying => GrowthChange::RecordPrepared(it.child, NodeId(1)),
            stage => GrowthChange::EndStage(it.child, stage),
        });
        let Some(change) = due(replica, 0).or(by_hosts) else {
            return;
        };
        run(replica, change);
        let once = replica.view().cluster();
        run(replica, change);
        replica.reopen();
        assert_eq!(replica.view().cluster(), once, "{change}");
    }
}

fn add_node(replica: &mut Replica, id: u64) {
    let (node, address) = (NodeId(id), |port| format!("10.0.0.{id}:{port}"));
    let addresses = NodeAddresses {
        http: address(8080),
        grpc: address(7001),
        peer: address(7000),
    };
    replica
        .run(MetadataCommand::RegisterNode {
            node,
            addresses: addresses.clone(),
        })
        .unwrap();
    replica
        .run(MetadataCommand::DescribeNode {
            node,
            addresses,
            zone: String::new(),
            feature_level: LEVEL,
        })
        .unwrap();
}

#[test]
fn doubling_gives_equal_partitions_and_moves_sites_only_to_children() {
    let request = GrowthChange::SetTarget(32);
    assert!(
        replica_at_level(LEVEL - 1)
            .run(MetadataCommand::ChangeGrowth(request))
            .is_err()
    );
    let mut replica = replica_at_level(LEVEL);
    let before = replica.view().slots();
    run(&mut replica, request);
    finish(&mut replica);
    let (view, lineage) = (replica.view(), replica.view().lineage());
    assert_eq!(
        Vec::from_iter(view.slots().partitions().into_values()),
        [128; 32]
    );
    assert!(
        (1..1_000)
            .map(SiteId)
            .all(|site| lineage.comes_from(view.group_of(site), before.group_of(site)))
    );
    assert_eq!(
        view.never_moved(NodeId(1), &view.hosted_by(NodeId(1)))
            .len(),
        16
    );
}

#[test]
fn a_cancelled_split_changes_no_slot_and_is_resumed_first() {
    let mut replica = replica_at_level(LEVEL);
    let before = replica.view().slots();
    for change in [
        GrowthChange::SetTarget(20),
        GrowthChange::Begin,
        GrowthChange::SetTarget(16),
        GrowthChange::EndStage(CHILD, SplitStage::Copying),
    ] {
        run(&mut replica, change);
    }
    assert_eq!(
        (
            replica.view().slots(),
            replica.view().split(),
            due(&replica, 0)
        ),
        (before, None, None)
    );
    for _ in 0..2 {
        run(&mut replica, GrowthChange::Isolate(SiteId(1).slot()));
        finish(&mut replica);
        assert_eq!(
            Vec::from_iter(replica.view().slots().partitions().into_values().skip(16)),
            [128, 1]
        );
        assert_eq!(replica.view().group_of(SiteId(1)), GroupId(18));
    }
}

#[test]
fn a_switch_and_a_move_exclude_each_other() {
    let switch = MetadataCommand::ChangeGrowth(GrowthChange::EndStage(CHILD, SplitStage::Copying));
    let moving = MetadataCommand::MoveGroup {
        group: GroupId(1),
        target: vec![NodeId(2)],
    };
    for (commands, expected) in [([&switch, &moving], (17, 1)), ([&moving, &switch], (16, 2))] {
        let mut replica = replica_at_level(LEVEL);
        add_node(&mut replica, 2);
        run(&mut replica, GrowthChange::SetTarget(17));
        run(&mut replica, GrowthChange::Begin);
        for command in commands {
            replica.run(command.clone()).unwrap();
        }
        let view = replica.view();
        assert_eq!(
            (
                view.partition_count(),
                view.placement()[&GroupId(1)].hosts.len()
            ),
            expected
        );
    }
}

#[test]
fn a_ring_splits_by_itself_after_an_hour_with_more_nodes_than_partitions() {
    let mut replica = replica_at_level(LEVEL);
    (2..=16).for_each(|id| add_node(&mut replica, id));
    assert_eq!(due(&replica, 60), None);
    add_node(&mut replica, 17);
    assert_eq!(
        [59, 60].map(|minutes| due(&replica, minutes)),
        [None, Some(GrowthChange::SetTarget(32))]
    );
}

#[test]
fn a_lost_copy_delays_the_switch_and_a_stalled_split_is_cancelled() {
    let mut replica = replica_at_level(LEVEL);
    add_node(&mut replica, 2);
    for change in [
        GrowthChange::SetTarget(17),
        GrowthChange::Begin,
        GrowthChange::RecordPrepared(CHILD, NodeId(1)),
        GrowthChange::RecordUnprepared(NodeId(1)),
    ] {
        run(&mut replica, change);
    }
    assert_eq!(due(&replica, 60), None);
    run(&mut replica, GrowthChange::RecordPrepared(CHILD, NodeId(2)));
    assert_eq!(
        [59, 60].map(|minutes| due(&replica, minutes)),
        [None, Some(GrowthChange::SetTarget(16))]
    );
}
