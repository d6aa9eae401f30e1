//! Checkpoints that run outside the actors' thread.

use std::{
    sync::{atomic::Ordering, mpsc},
    time::Duration,
};

use tokio::sync::oneshot;

use super::world::{Process, World, add, run};

/// The time after which a held checkpoint panics, so that a blocked test fails.
const HOLD_MAX: Duration = Duration::from_secs(60);

/// Starts a process in which site 1 is due for a routine checkpoint.
async fn start_with_a_due_site(world: &World) -> Process {
    let process = world.start().await;
    process.apply(world.log.append_events(&[add(1, 1)])).await;
    world.advance_clock(world.options.dirty_age_ms_max);
    process
}

#[test]
fn other_sites_are_served_meanwhile_and_the_site_keeps_its_later_events() {
    run(async {
        let world = World::new();
        let process = start_with_a_due_site(&world).await;
        let ((started, has_started), (resume, resumed)) = (oneshot::channel(), mpsc::channel());
        *process.machine.during_checkpoint.lock() = Some(Box::new(move || {
            started.send(()).unwrap();
            resumed.recv_timeout(HOLD_MAX).unwrap();
        }));
        let meanwhile = async {
            has_started.await.unwrap();
            process.apply(world.log.append_events(&[add(2, 5)])).await;
            assert_eq!(process.sum(2).await.sum, 5);
            let queued = process.apply(world.log.append_events(&[add(1, 2)]));
            tokio::join!(biased; queued, async { resume.send(()).unwrap() });
        };
        let (report, ()) = tokio::join!(process.run_maintenance(), meanwhile);
        assert_eq!((report.checkpoints, report.checkpoint_failures), (1, 0));
        let site = process.sum(1).await;
        assert_eq!((site.sum, site.new_ids), (3, [2].into()));
    });
}

#[test]
fn site_is_rebuilt_after_a_panic() {
    run(async {
        let world = World::new();
        let process = start_with_a_due_site(&world).await;
        let panics = &process.machine.panics_at_checkpoint;
        panics.store(true, Ordering::Relaxed);
        assert_eq!(process.run_maintenance().await.checkpoint_failures, 1);
        let site = process.sum(1).await;
        assert_eq!((site.sum, site.new_ids), (1, [1].into()));
    });
}
