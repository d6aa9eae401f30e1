//! The runner for the named background jobs of a node.

use std::{fmt::Display, panic::AssertUnwindSafe, sync::Arc, time::Duration};

use futures::FutureExt as _;
use tokio::{
    task::AbortHandle,
    time::{Interval, MissedTickBehavior, interval},
};

use crate::Clock;

/// Runs background jobs until they are stopped, and logs every failure with the name of its job.
pub struct JobRunner {
    clock: Arc<dyn Clock>,
    jobs: Vec<(&'static str, AbortHandle)>,
}

impl JobRunner {
    /// Creates a runner without jobs.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            jobs: Vec::new(),
        }
    }

    /// Starts a job that has its own loop. A panic ends the job and is logged.
    pub fn spawn(&mut self, name: &'static str, job: impl Future<Output = ()> + Send + 'static) {
        let job = AssertUnwindSafe(job.boxed()).catch_unwind();
        let task = tokio::spawn(async move {
            if job.await.is_err() {
                tracing::error!(
                    job = name,
                    "a background job panicked and has stopped; restart the node"
                );
            }
        });
        self.adopt(name, task.abort_handle());
    }

    /// Runs `job` at once and then once per `period`. A failed run is logged, and the next run takes place as usual.
    pub fn every<F, E>(
        &mut self,
        name: &'static str,
        period: Duration,
        mut job: impl FnMut() -> F + Send + 'static,
    ) where
        F: Future<Output = Result<(), E>> + Send,
        E: Display,
    {
        let mut ticks = self.clock.job_timer(name, period);
        self.spawn(name, async move {
            loop {
                ticks.tick().await;
                if let Err(error) = job().await {
                    tracing::warn!(job = name, %error, "a background job failed and will be retried");
                }
            }
        });
    }

    /// Calls `job`, which neither waits nor fails, at once and then once per `period`.
    pub fn call_every(
        &mut self,
        name: &'static str,
        period: Duration,
        mut job: impl FnMut() + Send + 'static,
    ) {
        let mut ticks = self.clock.job_timer(name, period);
        self.spawn(name, async move {
            loop {
                ticks.tick().await;
                job();
            }
        });
    }

    /// Registers a task that is already running, so that it is stopped with the other jobs.
    pub fn adopt(&mut self, name: &'static str, task: AbortHandle) {
        self.jobs.push((name, task));
    }

    /// Stops the jobs with this name at their next await point.
    pub fn stop(&self, name: &str) {
        let named = self.jobs.iter().filter(|(job, _)| *job == name);
        named.for_each(|(_, task)| task.abort());
    }

    /// Stops all jobs at their next await point.
    pub fn stop_all(&self) {
        self.jobs.iter().for_each(|(_, task)| task.abort());
    }
}

/// Returns a timer that ticks at once and then once per `period`, which is at least a millisecond.
///
/// Ticks that were missed during a slow run are not made up for.
#[must_use]
pub fn ticker(period: Duration) -> Interval {
    let mut ticks = interval(period.max(Duration::from_millis(1)));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

    use super::*;
    use crate::SystemClock;

    /// Starts a job whose runs all fail, and returns a receiver with one message per run.
    fn start_failing_job(jobs: &mut JobRunner, name: &'static str) -> UnboundedReceiver<()> {
        let (sender, runs) = unbounded_channel();
        jobs.every(name, Duration::ZERO, move || {
            sender.send(()).unwrap();
            async { Err("the disk is full") }
        });
        runs
    }

    #[tokio::test]
    async fn failed_job_runs_again() {
        let mut jobs = JobRunner::new(Arc::new(SystemClock::new()));
        let mut runs = start_failing_job(&mut jobs, "failing");
        for _ in 0..3 {
            assert_eq!(runs.recv().await, Some(()));
        }
    }

    #[tokio::test]
    async fn stopping_one_job_leaves_the_others_running() {
        let mut jobs = JobRunner::new(Arc::new(SystemClock::new()));
        let mut first = start_failing_job(&mut jobs, "first");
        let mut second = start_failing_job(&mut jobs, "second");

        jobs.stop("first");
        while first.recv().await.is_some() {}
        while second.try_recv().is_ok() {}
        assert_eq!(second.recv().await, Some(()));

        jobs.stop_all();
        while second.recv().await.is_some() {}
    }
}
