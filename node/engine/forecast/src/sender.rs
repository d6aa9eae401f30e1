//! The background job that evaluates alerts and email reports and sends the notices that are due.
//!
//! Each node serves the sites of the partitions that it leads, but that is only an optimization. The outbox prevents duplicate
//! deliveries: each step replaces it in the log with a compare-and-swap.

mod agenda;
mod round;

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use ringtail_metadata::{Actor, Alert, MailedReport, Metadata, Site};
use ringtail_notify::{NotificationTransport, SigningKey};
use ringtail_proto::{Feature, GroupId, SiteId, Tenant};
use ringtail_runtime::{Clock, boxed};
use tokio::{
    sync::Semaphore,
    task::{Id, JoinError, JoinSet},
};

use self::{
    agenda::{Agenda, NextRound},
    round::RecordRound,
};
use crate::{ForecastError, Forecaster, Notification, ReportProvider, ReportSource};

/// The maximum number of sites processed concurrently. Most of them are waiting for a recipient.
const SITES_MAX: usize = 64;
/// The maximum number of one tenant's sites that are processed concurrently.
const SITES_PER_TENANT_MAX: u64 = 4;
/// The maximum number of records evaluated concurrently.
const EVALUATIONS_MAX: usize = 2;

/// Decides who may receive the notices of a site.
#[async_trait]
pub trait RecipientPolicy: Send + Sync + 'static {
    /// Returns true if the site may send nothing.
    fn is_silenced(&self, site: SiteId) -> bool;

    /// Returns true if the address may receive emails. Otherwise it may ask the address for its consent.
    async fn admit(&self, site: &Site, address: &str) -> bool;
}

/// The partitions on this node.
pub trait PartitionActivity: Send + Sync + 'static {
    /// Returns the groups that this node leads.
    fn led_groups(&self) -> BTreeSet<GroupId>;

    /// Returns the sites that may have received events since the last call.
    fn take_written_sites(&self) -> Vec<SiteId>;
}

/// The dependencies and settings of a [`NotificationSender`].
pub struct SenderOptions {
    /// Stores the records and their outboxes.
    pub metadata: Metadata,
    /// This node, as the author of changes.
    pub actor: Actor,
    /// Starts the rounds.
    pub clock: Arc<dyn Clock>,
    /// Determines the sites that this node serves.
    pub partitions: Arc<dyn PartitionActivity>,
    /// Runs the report queries.
    pub reports: Arc<dyn ReportProvider>,
    /// Shared with the API, so that both observe one limit on concurrent model fits.
    pub forecaster: Forecaster,
    /// Decides who may receive notices.
    pub recipients: Arc<dyn RecipientPolicy>,
    /// Delivers emails and webhooks.
    pub transport: Arc<NotificationTransport>,
    /// The time between rounds, which is also the delay before the first retry of a delivery.
    pub interval: Duration,
}

/// Evaluates and delivers the alerts and email reports of all sites.
pub struct NotificationSender {
    options: SenderOptions,
    evaluations: Semaphore,
}

/// One of the few queues of a tenant, in which its sites are processed one after another.
type Queue = (Tenant, u64);
/// The result of a task that has processed the sites of a queue.
type EndedTask = Result<(Id, Vec<NextRound>), JoinError>;

impl NotificationSender {
    /// Runs until the future is dropped. Each site has at most one task, so a slow recipient only delays its own tenant.
    #[boxed]
    pub async fn run(options: SenderOptions) {
        let mut rounds = options.clock.job_timer("notices", options.interval);
        let mut agenda = Agenda::new(options.metadata.view());
        let sender = Arc::new(Self {
            options,
            evaluations: Semaphore::new(EVALUATIONS_MAX),
        });
        let (mut tasks, mut busy) = (JoinSet::new(), HashMap::<Id, (Queue, Vec<SiteId>)>::new());
        loop {
            rounds.tick().await;
            while let Some(ended) = tasks.try_join_next_with_id() {
                sender.finish_task(ended, &mut busy, &mut agenda);
            }
            for (queue, sites) in sender.due_sites(&mut agenda) {
                if tasks.len() >= SITES_MAX
                    && let Some(ended) = tasks.join_next_with_id().await
                {
                    sender.finish_task(ended, &mut busy, &mut agenda);
                }
                if busy.values().any(|(other, _)| *other == queue) {
                    sender.reschedule(sites, &[], &mut agenda);
                } else {
                    let task = tasks.spawn(Arc::clone(&sender).process_sites(sites.clone()));
                    busy.insert(task.id(), (queue, sites));
                }
            }
        }
    }

    /// Returns false while the ring has nodes that leave all sites to the leader of the metadata group.
    fn is_distributed(&self) -> bool {
        self.options
            .metadata
            .view()
            .has_feature(Feature::DistributedNotices)
    }

    fn due_sites(&self, agenda: &mut Agenda) -> HashMap<Queue, Vec<SiteId>> {
        let SenderOptions {
            metadata,
            partitions,
            clock,
            ..
        } = &self.options;
        let view = metadata.view();
        let groups = if self.is_distributed() {
            partitions.led_groups()
        } else {
            metadata.partitions_if_leader()
        };
        let mut queues = HashMap::<_, Vec<_>>::new();
        for site in agenda.take_due(groups, &partitions.take_written_sites(), clock.now()) {
            let queue = (view.tenant_of(site), site.0 % SITES_PER_TENANT_MAX);
            queues.entry(queue).or_default().push(site);
        }
        queues
    }

    fn finish_task(
        &self,
        ended: EndedTask,
        busy: &mut HashMap<Id, (Queue, Vec<SiteId>)>,
        agenda: &mut Agenda,
    ) {
        let (task, next_rounds) = ended.unwrap_or_else(|panic| (panic.id(), Vec::new()));
        if let Some((_, sites)) = busy.remove(&task) {
            self.reschedule(sites, &next_rounds, agenda);
        }
    }

    /// Schedules sites by the results of their processing. Those without a result are due again at once.
    fn reschedule(&self, sites: Vec<SiteId>, next_rounds: &[NextRound], agenda: &mut Agenda) {
        let (sees_events, now) = (self.is_distributed(), self.options.clock.now());
        let next_rounds = next_rounds
            .iter()
            .copied()
            .chain(std::iter::repeat(NextRound::RETRY));
        for (site, next_round) in sites.into_iter().zip(next_rounds) {
            agenda.finish(site, next_round, sees_events, now);
        }
    }

    async fn process_sites(self: Arc<Self>, sites: Vec<SiteId>) -> Vec<NextRound> {
        let mut next_rounds = Vec::new();
        for site in sites {
            let mut next_round = NextRound::default();
            if let Some(site) = self.options.metadata.view().site(site) {
                metrics::counter!("ringtail_notice_checks_total").increment(1);
                self.process_records::<Alert>(&site, &mut next_round).await;
                self.process_records::<MailedReport>(&site, &mut next_round)
                    .await;
            }
            next_rounds.push(next_round);
        }
        next_rounds
    }

    async fn process_records<T: Notification>(&self, site: &Arc<Site>, next_round: &mut NextRound) {
        let records = self.options.metadata.view().records(site.id);
        let owners = records.all::<T>().unwrap_or_else(|error| {
            record_failure(site, &error.into());
            *next_round = NextRound::RETRY;
            Vec::new()
        });
        for owner in owners {
            let round = async {
                let source = ReportSource::new(&self.options.reports, Arc::clone(site))?;
                let outbox = records.outbox(owner.id)?;
                let key =
                    SigningKey::load_or_create(&self.options.metadata, &self.options.actor).await?;
                RecordRound {
                    sender: self,
                    source,
                    owner,
                    outbox,
                    key,
                    next_round: &mut *next_round,
                }
                .run()
                .await
            };
            if let Err(error) = round.await {
                record_failure(site, &error);
                *next_round = NextRound::RETRY;
            }
        }
    }
}

fn record_failure(site: &Site, error: &ForecastError) {
    metrics::counter!("ringtail_notice_failures_total").increment(1);
    tracing::warn!(site = %site.id, %error, "cannot process an alert or email report; it will be retried");
}
