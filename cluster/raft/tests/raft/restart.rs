//! Tests of crashes, restarts and the durable index: acknowledged commands are applied exactly once.

use bytes::Bytes;
use futures::FutureExt;
use ringtail_log::FaultDisk;
use ringtail_proto::{LogIndex, NodeId};
use ringtail_raft::{LogPosition, RaftError};

use crate::support::*;

/// A small seeded generator: the same seed gives the same run.
struct SeededRng(u64);

impl SeededRng {
    fn next_below(&mut self, bound: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) % bound
    }
}

/// Fails if an acknowledged command is not applied exactly once, or if any command is applied twice.
fn check(machine: &TestMachine, acknowledged: &[Bytes], proposed: u64) -> Result<(), String> {
    for command in acknowledged {
        let count = machine.count(command);
        if count != 1 {
            return Err(format!("acknowledged {command:?} is applied {count} times"));
        }
    }
    for number in 0..proposed {
        let count = machine.count(&command(number));
        if count > 1 {
            return Err(format!("command {number} is applied {count} times"));
        }
    }
    Ok(())
}

/// Runs a node repeatedly on the same disk. Each run proposes commands, saves the state machine at random points, and
/// ends with a power loss.
async fn crash_repeatedly(seed: u64, ignores_syncs: bool) -> Result<(), String> {
    let mut rng = SeededRng(seed);
    let mut disk = FaultDisk::new();
    let store = Store::default();
    let mut acknowledged = Vec::new();
    let mut proposed = 0;
    for _restart in 0..6 {
        let node = start_node(&disk);
        let machine = TestMachine::open(&store);
        let group = open_single(&node, &machine).await;
        check(&machine, &acknowledged, proposed)?;
        if ignores_syncs {
            disk.lie_about_syncs();
        }
        let mut waiting = Vec::new();
        for _ in 0..20 + rng.next_below(60) {
            let command = command(proposed);
            proposed += 1;
            let proposal = group.propose(command.clone()).await.unwrap();
            if rng.next_below(6) == 0 {
                proposal.applied().await.unwrap();
                acknowledged.push(command);
            } else {
                waiting.push((command, proposal));
            }
            if rng.next_below(12) == 0
                && let Some(durable_index) = machine.save()
            {
                group.advance_durable_index(durable_index).await.unwrap();
            }
        }
        disk = disk.lose_power(rng.next_below(u64::MAX));
        for (command, mut proposal) in waiting {
            match proposal.committed().await {
                Ok(_) => acknowledged.push(command),
                Err(error) => assert!(error.may_commit(), "{error}"),
            }
        }
        node.shutdown().await.unwrap();
    }
    let node = start_node(&disk);
    let machine = TestMachine::open(&store);
    open_single(&node, &machine).await;
    let checked = check(&machine, &acknowledged, proposed);
    node.shutdown().await.unwrap();
    checked
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_commands_are_applied_exactly_once_over_power_losses() {
    for seed in 0..60 {
        if let Err(error) = crash_repeatedly(seed, false).await {
            panic!("seed {seed}: {error}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_lost_by_a_disk_that_ignores_syncs_are_detected() {
    let mut noticed = 0;
    for seed in 0..10 {
        // Such a disk may leave a log that is rejected at startup. That panics in the spawned task and also counts as
        // detected.
        let run = tokio::spawn(crash_repeatedly(seed, true));
        noticed += usize::from(!matches!(run.await, Ok(Ok(()))));
    }
    assert!(
        noticed > 5,
        "only {noticed} of 10 disks that ignore syncs were detected"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn clean_restart_applies_only_entries_after_the_durable_index() {
    let (disk, store) = (FaultDisk::new(), Store::default());
    let node = start_node(&disk);
    let machine = TestMachine::open(&store);
    let group = open_single(&node, &machine).await;
    apply_range(&group, 0..30).await;
    machine.save().unwrap();
    apply_range(&group, 30..50).await;
    node.shutdown().await.unwrap();
    let node = start_node(&disk);
    let machine = TestMachine::open(&store);
    let group = node.open_group(GROUP, machine.clone()).await.unwrap();
    // The entries were known to be committed at shutdown, so they are applied before a leader is elected.
    assert_eq!(machine.commands().len(), 50);
    group.ready().await.unwrap();
    assert_eq!(apply(&group, command(50)).await, "50");
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn advancing_the_durable_index_purges_the_log_and_a_restart_resumes_from_it() {
    let (disk, store) = (FaultDisk::new(), Store::default());
    let node = start_node(&disk);
    let machine = TestMachine::open(&store);
    let group = open_single(&node, &machine).await;
    apply_range(&group, 0..300).await;
    assert_eq!(node.log().kept_bytes(), 0);
    let durable_index = machine.save().unwrap();
    group.advance_durable_index(durable_index).await.unwrap();
    let mut next = 300;
    while node.log().kept_bytes() == 0 {
        apply_range(&group, next..next + 1).await;
        next += 1;
    }
    assert_eq!(group.metrics().durable_index, Some(durable_index));
    wait_until(|| group.metrics().purged == Some(durable_index)).await;
    assert_eq!(group.metrics().voters, [NODE]);
    let disk = disk.lose_power_and_everything_unsynced();
    node.shutdown().await.unwrap();
    let node = start_node(&disk);
    let machine = TestMachine::open(&store);
    let group = open_single(&node, &machine).await;
    assert_eq!(machine.commands().len() as u64, next);
    assert_eq!(group.metrics().voters, [NODE]);
    // Advance it again after the restart, when the group knows its membership only from the state machine.
    group
        .advance_durable_index(machine.save().unwrap())
        .await
        .unwrap();
    assert_eq!(apply(&group, command(next)).await, next.to_string());
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn log_with_a_conflicting_tail_is_aligned_with_the_rows() {
    let disk = FaultDisk::new();
    let node = start_node(&disk);
    let group = open_single(&node, &TestMachine::open(&Store::default())).await;
    apply_range(&group, 0..3).await;
    node.shutdown().await.unwrap();
    // Simulate a disk that still has an uncommitted tail when the process exits.
    let outdated = disk.copy();
    let log = open_log(&outdated);
    let last = log.group(GROUP).last().unwrap();
    let tail = (1..20).map(|number| ringtail_log::GroupLogEntry {
        position: ringtail_log::Position {
            index: LogIndex(last.index.0 + number),
            ..last
        },
        tag: 0,
        payload: Bytes::new(),
    });
    let appended = log.group(GROUP).append(tail.collect(), Box::new(|_| {}));
    appended.unwrap();
    log.close();

    let node = start_node(&disk);
    let store = Store::default();
    let machine = TestMachine::open(&store);
    let group = open_single(&node, &machine).await;
    apply_range(&group, 3..6).await;
    let durable_index = machine.save().unwrap();
    node.shutdown().await.unwrap();

    let last = open_log(&outdated).group(GROUP).last().unwrap();
    assert!(last.term < durable_index.term && last.index > durable_index.index);
    let node = start_node(&outdated);
    let machine = TestMachine::open(&store);
    let group = open_single(&node, &machine).await;
    apply_range(&group, 6..9).await;
    assert_eq!(machine.commands(), (0..9).map(command).collect::<Vec<_>>());
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn durable_index_never_decreases_or_exceeds_the_applied_index() {
    let node = start_node(&FaultDisk::new());
    let machine = TestMachine::open(&Store::default());
    let group = open_single(&node, &machine).await;
    apply_range(&group, 0..10).await;
    let applied = machine.save().unwrap();
    let above = LogPosition {
        index: LogIndex(applied.index.0 + 1),
        ..applied
    };
    let error = group.advance_durable_index(above).await.unwrap_err();
    assert!(
        matches!(error, RaftError::DurableIndexNotApplied { .. }),
        "{error}"
    );
    let below = LogPosition {
        index: LogIndex(applied.index.0 - 4),
        ..applied
    };
    group.advance_durable_index(applied).await.unwrap();
    group.advance_durable_index(below).await.unwrap();
    assert_eq!(group.metrics().durable_index, Some(applied));
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn advancing_the_durable_index_waits_for_an_apply_in_progress() {
    let node = start_node(&FaultDisk::new());
    let machine = TestMachine::open(&Store::default());
    let group = open_single(&node, &machine).await;
    machine.close_reply_gate();
    let proposal = group.propose(command(0)).await.unwrap();
    while machine.count(&command(0)) == 0 {
        tokio::task::yield_now().await;
    }
    let durable_index = machine.save().unwrap();
    let mut raised = Box::pin(group.advance_durable_index(durable_index));
    assert!(raised.as_mut().now_or_never().is_none());
    machine.reply_gate.add_permits(1000);
    raised.await.unwrap();
    proposal.applied().await.unwrap();
    assert_eq!(group.metrics().durable_index, Some(durable_index));
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn durable_index_at_an_entry_that_failed_to_apply_is_rejected() {
    let node = start_node(&FaultDisk::new());
    let machine = TestMachine::open(&Store::default());
    let group = open_single(&node, &machine).await;
    machine.close_gate();
    let calls = machine.calls();
    let proposal = group.propose(Bytes::from("fail")).await.unwrap();
    let before = group.applied().unwrap();
    let given = LogPosition {
        index: LogIndex(before.index.0 + 1),
        ..before
    };
    while machine.calls() == calls {
        tokio::task::yield_now().await;
    }
    let mut raised = Box::pin(group.advance_durable_index(given));
    assert!(raised.as_mut().now_or_never().is_none());
    machine.gate.add_permits(1000);
    let error = raised.await.unwrap_err();
    assert!(
        matches!(error, RaftError::DurableIndexNotApplied { .. }),
        "{error}"
    );
    assert!(proposal.applied().await.is_err());
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn consecutive_durable_index_updates_all_take_effect() {
    let node = start_node(&FaultDisk::new());
    let machine = TestMachine::open(&Store::default());
    let group = open_single(&node, &machine).await;
    for number in 0..50 {
        apply(&group, command(number)).await;
        group
            .advance_durable_index(machine.save().unwrap())
            .await
            .unwrap();
    }
    assert_eq!(group.metrics().durable_index, group.applied());
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn machine_that_lost_its_state_is_rejected() {
    let disk = FaultDisk::new();
    let node = start_node(&disk);
    let machine = TestMachine::open(&Store::default());
    let group = open_single(&node, &machine).await;
    apply_range(&group, 0..10).await;
    let durable_index = machine.save().unwrap();
    group.advance_durable_index(durable_index).await.unwrap();
    while group.metrics().purged.is_none() {
        apply(&group, command(10)).await;
    }
    node.shutdown().await.unwrap();
    let node = start_node(&disk);
    let empty = TestMachine::open(&Store::default());
    let error = node.open_group(GROUP, empty).await.err().unwrap();
    assert!(
        matches!(error, RaftError::StateMissing { group: GROUP, durable_index: None, purged } if purged == durable_index),
        "{error}"
    );
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn vote_is_on_disk_when_this_node_leads() {
    let disk = FaultDisk::new();
    let mut disk = disk;
    let store = Store::default();
    let mut term = 0;
    for _ in 0..5 {
        let node = start_node(&disk);
        let machine = TestMachine::open(&store);
        let group = open_single(&node, &machine).await;
        let elected = group.metrics().term;
        assert!(
            elected > term,
            "a restart must start a new term: {elected} after {term}"
        );
        term = elected;
        disk = disk.lose_power_and_everything_unsynced();
        node.shutdown().await.unwrap();
        let vote = open_log(&disk).group(GROUP).vote().unwrap();
        assert_eq!((vote.term, vote.node), (term, NodeId(1)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_leader_is_elected_if_the_vote_cannot_be_saved() {
    let disk = FaultDisk::new();
    let store = Store::default();
    let node = start_node(&disk);
    open_single(&node, &TestMachine::open(&store)).await;
    node.shutdown().await.unwrap();
    let node = start_node(&disk);
    disk.fail_syncs();
    let opened = node.open_group(GROUP, TestMachine::open(&store)).await;
    node.log().failed().await;
    if let Ok(group) = opened {
        assert!(group.ready().await.is_err());
        assert!(!group.is_leader());
    }
    node.shutdown().await.unwrap();
}
