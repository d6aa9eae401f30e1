//! Startup of the router.

use std::sync::Arc;

use actix::Actor as _;
use actix_rt::{Arbiter, ArbiterHandle};
use parking_lot::Mutex;
use ringtail_ring::SlotTable;
use ringtail_runtime::boxed;
use tokio::sync::Notify;

use super::{Executor, GroupQueue, GroupRoute, Rounds, Router, RouterDeps, RouterInner};
use crate::{
    RouteError, RouterOptions,
    admission::AdmissionLimit,
    batcher::{Batcher, BatcherDeps, Started},
    budget::Budget,
    inbox::Inbox,
    spool::{Spool, forward_spooled, maintain_copies},
    stage_metrics::{ReplicateMetrics, RouteMetrics},
};

impl Router {
    /// Starts one batcher per group and begins to forward the files that an earlier run left in the spool.
    ///
    /// # Errors
    ///
    /// Fails if an option is invalid, a slot's group has no route, or the spool cannot be opened.
    #[boxed]
    pub async fn start(
        options: RouterOptions,
        slots: SlotTable,
        routes: Vec<GroupRoute>,
        deps: RouterDeps,
    ) -> Result<Self, RouteError> {
        options.check()?;
        let mut groups: Vec<_> = routes.iter().map(|route| route.group).collect();
        groups.sort_unstable();
        let mut slot_groups = slots.partitions().into_keys();
        if let Some(group) = slot_groups.find(|group| groups.binary_search(group).is_err()) {
            return Err(RouteError::UnknownGroup(group));
        }
        let RouterDeps {
            node,
            clock,
            leaders,
            copies,
            spool,
            executor,
        } = deps;
        let spool = Spool::open(node, options, Arc::clone(&clock), copies, spool).await?;
        let (own_arbiters, handles) = start_arbiters(executor);
        let metrics = Arc::new(ReplicateMetrics::new());
        let rounds = Arc::new(Rounds::new(&options));
        let mut group_queues = Vec::with_capacity(routes.len());
        for (
            position,
            GroupRoute {
                group,
                log,
                leadership,
            },
        ) in routes.into_iter().enumerate()
        {
            let inbox = Arc::new(Inbox::default());
            let deps = BatcherDeps {
                group,
                inbox: Arc::clone(&inbox),
                rounds: Arc::clone(&rounds),
                leadership: Arc::clone(&leadership),
                link: Arc::clone(&leaders),
                clock: Arc::clone(&clock),
                spool: Arc::clone(&spool),
                options,
                metrics: Arc::clone(&metrics),
            };
            let batcher = Batcher::new(deps, log);
            let batcher = match handles.get(position % handles.len().max(1)) {
                Some(arbiter) => Batcher::start_in_arbiter(arbiter, |_| batcher),
                None => batcher.start(),
            };
            batcher
                .send(Started)
                .await
                .map_err(|_| RouteError::Stopping)?;
            let admission = AdmissionLimit::new(group, options.group_submissions_max);
            group_queues.push(GroupQueue {
                group,
                leadership,
                batcher,
                inbox,
                admission,
            });
        }
        group_queues.sort_by_key(|group_queue| group_queue.group);
        let router = Self {
            inner: Arc::new(RouterInner {
                options,
                slots,
                group_queues,
                rounds,
                shut_down: Notify::new(),
                budget: Budget::new(&options),
                gate: Arc::default(),
                spool: Arc::clone(&spool),
                metrics: RouteMetrics::new(),
                own_arbiters: Mutex::new(own_arbiters),
            }),
        };
        let (forwarding, copy_maintenance) = (
            forward_spooled(Arc::clone(&spool), router.clone()),
            maintain_copies(spool),
        );
        let rounds = router.clone().run_rounds();
        match handles.first() {
            Some(arbiter) => {
                // If the arbiter has stopped, the router stops too, before it has accepted anything.
                let _ = arbiter.spawn(forwarding)
                    && arbiter.spawn(copy_maintenance)
                    && arbiter.spawn(rounds);
            }
            None => {
                actix_rt::spawn(forwarding);
                actix_rt::spawn(copy_maintenance);
                actix_rt::spawn(rounds);
            }
        }
        Ok(router)
    }
}

fn start_arbiters(executor: Executor) -> (Vec<Arbiter>, Vec<ArbiterHandle>) {
    match executor {
        Executor::OwnArbiters(count) => {
            let arbiters: Vec<_> = (0..count.max(1)).map(|_| Arbiter::new()).collect();
            let handles = arbiters.iter().map(Arbiter::handle).collect();
            (arbiters, handles)
        }
        Executor::Arbiters(handles) => (Vec::new(), handles),
        Executor::CurrentThread => (Vec::new(), Vec::new()),
    }
}
