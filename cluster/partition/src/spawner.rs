//! Executors for site actors.

use std::{
    io,
    sync::{Arc, mpsc as std_mpsc},
    thread::{self, JoinHandle},
};

use actix_rt::{Arbiter, ArbiterHandle, System};
use parking_lot::Mutex;
use tokio::sync::mpsc;

/// Starts an actor on the thread it is called on.
pub type StartActor = Box<dyn FnOnce() + Send>;

/// An executor for actors. A simulator replaces it to run them on its own thread.
pub trait Spawner: Send + Sync + 'static {
    /// Starts an actor on a worker. Actors with the same worker number share a thread.
    fn start(&self, worker: usize, start: StartActor);

    /// Stops all workers and their actors, and blocks until they have exited.
    fn stop(&self);
}

/// Runs actors on dedicated threads, with one arbiter per thread.
pub struct ArbiterSpawner {
    workers: Vec<ArbiterHandle>,
    system: System,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl ArbiterSpawner {
    /// Starts the threads.
    ///
    /// # Errors
    /// Fails if a thread cannot be spawned.
    pub fn new(workers: usize) -> io::Result<Arc<Self>> {
        let (sender, receiver) = std_mpsc::sync_channel(1);
        // The actor system belongs to the thread that creates it. That thread then only waits for the system to stop.
        let thread = thread::Builder::new()
            .name("ringtail-actors".to_owned())
            .spawn(move || {
                let runner = System::new();
                let arbiters: Vec<Arbiter> = (0..workers.max(1)).map(|_| Arbiter::new()).collect();
                let handles = arbiters.iter().map(Arbiter::handle).collect::<Vec<_>>();
                if sender.send((System::current(), handles)).is_err() {
                    return;
                }
                if let Err(error) = runner.run() {
                    tracing::error!(%error, "aggregate: the actor system failed");
                }
                for arbiter in arbiters {
                    arbiter.stop();
                    if arbiter.join().is_err() {
                        tracing::error!("aggregate: an arbiter's thread panicked");
                    }
                }
            })?;
        let (system, workers) = receiver.recv().map_err(io::Error::other)?;
        Ok(Arc::new(Self {
            workers,
            system,
            thread: Mutex::new(Some(thread)),
        }))
    }
}

impl Spawner for ArbiterSpawner {
    fn start(&self, worker: usize, start: StartActor) {
        let Some(arbiter) = self.workers.get(worker % self.workers.len().max(1)) else {
            return;
        };
        // A stopped arbiter drops the actor, and senders then see a closed mailbox.
        if !arbiter.spawn_fn(start) {
            tracing::debug!(worker, "aggregate: cannot start an actor after shutdown");
        }
    }

    fn stop(&self) {
        self.system.stop();
        let thread = self.thread.lock().take();
        if let Some(Err(_)) = thread.map(JoinHandle::join) {
            tracing::error!("aggregate: the actor system's thread panicked");
        }
    }
}

impl Drop for ArbiterSpawner {
    /// Stops the threads without joining them, because the last owner may be one of them.
    fn drop(&mut self) {
        self.system.stop();
    }
}

/// Runs all actors on the thread and local set on which it was created.
pub struct LocalSpawner {
    /// The channel is unbounded, but holds at most one message per active site.
    sender: Mutex<Option<mpsc::UnboundedSender<StartActor>>>,
}

impl LocalSpawner {
    /// Creates a spawner for the current local set.
    ///
    /// # Panics
    /// Panics if called outside of a local set.
    #[must_use]
    pub fn new() -> Arc<Self> {
        let (sender, mut receiver) = mpsc::unbounded_channel::<StartActor>();
        actix_rt::spawn(async move {
            while let Some(start) = receiver.recv().await {
                start();
            }
        });
        Arc::new(Self {
            sender: Mutex::new(Some(sender)),
        })
    }
}

impl Spawner for LocalSpawner {
    fn start(&self, _worker: usize, start: StartActor) {
        let sender = self.sender.lock();
        let is_gone = match sender.as_ref() {
            Some(sender) => sender.send(start).is_err(),
            None => true,
        };
        if is_gone {
            tracing::debug!("aggregate: cannot start an actor after shutdown");
        }
    }

    fn stop(&self) {
        self.sender.lock().take();
    }
}
