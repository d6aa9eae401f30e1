//! Seeded random leader changes, broken connections, lost quorums and crashes. No acknowledged event may be lost, and
//! no event may be reported as accepted twice.

use std::{collections::BTreeSet, time::Duration};

use ringtail_proto::{SiteId, Verdict};
use ringtail_router::{Applied, Durability, Submission};

use crate::support::{
    events,
    ring::{GROUPS, NODES, Ring, TestRng, short_timeouts},
};

const STEPS: usize = 120;

/// Returns the seeds to run. `RINGTAIL_SEED=7 cargo test -p ringtail-router --test router random` repeats one.
fn seeds() -> Vec<u64> {
    match std::env::var("RINGTAIL_SEED") {
        Ok(seed) => vec![seed.parse().unwrap()],
        Err(_) => (1..=4).collect(),
    }
}

#[actix_rt::test]
async fn random_faults_neither_lose_nor_duplicate_acknowledged_events() {
    for seed in seeds() {
        eprintln!("RINGTAIL_SEED={seed} cargo test -p ringtail-router --test router random");
        run(seed).await;
    }
}

/// The outcome of one submission.
struct Outcome {
    ids: std::ops::Range<u128>,
    is_acknowledged: bool,
    accepted: usize,
}

async fn run(seed: u64) {
    let mut rng = TestRng(seed);
    let mut ring = Ring::start(short_timeouts()).await;
    let mut next = 0u128;
    let mut waiting = Vec::new();
    for _ in 0..STEPS {
        let action = rng.below(20);
        let group = ring.groups[rng.below(u64::from(GROUPS)) as usize].clone();
        let node = rng.below(NODES) + 1;
        match action {
            0 | 1 => group.set_leader(Some(node)),
            2 => group.set_leader(None),
            3 => group.make_next_in_doubt(rng.below(4) as usize),
            4 => group.set_quorum(rng.below(3) > 0),
            5 | 6 => ring.cut(node, node % NODES + 1, rng.below(2) == 0),
            7 => ring.isolate(node, rng.below(2) == 0),
            8 => ring.restart(node, rng.below(1_000)).await,
            9 => tokio::time::sleep(Duration::from_millis(rng.below(120))).await,
            _ => {
                let ids = next..next + u128::from(rng.below(6)) + 1;
                next = ids.end;
                let site = SiteId(rng.below(8) + 1);
                let submitted = ring.router(node).submit(site, events(ids.clone()), None);
                waiting.push(actix_rt::spawn(outcome(ids, submitted.unwrap())));
                tokio::time::sleep(Duration::from_millis(rng.below(8))).await;
            }
        }
    }
    for node in 1..=NODES {
        ring.isolate(node, false);
    }
    for group in &ring.groups {
        group.make_next_in_doubt(0);
        group.set_quorum(true);
        group.set_leader(Some(rng.below(NODES) + 1));
    }
    let mut acknowledged = BTreeSet::new();
    let mut accepted = 0;
    for outcome in waiting {
        let outcome = outcome.await.unwrap();
        accepted += outcome.accepted;
        if outcome.is_acknowledged {
            acknowledged.extend(outcome.ids);
        }
    }
    ring.until_spools_are_empty().await;
    let counted = ring.accepted();
    let lost: Vec<_> = acknowledged.difference(&counted).collect();
    assert!(
        lost.is_empty(),
        "seed {seed}: acknowledged and lost: {lost:?}"
    );
    assert!(
        accepted <= counted.len(),
        "seed {seed}: an event was accepted twice"
    );
    let share = acknowledged.len() * 100 / next as usize;
    eprintln!("{next} events, {share} % acknowledged, {accepted} reported as accepted");
    assert!(share > 20, "seed {seed}: too few events were acknowledged");
    for (node, group) in (1..=NODES).flat_map(|node| [(node, 1), (node, 2)]) {
        let site = ring.site_of(group);
        let submitted = ring.router(node).submit(site, events(next..next + 1), None);
        next += 1;
        let committed = submitted.unwrap().committed().await;
        assert_eq!(
            committed,
            Ok(Durability::Quorum),
            "seed {seed}: the ring has recovered"
        );
    }
    ring.stop().await;
}

async fn outcome(ids: std::ops::Range<u128>, mut submission: Submission) -> Outcome {
    let is_acknowledged = submission.committed().await.is_ok();
    let applied = submission.applied().await;
    let accepted = match &applied {
        Ok(Applied::Verdicts(verdicts)) => {
            assert_eq!(verdicts.len() as u128, ids.end - ids.start);
            let accepted = verdicts
                .iter()
                .filter(|verdict| **verdict == Verdict::Accepted);
            accepted.count()
        }
        _ => 0,
    };
    Outcome {
        ids,
        is_acknowledged,
        accepted,
    }
}
