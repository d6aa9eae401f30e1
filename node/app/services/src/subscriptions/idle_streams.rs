//! A cache of the event streams that other nodes read, kept between two page requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use ringtail_history::EventPosition;
use tokio::time::{Instant, sleep};

use super::batches::{StreamRequest, SubscriptionReader};

/// The maximum number of cached streams. An uncached stream must reread the object or entry that contains its position.
const IDLE_STREAMS_MAX: usize = 256;
/// How long a stream is cached. After that, its subscriber is assumed to be gone or stalled.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between evictions.
const EVICTION_INTERVAL: Duration = Duration::from_secs(1);

/// The request and position with which the next page is requested.
type StreamKey = (StreamRequest, EventPosition);

/// Event streams between two page requests. A request for the next page resumes the stream without reading the same
/// archive object again. A cache miss loses no events.
#[derive(Default)]
pub(super) struct IdleStreams {
    state: Mutex<CacheState>,
}

#[derive(Default)]
struct CacheState {
    streams: BTreeMap<StreamKey, (Instant, SubscriptionReader)>,
    has_eviction_task: bool,
}

impl IdleStreams {
    /// Removes and returns the stream that stopped at `key`.
    pub(super) fn take(&self, key: StreamKey) -> Option<SubscriptionReader> {
        let found = self.state.lock().streams.remove(&key);
        found.map(|(_, batches)| batches)
    }

    /// Caches a stream for a short time. Must be called within a Tokio runtime.
    pub(super) fn put(self: &Arc<Self>, key: StreamKey, batches: SubscriptionReader) {
        let mut state = self.state.lock();
        if state.streams.len() >= IDLE_STREAMS_MAX {
            return;
        }
        state.streams.insert(key, (Instant::now(), batches));
        if !state.has_eviction_task {
            state.has_eviction_task = true;
            tokio::spawn(Arc::clone(self).evict_expired());
        }
    }

    /// Evicts expired streams until the cache is empty.
    async fn evict_expired(self: Arc<Self>) {
        loop {
            sleep(EVICTION_INTERVAL).await;
            let mut state = self.state.lock();
            let is_young = |since: &Instant| since.elapsed() < IDLE_TIMEOUT;
            state.streams.retain(|_, (since, _)| is_young(since));
            if state.streams.is_empty() {
                state.has_eviction_task = false;
                return;
            }
        }
    }
}
