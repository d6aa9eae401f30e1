//! Uploads in parts: an object is there when all of them are, and one that fails leaves none behind.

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

/// Parts on the line at once: more would only make each of them slower.
const PARTS_AT_ONCE: usize = 4;
/// So long a failure waits for its parts to go: who tries again at once should find their room free.
const WAIT_FOR_ROOM_MAX: Duration = Duration::from_secs(5);
/// Attempts to remove the parts of an upload that failed, over some five minutes: the line may have to come back first.
const REMOVALS_MAX: u32 = 10;
/// An attempt that takes longer failed.
const REMOVAL_WAIT_MAX: Duration = Duration::from_secs(20);
/// Between attempts.
const PAUSE: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// Uploads an object in parts of this size; a store shows it only when the last one is confirmed.
pub(crate) async fn upload(
    store: &dyn ObjectStore,
    path: &Path,
    bytes: &Bytes,
    part_bytes: usize,
) -> Result<()> {
    let mut unfinished = Unfinished(Some(store.put_multipart(path).await?));
    let mut under_way = FuturesUnordered::new();
    let sent = match &mut unfinished.0 {
        Some(upload) => send(upload.as_mut(), &mut under_way, bytes.clone(), part_bytes).await,
        None => Ok(()),
    };
    if sent.is_ok() {
        unfinished.0 = None;
        return sent;
    }
    let removed = async {
        // Parts that are still written keep their room on a disk.
        while under_way.next().await.is_some() {}
        if let Some(removing) = unfinished.remove() {
            let _ = removing.await;
        }
    };
    // What takes longer goes on without us.
    let _ = timeout(WAIT_FOR_ROOM_MAX, removed).await;
    sent
}

async fn send(
    upload: &mut dyn MultipartUpload,
    under_way: &mut FuturesUnordered<UploadPart>,
    mut rest: Bytes,
    part_bytes: usize,
) -> Result<()> {
    while !rest.is_empty() {
        if under_way.len() == PARTS_AT_ONCE {
            under_way.try_next().await?;
        }
        let part = rest.split_to(part_bytes.clamp(1, rest.len()));
        under_way.push(upload.put_part(part.into()));
    }
    while under_way.try_next().await?.is_some() {}
    upload.complete().await.map(|_| ())
}

/// Stores keep the parts of an upload, and send a bill for them, until it is completed or aborted: so it is aborted also when
/// whoever waited for it stops.
struct Unfinished(Option<Box<dyn MultipartUpload>>);

impl Unfinished {
    fn remove(&mut self) -> Option<JoinHandle<()>> {
        // Without a runtime the process ends.
        let runtime = Handle::try_current().ok()?;
        Some(runtime.spawn(abort(self.0.take()?)))
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        self.remove();
    }
}

async fn abort(mut upload: Box<dyn MultipartUpload>) {
    for attempts in 1..=REMOVALS_MAX {
        match timeout(REMOVAL_WAIT_MAX, upload.abort()).await {
            Ok(Ok(()) | Err(Error::NotFound { .. })) => return,
            outcome => tracing::debug!(
                attempts,
                ?outcome,
                "parts of a failed upload are not removed"
            ),
        }
        sleep(PAUSE.after(attempts)).await;
    }
}
