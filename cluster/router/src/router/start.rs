//! Startup of the router.

use std::{collections::BTreeMap, sync::Arc};

use actix::Actor as _;
use actix_rt::{Arbiter, ArbiterHandle};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use ringtail_proto::GroupId;
use ringtail_ring::SlotTable;
use ringtail_runtime::{Clock, boxed};
use tokio::sync::Notify;

use super::{
    Executor, GroupQueue, GroupRoute, Rounds, Router, RouterDeps, RouterInner, Routes,
    beacon_rounds::BeaconRounds, divided::WeakRouter,
};
use crate::{
    RouteError, RouterOptions,
    admission::AdmissionLimit,
    arrival_times::ArrivalTimes,
    batcher::{Batcher, BatcherDeps, Started},
    budget::Budget,
    inbox::Inbox,
    link::LeaderLink,
    spool::{Spool, forward_spooled, maintain_copies},
    stage_metrics::{ReplicateMetrics, RouteMetrics},
};

/// The dependencies that only batchers need.
pub(super) struct BatcherFactory {
    arrival_times: Arc<ArrivalTimes>,
    clock: Arc<dyn Clock>,
    leaders: Arc<dyn LeaderLink>,
    metrics: Arc<ReplicateMetrics>,
    arbiters: Vec<ArbiterHandle>,
}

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
        let mut groups = slots.partitions().into_keys();
        if let Some(group) = groups.find(|group| routes.iter().all(|it| it.group != *group)) {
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
        let beacon_rounds = Arc::new(BeaconRounds::new(&options, Arc::clone(&clock)));
        let batchers = BatcherFactory {
            arrival_times: Arc::default(),
            clock,
            leaders,
            metrics: Arc::new(ReplicateMetrics::new()),
            arbiters: handles.clone(),
        };
        let router = Self {
            inner: Arc::new(RouterInner {
                options,
                routes: ArcSwap::from_pointee(Routes {
                    slots: slots.clone(),
                    queues: BTreeMap::new(),
                }),
                batchers,
                rounds: Arc::new(Rounds::new(&options)),
                beacon_rounds,
                shut_down: Notify::new(),
                budget: Budget::new(&options),
                gate: Arc::default(),
                spool: Arc::clone(&spool),
                metrics: RouteMetrics::new(),
                own_arbiters: Mutex::new(own_arbiters),
            }),
        };
        router.add_routes(slots, routes).await?;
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

    /// Returns true if the router has a route to a group.
    #[must_use]
    pub fn has_route(&self, group: GroupId) -> bool {
        self.group_queue(group).is_ok()
    }

    /// Starts the batchers of new groups, and then switches to a table with their slots. Calls must not overlap.
    ///
    /// # Errors
    /// Fails if the router is stopping.
    #[boxed]
    pub async fn add_routes(
        &self,
        slots: SlotTable,
        routes: Vec<GroupRoute>,
    ) -> Result<(), RouteError> {
        let mut queues = self.inner.routes.load().queues.clone();
        for route in routes {
            let queue = self.start_batcher(route);
            queue
                .batcher
                .send(Started)
                .await
                .map_err(|_| RouteError::Stopping)?;
            queues.insert(queue.group, Arc::new(queue));
        }
        self.inner.routes.store(Arc::new(Routes { slots, queues }));
        Ok(())
    }

    fn start_batcher(
        &self,
        GroupRoute {
            group,
            log,
            leadership,
        }: GroupRoute,
    ) -> GroupQueue {
        let (inner, inbox) = (&self.inner, Arc::new(Inbox::default()));
        let BatcherFactory {
            arrival_times,
            clock,
            leaders,
            metrics,
            arbiters,
        } = &inner.batchers;
        let deps = BatcherDeps {
            group,
            router: WeakRouter(Arc::downgrade(inner)),
            inbox: Arc::clone(&inbox),
            rounds: Arc::clone(&inner.rounds),
            arrival_times: Arc::clone(arrival_times),
            leadership: Arc::clone(&leadership),
            link: Arc::clone(leaders),
            clock: Arc::clone(clock),
            spool: Arc::clone(&inner.spool),
            options: inner.options,
            metrics: Arc::clone(metrics),
        };
        let batcher = Batcher::new(deps, log);
        let batcher = match arbiters.get(group.0 as usize % arbiters.len().max(1)) {
            Some(arbiter) => Batcher::start_in_arbiter(arbiter, |_| batcher),
            None => batcher.start(),
        };
        let admission = AdmissionLimit::new(group, inner.options.group_submissions_max);
        GroupQueue {
            group,
            leadership,
            batcher,
            inbox,
            admission,
        }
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
