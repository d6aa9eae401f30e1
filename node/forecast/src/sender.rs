//! The duty that looks at alerts and mailed reports, and sends what is due.
//!
//! Only the leader of the metadata does it, but that merely saves work. What keeps two nodes from sending the same is the
//! outbox: each step replaces it in the log, if it is still as it was seen.

mod allowance;
mod deliveries;
mod turn;

use std::{collections::HashMap, sync::Arc, time::Duration};

use ringtail_metadata::{Actor, Alert, MailedReport, Metadata, Site};
use ringtail_proto::SiteId;
use ringtail_runtime::{boxed, spawn_blocking, ticker};
use tokio::{
    sync::Semaphore,
    task::{Id, JoinSet},
};

use self::{allowance::Allowances, turn::Turn};
use crate::{ForecastError, Forecaster, Outgoing, Post, Reports, Source};

/// Sites that are dealt with at once; most of them wait for a receiver.
const SITES_MAX: usize = 64;
/// Records whose numbers are counted at once.
const LOOKS_MAX: usize = 2;

/// What a [`Sender`] works with.
pub struct SenderOptions {
    /// Has the records, and takes their outboxes.
    pub metadata: Metadata,
    /// This node.
    pub actor: Actor,
    /// Where numbers come from.
    pub reports: Arc<dyn Reports>,
    /// Shared with the API, so that few models are fitted at once.
    pub forecaster: Forecaster,
    /// The ways out.
    pub post: Arc<Post>,
    /// Between two rounds, and before the first repetition of a delivery.
    pub interval: Duration,
}

/// Looks after the alerts and mailed reports of all sites.
pub struct Sender {
    options: SenderOptions,
    looks: Semaphore,
    allowances: Allowances,
}

impl Sender {
    /// Runs until it is dropped. A site has one task at most, so a slow receiver holds up its own site alone.
    #[boxed]
    pub async fn run(options: SenderOptions) {
        let mut rounds = ticker(options.interval);
        let sender = Arc::new(Self {
            options,
            looks: Semaphore::new(LOOKS_MAX),
            allowances: Allowances::default(),
        });
        let (mut tasks, mut busy) = (JoinSet::new(), HashMap::<Id, SiteId>::new());
        loop {
            rounds.tick().await;
            for site in sender.sites().await {
                loop {
                    let ended = match tasks.len() < SITES_MAX {
                        true => tasks.try_join_next_with_id(),
                        false => tasks.join_next_with_id().await,
                    };
                    let Some(ended) = ended else { break };
                    busy.remove(&ended.map_or_else(|panic| panic.id(), |(task, ())| task));
                }
                if !busy.values().any(|other| *other == site.id) {
                    let id = site.id;
                    busy.insert(tasks.spawn(Arc::clone(&sender).serve(site)).id(), id);
                }
            }
        }
    }

    /// Those that have something to be looked at; none unless this node leads.
    async fn sites(&self) -> Vec<Arc<Site>> {
        if !self.options.metadata.is_leader() {
            return Vec::new();
        }
        let directory = self.options.metadata.view();
        // With a million sites that takes a while.
        let sites = spawn_blocking(move || {
            let mut sites = directory.sites();
            sites.retain(|site| {
                let records = directory.records(site.id);
                records.has::<Alert>() || records.has::<MailedReport>()
            });
            sites
        });
        sites.await.unwrap_or_default()
    }

    async fn serve(self: Arc<Self>, site: Arc<Site>) {
        self.serve_all::<Alert>(&site).await;
        self.serve_all::<MailedReport>(&site).await;
    }

    async fn serve_all<T: Outgoing>(&self, site: &Arc<Site>) {
        let records = self.options.metadata.view().records(site.id);
        let owners = records.all::<T>().unwrap_or_else(|error| {
            failed(site, &error.into());
            Vec::new()
        });
        for owner in owners {
            let turn = async {
                let source = Source::new(&self.options.reports, Arc::clone(site))?;
                let outbox = records.outbox(owner.id)?;
                Turn {
                    sender: self,
                    source,
                    owner,
                    outbox,
                }
                .take()
                .await
            };
            if let Err(error) = turn.await {
                failed(site, &error);
            }
        }
    }
}

fn failed(site: &Site, error: &ForecastError) {
    metrics::counter!("ringtail_notice_failures_total").increment(1);
    tracing::warn!(site = %site.id, %error, "an alert or a mailed report will be looked at again");
}
