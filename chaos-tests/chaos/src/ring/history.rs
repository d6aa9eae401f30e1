//! One site's history, imported before the first fault. It has enough rows for a snapshot of its group to have many
//! chunks.

use anyhow::Context;
use reqwest::Method;
use serde_json::{Value, json};

use super::TestRing;
use ringtail_harness::{
    checkers::Violation, client::TestClient, process::WorkloadNode, sample_log,
};

const DOMAIN: &str = "history.example";

/// The number of imported events.
#[derive(Clone, Copy, Debug)]
pub(super) struct ImportedHistory {
    accepted: u64,
}

impl ImportedHistory {
    /// Imports `lines` log lines through the ring's first node.
    pub(super) async fn import(ring: &TestRing, lines: u64) -> anyhow::Result<Self> {
        if lines == 0 {
            return Ok(Self { accepted: 0 });
        }
        let body = json!({"domain": DOMAIN, "timezone": "UTC"});
        ring.admin(Method::POST, "/api/v1/sites", body).await?;
        let log = tempfile::Builder::new().suffix(".log").tempfile()?;
        sample_log::write_lines(log.path(), lines)?;
        let path = log.path().to_str();
        let path = path.context("the temporary file's path is not UTF-8")?;
        let first = ring.slots().first().copied().context("a ring has nodes")?;
        let import = ["import", "access-log", "--site", DOMAIN, path];
        let counted = ring.node(first)?.command_json(&import).await?;
        let accepted = counted.get("accepted").and_then(Value::as_u64);
        let accepted = accepted.with_context(|| format!("no accepted lines in {counted}"))?;
        anyhow::ensure!(accepted > 0, "nothing was imported: {counted}");
        Ok(Self { accepted })
    }

    /// Checks that a node counts every imported event exactly once.
    pub(super) async fn check(
        self,
        node: &WorkloadNode,
        token: &str,
    ) -> anyhow::Result<Option<Violation>> {
        if self.accepted == 0 {
            return Ok(None);
        }
        let query = json!({"site_id": DOMAIN, "date_range": "all", "metrics": ["events"]});
        let response = TestClient::new()?.query(&node.http, token, &query).await?;
        let counted = ringtail_harness::report_queries::parse_total(&response)?;
        let lost = Violation::WrongCounts {
            domain: DOMAIN.to_owned(),
            of: "imported events".to_owned(),
            predicted: self.accepted.to_string(),
            counted: counted.to_string(),
        };
        Ok((counted != self.accepted).then_some(lost))
    }
}
