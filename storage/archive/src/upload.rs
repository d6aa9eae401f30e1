//! Multipart uploads. An object appears only when all parts are uploaded, and a failed upload is aborted.

use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream::FuturesUnordered};
use object_store::{
    Error, MultipartUpload, ObjectStore, ObjectStoreExt as _, Result, UploadPart, path::Path,
};
use ringtail_runtime::Backoff;
use tokio::{
    runtime::Handle,
    task::JoinHandle,
    time::{sleep, timeout},
};

/// The number of parts uploaded concurrently. More would only slow each of them down.
const CONCURRENT_PARTS: usize = 4;
/// How long a failed upload waits for its parts to be removed, so that an immediate retry finds their space free.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of attempts to abort a failed upload. They span about five minutes, because the network may have to
/// recover first.
const ABORT_ATTEMPTS_MAX: u32 = 10;
/// The timeout of one attempt to abort.
const ABORT_TIMEOUT: Duration = Duration::from_secs(20);
/// The delay between attempts.
const ABORT_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// Uploads an object in parts of this size. The object becomes visible only after the last part is confirmed.
pub(crate) async fn upload(
    store: &dyn ObjectStore,
    path: &Path,
    bytes: &Bytes,
    part_bytes: usize,
) -> Result<()> {
    let mut guard = AbortGuard(Some(store.put_multipart(path).await?));
    let mut in_flight = FuturesUnordered::new();
    let sent = match &mut guard.0 {
        Some(upload) => send(upload.as_mut(), &mut in_flight, bytes.clone(), part_bytes).await,
        None => Ok(()),
    };
    if sent.is_ok() {
        guard.0 = None;
        return sent;
    }
    let removed = async {
        // Parts that are still being written occupy space on a local disk.
        while in_flight.next().await.is_some() {}
        if let Some(removing) = guard.spawn_abort() {
            let _ = removing.await;
        }
    };
    // After the timeout, the abort continues in the background.
    let _ = timeout(CLEANUP_TIMEOUT, removed).await;
    sent
}

async fn send(
    upload: &mut dyn MultipartUpload,
    in_flight: &mut FuturesUnordered<UploadPart>,
    mut rest: Bytes,
    part_bytes: usize,
) -> Result<()> {
    while !rest.is_empty() {
        if in_flight.len() == CONCURRENT_PARTS {
            in_flight.try_next().await?;
        }
        let part = rest.split_to(part_bytes.clamp(1, rest.len()));
        in_flight.push(upload.put_part(part.into()));
    }
    while in_flight.try_next().await?.is_some() {}
    upload.complete().await.map(|_| ())
}

/// Aborts an upload on drop, including on cancellation. Stores keep, and charge for, the parts of an upload until it is
/// completed or aborted.
struct AbortGuard(Option<Box<dyn MultipartUpload>>);

impl AbortGuard {
    fn spawn_abort(&mut self) -> Option<JoinHandle<()>> {
        // If there is no runtime, the process is exiting.
        let runtime = Handle::try_current().ok()?;
        Some(runtime.spawn(abort(self.0.take()?)))
    }
}

impl Drop for AbortGuard {
    fn drop(&mut self) {
        self.spawn_abort();
    }
}

async fn abort(mut upload: Box<dyn MultipartUpload>) {
    for attempts in 1..=ABORT_ATTEMPTS_MAX {
        match timeout(ABORT_TIMEOUT, upload.abort()).await {
            Ok(Ok(()) | Err(Error::NotFound { .. })) => return,
            outcome => tracing::debug!(attempts, ?outcome, "cannot abort a failed upload"),
        }
        sleep(ABORT_BACKOFF.after(attempts)).await;
    }
}
