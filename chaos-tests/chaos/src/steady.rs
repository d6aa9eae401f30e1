//! A site with a few batches, all acknowledged, none late: what must still be there after whatever a test does.

use std::collections::BTreeMap;

use anyhow::ensure;
use jiff::Timestamp;

use crate::run::Reader;
use ringtail_harness::{
    checkers::{check_site_counts, check_pages, predict_counts},
    client::TestClient,
    process::WorkloadNode,
    workload::{WorkloadGenerator, WorkloadOptions, EventLedger, WorkloadSite},
};

/// One site, one client that waits for each answer.
#[derive(Debug)]
pub struct Steady {
    site: WorkloadSite,
    key: String,
    client: TestClient,
    reader: Reader,
    generator: WorkloadGenerator,
    ledger: EventLedger,
}

impl Steady {
    /// Adds the site to a node.
    ///
    /// # Errors
    /// When the node refuses.
    pub async fn start(node: &WorkloadNode) -> anyhow::Result<Self> {
        let site = WorkloadSite {
            domain: "steady.example".to_owned(),
            timezone: "UTC",
            offset_minutes: 0,
        };
        let client = TestClient::new()?;
        let plan = WorkloadOptions {
            sites: vec![site.clone()],
            recent_hours: 1,
            recent_percent: 100,
            ..WorkloadOptions::new(1, Timestamp::now())
        };
        Ok(Self {
            key: node.add_site(&site.domain, site.timezone).await?,
            reader: Reader::new(client.clone(), node.admin_token()?),
            client,
            generator: WorkloadGenerator::new(plan),
            ledger: EventLedger::default(),
            site,
        })
    }

    /// Sends batches one after the other.
    ///
    /// # Errors
    /// When one is not acknowledged; that one is unknown from now on.
    pub async fn send(&mut self, node: &WorkloadNode, batches: usize) -> anyhow::Result<()> {
        for batch in self.generator.by_ref().take(batches) {
            self.ledger.record_attempt(&batch);
            let answer = self.client.send(&node.http, &self.key, &batch).await?;
            self.ledger.record_response(&batch, &answer);
        }
        Ok(())
    }

    /// Everything acknowledged is counted once, and the visits are those predicted.
    ///
    /// # Errors
    /// When a promise is broken, with all that was found.
    pub async fn check(&self, node: &WorkloadNode) -> anyhow::Result<()> {
        let pages: BTreeMap<_, _> = self.reader.pages(&node.http, &self.site).await?;
        let (mut violations, present) = check_pages(&self.ledger, &pages);
        let batches = self.ledger.entries().map(|entry| &entry.batch);
        let counted = batches.filter(|batch| present.contains(&batch.number));
        let predicted = predict_counts(&self.site, counted);
        let numbers = self.reader.numbers(&node.http, &self.site).await?;
        violations.extend(check_site_counts(&self.site.domain, &predicted, &numbers));
        let found: Vec<String> = violations.iter().map(ToString::to_string).collect();
        ensure!(found.is_empty(), "{}", found.join("\n"));
        Ok(())
    }
}
