//! The background job that evaluates alerts and email reports and sends the notices that are due.
//!
//! Only the leader of the metadata group runs it, but that is only an optimization. The outbox prevents duplicate
//! deliveries: each step replaces it in the log with a compare-and-swap.

mod round;

use std::{collections::HashMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use ringtail_metadata::{Actor, Alert, MailedReport, Metadata, Site};
use ringtail_notify::{NotificationTransport, SigningKey};
use ringtail_proto::{SiteId, Tenant};
use ringtail_runtime::{boxed, spawn_blocking, ticker};
use tokio::{
    sync::Semaphore,
    task::{Id, JoinSet},
};

use self::round::RecordRound;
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

/// The dependencies and settings of a [`NotificationSender`].
pub struct SenderOptions {
    /// Stores the records and their outboxes.
    pub metadata: Metadata,
    /// This node, as the author of changes.
    pub actor: Actor,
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

impl NotificationSender {
    /// Runs until the future is dropped. Each site has at most one task, so a slow recipient only delays its own tenant.
    #[boxed]
    pub async fn run(options: SenderOptions) {
        let mut rounds = ticker(options.interval);
        let sender = Arc::new(Self {
            options,
            evaluations: Semaphore::new(EVALUATIONS_MAX),
        });
        let (mut tasks, mut busy) = (JoinSet::new(), HashMap::<Id, (Tenant, u64)>::new());
        loop {
            rounds.tick().await;
            for (queue, sites) in sender.sites().await {
                loop {
                    let ended = if tasks.len() < SITES_MAX {
                        tasks.try_join_next_with_id()
                    } else {
                        tasks.join_next_with_id().await
                    };
                    let Some(ended) = ended else { break };
                    busy.remove(&ended.map_or_else(|panic| panic.id(), |(task, ())| task));
                }
                if !busy.values().any(|other| *other == queue) {
                    busy.insert(
                        tasks.spawn(Arc::clone(&sender).process_sites(sites)).id(),
                        queue,
                    );
                }
            }
        }
    }

    /// Returns the sites with alerts or email reports in a few queues for each tenant, or none if this node is not the leader.
    async fn sites(&self) -> HashMap<(Tenant, u64), Vec<Arc<Site>>> {
        if !self.options.metadata.is_leader() {
            return HashMap::new();
        }
        let metadata = self.options.metadata.view();
        let queues = spawn_blocking(move || {
            let mut queues = HashMap::<_, Vec<_>>::new();
            for site in metadata
                .sites_by_records(|records| records.has::<Alert>() || records.has::<MailedReport>())
            {
                queues
                    .entry((
                        metadata.tenant_of(site.id),
                        site.id.0 % SITES_PER_TENANT_MAX,
                    ))
                    .or_default()
                    .push(site);
            }
            queues
        });
        queues.await.unwrap_or_default()
    }

    async fn process_sites(self: Arc<Self>, sites: Vec<Arc<Site>>) {
        for site in sites {
            self.process_records::<Alert>(&site).await;
            self.process_records::<MailedReport>(&site).await;
        }
    }

    async fn process_records<T: Notification>(&self, site: &Arc<Site>) {
        let records = self.options.metadata.view().records(site.id);
        let owners = records.all::<T>().unwrap_or_else(|error| {
            record_failure(site, &error.into());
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
                }
                .run()
                .await
            };
            if let Err(error) = round.await {
                record_failure(site, &error);
            }
        }
    }
}

fn record_failure(site: &Site, error: &ForecastError) {
    metrics::counter!("ringtail_notice_failures_total").increment(1);
    tracing::warn!(site = %site.id, %error, "cannot process an alert or email report; it will be retried");
}
