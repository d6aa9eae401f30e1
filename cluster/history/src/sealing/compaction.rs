//! Frees the disk space of sealed values. Pointers are so small that the store would not compact its tables for a long time.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ringtail_checkpoint::CheckpointStore as _;
use ringtail_runtime::spawn_blocking;
use tokio::time::sleep;

use crate::Sealing;

const INTERVAL: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(300);
/// In a pause of sealing, a compaction runs if it frees the store's size divided by this number.
const DIVISOR_AFTER_PAUSE: u64 = 8;
/// The divisor that applies while a long history is being sealed.
const DIVISOR_WITHOUT_PAUSE: u64 = 2;

impl Sealing {
    /// Runs until it is aborted.
    pub(crate) async fn compact_store(&self) {
        let (mut groups, mut bytes) = (BTreeSet::new(), 0);
        loop {
            sleep(INTERVAL).await;
            let mut divisor = DIVISOR_AFTER_PAUSE;
            for (group, replaced) in self.store.take_replaced_bytes() {
                groups.insert(group);
                (bytes, divisor) = (bytes + replaced, DIVISOR_WITHOUT_PAUSE);
            }
            if bytes == 0 {
                continue;
            }
            let (store, compacted) = (Arc::clone(&self.store), Vec::from_iter(groups.clone()));
            match spawn_blocking(move || {
                (bytes >= store.disk_bytes() / divisor).then(|| store.purge_removed(&compacted))
            })
            .await
            {
                Ok(None) => {}
                Ok(Some(Ok(true))) => (groups, bytes) = Default::default(),
                outcome => {
                    tracing::info!(
                        ?outcome,
                        "archive: cannot free the space of sealed rows yet"
                    );
                    sleep(RETRY_DELAY).await;
                }
            }
        }
    }
}
