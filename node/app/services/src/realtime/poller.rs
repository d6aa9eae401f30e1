//! A polling task for each watched site, shared by all of the site's streams.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use ringtail_proto::SiteId;
use ringtail_runtime::ticker;
use tokio::sync::watch;

use super::RealtimeCount;
use crate::error::ApiError;

/// The interval at which a watched site is polled.
const INTERVAL: Duration = Duration::from_secs(1);

/// A function that polls a site's visitor count.
pub(super) type PollCount =
    Arc<dyn Fn(SiteId) -> BoxFuture<'static, Result<RealtimeCount, ApiError>> + Send + Sync>;

type CountSender = watch::Sender<Option<RealtimeCount>>;

/// The watched sites, each with a task that polls it.
#[derive(Clone)]
pub(super) struct SitePollers {
    poll: PollCount,
    sites: Arc<Mutex<HashMap<SiteId, Arc<CountSender>>>>,
}

impl SitePollers {
    pub(super) fn new(poll: PollCount) -> Self {
        Self {
            poll,
            sites: Arc::default(),
        }
    }

    /// Starts watching a site. Must be called within a Tokio runtime.
    pub(super) fn watch(&self, site: SiteId) -> CountWatcher {
        let mut sites = self.sites.lock();
        if let Some(sender) = sites.get(&site) {
            let mut receiver = sender.subscribe();
            receiver.mark_changed();
            return CountWatcher(receiver);
        }
        let sender = Arc::new(CountSender::new(None));
        let receiver = sender.subscribe();
        sites.insert(site, Arc::clone(&sender));
        tokio::spawn(self.clone().poll_site(site, sender));
        CountWatcher(receiver)
    }

    /// Polls a site until it has no watchers or no count is available.
    async fn poll_site(self, site: SiteId, sender: Arc<CountSender>) {
        let _entry = RegistrationGuard {
            pollers: &self,
            site,
            sender: &sender,
        };
        let mut ticks = ticker(INTERVAL);
        loop {
            ticks.tick().await;
            if self.remove_if_unwatched(site, &sender) {
                return;
            }
            let last = *sender.borrow();
            let count = match ((self.poll)(site).await, last) {
                (Ok(count), _) => count,
                // No replica responded, so repeat the last count and mark it as stale.
                (Err(error), Some(last)) if error.allows_failover() => RealtimeCount {
                    is_fresh: false,
                    ..last
                },
                (Err(error), _) => {
                    tracing::debug!(%site, %error, "ending the streams of current visitors");
                    return;
                }
            };
            sender.send_replace(Some(count));
        }
    }

    /// Unregisters the site if it has no watchers. This holds the lock, so a new watcher either finds a running task or
    /// starts one.
    fn remove_if_unwatched(&self, site: SiteId, sender: &CountSender) -> bool {
        let mut sites = self.sites.lock();
        let is_abandoned = sender.receiver_count() == 0;
        if is_abandoned {
            sites.remove(&site);
        }
        is_abandoned
    }
}

/// Unregisters a site when its polling task ends, even by panic. Otherwise later streams would wait for a task that no
/// longer exists.
struct RegistrationGuard<'a> {
    pollers: &'a SitePollers,
    site: SiteId,
    sender: &'a Arc<CountSender>,
}

impl Drop for RegistrationGuard<'_> {
    fn drop(&mut self) {
        let mut sites = self.pollers.sites.lock();
        // Another task may have taken over the site by now.
        if sites
            .get(&self.site)
            .is_some_and(|known| Arc::ptr_eq(known, self.sender))
        {
            sites.remove(&self.site);
        }
    }
}

/// Receives the visitor counts of one site.
pub(super) struct CountWatcher(watch::Receiver<Option<RealtimeCount>>);

impl CountWatcher {
    /// Returns the latest count if it has not been seen yet, or waits for the next. Returns `None` when polling has
    /// ended.
    pub(super) async fn next(&mut self) -> Option<RealtimeCount> {
        loop {
            self.0.changed().await.ok()?;
            if let Some(count) = self.current() {
                return Some(count);
            }
        }
    }

    /// Returns the latest count.
    pub(super) fn current(&mut self) -> Option<RealtimeCount> {
        *self.0.borrow_and_update()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

    use futures::FutureExt as _;
    use ringtail_proto::{ErrorKind, UnixMillis};

    use super::*;

    /// A fake site that counts its polls and can be made unavailable.
    #[derive(Default)]
    struct FakeSite {
        polls: AtomicU64,
        is_unavailable: AtomicBool,
    }

    fn pollers(fake: &Arc<FakeSite>) -> SitePollers {
        let fake = Arc::clone(fake);
        SitePollers::new(Arc::new(move |_site| {
            let visitors = fake.polls.fetch_add(1, Ordering::Relaxed) + 1;
            let response = if fake.is_unavailable.load(Ordering::Relaxed) {
                Err(ApiError::new(ErrorKind::Unavailable, "away"))
            } else {
                Ok(RealtimeCount {
                    visitors,
                    as_of: UnixMillis(0),
                    is_fresh: true,
                })
            };
            async move { response }.boxed()
        }))
    }

    #[tokio::test]
    async fn watchers_share_one_poller_that_stops_with_the_last_watcher() {
        let fake = Arc::new(FakeSite::default());
        let pollers = pollers(&fake);
        let mut watching: Vec<CountWatcher> = (0..100).map(|_| pollers.watch(SiteId(1))).collect();
        for watcher in &mut watching {
            assert!(watcher.next().await.is_some());
        }
        // Without sharing, there would be a hundred polls.
        let polled = fake.polls.load(Ordering::Relaxed);
        assert!((1..50).contains(&polled), "{polled} polls");
        // A later watcher gets the latest count immediately.
        let mut late = pollers.watch(SiteId(1));
        let known = late.next().await.map(|count| count.visitors);
        assert!(known >= Some(polled), "{known:?}");
        drop((watching, late));
        while !pollers.sites.lock().is_empty() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let polled = fake.polls.load(Ordering::Relaxed);
        let mut again = pollers.watch(SiteId(1));
        let next = again.next().await.map(|count| count.visitors);
        assert!(next > Some(polled), "{next:?}");
    }

    #[tokio::test]
    async fn panicking_poll_ends_only_its_current_streams() {
        let is_broken = Arc::new(AtomicBool::new(true));
        let pollers = {
            let is_broken = Arc::clone(&is_broken);
            SitePollers::new(Arc::new(move |_site| {
                assert!(!is_broken.load(Ordering::Relaxed), "injected poll failure");
                let count = RealtimeCount {
                    visitors: 1,
                    as_of: UnixMillis(0),
                    is_fresh: true,
                };
                async move { Ok(count) }.boxed()
            }))
        };
        assert_eq!(pollers.watch(SiteId(1)).next().await, None);
        is_broken.store(false, Ordering::Relaxed);
        assert!(pollers.watch(SiteId(1)).next().await.is_some());
    }

    #[tokio::test]
    async fn unavailable_site_repeats_a_stale_count_or_ends_without_one() {
        let fake = Arc::new(FakeSite::default());
        let pollers = pollers(&fake);
        let mut watcher = pollers.watch(SiteId(1));
        let known = watcher.next().await.expect("a count");
        assert!(known.is_fresh);
        fake.is_unavailable.store(true, Ordering::Relaxed);
        let old = loop {
            let count = watcher.next().await.expect("the last count is repeated");
            if !count.is_fresh {
                break count;
            }
        };
        assert!(old.visitors >= known.visitors);
        assert_eq!(pollers.watch(SiteId(2)).next().await, None);
        fake.is_unavailable.store(false, Ordering::Relaxed);
        while !watcher.next().await.expect("the stream continues").is_fresh {}
    }
}
