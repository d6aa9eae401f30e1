//! Tests of the commands for a site's generations.

use ringtail_metadata::{CommandOutcome, Limits, MetadataCommand, MetadataError, NodeAddresses};
use ringtail_proto::{ErrorKind, NodeId, SiteId};

use crate::support::{Replica, add_site};

const SITE: SiteId = SiteId(1);

fn replica() -> Replica {
    let mut replica = Replica::initialised(Limits::default());
    let addresses = NodeAddresses {
        http: "10.0.0.1:8080".into(),
        grpc: "10.0.0.1:7001".into(),
        peer: "10.0.0.1:7000".into(),
    };
    let node = NodeId(1);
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
            feature_level: 2,
        })
        .unwrap();
    replica.run(add_site("a.example")).unwrap();
    replica
}

fn replica_with_generations_enabled() -> Replica {
    let mut replica = replica();
    let level = 2;
    replica
        .run(MetadataCommand::RaiseFeatureGate { level })
        .unwrap();
    replica
}

fn reprocess(label: &str) -> MetadataCommand {
    MetadataCommand::Reprocess {
        site: SITE,
        rules: label.as_bytes().to_vec(),
        label: label.to_owned(),
    }
}

const fn switch(generation: u32) -> MetadataCommand {
    MetadataCommand::SwitchGeneration {
        site: SITE,
        generation,
    }
}

const fn pause(is_paused: bool) -> MetadataCommand {
    MetadataCommand::PauseReprocess {
        site: SITE,
        is_paused,
    }
}

const fn cancel(generation: u32) -> MetadataCommand {
    MetadataCommand::CancelReprocess {
        site: SITE,
        generation,
    }
}

const fn accept(former: u32) -> MetadataCommand {
    MetadataCommand::AcceptGeneration { site: SITE, former }
}

/// Returns the serving, former and next generation, and all generations that must be active.
fn generations(replica: &Replica) -> (u32, Option<u32>, Option<u32>, Vec<u32>) {
    let view = replica.view();
    let generation_set = view.generation_set(SITE).unwrap();
    assert_eq!(view.serving(SITE), generation_set.serving());
    let former = generation_set
        .former
        .as_ref()
        .map(|former| former.generation);
    let next = generation_set
        .next
        .as_ref()
        .map(|next| next.record.generation);
    let desired = generation_set.desired_generations();
    let desired = desired.iter().map(|record| record.generation).collect();
    (generation_set.serving.generation, former, next, desired)
}

#[test]
fn site_switches_between_generations_in_both_directions() {
    let mut replica = replica_with_generations_enabled();
    assert_eq!(replica.view().generation_set(SITE), None);
    assert_eq!(replica.view().serving(SITE).generation.0, 0);
    assert_eq!(
        replica.run(reprocess("one")),
        Ok(CommandOutcome::Generation(1))
    );
    assert_eq!(generations(&replica), (0, None, Some(1), vec![0, 1]));
    replica.run(switch(1)).unwrap();
    assert_eq!(generations(&replica), (1, Some(0), None, vec![0, 1]));
    replica.run(switch(0)).unwrap();
    assert_eq!(generations(&replica), (0, Some(1), None, vec![0, 1]));
    replica.run(switch(1)).unwrap();
    assert_eq!(
        replica.run(reprocess("two")),
        Ok(CommandOutcome::Generation(2))
    );
    assert_eq!(generations(&replica), (1, Some(0), Some(2), vec![0, 1, 2]));
    replica.run(accept(0)).unwrap();
    assert_eq!(generations(&replica), (1, None, Some(2), vec![1, 2]));
    replica.run(cancel(2)).unwrap();
    assert_eq!(generations(&replica), (1, None, None, vec![1]));
    assert_eq!(
        replica.run(reprocess("three")),
        Ok(CommandOutcome::Generation(3))
    );
    replica.crash(usize::MAX);
    assert_eq!(generations(&replica), (1, None, Some(3), vec![1, 3]));
    let generation_set = replica.view().generation_set(SITE).unwrap();
    assert_eq!(generation_set.serving.rules, b"one");
    assert_eq!(generation_set.switches, 3);
    assert_eq!(generation_set.next.as_ref().unwrap().record.label, "three");
}

#[test]
fn invalid_generation_commands_are_rejected_and_change_nothing() {
    let mut replica = replica_with_generations_enabled();
    let site = SITE;
    let unknown = |generation| MetadataError::UnknownGeneration { site, generation };
    for (command, expect) in [
        (pause(true), MetadataError::NotReprocessed { site }),
        (cancel(1), unknown(1)),
        (accept(0), unknown(0)),
        (switch(1), unknown(1)),
    ] {
        assert_eq!(expect.kind(), ErrorKind::Conflict);
        assert_eq!(replica.run(command), Err(expect));
    }
    replica.run(reprocess("one")).unwrap();
    let again = replica.run(reprocess("two"));
    let expect = MetadataError::AlreadyReprocessed {
        site,
        generation: 1,
    };
    assert_eq!(again, Err(expect));
    let other = replica.run(switch(2));
    assert!(matches!(
        other,
        Err(MetadataError::UnknownGeneration { .. })
    ));
    assert_eq!(generations(&replica), (0, None, Some(1), vec![0, 1]));
    let unknown = MetadataCommand::CancelReprocess {
        site: SiteId(9),
        generation: 1,
    };
    let rejected = replica.run(unknown);
    assert_eq!(
        rejected,
        Err(MetadataError::UnknownSite { site: SiteId(9) })
    );
}

#[test]
fn generation_commands_are_idempotent() {
    let mut replica = replica_with_generations_enabled();
    replica.run(reprocess("one")).unwrap();
    for _ in 0..2 {
        replica.run(switch(1)).unwrap();
        assert_eq!(generations(&replica), (1, Some(0), None, vec![0, 1]));
    }
    for _ in 0..2 {
        replica.run(accept(0)).unwrap();
        assert_eq!(generations(&replica), (1, None, None, vec![1]));
    }
    replica.run(reprocess("two")).unwrap();
    for _ in 0..2 {
        replica.run(cancel(2)).unwrap();
    }
    replica.run(reprocess("three")).unwrap();
    replica.run(cancel(2)).unwrap();
    assert_eq!(generations(&replica), (1, None, Some(3), vec![1, 3]));
    // Accepting with the number of the serving generation does not discard the former one.
    replica.run(switch(3)).unwrap();
    replica.run(switch(1)).unwrap();
    let rejected = replica.run(accept(1));
    assert!(matches!(
        rejected,
        Err(MetadataError::UnknownGeneration { .. })
    ));
    assert_eq!(generations(&replica), (1, Some(3), None, vec![1, 3]));
}

#[test]
fn reprocessing_stays_paused_until_it_is_resumed() {
    let mut replica = replica_with_generations_enabled();
    replica.run(reprocess("one")).unwrap();
    for is_paused in [true, true, false] {
        replica.run(pause(is_paused)).unwrap();
        let generation_set = replica.view().generation_set(SITE).unwrap();
        assert_eq!(generation_set.next.as_ref().unwrap().is_paused, is_paused);
    }
}
