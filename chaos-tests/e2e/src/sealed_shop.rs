//! A site with history in February and March 2024.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use anyhow::ensure;
use reqwest::Method;
use serde_json::{Value, json};

use tempfile::tempdir;

use crate::{
    TestNode,
    ring::{SITE, send, wait_for_latest_features},
    wait_for, wait_long_for,
};

const VISITS: u64 = 2_400;
pub const EVENTS: u64 = 2 * VISITS + 1;
/// The page that only the user `jo` has viewed.
pub const PRIVATE_PAGE: &str = "/q7zk-private-x9wj";

/// The site as seen through one node.
#[derive(Clone, Copy)]
pub struct Shop<'a> {
    pub node: &'a TestNode,
    pub token: &'a str,
}

pub fn view(time: &str, visitor: &str, page: &str) -> Value {
    json!({"name": "pageview", "time": format!("2024-{time}:00Z"), "visitor": visitor, "url": format!("https://{SITE}{page}")})
}

pub fn history() -> Vec<Value> {
    let mut private = view("03-10T10:30", "jo's phone", PRIVATE_PAGE);
    private["user_id"] = "jo".into();
    let views = (0..2 * VISITS).map(|number| {
        let (visit, hour) = (number / 2, number / 2 * 8 / VISITS);
        let time = format!(
            "0{}-1{}T1{}:{:02}",
            2 + hour / 4,
            hour / 2 % 2,
            hour % 2,
            visit % 50 + number % 2
        );
        // Random paths keep the rows large enough for a file.
        let page = blake3::hash(&(number % 900).to_be_bytes())
            .as_bytes()
            .map(|byte| format!("/p{byte}"));
        view(&time, &format!("v{visit}"), &page.concat())
    });
    views.chain([private]).collect()
}

/// Returns the sealed files in an archive's directory.
pub fn sealed_files(archive: &Path) -> Vec<PathBuf> {
    let entries = |folder: PathBuf| {
        fs::read_dir(folder)
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.path())
    };
    entries(archive.join("v1/sealed"))
        .flat_map(entries)
        .collect()
}

impl Shop<'_> {
    #[track_caller]
    pub fn run(self, arguments: &[&str]) -> String {
        let output = self.node.cli_as(self.token, arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Imports events. The receipt is not checked, because it counts the events of a repeated upload as duplicates.
    pub fn import(self, events: &[Value]) {
        let file = tempfile::NamedTempFile::with_suffix(".jsonl").unwrap();
        fs::write(
            &file,
            Vec::from_iter(events.iter().map(Value::to_string)).join("\n") + "\n",
        )
        .unwrap();
        self.run(&[
            "import",
            "events",
            "--site",
            SITE,
            file.path().to_str().unwrap(),
        ]);
    }

    pub async fn request(self, method: Method, path: &str, body: Value) -> anyhow::Result<Value> {
        let (status, response) = self
            .node
            .send(method, path, Some(self.token), body.to_string())
            .await;
        ensure!(status.is_success(), "{status}: {response}");
        Ok(response)
    }

    /// Returns the results of reports that read each kind of sealed row. The first one has the totals.
    pub async fn reports(self) -> anyhow::Result<Vec<Value>> {
        let mut results = Vec::new();
        for (last, dimensions) in [
            ("03-31", &[][..]),
            ("03-31", &["time:day"]),
            ("02-11", &["time:hour"]),
            ("03-31", &["event:page"]),
            ("03-10", &["visit:entry_page", "visit:exit_page"]),
            ("03-31", &["visit:number"]),
        ] {
            let query = json!({"site_id": SITE, "date_range": ["2024-02-01", format!("2024-{last}")], "metrics": ["events", "visitors"], "dimensions": dimensions});
            results
                .push(self.request(Method::POST, "/api/v2/query", query).await?["results"].take());
        }
        Ok(results)
    }

    /// Waits until the reports count this number of events, and returns them.
    pub async fn reports_with(self, events: u64) -> Vec<Value> {
        wait_long_for(async || {
            let reports = self.reports().await?;
            ensure!(reports[0][0]["metrics"][0] == events, "{}", reports[0]);
            Ok(reports)
        })
        .await
    }

    /// Returns the paths and the sizes of the sealed files in the manifest.
    pub async fn listed_files(self) -> anyhow::Result<BTreeMap<String, u64>> {
        let archive = self
            .request(Method::GET, "/api/v1/archive", json!({}))
            .await?;
        let objects = archive["groups"]
            .as_array()
            .unwrap()
            .iter()
            .flat_map(|it| it["objects"].as_array().unwrap());
        Ok(objects
            .filter(|it| it["table"] == "sealed")
            .map(|it| {
                (
                    it["path"].as_str().unwrap().to_owned(),
                    it["bytes"].as_u64().unwrap(),
                )
            })
            .collect())
    }

    /// Waits until both months are sealed and have left the store of the node's process.
    pub async fn wait_until_sealed(self) {
        wait_for(async || {
            let (files, moved) = (
                self.listed_files().await?,
                self.node
                    .prometheus_value("ringtail_sealed_bytes_total")
                    .await,
            );
            ensure!(
                files.len() >= 2 && moved > files.values().sum::<u64>() / 10 * 9,
                "{moved} of {files:?}"
            );
            Ok(())
        })
        .await;
    }

    /// Waits until a node of a ring has the files of both months and has begun to use them. A follower may use only a part of a file,
    /// because each replica computes its own rollups.
    pub async fn wait_until_adopted(self) {
        wait_for(async || {
            let (files, archive) = (self.listed_files().await?, self.node.path("archive"));
            ensure!(
                files.len() >= 2 && files.keys().all(|path| archive.join(path).exists()),
                "{files:?}"
            );
            ensure!(
                self.node
                    .prometheus_value("ringtail_sealed_bytes_total")
                    .await
                    > 0
            );
            Ok(())
        })
        .await;
    }

    pub async fn wait_until_no_file_is_listed(self) {
        wait_for(async || {
            let files = self.listed_files().await?;
            ensure!(files.is_empty(), "{files:?}");
            Ok(())
        })
        .await;
    }

    /// Requests the erasure of the user who has viewed [`PRIVATE_PAGE`].
    pub async fn request_erasure(self) {
        let path = format!("/api/v1/sites/{SITE}/erasures");
        self.request(Method::POST, &path, json!({"user": "jo"}))
            .await
            .unwrap();
    }

    pub async fn wait_for_erasure(self) {
        wait_long_for(async || {
            let list = self
                .request(Method::GET, "/api/v1/erasures", json!({}))
                .await?;
            ensure!(list["erasures"][0]["state"] == "done", "{list}");
            Ok(())
        })
        .await;
    }
}

/// Imports the history into a node's site, and returns its reports.
pub async fn import_history(shop: Shop<'_>) -> Vec<Value> {
    wait_for_latest_features(shop.node).await;
    shop.import(&history());
    // A live event ends the last imported hours.
    send(shop.node, shop.token, 0).await;
    shop.reports_with(EVENTS).await
}

/// Starts a node whose history is sealed, and returns it with its token and its reports.
pub async fn sealed_node(environment: &[(&str, &str)]) -> (TestNode, String, Vec<Value>) {
    let node = TestNode::start_with(tempdir().unwrap(), &[], environment);
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let token = node.token();
    let shop = Shop {
        node: &node,
        token: &token,
    };
    let reports = import_history(shop).await;
    shop.wait_until_sealed().await;
    (node, token, reports)
}

pub async fn assert_reports(node: &TestNode, token: &str, expected: &[Value]) {
    let events = expected[0][0]["metrics"][0].as_u64().unwrap();
    assert!(Shop { node, token }.reports_with(events).await == expected);
}
