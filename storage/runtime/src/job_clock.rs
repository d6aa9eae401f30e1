//! The timer of a background job, and the clock with which a test moves time and runs jobs.

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures::future::join_all;
use ringtail_proto::UnixMillis;
use tokio::{
    sync::{mpsc, oneshot},
    time::Interval,
};

use crate::{Clock, SystemClock, ticker};

/// A request for one round of a job. Dropping it reports that the round has ended.
type RoundRequest = oneshot::Sender<()>;

/// Starts the rounds of a background job. See [`Clock::job_timer`].
#[derive(Debug)]
pub struct JobTimer {
    ticks: Interval,
    requests: Option<mpsc::Receiver<RoundRequest>>,
    /// The request that started the current round.
    current: Option<RoundRequest>,
}

impl JobTimer {
    pub(crate) fn new(period: Duration) -> Self {
        Self {
            ticks: ticker(period),
            requests: None,
            current: None,
        }
    }

    /// Ends the current round and waits for the next one. It is cancel safe.
    pub async fn tick(&mut self) {
        self.current = None;
        let Some(requests) = &mut self.requests else {
            self.ticks.tick().await;
            return;
        };
        tokio::select! {
            _ = self.ticks.tick() => {}
            Some(request) = requests.recv() => self.current = Some(request),
        }
    }
}

/// A clock for tests of a whole node. It runs like the system's, but a test can move it forward and run jobs at once.
///
/// Raft's timers and the timeouts of requests stay on real time, so a jump causes no election.
#[derive(Debug, Default)]
pub struct AdjustableClock {
    system: SystemClock,
    ahead_ms: AtomicU64,
    jobs: Mutex<Vec<(&'static str, mpsc::Sender<RoundRequest>)>>,
}

impl AdjustableClock {
    /// Moves the time forward, and then runs one round of every job.
    pub async fn advance(&self, duration: Duration) {
        self.ahead_ms
            .fetch_add(duration.as_millis() as u64, Ordering::SeqCst);
        self.run_rounds(|_| true).await;
    }

    /// Runs one round of the jobs with this name, and returns false if there is none. Tasks that the round has spawned may
    /// still be running.
    pub async fn run_job(&self, name: &str) -> bool {
        self.run_rounds(|job| job == name).await > 0
    }

    /// Returns the number of jobs that ran.
    async fn run_rounds(&self, is_selected: impl Fn(&str) -> bool) -> usize {
        let jobs = self
            .jobs
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let selected = jobs.into_iter().filter(|(name, _)| is_selected(name));
        let rounds = selected.map(|(_, job)| async move {
            let (request, ended) = oneshot::channel();
            let is_running = job.send(request).await.is_ok();
            // The request is dropped instead of answered.
            let _ = ended.await;
            usize::from(is_running)
        });
        join_all(rounds).await.into_iter().sum()
    }
}

impl Clock for AdjustableClock {
    fn now(&self) -> UnixMillis {
        UnixMillis(self.system.now().0 + self.ahead_ms.load(Ordering::SeqCst) as i64)
    }

    fn elapsed(&self) -> Duration {
        self.system.elapsed() + Duration::from_millis(self.ahead_ms.load(Ordering::SeqCst))
    }

    fn job_timer(&self, name: &'static str, period: Duration) -> JobTimer {
        let (sender, requests) = mpsc::channel(1);
        self.jobs
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push((name, sender));
        JobTimer {
            requests: Some(requests),
            ..JobTimer::new(period)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::JobRunner;

    const DAY: Duration = Duration::from_hours(24);

    #[tokio::test]
    async fn a_requested_round_has_ended_when_the_call_returns() {
        let clock = Arc::new(AdjustableClock::default());
        let mut jobs = JobRunner::new(clock.clone());
        let (sender, mut rounds) = mpsc::unbounded_channel();
        let job_clock = Arc::clone(&clock);
        jobs.every("daily", DAY, move || {
            let (sender, elapsed) = (sender.clone(), job_clock.elapsed());
            async move {
                tokio::task::yield_now().await;
                sender.send(elapsed)
            }
        });
        rounds.recv().await.unwrap();

        assert!(clock.run_job("daily").await);
        assert!(rounds.try_recv().unwrap() < DAY);
        let before = clock.now();
        clock.advance(DAY).await;
        assert!(rounds.try_recv().unwrap() >= DAY);
        assert!(clock.now().0 - before.0 >= 86_400_000);

        assert!(!clock.run_job("weekly").await);
        jobs.stop_all();
        assert_eq!(rounds.recv().await, None);
        assert!(!clock.run_job("daily").await);
    }
}
