//! One site's history, imported before the first fault. It has enough rows for a snapshot of its group to have many
//! chunks.

use std::path::Path;

use anyhow::Context;
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::TestRing;
use ringtail_harness::{
    checkers::Violation, client::TestClient, process::WorkloadNode, sample_log,
};

const DOMAIN: &str = "history.example";

/// An imported access log.
#[derive(Debug)]
pub(super) struct ImportedHistory {
    log: NamedTempFile,
    /// The number of events that the first import accepted.
    accepted: u64,
}

impl ImportedHistory {
    /// Imports `lines` log lines through the ring's first node.
    pub(super) async fn import(ring: &TestRing, lines: u64) -> anyhow::Result<Self> {
        let log = tempfile::Builder::new().suffix(".log").tempfile()?;
        if lines == 0 {
            return Ok(Self { log, accepted: 0 });
        }
        let body = json!({"domain": DOMAIN, "timezone": "UTC"});
        ring.admin(Method::POST, "/api/v1/sites", body).await?;
        sample_log::write_lines(log.path(), lines)?;
        let accepted = import_file(ring, log.path(), "first").await?;
        anyhow::ensure!(accepted > 0, "nothing was imported");
        Ok(Self { log, accepted })
    }

    /// Imports the same log under another source name, which must change no count.
    ///
    /// State hashes do not cover the rows that record which lines were imported. A replica that has lost such a row
    /// counts its lines a second time, and only then differs from the other replicas.
    pub(super) async fn import_again(&self, ring: &TestRing) -> anyhow::Result<()> {
        if self.accepted > 0 {
            import_file(ring, self.log.path(), "second").await?;
        }
        Ok(())
    }

    /// Checks that a node counts every imported event exactly once.
    pub(super) async fn check(
        &self,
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

/// Imports a log through the ring's first node, and returns the number of accepted lines.
async fn import_file(ring: &TestRing, path: &Path, source: &str) -> anyhow::Result<u64> {
    let path = path.to_str();
    let path = path.context("the temporary file's path is not UTF-8")?;
    let first = ring.slots().first().copied().context("a ring has nodes")?;
    let import = [
        "import",
        "access-log",
        "--site",
        DOMAIN,
        "--source",
        source,
        path,
    ];
    let counted = ring
        .node(first)?
        .command_json_as(ring.token(), &import)
        .await?;
    let accepted = counted.get("accepted").and_then(Value::as_u64);
    accepted.with_context(|| format!("no accepted lines in {counted}"))
}
