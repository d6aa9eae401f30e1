//! Tests of importing files of events into real nodes, and of undoing imports.

mod formats;
mod undo;
mod uploads;

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{TestNode, ring::wait_for_latest_features};

/// A site in Berlin's time zone, as seen through one node.
#[derive(Clone, Copy)]
struct ImportSite<'a> {
    node: &'a TestNode,
    token: &'a str,
    domain: &'a str,
}

impl<'a> ImportSite<'a> {
    async fn add(node: &'a TestNode, token: &'a str, domain: &'a str) -> Self {
        let body = json!({"domain": domain, "timezone": "Europe/Berlin"});
        node.admin(Method::POST, "/api/v1/sites", body).await;
        node.admin(
            Method::PATCH,
            &format!("/api/v1/sites/{domain}"),
            json!({"currency": "EUR"}),
        )
        .await;
        Self {
            node,
            token,
            domain,
        }
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        let path = self.node.path(name);
        std::fs::write(&path, content).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Runs a command for the site and returns its output or its error message.
    fn run(&self, arguments: &[&str]) -> Result<String, String> {
        let output = self
            .node
            .cli_as(self.token, &[arguments, &["--site", self.domain]].concat());
        if output.status.success() {
            Ok(String::from_utf8(output.stdout).unwrap())
        } else {
            Err(String::from_utf8(output.stderr).unwrap())
        }
    }

    #[track_caller]
    fn json(&self, arguments: &[&str]) -> Value {
        serde_json::from_str(&self.run(&[arguments, &["--json"]].concat()).unwrap()).unwrap()
    }

    #[track_caller]
    fn import(&self, name: &str, content: impl AsRef<[u8]>) -> Value {
        self.json(&["import", "events", &self.write(name, content)])
    }

    /// Returns the sorted rows of a report on 2024, with spaces between the values.
    async fn report(&self, metrics: &str, dimensions: &str) -> Vec<String> {
        let [metrics, dimensions] =
            [metrics, dimensions].map(|names| Vec::from_iter(names.split_whitespace()));
        let query = json!({"site_id": self.domain, "date_range": ["2024-01-01", "2024-12-31"], "metrics": metrics, "dimensions": dimensions});
        let (status, report) = self
            .node
            .send(
                Method::POST,
                "/api/v2/query",
                Some(self.token),
                query.to_string(),
            )
            .await;
        assert!(status.is_success(), "{query}: {report}");
        let print = |row: &Value| {
            let values = ["dimensions", "metrics"]
                .into_iter()
                .flat_map(|key| row[key].as_array().unwrap());
            let values = values.map(|value| {
                value
                    .get("value")
                    .unwrap_or(value)
                    .to_string()
                    .replace('"', "")
            });
            Vec::from_iter(values).join(" ")
        };
        let mut rows = Vec::from_iter(report["results"].as_array().unwrap().iter().map(print));
        rows.sort();
        rows
    }
}

/// Returns the numbers of accepted and duplicate events.
fn counts(receipt: &Value) -> [u64; 2] {
    ["accepted", "duplicates"].map(|key| receipt[key].as_u64().unwrap())
}

#[tokio::test]
async fn files_of_events_are_imported_once() {
    let node = TestNode::in_process();
    wait_for_latest_features(&node).await;
    let token = node.token();
    let site = async |domain| ImportSite::add(&node, &token, domain).await;
    let shop = site("shop.test").await;
    formats::json_lines_count_like_live_events(shop).await;
    formats::export_reproduces_the_reports(
        shop,
        [
            site("json.test").await,
            site("csv.test").await,
            site("old.test").await,
        ],
    )
    .await;
    formats::orders_count_once_however_they_are_saved(site("orders.test").await).await;
    formats::ga4_export_keeps_its_attributes(site("ga4.test").await).await;
    uploads::unreadable_files_store_nothing(site("bad.test").await).await;
    uploads::other_options_require_an_undo(site("options.test").await);
    uploads::interrupted_upload_resumes(site("resume.test").await).await;
    uploads::compressed_input_is_read_in_chunks(site("large.test").await).await;
}
