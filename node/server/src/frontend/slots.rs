//! The connection slots of a server.
//!
//! When all slots are taken, a new connection evicts the oldest one that has not presented a key. Rejecting the new one
//! instead would let clients without a key lock out all others.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll},
};

use futures::task::AtomicWaker;
use parking_lot::Mutex;

/// Limits the number of connections to a server.
pub(super) struct ConnectionSlots {
    count_max: usize,
    state: Mutex<SlotsState>,
}

#[derive(Default)]
struct SlotsState {
    /// The connections that have not presented a key, oldest first.
    keyless: BTreeMap<u64, Arc<Eviction>>,
    with_key: usize,
    next_id: u64,
}

#[derive(Default)]
struct Eviction {
    has_happened: AtomicBool,
    waker: AtomicWaker,
}

/// The slot of one connection. It is released on drop.
pub(super) struct ConnectionSlot {
    slots: Arc<ConnectionSlots>,
    id: u64,
    has_key: AtomicBool,
    eviction: Arc<Eviction>,
}

impl ConnectionSlots {
    pub(super) fn new(count_max: usize) -> Arc<Self> {
        let state = Mutex::default();
        Arc::new(Self { count_max, state })
    }

    /// Takes a slot for a new connection. Returns `None` if all slots belong to connections with a key.
    pub(super) fn acquire(self: &Arc<Self>) -> Option<Arc<ConnectionSlot>> {
        let mut state = self.state.lock();
        if state.keyless.len() + state.with_key >= self.count_max {
            let (_, oldest) = state.keyless.pop_first()?;
            oldest.has_happened.store(true, Relaxed);
            oldest.waker.wake();
            metrics::counter!("ringtail_collect_evicted_connections_total").increment(1);
        }
        let (id, eviction) = (state.next_id, Arc::default());
        state.next_id += 1;
        state.keyless.insert(id, Arc::clone(&eviction));
        Some(Arc::new(ConnectionSlot {
            slots: Arc::clone(self),
            id,
            has_key: AtomicBool::new(false),
            eviction,
        }))
    }
}

impl ConnectionSlot {
    /// Returns `true` if the connection has presented a valid key.
    pub(super) fn has_key(&self) -> bool {
        self.has_key.load(Relaxed)
    }

    /// Exempts the connection from eviction, unless it has already been evicted.
    pub(super) fn record_key(&self) {
        let mut state = self.slots.state.lock();
        if state.keyless.remove(&self.id).is_some() {
            state.with_key += 1;
            self.has_key.store(true, Relaxed);
        }
    }

    /// Resolves when the connection must be closed to make room for another one.
    pub(super) fn poll_evicted(&self, context: &Context<'_>) -> Poll<()> {
        self.eviction.waker.register(context.waker());
        match self.eviction.has_happened.load(Relaxed) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut state = self.slots.state.lock();
        state.keyless.remove(&self.id);
        state.with_key -= usize::from(self.has_key());
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    #[test]
    fn only_connections_without_a_key_are_evicted() {
        let (slots, context) = (ConnectionSlots::new(3), Context::from_waker(Waker::noop()));
        let [first, second, third] = [(); 3].map(|()| slots.acquire().unwrap());
        first.record_key();
        let fourth = slots.acquire().unwrap();
        let all = [&first, &second, &third, &fourth];
        let evicted = all.map(|slot| slot.poll_evicted(&context).is_ready());
        assert_eq!(evicted, [false, true, false, false]);
        for slot in all {
            slot.record_key();
        }
        drop(second);
        assert!(slots.acquire().is_none());
        drop(first);
        assert!(slots.acquire().is_some());
    }
}
