//! A baseline site with a few acknowledged, non-late batches, which must survive any fault that a test injects.

use std::collections::BTreeMap;

use anyhow::ensure;
use jiff::Timestamp;

use crate::run::CountReader;
use ringtail_harness::{
    checkers::{check_pages, check_site_counts, predict_counts},
    client::TestClient,
    process::WorkloadNode,
    workload::{EventLedger, WorkloadGenerator, WorkloadOptions, WorkloadSite},
};

/// One site with one client that waits for each response.
#[derive(Debug)]
pub struct BaselineSite {
    site: WorkloadSite,
    key: String,
    client: TestClient,
    reader: CountReader,
    generator: WorkloadGenerator,
    ledger: EventLedger,
}

impl BaselineSite {
    /// Adds the site to a node.
    ///
    /// # Errors
    /// Fails if the node rejects the request.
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
            reader: CountReader::new(client.clone(), node.admin_token()?),
            client,
            generator: WorkloadGenerator::new(plan),
            ledger: EventLedger::default(),
            site,
        })
    }

    /// Sends batches one after another.
    ///
    /// # Errors
    /// Fails if a batch is not acknowledged. That batch's outcome is then unknown.
    pub async fn send(&mut self, node: &WorkloadNode, batches: usize) -> anyhow::Result<()> {
        for batch in self.generator.by_ref().take(batches) {
            self.ledger.record_attempt(&batch);
            let response = self.client.send(&node.http, &self.key, &batch).await?;
            self.ledger.record_response(&batch, &response);
        }
        Ok(())
    }

    /// Checks that every acknowledged event is counted once and that the visits match the prediction.
    ///
    /// # Errors
    /// Fails with all violations found, if there are any.
    pub async fn check(&self, node: &WorkloadNode) -> anyhow::Result<()> {
        let pages: BTreeMap<_, _> = self.reader.pages(&node.http, &self.site).await?;
        let (mut violations, present) = check_pages(&self.ledger, &pages);
        let batches = self.ledger.entries().map(|entry| &entry.batch);
        let counted = batches.filter(|batch| present.contains(&batch.number));
        let predicted = predict_counts(&self.site, counted);
        let numbers = self.reader.site_counts(&node.http, &self.site).await?;
        violations.extend(check_site_counts(&self.site.domain, &predicted, &numbers));
        let found: Vec<String> = violations.iter().map(ToString::to_string).collect();
        ensure!(found.is_empty(), "{}", found.join("\n"));
        Ok(())
    }
}
