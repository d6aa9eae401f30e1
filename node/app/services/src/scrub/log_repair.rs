//! The repair of a damaged log. Its entries are checkpointed, archived and purged, after which the segment is not needed.

use std::collections::BTreeSet;
use std::time::Duration;

use ringtail_runtime::Backoff;

use crate::{ApiError, ServiceDeps, log_flush::flush_logs};

const INTERVAL: Duration = Duration::from_secs(2);
/// A follower must wait until its leader has archived the entries, and each attempt checkpoints all sites.
const RETRY: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(120));

/// Runs until aborted.
pub(super) async fn run(deps: ServiceDeps) {
    let mut ticks = deps.clock.job_timer("log repair", INTERVAL);
    let (mut attempts, mut due) = (0, Duration::ZERO);
    loop {
        ticks.tick().await;
        if !deps.raft.log().is_damaged() {
            attempts = 0;
        } else if deps.clock.elapsed() >= due {
            if let Err(error) = purge(&deps).await {
                tracing::warn!(%error, "cannot purge the damaged part of the log; will retry");
            }
            attempts += 1;
            due = deps.clock.elapsed() + RETRY.after(attempts);
        }
    }
}

async fn purge(deps: &ServiceDeps) -> Result<(), ApiError> {
    // The damage may be in the active segment, which cannot leave the log.
    let _ended = deps.raft.log().end_segment();
    flush_logs::<ApiError>(
        &deps.metadata,
        &deps.store,
        &deps.partitions,
        &deps.archive,
        &BTreeSet::new(),
    )
    .await?;
    deps.raft.purge_tails().await.map_err(ApiError::internal)
}
