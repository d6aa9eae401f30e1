//! Blocking reads from a bucket. Site actors are among the callers, so an outage must delay them only once.

use std::{
    ops::Range,
    sync::{Arc, LazyLock, Weak, mpsc},
    time::Duration,
};

use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_proto::stored::ArchiveObject;
use tokio::{
    runtime::{Builder, Runtime},
    sync::OnceCell,
    time::{sleep, timeout},
};

use super::reader::unavailable;
use crate::{Archive, ArchiveError, ArchiveOptions};

/// The time limit of a read, including its retries.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause between the reads that detect the end of an outage.
const PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// The runtime of the requests. A caller may be blocking a thread of any other.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("sealed-files")
        .enable_all()
        .build();
    runtime.expect("cannot create the thread for sealed files")
});

pub(super) struct Bucket {
    options: ArchiveOptions,
    connection: OnceCell<Archive>,
    /// The error with which the current outage began.
    outage: Mutex<Option<String>>,
}

impl Bucket {
    /// Creates a bucket. Without a `connection`, the first read makes one.
    pub(super) fn new(options: ArchiveOptions, connection: Option<Archive>) -> Arc<Self> {
        Arc::new(Self {
            options,
            connection: OnceCell::new_with(connection),
            outage: Mutex::default(),
        })
    }

    /// Reads a range of an object without verifying it. Fails at once during an outage.
    pub(super) fn read(
        self: &Arc<Self>,
        object: &ArchiveObject,
        range: Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        if let Some(cause) = &*self.outage.lock() {
            return Err(unavailable(object, cause));
        }
        let ((sender, receiver), bucket, requested) =
            (mpsc::sync_channel(1), Arc::clone(self), object.clone());
        RUNTIME.spawn(async move { sender.send(bucket.request(&requested, range).await) });
        let read = receiver
            .recv()
            .map_err(|error| unavailable(object, error))?;
        if let Some(cause) = outage_cause(&read)
            && self.outage.lock().replace(cause).is_none()
        {
            RUNTIME.spawn(wait_for_end_of_outage(Arc::downgrade(self), object.clone()));
        }
        read
    }

    async fn request(
        &self,
        object: &ArchiveObject,
        range: Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        let connect = || async {
            let (store, prefix) = self.options.location.connect().await?;
            Ok::<_, ArchiveError>(Archive::from_store(store, prefix, self.options.clone()))
        };
        let read = async {
            let archive = self.connection.get_or_try_init(connect).await?;
            Ok(archive
                .read_unverified(object, &[range])
                .await?
                .pop()
                .unwrap_or_default())
        };
        timeout(READ_TIMEOUT, read)
            .await
            .map_err(|_| unavailable(object, "the bucket does not respond"))?
    }
}

fn outage_cause(read: &Result<Bytes, ArchiveError>) -> Option<String> {
    match read.as_ref().err()? {
        ArchiveError::Unavailable { message, .. } => Some(message.clone()),
        // Other errors arrive without a delay, and may concern only one object.
        _ => None,
    }
}

async fn wait_for_end_of_outage(bucket: Weak<Bucket>, object: ArchiveObject) {
    while let Some(bucket) = bucket.upgrade() {
        if outage_cause(&bucket.request(&object, 0..1).await).is_none() {
            *bucket.outage.lock() = None;
            return;
        }
        sleep(PROBE_INTERVAL).await;
    }
}
