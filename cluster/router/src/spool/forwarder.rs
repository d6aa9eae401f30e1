//! Forwards spooled events to their groups, oldest first.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt as _, future::join_all, stream};
use ringtail_proto::GroupId;
use ringtail_runtime::Backoff;
use tokio::time::{sleep, timeout};

use super::{Spool, SpooledEntry, blocking, directory::FileKey, index::OwnFileState};
use crate::{RouteError, Router, retry::RetryReason};

/// The number of groups whose files are forwarded concurrently.
const CONCURRENT_GROUPS: usize = 8;
/// The number of a group's files that are forwarded concurrently. Until it is forwarded, a file may exist on only one
/// disk.
const CONCURRENT_FILES: usize = 16;
/// The backoff between rounds in which no file was forwarded.
const PAUSE: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
/// The maximum number of files in one message to a holder of copies.
const FILES_PER_NOTIFICATION_MAX: usize = 1_000;

/// The result of an attempt to forward a file.
enum Outcome {
    /// Its events are in their log.
    Logged { bytes: usize },
    /// The file can never be forwarded and was set aside.
    Rejected,
    /// The attempt must be retried later.
    RetryLater,
}

/// Forwards spooled files until the spool is stopped.
pub(crate) async fn forward_spooled(spool: Arc<Spool>, router: Router) {
    let mut stopping = spool.stopping.subscribe();
    let forwarding = async {
        let mut idle_rounds = 0;
        loop {
            let groups = spool.index.lock().groups();
            let drained = stream::iter(groups)
                .map(|group| drain(&spool, &router, group))
                .buffer_unordered(CONCURRENT_GROUPS)
                .fold(0, async |sum, forwarded| sum + forwarded)
                .await;
            if spool.is_drained() {
                spool.wakeup.notified().await;
                idle_rounds = 0;
                continue;
            }
            idle_rounds = match drained {
                0 => idle_rounds + 1,
                _ => 0,
            };
            // Every spooled file causes a wakeup, so always sleep for the minimum pause first.
            sleep(PAUSE.first).await;
            let remaining = PAUSE.after(idle_rounds + 1) - PAUSE.first;
            drop(timeout(remaining, spool.wakeup.notified()).await);
        }
    };
    tokio::select! {
        () = forwarding => {}
        _ = stopping.wait_for(|is_stopping| *is_stopping) => {}
    }
}

/// Forwards a group's files, oldest first, until one needs a retry. Returns the number of files processed.
async fn drain(spool: &Spool, router: &Router, group: GroupId) -> usize {
    let (mut count, mut unnotified) = (0, Vec::new());
    // The first file probes whether there is a quorum.
    let mut concurrency = 1;
    loop {
        let oldest = spool.index.lock().oldest(group, concurrency);
        if oldest.is_empty() {
            break;
        }
        let outcomes = join_all(oldest.iter().map(|key| forward(spool, router, *key))).await;
        let (mut logged, mut logged_bytes, mut has_to_wait) = (Vec::new(), 0, false);
        for (key, outcome) in oldest.into_iter().zip(outcomes) {
            match outcome {
                Outcome::Logged { bytes } => {
                    logged.push(key);
                    logged_bytes += bytes as u64;
                }
                Outcome::Rejected => {}
                Outcome::RetryLater => {
                    has_to_wait = true;
                    continue;
                }
            }
            unnotified.push(key);
            count += 1;
        }
        spool.remove(logged).await;
        let bytes_per_second = spool.options.spool_forward_bytes_per_second_max;
        throttle(logged_bytes, bytes_per_second).await;
        if has_to_wait {
            break;
        }
        if unnotified.len() >= FILES_PER_NOTIFICATION_MAX {
            notify_holders(spool, std::mem::take(&mut unnotified)).await;
        }
        concurrency = CONCURRENT_FILES;
    }
    notify_holders(spool, unnotified).await;
    count
}

async fn forward(spool: &Spool, router: &Router, key: FileKey) -> Outcome {
    let directory = Arc::clone(&spool.directory);
    let content = blocking(move || directory.read(key)).await;
    let entry = match content {
        Ok(content) => SpooledEntry::decode(&content).map_err(|error| error.to_string()),
        // The error may be transient, such as too many open files, and the file still exists.
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            tracing::warn!(%error, "route: a spool file cannot be read now");
            return Outcome::RetryLater;
        }
        Err(error) => Err(error.to_string()),
    };
    let entry = match entry {
        Ok(entry) => entry,
        Err(error) => {
            tracing::error!(owner = %key.owner, file = key.file, %error, "route: a spool file is damaged");
            spool.metrics.damaged();
            spool.set_aside(key).await;
            return Outcome::Rejected;
        }
    };
    let (bytes, events) = (entry.bytes.len(), entry.events);
    match send(router, entry).await {
        Ok(()) => {
            spool.metrics.forwarded(events);
            Outcome::Logged { bytes }
        }
        Err(error) if is_permanent(&error) => {
            tracing::error!(owner = %key.owner, file = key.file, %error, "route: a spool file was permanently rejected");
            spool.metrics.rejected(events);
            spool.set_aside(key).await;
            Outcome::Rejected
        }
        Err(error) => {
            tracing::debug!(%error, "route: forwarding a spool file will be retried");
            Outcome::RetryLater
        }
    }
}

async fn send(router: &Router, entry: SpooledEntry) -> Result<(), RouteError> {
    if router.needs_division(entry.group, &entry.bytes) {
        return router
            .submit_divided(entry.group, entry.bytes)?
            .committed()
            .await;
    }
    router.submit_spooled(entry)?.committed().await
}

/// Returns true if the group will never accept the entry.
const fn is_permanent(error: &RouteError) -> bool {
    matches!(
        error,
        RouteError::Rejected { .. } | RouteError::TooLarge { .. }
    ) && RetryReason::from_error(error).is_none()
}

async fn throttle(bytes: u64, bytes_per_second: u64) {
    let micros = bytes.saturating_mul(1_000_000) / bytes_per_second.max(1);
    sleep(Duration::from_micros(micros)).await;
}

/// Notifies the holders that they can delete their copies. If a notification is lost, the holder finds out when it next
/// polls.
async fn notify_holders(spool: &Spool, forwarded: Vec<FileKey>) {
    let mut files = std::collections::BTreeMap::<_, Vec<u64>>::new();
    {
        let mut index = spool.index.lock();
        for key in forwarded {
            let is_done = index.own_state(key.file) == OwnFileState::Finished;
            if let Some(holder) = index.take_holder(key).filter(|_| is_done) {
                files.entry(holder).or_default().push(key.file);
            }
        }
    }
    for (holder, files) in files {
        if let Err(error) = spool.link.drop_copies(holder, files).await {
            tracing::debug!(%error, "route: could not notify a holder; its copies remain until it polls");
        }
    }
}
