//! The time to create a million sites, their memory when idle, and the restart time after a kill.

use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::{
    Figure, FigureGoal, beacons::traffic::domains, fixture::NodeFixture,
    many_sites::send_one_event_each, probe,
};

const SITES: usize = 1_000_000;
/// One in this many sites gets an event before the kill.
const SAMPLE_ONE_IN: usize = 1_000;
/// The time without requests after which the node counts as idle.
const IDLE_AFTER: Duration = Duration::from_secs(30);
const GIB: f64 = (1 << 30) as f64;

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    let domains = domains(SITES);
    let started = Instant::now();
    fixture.add_sites(&domains).await?;
    let created = started.elapsed().as_secs_f64();
    let creation_processor = fixture.processor_time()?;
    let (after_creation, idle_percent) = idle(&fixture).await?;
    let peak = probe::peak_resident_bytes(fixture.pid()?)?;

    let sample: Vec<String> = domains.into_iter().rev().step_by(SAMPLE_ONE_IN).collect();
    send_one_event_each(&fixture, &sample).await?;
    let fixture = fixture.restart().await?;
    let restart = fixture.node.ready_after.as_secs_f64();
    fixture
        .wait_for_metric("ringtail_replicate_metadata_sites", SITES as u64)
        .await?;
    for domain in &sample {
        fixture.wait_for_events(domain, 1).await?;
    }
    let (after_restart, _) = idle(&fixture).await?;
    let disk = probe::folder_bytes(fixture.folder.path())?;
    fixture.shut_down().await?;
    Ok(vec![
        Figure::new("million_sites_creation", created, "s")
            .goal(FigureGoal::AtMost(600.0))
            .detail("sites", SITES)
            .detail("sites_per_second", (SITES as f64 / created).round())
            .detail("server_cpu_s", creation_processor.as_secs_f64()),
        Figure::new(
            "million_sites_memory",
            after_creation.max(after_restart) as f64 / GIB,
            "GiB resident when idle",
        )
        .goal(FigureGoal::AtMost(1.5))
        .detail("after_creation_mib", after_creation >> 20)
        .detail("after_restart_mib", after_restart >> 20)
        .detail("creation_peak_mib", peak >> 20)
        .detail("idle_percent_of_core", idle_percent),
        Figure::new("million_sites_restart", restart, "s, after SIGKILL")
            .goal(FigureGoal::AtMost(10.0))
            .detail("disk_mib", disk >> 20),
    ])
}

/// Leaves the node without requests. Returns its resident bytes afterwards, and its CPU use in percent of a core.
async fn idle(fixture: &NodeFixture) -> anyhow::Result<(u64, f64)> {
    let before = fixture.processor_time()?;
    sleep(IDLE_AFTER).await;
    let used = fixture.processor_time()? - before;
    let percent = 100.0 * used.div_duration_f64(IDLE_AFTER);
    Ok((probe::resident_bytes(fixture.pid()?)?, percent))
}
