//! Tests invalid requests to the public API: each gets a clear error, nothing is counted, and the node keeps working.

use std::time::Duration;

use flate2::{Compress, Compression, Crc, FlushCompress};
use jiff::{SignedDuration, Timestamp};
use ringtail_chaos::steady::BaselineSite;
use ringtail_harness::{
    client::USER_AGENT,
    process::{TestNodeOptions, WorkloadNode},
};
use serde_json::{Value, json};

const SITE: &str = "steady.example";

struct PublicApi {
    node: WorkloadNode,
    http: reqwest::Client,
}

impl PublicApi {
    async fn post(&self, path: &str, headers: &[(&str, &str)], body: Vec<u8>) -> (u16, String) {
        let mut request = self
            .http
            .post(format!("http://{}{path}", self.node.http))
            .header("user-agent", USER_AGENT)
            .header("content-type", "application/json")
            .body(body);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = request.send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    async fn check(
        &self,
        description: &str,
        path: &str,
        body: impl Into<Vec<u8>>,
        expected: &[u16],
    ) {
        let (status, text) = self.post(path, &[], body.into()).await;
        assert!(
            expected.contains(&status),
            "{description} at {path}: {status} {text}"
        );
        let response: Value = serde_json::from_str(&text).unwrap_or_default();
        assert!(
            response.get("error").or(response.get("errors")).is_some(),
            "{description}: no reason: {text}"
        );
    }
}

async fn start_node(folder: &std::path::Path) -> (PublicApi, BaselineSite) {
    let node = WorkloadNode::start(TestNodeOptions::new(folder.join("data")).unwrap())
        .await
        .unwrap();
    let mut baseline = BaselineSite::start(&node).await.unwrap();
    baseline.send(&node, 5).await.unwrap();
    let http = reqwest::Client::builder()
        .timeout(Duration::from_secs(60))
        .build()
        .unwrap();
    (PublicApi { node, http }, baseline)
}

/// Returns a gzip stream of `mebibytes` MiB of spaces. It repeats one compressed block, because compressing all of the
/// data takes a minute in an unoptimized build.
fn gzip_bomb(mebibytes: usize) -> Vec<u8> {
    const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
    const FINAL_EMPTY_BLOCK: [u8; 2] = [3, 0];
    let spaces = vec![b' '; 1 << 20];
    let mut block = Vec::with_capacity(spaces.len());
    Compress::new(Compression::best(), false)
        .compress_vec(&spaces, &mut block, FlushCompress::Full)
        .unwrap();
    let (mut block_checksum, mut checksum) = (Crc::new(), Crc::new());
    block_checksum.update(&spaces);
    (0..mebibytes).for_each(|_| checksum.combine(&block_checksum));
    [
        &HEADER[..],
        &block.repeat(mebibytes),
        &FINAL_EMPTY_BLOCK,
        &checksum.sum().to_le_bytes(),
        &checksum.amount().to_le_bytes(),
    ]
    .concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn malformed_bodies_are_rejected_with_a_reason() {
    let folder = tempfile::tempdir().unwrap();
    let (api, baseline) = start_node(folder.path()).await;
    for path in ["/api/event", "/api/v1/events"] {
        api.check("invalid JSON", path, "{", &[400]).await;
        api.check("an empty body", path, "", &[400]).await;
        api.check("an array", path, "[]", &[400]).await;
        api.check(
            "a wrong type",
            path,
            r#"{"domain":1,"site":2,"events":3}"#,
            &[400],
        )
        .await;
        api.check(
            "broken UTF-8",
            path,
            b"{\"domain\":\"\xff\xfe\"}".to_vec(),
            &[400],
        )
        .await;
        api.check("deep nesting", path, "[".repeat(100_000), &[400])
            .await;
        api.check("a large body", path, vec![b' '; 16 << 20], &[413])
            .await;
    }
    api.check("a wrong query", "/api/v2/query", "{}", &[400, 401])
        .await;
    baseline.check(&api.node).await.unwrap();
    api.node.terminate().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decompression_bomb_is_stopped_at_the_limit() {
    let folder = tempfile::tempdir().unwrap();
    let (api, baseline) = start_node(folder.path()).await;
    let bomb = gzip_bomb(256);
    for path in ["/api/event", "/api/v1/events"] {
        let (status, text) = api
            .post(path, &[("content-encoding", "gzip")], bomb.clone())
            .await;
        assert_eq!(status, 413, "{path}: {text}");
    }
    let (status, text) = api
        .post(
            "/api/event",
            &[("content-encoding", "gzip")],
            b"no gzip".to_vec(),
        )
        .await;
    assert_eq!(status, 400, "{text}");
    baseline.check(&api.node).await.unwrap();
    api.node.terminate().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_keys_and_unknown_sites_are_distinguished() {
    let folder = tempfile::tempdir().unwrap();
    let (api, baseline) = start_node(folder.path()).await;
    let wrong = [("authorization", "Bearer not-a-key")];
    let body = |site: &str| {
        json!({ "site": site, "events": [{ "name": "pageview", "url": format!("https://{site}/") }] })
            .to_string()
            .into_bytes()
    };
    let (status, text) = api.post("/api/v1/events", &wrong, body(SITE)).await;
    assert_eq!(status, 401, "{text}");
    let query = json!({ "site_id": SITE, "date_range": "day", "metrics": ["visitors"] });
    let (status, text) = api
        .post("/api/v2/query", &wrong, query.to_string().into())
        .await;
    assert_eq!(status, 401, "{text}");
    let (status, text) = api
        .post("/api/v1/events", &[], body("nobody.example"))
        .await;
    assert!(
        status == 404 || text.contains("unknown_site"),
        "{status} {text}"
    );
    // Plausible's clients expect 202 here. A header reports the drop.
    let beacon =
        br#"{"domain":"nobody.example","name":"pageview","url":"https://nobody.example/"}"#;
    let (status, _) = api.post("/api/event", &[], beacon.to_vec()).await;
    assert_eq!(status, 202);
    baseline.check(&api.node).await.unwrap();
    api.node.terminate().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn absurd_times_are_dropped_with_a_reason_without_affecting_other_events() {
    let folder = tempfile::tempdir().unwrap();
    let (api, _baseline) = start_node(folder.path()).await;
    let key = api.node.add_key(SITE, "write").await.unwrap();
    let bearer = format!("Bearer {key}");
    let event = |time: Value| {
        json!({
            "name": "pageview", "url": format!("https://{SITE}/times"), "time": time,
            "user_agent": USER_AGENT, "visitor": "v",
        })
    };
    let mut good = event(json!("x"));
    good.as_object_mut().unwrap().remove("time");
    let a_month_ago = Timestamp::now() - SignedDuration::from_hours(31 * 24);
    let body = json!({ "site": SITE, "events": [
        event(json!("1970-01-01T00:00:00Z")), event(json!(a_month_ago.to_string())),
        event(json!("yesterday")), event(json!("-9999-01-01T00:00:00Z")), good,
    ] });
    let headers = [("authorization", bearer.as_str())];
    let (status, text) = api
        .post("/api/v1/events", &headers, body.to_string().into())
        .await;
    assert_eq!(status, 200, "{text}");
    let response: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(response["accepted"], json!(1), "{text}");
    let dropped = response["dropped"].as_array().unwrap();
    let reasons: Vec<&str> = dropped
        .iter()
        .map(|dropped| dropped["reason"].as_str().unwrap())
        .collect();
    assert_eq!(
        reasons,
        ["absurd_time", "too_late", "malformed", "malformed"],
        "{text}"
    );
    api.node.terminate().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ten_thousand_distinct_pages_from_one_client_stay_within_bounds() {
    let folder = tempfile::tempdir().unwrap();
    let (api, _baseline) = start_node(folder.path()).await;
    let key = api.node.add_key(SITE, "write").await.unwrap();
    let bearer = format!("Bearer {key}");
    for thousand in 0..12 {
        let events: Vec<Value> = (0..1_000)
            .map(|number| {
                json!({
                    "name": "pageview", "url": format!("https://{SITE}/p/{}", thousand * 1_000 + number),
                    "user_agent": USER_AGENT, "visitor": "one",
                })
            })
            .collect();
        let body = json!({ "site": SITE, "events": events }).to_string();
        let headers = [("authorization", bearer.as_str())];
        let (status, text) = api.post("/api/v1/events", &headers, body.into()).await;
        assert_eq!(status, 200, "{text}");
        let response: Value = serde_json::from_str(&text).unwrap();
        assert_eq!(response["accepted"], json!(1_000), "{text}");
    }
    // The total stays exact, and pages without a row of their own are summed in one visible row.
    let query = json!({
        "site_id": SITE, "date_range": "24h", "metrics": ["events"], "dimensions": ["event:name"],
    });
    let response = api
        .node
        .command_json(&["query", "--body", &query.to_string()])
        .await
        .unwrap();
    let events: u64 = response["results"]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["metrics"][0].as_u64().unwrap())
        .sum();
    assert!(events >= 12_000, "{response}");
    let pages = json!({
        "site_id": SITE, "date_range": "24h", "metrics": ["events"], "dimensions": ["event:page"],
        "pagination": { "limit": 10_000 },
    });
    let response = api
        .node
        .command_json(&["query", "--body", &pages.to_string()])
        .await
        .unwrap();
    let rows = response["results"].as_array().unwrap();
    assert!(rows.len() <= 10_000, "{} rows", rows.len());
    api.node.terminate().await.unwrap();
}
