//! Memory, disk use and restart time with 100,000 sites of one event each.

use std::time::Instant;

use super::{
    Figure,
    beacons::traffic::domains,
    fixture::NodeFixture,
    load::{BatchGenerator, send_closed},
    probe,
};

const SITES: usize = 100_000;

/// Runs the benchmark.
pub(super) async fn measure() -> anyhow::Result<Vec<Figure>> {
    let fixture = NodeFixture::start().await?;
    let empty_memory = probe::resident_bytes(fixture.pid()?)?;
    let empty_disk = probe::folder_bytes(fixture.folder.path())?;
    let domains = domains(SITES);
    let started = Instant::now();
    fixture.add_sites(&domains).await?;
    let added = started.elapsed().as_secs_f64();
    let added_memory = probe::resident_bytes(fixture.pid()?)?;
    send_one_event_each(&fixture, &domains).await?;
    if let Some(last) = domains.last() {
        fixture.wait_for_events(last, 1).await?;
    }
    let memory = probe::resident_bytes(fixture.pid()?)?;
    let disk = probe::folder_bytes(fixture.folder.path())?;
    // A kill causes the longest replay that this state can need.
    let fixture = fixture.restart().await?;
    let restart = fixture.node.ready_after.as_secs_f64();
    for domain in domains.iter().step_by(SITES / 20) {
        fixture.wait_for_events(domain, 1).await?;
    }
    let fixture = fixture.restart_gracefully().await?;
    let drained_restart = fixture.node.ready_after.as_secs_f64();
    let checkpointed_disk = probe::folder_bytes(fixture.folder.path())?;
    let checkpointed_memory = probe::resident_bytes(fixture.pid()?)?;
    fixture.shut_down().await?;
    let each = |bytes: u64, empty: u64| bytes.saturating_sub(empty) as f64 / SITES as f64;
    Ok(vec![
        Figure::new(
            "many_sites_memory",
            each(memory, empty_memory),
            "bytes/site, all active",
        )
        .detail("resident_bytes", memory)
        .detail(
            "bytes_per_site_without_events",
            each(added_memory, empty_memory),
        )
        .detail(
            "bytes_per_site_after_a_restart",
            each(checkpointed_memory, empty_memory),
        )
        .detail("sites_added_per_second", SITES as f64 / added),
        Figure::new(
            "many_sites_disk",
            each(checkpointed_disk, empty_disk),
            "bytes/site, checkpointed",
        )
        .detail("before_the_checkpoint", each(disk, empty_disk)),
        Figure::new("many_sites_restart", restart, "s, after SIGKILL")
            .detail("after_a_drain_s", drained_restart),
    ])
}

/// Sends one event to each site and waits for the acknowledgements.
pub(super) async fn send_one_event_each(
    fixture: &NodeFixture,
    domains: &[String],
) -> anyhow::Result<()> {
    let mut batches = BatchGenerator::new(1);
    let prepared = domains.iter().map(|domain| batches.next(domain, 1));
    send_closed(&fixture.node.grpc, &fixture.token, prepared.collect()).await?;
    Ok(())
}
