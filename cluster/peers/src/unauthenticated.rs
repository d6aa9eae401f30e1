//! A limit on the connections whose clients have not authenticated.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    net::IpAddr,
    sync::Arc,
};

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// Limits the unauthenticated connections of a listener. A connection beyond the limit evicts the oldest one of the
/// address that has the most, so that neither idle connections nor a flood from one address locks out other clients.
pub struct UnauthenticatedConnections {
    count_max: usize,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The connections in the order of their arrival. Dropping a sender evicts its connection.
    open: BTreeMap<u64, (IpAddr, oneshot::Sender<()>)>,
    next_number: u64,
}

/// The slot of one unauthenticated connection. It is released on drop.
pub struct UnauthenticatedPermit {
    connections: Arc<UnauthenticatedConnections>,
    number: u64,
    evicted: oneshot::Receiver<()>,
}

impl UnauthenticatedConnections {
    /// Creates a limit of `count_max` connections.
    #[must_use]
    pub fn new(count_max: usize) -> Arc<Self> {
        let state = Mutex::default();
        Arc::new(Self { count_max, state })
    }

    /// Adds a connection, and evicts another one if there are too many.
    pub fn add(self: &Arc<Self>, from: IpAddr) -> UnauthenticatedPermit {
        let (sender, evicted) = oneshot::channel();
        let mut state = self.state.lock();
        let number = state.next_number;
        state.next_number += 1;
        state.open.insert(number, (from, sender));
        if state.open.len() > self.count_max {
            let mut addresses = HashMap::new();
            for (number, (from, _)) in &state.open {
                addresses.entry(*from).or_insert((0, Reverse(*number))).0 += 1;
            }
            if let Some((_, Reverse(oldest))) = addresses.into_values().max() {
                state.open.remove(&oldest);
            }
        }
        UnauthenticatedPermit {
            connections: Arc::clone(self),
            number,
            evicted,
        }
    }
}

impl UnauthenticatedPermit {
    /// Resolves when the connection must be closed to make room for another one.
    pub async fn evicted(&mut self) {
        if !self.evicted.is_terminated() {
            // Nothing is ever sent, so the result is always an error.
            let _ = (&mut self.evicted).await;
        }
    }
}

impl Drop for UnauthenticatedPermit {
    fn drop(&mut self) {
        self.connections.state.lock().open.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn oldest_connection_of_the_busiest_address_is_evicted() {
        for (hosts, expected) in [
            ([1, 2, 2, 2, 2], [false, true, true, false, false]),
            ([1, 2, 3, 4, 5], [true, true, false, false, false]),
        ] {
            let connections = UnauthenticatedConnections::new(3);
            let mut permits = hosts.map(|host| connections.add([192, 0, 2, host].into()));
            let evicted = permits
                .each_mut()
                .map(|it| it.evicted().now_or_never().is_some());
            assert_eq!(evicted, expected);
            drop(permits);
            assert!(connections.state.lock().open.is_empty());
        }
    }
}
