//! Tests of the commands for erasures and site deletion.

use std::sync::Arc;

use ringtail_metadata::{
    CommandOutcome, Erasure, ErasureId, ErasureLocation, ErasureStage, ErasureSubject,
    InPlaceChange, JoinAttempt, JoinTokenId, Limits, MetadataCommand, MetadataError, NodeAddresses,
    NodeState, RedactedRules, Scope,
};
use ringtail_proto::{ErrorKind, HourStart, LogIndex, NodeId, SiteId, UnixMillis};

use crate::support::{Replica, add_site, hash};

const SITE: SiteId = SiteId(1);
const USER: ErasureSubject = ErasureSubject::User([7; 16]);
const UNTIL: UnixMillis = UnixMillis(90_000);

/// Returns a single-node ring with one site and a feature level that supports erasures.
fn replica() -> Replica {
    replica_at_level(3)
}

pub(crate) fn replica_at_level(level: u32) -> Replica {
    let mut replica = Replica::initialised(Limits::default());
    let addresses = NodeAddresses {
        http: "10.0.0.1:8080".into(),
        grpc: "10.0.0.1:7001".into(),
        peer: "10.0.0.1:7000".into(),
    };
    let node = NodeId(1);
    let register = MetadataCommand::RegisterNode {
        node,
        addresses: addresses.clone(),
    };
    let describe = MetadataCommand::DescribeNode {
        node,
        addresses,
        zone: String::new(),
        feature_level: level,
    };
    for command in [
        register,
        describe,
        add_site("a.example"),
        MetadataCommand::RaiseFeatureGate { level },
    ] {
        replica.run(command).unwrap();
    }
    replica
}

fn erase(subject: ErasureSubject) -> MetadataCommand {
    let site = SITE;
    MetadataCommand::Erase { site, subject }
}

fn resolve(erasure: u64, visitors: &[u64]) -> MetadataCommand {
    MetadataCommand::ResolveErasure {
        erasure: ErasureId(erasure),
        visitors: visitors.to_vec(),
        until: UNTIL,
    }
}

fn begin(erasures: &[u64], serving: u32, next: Option<u32>) -> MetadataCommand {
    MetadataCommand::BeginErasure {
        site: SITE,
        erasures: erasures.iter().copied().map(ErasureId).collect(),
        redacted_rules: RedactedRules {
            serving,
            rules: b"without".to_vec(),
            next: next.map(|next| (next, b"next without".to_vec())),
        },
    }
}

const fn activate(generation: u32) -> MetadataCommand {
    let site = SITE;
    MetadataCommand::ActivateErasure { site, generation }
}

const fn cleared(erasure: u64, location: ErasureLocation) -> MetadataCommand {
    MetadataCommand::RecordCleared {
        erasure: ErasureId(erasure),
        node: NodeId(1),
        location,
    }
}

fn reprocess() -> MetadataCommand {
    MetadataCommand::Reprocess {
        site: SITE,
        rules: b"other".to_vec(),
        label: "other".into(),
    }
}

fn erasure(replica: &Replica, id: u64) -> Arc<Erasure> {
    replica.view().erasure(ErasureId(id)).unwrap()
}

fn stage(replica: &Replica, id: u64) -> ErasureStage {
    erasure(replica, id).stage.clone()
}

fn desired_generations(replica: &Replica) -> Vec<u32> {
    let generation_set = replica.view().generation_set(SITE).unwrap();
    let desired = generation_set.desired_generations().into_iter();
    desired.map(|record| record.generation).collect()
}

#[test]
fn erasure_advances_through_its_stages_and_cannot_be_undone() {
    let mut replica = replica();
    let started = Ok(CommandOutcome::Erasure(ErasureId(1)));
    assert_eq!(replica.run(erase(USER)), started);
    assert_eq!(
        replica.run(erase(USER)),
        started,
        "a repeated request returns the same erasure"
    );
    replica.run(resolve(1, &[70, 71])).unwrap();
    replica.run(resolve(1, &[])).unwrap();
    assert_eq!(
        erasure(&replica, 1).visitors,
        [70, 71],
        "resolved visitors are not replaced"
    );
    assert_eq!(
        replica.run(begin(&[1], 0, None)),
        Ok(CommandOutcome::Generation(1))
    );
    assert_eq!(stage(&replica, 1), ErasureStage::Building);
    assert_eq!(erasure(&replica, 1).generation, 1);
    assert_eq!(replica.view().serving(SITE).generation.0, 0);
    assert_eq!(desired_generations(&replica), [0, 1]);
    replica.crash(usize::MAX);
    replica.run(activate(1)).unwrap();
    replica.run(activate(1)).unwrap();
    assert_eq!(replica.view().serving(SITE).generation.0, 1);
    assert_eq!(desired_generations(&replica), [1]);
    assert_eq!(stage(&replica, 1), ErasureStage::Clearing);
    let undo = MetadataCommand::SwitchGeneration {
        site: SITE,
        generation: 0,
    };
    replica.run(undo).unwrap_err();
    for (count, location) in (1..).zip(ErasureLocation::ALL) {
        assert_eq!(
            replica.run(erase(USER)),
            started,
            "the erasure is still open"
        );
        replica.run(cleared(1, location)).unwrap();
        replica.run(cleared(1, location)).unwrap();
        assert_eq!(erasure(&replica, 1).cleared[&NodeId(1)].len(), count);
    }
    assert!(matches!(stage(&replica, 1), ErasureStage::Done(_)));
    let again = Ok(CommandOutcome::Erasure(ErasureId(2)));
    assert_eq!(
        replica.run(erase(USER)),
        again,
        "a later request starts a new erasure"
    );
}

#[test]
fn erasure_extends_the_next_generation_and_discards_the_former_one() {
    let mut replica = replica();
    let switch = |generation| MetadataCommand::SwitchGeneration {
        site: SITE,
        generation,
    };
    replica.run(reprocess()).unwrap();
    replica.run(switch(1)).unwrap();
    replica.run(reprocess()).unwrap();
    assert_eq!(desired_generations(&replica), [0, 1, 2]);
    replica.run(erase(USER)).unwrap();
    let rejected = replica.run(switch(2)).unwrap_err();
    assert!(matches!(rejected, MetadataError::ErasureUnderWay { .. }));
    replica.run(resolve(1, &[])).unwrap();
    for outdated in [begin(&[1], 0, Some(2)), begin(&[1], 1, None)] {
        let rejected = replica.run(outdated).unwrap_err();
        assert!(matches!(rejected, MetadataError::GenerationsChanged { .. }));
    }
    replica.run(begin(&[1], 1, Some(2))).unwrap();
    assert_eq!(desired_generations(&replica), [1, 3, 4]);
    replica.run(activate(3)).unwrap();
    let generation_set = replica.view().generation_set(SITE).unwrap();
    assert_eq!(generation_set.serving.rules, b"without");
    let next = generation_set.next.clone().unwrap();
    assert_eq!(next.record.rules, b"next without");
    assert_eq!(
        (next.record.generation, generation_set.former.clone()),
        (4, None)
    );
    replica.run(switch(4)).unwrap();
    replica.run(reprocess()).unwrap();
}

#[test]
fn backfill_yields_to_reprocessing_and_erasures() {
    let mut replica = replica();
    let cancel = |generation| MetadataCommand::CancelReprocess {
        site: SITE,
        generation,
    };
    let switch = MetadataCommand::SwitchGeneration {
        site: SITE,
        generation: 2,
    };
    replica.run(begin(&[], 0, None)).unwrap();
    assert_eq!(desired_generations(&replica), [0, 1]);
    replica.run(begin(&[], 0, None)).unwrap_err();
    replica.run(reprocess()).unwrap();
    assert_eq!(desired_generations(&replica), [0, 2]);
    replica.run(activate(1)).unwrap_err();
    replica.run(begin(&[], 0, None)).unwrap_err();
    replica.run(switch).unwrap();
    let rejected = replica.run(begin(&[], 2, None)).unwrap_err();
    assert!(matches!(rejected, MetadataError::GenerationsChanged { .. }));
    assert_eq!(
        desired_generations(&replica),
        [0, 2],
        "the former generation is kept"
    );
    let accept = MetadataCommand::AcceptGeneration {
        site: SITE,
        former: 0,
    };
    replica.run(accept).unwrap();
    replica.run(begin(&[], 2, None)).unwrap();
    replica.run(cancel(3)).unwrap();
    replica.run(cancel(3)).unwrap();
    assert_eq!(desired_generations(&replica), [2]);

    replica.run(begin(&[], 2, None)).unwrap();
    replica.run(erase(USER)).unwrap();
    replica.run(resolve(1, &[])).unwrap();
    replica.run(begin(&[1], 2, None)).unwrap();
    assert_eq!(desired_generations(&replica), [2, 5]);
    replica.run(activate(5)).unwrap();
    replica.run(begin(&[], 5, None)).unwrap();
    replica.crash(usize::MAX);
    replica.run(activate(6)).unwrap();
    assert_eq!(desired_generations(&replica), [6]);
    assert_eq!(stage(&replica, 1), ErasureStage::Clearing);
}

#[test]
fn rejected_erasure_records_the_reason() {
    let mut replica = replica();
    replica.run(erase(USER)).unwrap();
    let reason = "too many".to_owned();
    let reject = MetadataCommand::RejectErasure {
        erasure: ErasureId(1),
        reason: reason.clone(),
    };
    replica.run(reject).unwrap();
    assert_eq!(stage(&replica, 1), ErasureStage::Rejected(reason));
    replica.run(reprocess()).unwrap();
    let rejected = replica.run(resolve(9, &[])).unwrap_err();
    assert_eq!(rejected.kind(), ErrorKind::NotFound);
}

#[test]
fn erasure_rejected_during_the_build_leaves_the_site_unchanged() {
    let mut replica = replica();
    replica.run(erase(USER)).unwrap();
    replica.run(resolve(1, &[])).unwrap();
    replica.run(begin(&[1], 0, None)).unwrap();
    let reject = MetadataCommand::RejectErasure {
        erasure: ErasureId(1),
        reason: "the archive is too short".to_owned(),
    };
    replica.run(reject).unwrap();
    assert!(matches!(stage(&replica, 1), ErasureStage::Rejected(_)));
    assert_eq!(desired_generations(&replica), [0]);
    replica.run(reprocess()).unwrap();
    assert_eq!(desired_generations(&replica), [0, 2]);
}

/// Adds a second node.
fn join(replica: &mut Replica) {
    let token = MetadataCommand::CreateJoinToken {
        name: "second".into(),
        secret_hash: hash(1),
        expires: UnixMillis(9_999_999),
    };
    replica.run(token).unwrap();
    let address = |port: u16| format!("10.0.0.2:{port}");
    let join = MetadataCommand::JoinNode {
        token: JoinTokenId(1),
        secret_hash: hash(1),
        attempt: JoinAttempt([1; 16]),
        addresses: NodeAddresses {
            http: address(8080),
            grpc: address(7001),
            peer: address(7000),
        },
        zone: String::new(),
        feature_level: 3,
    };
    assert_eq!(replica.run(join), Ok(CommandOutcome::Node(NodeId(2))));
}

/// Removes the second node.
fn leave(replica: &mut Replica) {
    let leave = MetadataCommand::SetNodeState {
        node: NodeId(2),
        state: NodeState::Left,
        is_forced: false,
    };
    replica.run(leave).unwrap();
}

#[test]
fn one_command_clears_several_erasures_and_skips_unknown_and_unready_ones() {
    let all_cleared = |location| MetadataCommand::RecordAllCleared {
        erasures: [1, 2, 3, 9].map(ErasureId).into(),
        node: NodeId(1),
        location,
    };
    let refused = replica_at_level(16).run(all_cleared(ErasureLocation::Spool));
    assert_eq!(refused.unwrap_err().kind(), ErrorKind::Conflict);

    let mut replica = replica_at_level(17);
    replica.run(erase(USER)).unwrap();
    for (site, domain) in [(2, "b.example"), (3, "c.example")] {
        replica.run(add_site(domain)).unwrap();
        replica
            .run(MetadataCommand::DeleteSite { site: SiteId(site) })
            .unwrap();
    }
    for location in ErasureLocation::ALL {
        assert_eq!(stage(&replica, 2), ErasureStage::Clearing);
        replica.run(all_cleared(location)).unwrap();
    }
    assert!(erasure(&replica, 1).cleared.is_empty());
    for id in [2, 3] {
        assert!(matches!(stage(&replica, id), ErasureStage::Done(_)));
    }
}

#[test]
fn exclusions_are_retired_only_from_the_current_rules() {
    let mut replica = replica_at_level(17);
    for command in [
        erase(USER),
        resolve(1, &[]),
        begin(&[1], 0, None),
        activate(1),
    ] {
        replica.run(command).unwrap();
    }
    let retire = |before: &[u8]| MetadataCommand::RetireExclusions {
        site: SITE,
        before: before.to_vec(),
        after: b"retired".to_vec(),
    };
    assert_eq!(
        replica.run(retire(b"outdated")),
        Err(MetadataError::GenerationsChanged { site: SITE })
    );
    replica.run(retire(b"without")).unwrap();
    assert_eq!(
        replica.view().generation_set(SITE).unwrap().serving.rules,
        b"retired"
    );
}

#[test]
fn erasure_completes_when_the_last_pending_node_leaves() {
    let mut replica = replica();
    join(&mut replica);
    replica
        .run(MetadataCommand::DeleteSite { site: SITE })
        .unwrap();
    for location in ErasureLocation::ALL {
        replica.run(cleared(1, location)).unwrap();
    }
    assert_eq!(
        stage(&replica, 1),
        ErasureStage::Clearing,
        "node 2 has not cleared its data"
    );
    leave(&mut replica);
    assert!(matches!(stage(&replica, 1), ErasureStage::Done(_)));
}

#[test]
fn erasure_waiting_for_a_node_does_not_block_later_ones() {
    let mut replica = replica();
    join(&mut replica);
    let clear = |replica: &mut Replica, erasure, node| {
        for location in ErasureLocation::ALL {
            let node = NodeId(node);
            let erasure = ErasureId(erasure);
            let cleared = MetadataCommand::RecordCleared {
                erasure,
                node,
                location,
            };
            replica.run(cleared).unwrap();
        }
    };
    // An erasure waits while the previous one is being built. An absent node delays only the clearing stage.
    replica.run(erase(USER)).unwrap();
    replica.run(resolve(1, &[])).unwrap();
    replica.run(begin(&[1], 0, None)).unwrap();
    replica
        .run(erase(ErasureSubject::Visitor(vec![8])))
        .unwrap();
    replica.run(resolve(2, &[])).unwrap();
    replica.run(begin(&[2], 0, None)).unwrap_err();
    assert_eq!(stage(&replica, 2), ErasureStage::Resolved);
    replica.run(activate(1)).unwrap();
    clear(&mut replica, 1, 1);
    replica.run(begin(&[2], 1, None)).unwrap();
    replica.run(activate(2)).unwrap();
    clear(&mut replica, 2, 1);
    assert_eq!(replica.view().serving(SITE).generation.0, 2);
    for id in [1, 2] {
        assert_eq!(stage(&replica, id), ErasureStage::Clearing, "{id}");
    }
    clear(&mut replica, 2, 2);
    assert_eq!(stage(&replica, 1), ErasureStage::Clearing);
    assert!(matches!(stage(&replica, 2), ErasureStage::Done(_)));
    leave(&mut replica);
    assert!(matches!(stage(&replica, 1), ErasureStage::Done(_)));
}

#[test]
fn deleting_a_site_removes_its_domains_keys_and_generations() {
    let mut replica = replica();
    let key = |site, number| MetadataCommand::AddKey {
        name: "key".into(),
        scope: Scope::Read,
        site,
        secret_hash: hash(number),
        expires: None,
    };
    replica.run(key(Some(SITE), 1)).unwrap();
    replica.run(key(None, 2)).unwrap();
    replica.run(reprocess()).unwrap();
    replica.run(erase(USER)).unwrap();
    let delete = || MetadataCommand::DeleteSite { site: SITE };
    let deleted = Ok(CommandOutcome::Erasure(ErasureId(2)));
    assert_eq!(replica.run(delete()), deleted);
    assert_eq!(replica.run(delete()), deleted, "sent twice");
    for round in 0..2 {
        let view = replica.view();
        assert_eq!(view.site(SITE), None);
        assert_eq!(view.site_by_domain("a.example"), None);
        assert_eq!((view.site_count(), view.generation_set(SITE)), (0, None));
        assert_eq!(view.awaiting_settings_count(), 0);
        let keys = view.keys();
        assert_eq!(keys.len(), 1);
        assert_eq!(keys[0].site, None);
        assert_eq!(stage(&replica, 1), ErasureStage::Clearing, "round {round}");
        assert_eq!(stage(&replica, 2), ErasureStage::Clearing);
        replica.crash(usize::MAX);
    }
    // The site's settings were being delivered when it was deleted.
    let delivered = vec![(SITE, 1)];
    replica
        .run(MetadataCommand::ConfirmSettingsDelivered { delivered })
        .unwrap();
    let again = replica.run(add_site("a.example"));
    assert_eq!(again, Ok(CommandOutcome::Site(SiteId(2))));
    let rejected = replica.run(erase(USER)).unwrap_err();
    assert_eq!(rejected.kind(), ErrorKind::NotFound);
}

#[test]
fn erasure_in_place_keeps_the_generation_and_forgets_its_hours_when_done() {
    let in_place = |generation| MetadataCommand::RecordErasedInPlace {
        site: SITE,
        erasures: vec![ErasureId(1)],
        rules: b"without".to_vec(),
        change: InPlaceChange {
            generation,
            index: LogIndex(9),
            hours: [HourStart(3_600_000)].into(),
        },
    };
    let hours = |replica: &Replica| erasure(replica, 1).in_place.as_ref().unwrap().hours.len();
    let mut replica = replica_at_level(7);
    replica.run(erase(USER)).unwrap();
    let erasure_id = ErasureId(1);
    assert_eq!(
        replica.run(in_place(0)),
        Err(MetadataError::ErasureOutdated {
            erasure: erasure_id
        })
    );
    replica.run(resolve(1, &[70])).unwrap();
    replica
        .run(MetadataCommand::ConfirmErasedInPlace {
            erasure: erasure_id,
        })
        .unwrap();
    assert_eq!(
        stage(&replica, 1),
        ErasureStage::Resolved,
        "there is no change to confirm"
    );
    assert_eq!(
        replica.run(in_place(1)),
        Err(MetadataError::GenerationsChanged { site: SITE })
    );

    replica.run(in_place(0)).unwrap();
    replica.crash(usize::MAX);
    assert_eq!(
        (stage(&replica, 1), hours(&replica)),
        (ErasureStage::Clearing, 1)
    );
    assert_eq!(desired_generations(&replica), [0]);
    assert_eq!(
        replica.view().generation_set(SITE).unwrap().serving.rules,
        b"without"
    );
    for location in ErasureLocation::ALL {
        replica.run(cleared(1, location)).unwrap();
    }
    assert!(matches!(stage(&replica, 1), ErasureStage::Done(_)));
    assert_eq!(hours(&replica), 0);
}
