//! The connection slots of a server.
//!
//! When all slots are taken, a new connection evicts an old one that has not presented a key. Rejecting the new one
//! instead would let clients without a key lock out all others. Beacons have no key either, so connections that are
//! handling a request or have recently finished one are spared.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll},
};

use futures::task::AtomicWaker;
use parking_lot::Mutex;

/// The maximum number of connections that one eviction spares.
const SPARED_MAX: usize = 64;

/// Limits the number of connections to a server.
pub(super) struct ConnectionSlots {
    count_max: usize,
    state: Mutex<SlotsState>,
}

#[derive(Default)]
struct SlotsState {
    /// The connections that have not presented a key, in the order in which they are considered for eviction.
    keyless: BTreeMap<u64, Arc<SlotStatus>>,
    with_key: usize,
    next_position: u64,
}

impl SlotsState {
    fn push(&mut self, status: Arc<SlotStatus>) {
        status.position.store(self.next_position, Relaxed);
        self.keyless.insert(self.next_position, status);
        self.next_position += 1;
    }

    /// Removes the connection to evict. Spared connections move to the end of the order.
    fn pop_victim(&mut self) -> Option<Arc<SlotStatus>> {
        for _ in 0..SPARED_MAX {
            let (_, status) = self.keyless.pop_first()?;
            if !status.was_used.swap(false, Relaxed) && !status.is_handling.load(Relaxed) {
                return Some(status);
            }
            self.push(status);
        }
        self.keyless.pop_first().map(|(_, status)| status)
    }
}

#[derive(Default)]
struct SlotStatus {
    /// The key in [`SlotsState::keyless`]. It changes only under that lock.
    position: AtomicU64,
    is_handling: AtomicBool,
    /// True if a request was handled since the connection was last spared.
    was_used: AtomicBool,
    is_evicted: AtomicBool,
    waker: AtomicWaker,
}

/// The slot of one connection. It is released on drop.
pub(super) struct ConnectionSlot {
    slots: Arc<ConnectionSlots>,
    has_key: AtomicBool,
    status: Arc<SlotStatus>,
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
            let victim = state.pop_victim()?;
            victim.is_evicted.store(true, Relaxed);
            victim.waker.wake();
            metrics::counter!("ringtail_collect_evicted_connections_total").increment(1);
        }
        let status = Arc::default();
        state.push(Arc::clone(&status));
        Some(Arc::new(ConnectionSlot {
            slots: Arc::clone(self),
            has_key: AtomicBool::new(false),
            status,
        }))
    }
}

impl ConnectionSlot {
    /// Returns `true` if the connection has presented a valid key.
    pub(super) fn has_key(&self) -> bool {
        self.has_key.load(Relaxed)
    }

    /// Records whether the server is working on a request, as opposed to waiting for the client.
    pub(super) fn set_handling(&self, is_handling: bool) {
        self.status.is_handling.store(is_handling, Relaxed);
    }

    /// Records that a request has been handled.
    pub(super) fn record_use(&self) {
        self.status.was_used.store(true, Relaxed);
    }

    /// Exempts the connection from eviction, unless it has already been evicted.
    pub(super) fn record_key(&self) {
        let mut state = self.slots.state.lock();
        if state
            .keyless
            .remove(&self.status.position.load(Relaxed))
            .is_some()
        {
            state.with_key += 1;
            self.has_key.store(true, Relaxed);
        }
    }

    /// Resolves when the connection must be closed to make room for another one.
    pub(super) fn poll_evicted(&self, context: &Context<'_>) -> Poll<()> {
        self.status.waker.register(context.waker());
        if self.status.is_evicted.load(Relaxed) {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut state = self.slots.state.lock();
        state.keyless.remove(&self.status.position.load(Relaxed));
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

    #[test]
    fn active_connections_are_evicted_last() {
        let (slots, context) = (ConnectionSlots::new(3), Context::from_waker(Waker::noop()));
        let [handling, used, silent] = [(); 3].map(|()| slots.acquire().unwrap());
        let evicted =
            || [&handling, &used, &silent].map(|slot| slot.poll_evicted(&context).is_ready());
        handling.set_handling(true);
        used.record_use();
        let mut newer = vec![slots.acquire().unwrap()];
        assert_eq!(evicted(), [false, false, true]);
        newer.push(slots.acquire().unwrap());
        assert_eq!(evicted(), [false, true, true]);
        // Even busy connections cannot lock out a new one.
        newer.iter().for_each(|slot| slot.set_handling(true));
        assert!(slots.acquire().is_some());
    }
}
