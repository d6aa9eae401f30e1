//! The memory budget for partially received requests, shared by the HTTP and gRPC servers.
//!
//! When the budget is exceeded, the oldest requests are evicted, starting with those without a key. Rejecting the newest
//! ones instead would let stalled uploads block all others.

use std::{collections::BTreeMap, sync::Arc, task::Waker};

use parking_lot::Mutex;

/// The number of bytes that all partially received requests may hold together.
const BYTES_MAX: usize = 128 << 20;

/// Whether the owner of a reservation has a key, and the number of the reservation.
type ReservationId = (bool, u64);

/// Limits the total size of partially received requests.
pub(super) struct ReceiveBudget {
    bytes_max: usize,
    state: Mutex<BudgetState>,
}

#[derive(Default)]
struct BudgetState {
    /// The size of each reservation and the task that owns it, in the order of eviction.
    reservations: BTreeMap<ReservationId, (usize, Waker)>,
    bytes: usize,
    next_id: u64,
}

/// The part of the budget that one request holds. It is released on drop.
pub(super) struct BudgetReservation {
    budget: Arc<ReceiveBudget>,
    id: ReservationId,
}

impl Default for ReceiveBudget {
    fn default() -> Self {
        Self::new(BYTES_MAX)
    }
}

impl ReceiveBudget {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            state: Mutex::default(),
        }
    }

    /// Creates an empty reservation.
    pub(super) fn reserve(self: &Arc<Self>, has_key: bool) -> BudgetReservation {
        let mut state = self.state.lock();
        let id = (has_key, state.next_id);
        state.next_id += 1;
        state.reservations.insert(id, (0, Waker::noop().clone()));
        BudgetReservation {
            budget: Arc::clone(self),
            id,
        }
    }
}

impl BudgetReservation {
    /// Sets the size of the reservation, evicting the oldest ones if necessary. Returns `false` if this reservation has
    /// been evicted. A later eviction wakes `waker`.
    pub(super) fn resize(&self, bytes: usize, waker: &Waker) -> bool {
        let mut state = self.budget.state.lock();
        let Some((size, owner)) = state.reservations.get_mut(&self.id) else {
            return false;
        };
        owner.clone_from(waker);
        let previous = std::mem::replace(size, bytes);
        state.bytes = state.bytes - previous + bytes;
        while state.bytes > self.budget.bytes_max
            && let Some((_, (size, owner))) = state.reservations.pop_first()
        {
            state.bytes -= size;
            owner.wake();
        }
        state.reservations.contains_key(&self.id)
    }
}

impl Drop for BudgetReservation {
    fn drop(&mut self) {
        let mut state = self.budget.state.lock();
        if let Some((size, _)) = state.reservations.remove(&self.id) {
            state.bytes -= size;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_reservation_is_evicted_and_dropped_ones_are_released() {
        let budget = Arc::new(ReceiveBudget::new(100));
        let [first, second, third] = [(); 3].map(|()| budget.reserve(false));
        let waker = Waker::noop();
        assert!(first.resize(10, waker) && second.resize(90, waker));
        assert!(third.resize(5, waker));
        assert!(!first.resize(10, waker));
        assert!(second.resize(95, waker));
        drop((first, second));
        assert!(third.resize(100, waker));
        assert!(!third.resize(101, waker));
        assert_eq!(budget.state.lock().bytes, 0);
    }

    #[test]
    fn reservation_without_a_key_does_not_evict_one_with_a_key() {
        let budget = Arc::new(ReceiveBudget::new(100));
        let [with_key, keyless] = [true, false].map(|has_key| budget.reserve(has_key));
        assert!(with_key.resize(60, Waker::noop()));
        assert!(!keyless.resize(60, Waker::noop()));
        assert!(with_key.resize(100, Waker::noop()));
    }
}
