//! Brings spooled events to their groups, oldest first.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt as _, future::join_all, stream};
use ringtail_proto::GroupId;
use ringtail_runtime::Backoff;
use tokio::time::{sleep, timeout};

use super::{Spool, SpooledEntry, blocking, directory::FileKey};
use crate::{RouteError, Router, retry::RetryReason};

/// Groups whose files are forwarded at once.
const GROUPS_AT_ONCE: usize = 8;
/// Files of a group that are forwarded at once: until they are, one disk alone may have them.
const FILES_AT_ONCE: usize = 16;
/// The pause between rounds in which nobody got through.
const PAUSE: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
/// Files of one message to a keeper of copies.
const FILES_TOLD_MAX: usize = 1_000;

/// What became of an attempt to forward a file.
enum Outcome {
    /// Its events are in their log.
    Logged { bytes: usize },
    /// Nobody will ever take them; the file was set aside.
    Refused,
    /// Not now.
    Later,
}

/// Forwards what the spool holds until it is stopped.
pub(crate) async fn forward_spooled(spool: Arc<Spool>, router: Router) {
    let mut stopping = spool.stopping.subscribe();
    let forwarding = async {
        let mut idle_rounds = 0;
        loop {
            let groups = spool.index.lock().groups();
            let drained = stream::iter(groups)
                .map(|group| drain(&spool, &router, group))
                .buffer_unordered(GROUPS_AT_ONCE)
                .fold(0, async |sum, forwarded| sum + forwarded)
                .await;
            if spool.is_drained() {
                spool.news.notified().await;
                idle_rounds = 0;
                continue;
            }
            idle_rounds = match drained {
                0 => idle_rounds + 1,
                _ => 0,
            };
            // News come with each file that is spooled: they must not turn the pause into none.
            sleep(PAUSE.first).await;
            let rest = PAUSE.after(idle_rounds + 1) - PAUSE.first;
            drop(timeout(rest, spool.news.notified()).await);
        }
    };
    tokio::select! {
        () = forwarding => {}
        _ = stopping.wait_for(|is_stopping| *is_stopping) => {}
    }
}

/// Forwards a group's files, oldest first, until one has to wait; returns how many went.
async fn drain(spool: &Spool, router: &Router, group: GroupId) -> usize {
    let (mut count, mut untold) = (0, Vec::new());
    // The first one finds out whether there is a quorum.
    let mut at_once = 1;
    loop {
        let oldest = spool.index.lock().oldest(group, at_once);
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
                Outcome::Refused => {}
                Outcome::Later => {
                    has_to_wait = true;
                    continue;
                }
            }
            untold.push(key);
            count += 1;
        }
        spool.remove(logged).await;
        let bytes_per_second = spool.options.spool_forward_bytes_per_second_max;
        throttle(logged_bytes, bytes_per_second).await;
        if has_to_wait {
            break;
        }
        if untold.len() >= FILES_TOLD_MAX {
            tell_keepers(spool, std::mem::take(&mut untold)).await;
        }
        at_once = FILES_AT_ONCE;
    }
    tell_keepers(spool, untold).await;
    count
}

async fn forward(spool: &Spool, router: &Router, key: FileKey) -> Outcome {
    let directory = Arc::clone(&spool.directory);
    let content = blocking(move || directory.read(key)).await;
    let entry = match content {
        Ok(content) => SpooledEntry::decode(&content).map_err(|error| error.to_string()),
        // Too many open files, or a disk that will be back: the file is still there.
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            tracing::warn!(%error, "route: a spool file cannot be read now");
            return Outcome::Later;
        }
        Err(error) => Err(error.to_string()),
    };
    let entry = match entry {
        Ok(entry) => entry,
        Err(error) => {
            tracing::error!(owner = %key.owner, file = key.file, %error, "route: a spool file is damaged");
            spool.metrics.damaged();
            spool.set_aside(key).await;
            return Outcome::Refused;
        }
    };
    let (bytes, events) = (entry.bytes.len(), entry.events);
    match send(router, entry).await {
        Ok(()) => {
            spool.metrics.forwarded(events);
            Outcome::Logged { bytes }
        }
        Err(error) if is_hopeless(&error) => {
            tracing::error!(owner = %key.owner, file = key.file, %error, "route: nobody takes a spool file");
            spool.metrics.refused(events);
            spool.set_aside(key).await;
            Outcome::Refused
        }
        Err(error) => {
            tracing::debug!(%error, "route: a spool file has to wait");
            Outcome::Later
        }
    }
}

async fn send(router: &Router, entry: SpooledEntry) -> Result<(), RouteError> {
    router.submit_spooled(entry)?.committed().await
}

/// True when the group will refuse the entry for ever.
const fn is_hopeless(error: &RouteError) -> bool {
    matches!(
        error,
        RouteError::Refused { .. } | RouteError::TooLarge { .. }
    ) && RetryReason::of(error).is_none()
}

async fn throttle(bytes: u64, bytes_per_second: u64) {
    let micros = bytes.saturating_mul(1_000_000) / bytes_per_second.max(1);
    sleep(Duration::from_micros(micros)).await;
}

/// Tells whoever keeps copies that they may go. A message that is lost is made good when the keeper asks.
async fn tell_keepers(spool: &Spool, forwarded: Vec<FileKey>) {
    let mut files = std::collections::BTreeMap::<_, Vec<u64>>::new();
    {
        let mut index = spool.index.lock();
        for key in forwarded {
            let is_done = index.fate(key.file).is_none();
            if let Some(keeper) = index.take_keeper(key).filter(|_| is_done) {
                files.entry(keeper).or_default().push(key.file);
            }
        }
    }
    for (keeper, files) in files {
        if let Err(error) = spool.link.drop_copies(keeper, files).await {
            tracing::debug!(%error, "route: copies stay until their keeper asks");
        }
    }
}
