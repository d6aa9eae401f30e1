//! A bucket in memory for the archive of a simulated ring.

use std::sync::Arc;

use ringtail_archive::{
    Archive, ArchiveOptions, SealedReader, StoreCredentials, StoreLocation,
    object_store::memory::InMemory,
};
use ringtail_sealed::SealedStore;
use tempfile::TempDir;

use crate::host::SimHost;

/// The size of each node's cache, which holds only a few files.
const CACHE_BYTES_MAX: u64 = 4 << 20;

pub(crate) struct SimBucket {
    objects: Arc<InMemory>,
    caches: TempDir,
}

impl SimBucket {
    pub(crate) fn new() -> anyhow::Result<Self> {
        Ok(Self {
            objects: Arc::default(),
            caches: TempDir::new()?,
        })
    }

    pub(crate) async fn open(&self) -> anyhow::Result<Archive> {
        Ok(Archive::open_store(
            self.objects.clone(),
            ArchiveOptions::new(location()),
            "simulated",
        )
        .await?)
    }

    /// Returns a host's store, which reads sealed rows from this bucket.
    pub(crate) async fn store_of(&self, host: &SimHost) -> anyhow::Result<Arc<SealedStore>> {
        let reader = SealedReader::of_archive(
            self.open().await?,
            self.caches.path().to_owned(),
            CACHE_BYTES_MAX,
        );
        Ok(Arc::new(SealedStore::new(
            Arc::new(host.store.clone()),
            reader,
        )))
    }
}

/// Returns a placeholder location. A directory would make the archive sync real files.
pub(crate) fn location() -> StoreLocation {
    StoreLocation::S3 {
        bucket: "simulated".to_owned(),
        prefix: String::new(),
        endpoint: Some("http://127.0.0.1:1".to_owned()),
        region: None,
        keys: StoreCredentials::Explicit {
            access_key_id: "unused".to_owned(),
            secret_access_key: "unused".to_owned(),
        },
    }
}
