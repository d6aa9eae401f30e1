//! The channel for all of openraft's queues: requests, notifications and commands to the state machine.
//!
//! Tokio's channel sends in two steps: it reserves a slot and then fills it. If the receiver is dropped between them,
//! the send succeeds and the message stays in the channel until the last sender is dropped. A request contains the
//! sender of its reply, so its caller would wait forever for a group that has stopped. This channel rejects such a
//! message.

use std::sync::Arc;

use openraft::async_runtime::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, SendError, TryRecvError,
};
use parking_lot::RwLock;
use tokio::sync::mpsc;

/// False once the receiver is being dropped. A sender holds the lock while it fills its slot.
type OpenFlag = Arc<RwLock<bool>>;

/// A bounded channel in which no message outlives the receiver.
pub(crate) struct Channel;

pub(crate) struct Sender<T> {
    inner: mpsc::Sender<T>,
    is_open: OpenFlag,
}

pub(crate) struct WeakSender<T> {
    inner: mpsc::WeakSender<T>,
    is_open: OpenFlag,
}

pub(crate) struct Receiver<T> {
    inner: mpsc::Receiver<T>,
    is_open: OpenFlag,
}

impl Mpsc for Channel {
    type Sender<T: Send> = Sender<T>;
    type Receiver<T: Send> = Receiver<T>;
    type WeakSender<T: Send> = WeakSender<T>;

    fn channel<T: Send>(buffer: usize) -> (Sender<T>, Receiver<T>) {
        let (inner, receiver) = mpsc::channel(buffer);
        let is_open = Arc::new(RwLock::new(true));
        let receiver = Receiver {
            inner: receiver,
            is_open: is_open.clone(),
        };
        (Sender { inner, is_open }, receiver)
    }
}

impl<T> Sender<T> {
    fn fill(&self, slot: mpsc::Permit<'_, T>, message: T) -> Result<(), SendError<T>> {
        let is_open = self.is_open.read();
        if !*is_open {
            return Err(SendError(message));
        }
        slot.send(message);
        Ok(())
    }
}

impl<T: Send> MpscSender<Channel, T> for Sender<T> {
    async fn send(&self, message: T) -> Result<(), SendError<T>> {
        match self.inner.reserve().await {
            Ok(slot) => self.fill(slot, message),
            Err(_closed) => Err(SendError(message)),
        }
    }

    fn downgrade(&self) -> WeakSender<T> {
        WeakSender {
            inner: self.inner.downgrade(),
            is_open: self.is_open.clone(),
        }
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self {
            inner: self.inner.clone(),
            is_open: self.is_open.clone(),
        }
    }
}

impl<T: Send> MpscWeakSender<Channel, T> for WeakSender<T> {
    fn upgrade(&self) -> Option<Sender<T>> {
        Some(Sender {
            inner: self.inner.upgrade()?,
            is_open: self.is_open.clone(),
        })
    }
}

impl<T> Clone for WeakSender<T> {
    fn clone(&self) -> Self {
        Self {
            inner: self.inner.clone(),
            is_open: self.is_open.clone(),
        }
    }
}

impl<T: Send> MpscReceiver<T> for Receiver<T> {
    fn recv(&mut self) -> impl Future<Output = Option<T>> + Send {
        self.inner.recv()
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.inner.try_recv().map_err(|error| match error {
            mpsc::error::TryRecvError::Empty => TryRecvError::Empty,
            mpsc::error::TryRecvError::Disconnected => TryRecvError::Disconnected,
        })
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        // Tokio's receiver is dropped after this, together with every message that was sent before.
        *self.is_open.write() = false;
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use openraft::AsyncRuntime;
    use tokio::sync::oneshot;

    use super::*;
    use crate::runtime::Runtime;

    #[test]
    fn runtime_rejects_a_message_while_its_receiver_is_being_dropped() {
        let (sender, mut receiver) = <Runtime as AsyncRuntime>::Mpsc::channel(2);
        assert!(matches!(sender.send(1).now_or_never(), Some(Ok(()))));
        // Tokio's channel is still open in this state, so it grants a slot.
        *receiver.is_open.write() = false;
        let rejected = sender.send(2).now_or_never();
        assert!(matches!(rejected, Some(Err(SendError(2)))));
        assert_eq!(receiver.try_recv().ok(), Some(1));
        assert_eq!(receiver.try_recv().ok(), None);
    }

    #[test]
    fn request_is_dropped_if_the_receiver_stops_before_or_after_its_slot_is_filled() {
        let (sender, receiver) = Channel::channel(2);
        let (early, mut early_reply) = oneshot::channel::<()>();
        let (late, mut late_reply) = oneshot::channel::<()>();
        let early_slot = sender.inner.try_reserve().unwrap();
        let late_slot = sender.inner.try_reserve().unwrap();

        assert!(sender.fill(early_slot, early).is_ok());
        drop(receiver);
        assert!(sender.fill(late_slot, late).is_err());

        let closed = Err(oneshot::error::TryRecvError::Closed);
        assert_eq!(early_reply.try_recv(), closed);
        assert_eq!(late_reply.try_recv(), closed);
    }
}
