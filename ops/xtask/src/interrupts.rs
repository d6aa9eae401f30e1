//! Catches ctrl-C and SIGTERM, so that child nodes have time to drain.

use std::{
    fmt,
    sync::mpsc::{Receiver, RecvTimeoutError, channel},
    thread,
    time::Duration,
};

use anyhow::Context;
use signal_hook::{
    consts::{SIGINT, SIGTERM},
    iterator::Signals,
    low_level::emulate_default_handler,
};

/// Receives the termination signals that arrive after its creation.
pub(crate) struct Interrupts(Receiver<i32>);

/// The error returned when a termination signal arrives.
#[derive(Debug)]
pub(crate) struct Interrupted;

impl fmt::Display for Interrupted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("interrupted")
    }
}

impl std::error::Error for Interrupted {}

impl Interrupts {
    /// Starts catching the signals.
    pub(crate) fn listen() -> anyhow::Result<Self> {
        let mut signals = Signals::new([SIGINT, SIGTERM]).context("cannot listen for ctrl-C")?;
        let (sender, receiver) = channel();
        thread::spawn(move || {
            for signal in signals.forever() {
                if sender.send(signal).is_err() {
                    // The receiver is gone, so restore the default behavior and terminate.
                    let _ = emulate_default_handler(signal);
                }
            }
        });
        Ok(Self(receiver))
    }

    /// Sleeps for `duration`. Fails early if a termination signal arrives.
    pub(crate) fn pause(&self, duration: Duration) -> Result<(), Interrupted> {
        match self.0.recv_timeout(duration) {
            Err(RecvTimeoutError::Timeout) => Ok(()),
            Ok(_) | Err(RecvTimeoutError::Disconnected) => Err(Interrupted),
        }
    }
}

/// Treats an interrupt as success.
pub(crate) fn ignore_interrupt(outcome: anyhow::Result<()>) -> anyhow::Result<()> {
    match outcome {
        Err(error) if error.is::<Interrupted>() => Ok(()),
        outcome => outcome,
    }
}
