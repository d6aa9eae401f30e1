//! The simulated machines of a run and the injection of faults into them.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::{anyhow, bail};
use ringtail_proto::UnixMillis;
use tokio::sync::{mpsc, watch};
use turmoil::Sim;

use super::{
    DURATION_MAX, SimOptions,
    scenario::{SimOutcome, SimScenario, SimStage},
};
use crate::{
    SimBug,
    bucket::SimBucket,
    clock::EPOCH_MS,
    damage,
    host::SimHost,
    node,
    plan::{FaultPlan, LATE_NODE, NODES, SimFault},
    raft_checks::SimLeaderTracker,
    ring::SimRing,
};

/// The time step of the hosts and the network.
const TICK: Duration = Duration::from_millis(1);
/// The delay before a process that exited by itself is restarted.
const SUPERVISED_RESTART: Duration = Duration::from_millis(500);
/// The maximum number of segments in flight per connection, and of connections waiting to be accepted.
const TCP_CAPACITY: usize = 1 << 14;

/// Runs the simulation to its end.
pub(crate) fn run(options: &SimOptions, plan: &FaultPlan) -> anyhow::Result<SimOutcome> {
    let ring = SimRing::new(options.bug, SimBucket::new()?, plan.has_sealing);
    let scenario = Rc::new(SimScenario {
        ring: Arc::clone(&ring),
        options: options.clone(),
        plan: plan.clone(),
        stage: watch::Sender::new(SimStage::Bootstrap),
        acknowledged: Cell::default(),
        live_after: Cell::default(),
        drained: RefCell::default(),
    });
    let epoch = UNIX_EPOCH + Duration::from_millis(EPOCH_MS as u64);
    let sim = turmoil::Builder::new()
        .rng_seed(options.seed)
        .epoch(epoch)
        .simulation_duration(DURATION_MAX)
        .tick_duration(TICK)
        .min_message_latency(TICK)
        .max_message_latency(Duration::from_millis(plan.latency_ms_max).max(TICK))
        .tcp_capacity(TCP_CAPACITY)
        .build();
    let mut world = SimWorld {
        sim,
        ring: Arc::clone(&ring),
        scenario: Rc::clone(&scenario),
        seed: options.seed,
        latency: Duration::from_millis(plan.latency_ms_max),
        down: BTreeSet::new(),
        restarts: BTreeMap::new(),
        requests: None,
        power_losses: 0,
        delayed: BTreeSet::new(),
    };
    for number in 1..=NODES {
        world.add(number);
    }
    let (requests, mut drain_requests) = mpsc::unbounded_channel::<u64>();
    world.requests = Some(requests);
    let client_scenario = Rc::clone(&scenario);
    world.sim.client("clients", async move {
        let draining = async {
            match drain_requests.recv().await {
                Some(node) => client_scenario.drain(node).await,
                None => std::future::pending().await,
            }
            std::future::pending().await
        };
        tokio::select! {
            biased;
            () = draining => Ok(()),
            done = Rc::clone(&client_scenario).run() => done.map_err(Into::into),
        }
    });
    world.execute(plan)?;
    // Stop everything that still runs before the outcome is read.
    let elapsed = world.sim.elapsed();
    drop(world);
    Ok(SimOutcome {
        violations: ring.violations(),
        acknowledged: scenario.acknowledged.get(),
        live_after: scenario.live_after.get(),
        elapsed,
        trace: ring.trace().take(),
    })
}

struct SimWorld<'a> {
    sim: Sim<'a>,
    ring: Arc<SimRing>,
    scenario: Rc<SimScenario>,
    seed: u64,
    latency: Duration,
    /// The hosts that must stay down.
    down: BTreeSet<u64>,
    /// The restart time of each process that exited by itself.
    restarts: BTreeMap<u64, Duration>,
    requests: Option<mpsc::UnboundedSender<u64>>,
    power_losses: u64,
    delayed: BTreeSet<(u64, u64)>,
}

impl SimWorld<'_> {
    fn execute(&mut self, plan: &FaultPlan) -> anyhow::Result<()> {
        let mut leaders = SimLeaderTracker::default();
        let mut faults = plan.faults.iter().peekable();
        let mut started_at: Option<Duration> = None;
        loop {
            let is_over = self.sim.step().map_err(|error| anyhow!("{error}"))?;
            self.ring.trace().set_now(self.sim.elapsed());
            leaders.poll(&self.ring);
            if is_over {
                return Ok(());
            }
            let now = self.sim.elapsed();
            if now >= DURATION_MAX {
                bail!("the run did not end in time");
            }
            self.supervise(now);
            let stage = *self.scenario.stage.borrow();
            match (stage, started_at) {
                (SimStage::Bootstrap, _) | (SimStage::Healed, _) => continue,
                (SimStage::Faults, None) => started_at = Some(now),
                (SimStage::Faults, Some(_)) => {}
            }
            let since = now - started_at.unwrap_or(now);
            while let Some((_, fault)) = faults.next_if(|(at, _)| *at <= since) {
                self.ring.record(format!("FAULT {fault}"));
                self.inject(fault);
            }
            if since >= plan.end {
                self.ring.record("FAULT all healed");
                self.heal();
                self.scenario.stage.send_replace(SimStage::Healed);
            }
        }
    }

    fn add(&mut self, number: u64) {
        let host = SimHost::new(number, self.seed, self.scenario.plan.has_slow_copies);
        if self.ring.bug == SimBug::LyingDisk {
            host.lie_about_syncs();
        }
        let address = self.sim.lookup(host.name());
        self.ring.add_host(Arc::clone(&host), address);
        let ring = Arc::clone(&self.ring);
        self.sim.host(host.name(), move || {
            node::run(Arc::clone(&ring), Arc::clone(&host))
        });
    }

    /// Restarts processes that exited by themselves, like an init system.
    fn supervise(&mut self, now: Duration) {
        for host in self.ring.hosts() {
            let number = host.number;
            if self.down.contains(&number) || self.sim.is_host_running(host.name()) {
                self.restarts.remove(&number);
                continue;
            }
            let at = *self
                .restarts
                .entry(number)
                .or_insert(now + SUPERVISED_RESTART);
            if now >= at {
                self.restarts.remove(&number);
                self.sim.bounce(host.name());
            }
        }
    }

    fn inject(&mut self, fault: &SimFault) {
        match *fault {
            SimFault::Kill(node) => self.stop(node),
            SimFault::LosePower(node) => self.lose_power(node),
            SimFault::Vanish(node) => {
                for other in self.others(node) {
                    self.sim.partition(name(node), name(other));
                }
                self.sim.partition(name(node), "clients");
                self.lose_power(node);
                for other in self.others(node) {
                    self.sim.repair(name(node), name(other));
                }
                self.sim.repair(name(node), "clients");
            }
            SimFault::Start(node) => self.start(node),
            SimFault::Cut(one, other) if self.both_exist(one, other) => {
                self.sim.partition(name(one), name(other));
            }
            SimFault::CutOneWay(from, to) if self.both_exist(from, to) => {
                self.sim.partition_oneway(name(from), name(to));
            }
            SimFault::Hold(one, other) if self.both_exist(one, other) => {
                self.sim.hold(name(one), name(other));
            }
            SimFault::Heal(one, other) if self.both_exist(one, other) => self.heal_link(one, other),
            SimFault::Delay(one, other, ms) if self.both_exist(one, other) => {
                let delay = Duration::from_millis(ms);
                self.sim.set_link_latency(name(one), name(other), delay);
                self.delayed.insert((one.min(other), one.max(other)));
            }
            SimFault::Cut(..)
            | SimFault::CutOneWay(..)
            | SimFault::Hold(..)
            | SimFault::Heal(..)
            | SimFault::Delay(..) => {}
            SimFault::Skew(node, ms) => self.with_host(node, |host| host.clock.set_skew_ms(ms)),
            SimFault::JumpClock(node, days) => {
                self.with_host(node, |host| host.clock.set_jump_ms(days * UnixMillis::DAY))
            }
            SimFault::DamageLog(node, seed) => {
                self.with_host(node, |host| damage::log(&self.ring, host, seed))
            }
            SimFault::DamageFiles(node, seed) => self.with_host(node, |host| {
                damage::spool_and_snapshots(&self.ring, host, seed)
            }),
            SimFault::LoseStore(node) => self.with_host(node, damage::store),
            SimFault::FailSyncs(node) => self.with_host(node, |host| host.disk().fail_syncs()),
            SimFault::SlowDisk(node, us) => self.with_host(node, |host| host.set_sync_us(us)),
            SimFault::FillDisk(node) => self.with_host(node, |host| host.set_full(true)),
            SimFault::FreeSpace(node) => self.with_host(node, |host| host.set_full(false)),
            SimFault::Join => self.add(LATE_NODE),
            SimFault::Drain(node) => {
                if let Some(requests) = &self.requests {
                    // The clients keep running as long as faults are injected.
                    let _ = requests.send(node);
                }
            }
        }
    }

    fn heal(&mut self) {
        let hosts: Vec<u64> = self.ring.hosts().iter().map(|host| host.number).collect();
        for one in &hosts {
            for other in hosts.iter().filter(|other| *other > one) {
                self.heal_link(*one, *other);
            }
            self.with_host(*one, |host| {
                host.clock.set_skew_ms(0);
                host.set_full(false);
                host.set_sync_us(1_000);
            });
            self.start(*one);
        }
    }

    fn heal_link(&mut self, one: u64, other: u64) {
        self.sim.release(name(one), name(other));
        self.sim.repair(name(one), name(other));
        // A link that was delayed keeps a fixed latency, so set it to the middle of the other links' range.
        if self.delayed.remove(&(one.min(other), one.max(other))) {
            let latency = (self.latency / 2).max(TICK);
            self.sim.set_link_latency(name(one), name(other), latency);
        }
    }

    fn stop(&mut self, node: u64) {
        self.down.insert(node);
        self.ring.stopped(node, "killed");
        if self.sim.is_host_running(name(node)) {
            self.sim.crash(name(node));
        }
    }

    fn lose_power(&mut self, node: u64) {
        self.stop(node);
        self.power_losses += 1;
        let seed = self.seed.wrapping_mul(1_000_003) + self.power_losses;
        self.with_host(node, |host| host.lose_power(seed));
        if self.ring.bug == SimBug::LyingDisk {
            self.with_host(node, SimHost::lie_about_syncs);
        }
    }

    fn start(&mut self, node: u64) {
        self.down.remove(&node);
        if !self.sim.is_host_running(name(node)) {
            self.sim.bounce(name(node));
        }
    }

    fn with_host(&self, node: u64, act: impl FnOnce(&SimHost)) {
        if let Some(host) = self.ring.host(node) {
            act(&host);
        }
    }

    fn both_exist(&self, one: u64, other: u64) -> bool {
        self.ring.host(one).is_some() && self.ring.host(other).is_some()
    }

    fn others(&self, node: u64) -> Vec<u64> {
        let hosts = self.ring.hosts();
        let others = hosts.iter().map(|host| host.number);
        others.filter(|other| *other != node).collect()
    }
}

fn name(node: u64) -> String {
    format!("node-{node}")
}
