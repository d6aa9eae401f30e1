//! What a start refuses, and what a node answers before it is ready.

use std::{fs, net::TcpListener, process::Child};

use reqwest::{Method, StatusCode};
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::support::{
    TestNode, killed_once_it_is, refused_start_in,
    ring::{LOOK, PATIENCE},
    ringtail, serve,
};

/// A node that may never be ready; it ends with this value.
struct Starting(Child);

impl Drop for Starting {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Asks until the answer is as described.
async fn until_answered(url: &str, is_so: impl Fn(StatusCode, &str) -> bool) {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let begin = Instant::now();
    loop {
        let answer = client.get(url).send().await;
        let said = match answer {
            Ok(answer) => (answer.status(), answer.text().await.unwrap()),
            Err(error) => (StatusCode::BAD_GATEWAY, error.to_string()),
        };
        if is_so(said.0, &said.1) {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{url}: {said:?}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn a_file_without_a_token_ends_the_start_and_is_no_key() {
    let node = TestNode::start();
    let (status, _) = node.send(Method::GET, "/api/v1/keys", Some(""), "").await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    let data = node.terminate().await;
    let file = data.path().join("admin.token");
    for text in ["", "\n", "too short"] {
        fs::write(&file, text).unwrap();
        let said = refused_start_in(&data, &[]);
        assert!(said.contains("admin.token holds no token"), "{said}");
    }
    // A lost one is replaced by hand.
    fs::write(&file, "a long text that nobody knows").unwrap();
    let mut command = serve(data.path(), &[]);
    let log = tempfile::NamedTempFile::new().unwrap();
    command.stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    node.admin(Method::GET, "/api/v1/keys", "".into()).await;
    let said = fs::read_to_string(log.path()).unwrap();
    assert!(said.contains("`ringtail key revoke 1` ends it"), "{said}");
}

#[tokio::test]
async fn what_cannot_be_meant_makes_nothing_and_a_misspelt_guard_makes_no_ring() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let refused = |variable: &str, value: &str, expect: &str| {
        let output = serve(&data, &[]).env(variable, value).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains(expect), "{said}");
        assert!(!data.exists(), "{variable}");
    };
    refused("RINGTAIL_TRUSTED_PROXIES", "[10.0.0.1/33]", "10.0.0.1/33");
    refused(
        "RINGTAIL_REQUIRE_DATA",
        "true",
        "did you mean RINGTAIL_REQUIRES_DATA?",
    );
    // Others may be somebody else's, and with data there is nothing to guard.
    let data = TestNode::start().terminate().await;
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), &[]);
    command
        .env("RINGTAIL_REQUIRE_DATA", "true")
        .env("RINGTAIL_PORT", "tcp://192.0.2.7:80");
    command.stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    let said = fs::read_to_string(log.path()).unwrap();
    assert!(
        said.contains("RINGTAIL_PORT, RINGTAIL_REQUIRE_DATA (did you mean"),
        "{said}"
    );

    let older = node.terminate().await;
    let output = serve(older.path(), &[])
        .env("RINGTAIL_FEATURE_LEVEL_MAX", "3")
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{said}");
    assert!(said.contains("leave feature_level_max out"), "{said}");
}

#[tokio::test]
async fn commands_ask_the_node_whose_directory_the_environment_names() {
    let node = TestNode::start();
    let directory = node.data.path().to_str().unwrap();
    let named = [("RINGTAIL_DATA_DIRECTORY", directory)];
    let list = ringtail(&["site", "list"], &named);
    assert!(list.status.success(), "{list:?}");
    // Its token is for no other server.
    let said = ringtail(&["site", "list", "--server", &node.http], &named);
    let said = String::from_utf8_lossy(&said.stderr).into_owned();
    assert!(said.contains("(401)"), "{said}");
    let missing = node.path("missing");
    let named = [("RINGTAIL_DATA_DIRECTORY", missing.to_str().unwrap())];
    let said = ringtail(&["site", "list"], &named);
    let said = String::from_utf8_lossy(&said.stderr).into_owned();
    assert!(said.contains("no node has served from"), "{said}");
}

#[tokio::test]
async fn commands_without_a_key_say_where_one_is_and_settings_say_where_they_come_from() {
    let node = TestNode::start();
    let address = node.http.replace("http://", "");
    let said = ringtail(&["status", "--server", &address], &[]);
    let said = String::from_utf8_lossy(&said.stderr).into_owned();
    assert!(said.contains("--token or RINGTAIL_TOKEN"), "{said}");

    let asked = ["config", "--http", "localhost:9"];
    let printed = ringtail(
        &asked,
        &[("RINGTAIL_ZONE", "rack-1"), ("RINGTAIL_ZONES", "x")],
    );
    let text = String::from_utf8_lossy(&printed.stdout).into_owned();
    for expect in [
        "# From RINGTAIL_ZONE.\nzone = \"rack-1\"\n",
        "# From --http.\nhttp_address = \"127.0.0.1:9\"\n",
        "\n#partitions = 16\n",
    ] {
        assert!(text.contains(expect), "{expect}: {text}");
    }
    let remark = String::from_utf8_lossy(&printed.stderr).into_owned();
    assert!(
        remark.contains("RINGTAIL_ZONES (did you mean RINGTAIL_ZONE?)"),
        "{remark}"
    );
}

#[tokio::test]
async fn a_node_whose_disk_is_not_mounted_takes_no_events_and_may_be_told_not_to_start() {
    let event = json!({"domain": "shop.test", "name": "pageview", "url": "https://shop.test/"});
    let events =
        json!({"site": "shop.test", "events": [{"name": "pageview", "url": "https://shop.test/"}]});
    let answers = async |node: &TestNode| {
        let (beacon, _) = node
            .send(Method::POST, "/api/event", None, event.to_string())
            .await;
        let (batch, _) = node
            .send(Method::POST, "/api/v1/events", None, events.to_string())
            .await;
        let (ready, health) = node.send(Method::GET, "/health/ready", None, "").await;
        (
            beacon.as_u16(),
            batch.as_u16(),
            ready.as_u16(),
            health["ingest"].clone(),
        )
    };
    // It looks like any new ring.
    let node = TestNode::start();
    assert_eq!(answers(&node).await, (503, 503, 200, json!("no_site")));
    let site = json!({"domain": "shop.test"});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    assert_eq!(answers(&node).await, (202, 200, 200, json!("open")));

    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("ringtail.toml");
    fs::write(&config, "requires_data = true\n").unwrap();
    let config = ["--config", config.to_str().unwrap()];
    let unmounted = tempfile::tempdir().unwrap();
    let said = refused_start_in(&unmounted, &config);
    assert!(said.contains("is its disk mounted?"), "{said}");
    assert_eq!(fs::read_dir(unmounted.path()).unwrap().count(), 0);
    TestNode::start_in(node.terminate().await, &config);
}

#[tokio::test]
async fn a_node_that_is_not_ready_yet_shows_that_it_lives_and_its_metrics() {
    let first = TestNode::start();
    let token = String::from_utf8(first.cli(&["token", "create"]).stdout).unwrap();
    let join = ["--join", &first.peer, "--token", token.trim()];
    // It belongs to a ring of which it has heard nothing yet, and which is gone.
    let data = killed_once_it_is(tempfile::tempdir().unwrap(), &join, "node.id");
    drop(first);
    let free = TcpListener::bind("127.0.0.1:0").unwrap();
    let http = free.local_addr().unwrap().to_string();
    drop(free);
    let _starting = Starting(serve(data.path(), &["--http", &http]).spawn().unwrap());
    let is_ok = |status, _: &str| status == StatusCode::OK;
    until_answered(&format!("http://{http}/health/live"), is_ok).await;
    until_answered(&format!("http://{http}/metrics"), |status, text| {
        is_ok(status, text) && text.contains("ringtail_replicate_certificate_expires_seconds")
    })
    .await;
    for (path, expect) in [
        ("/health/ready", "replaying"),
        ("/api/v1/status", "replays"),
    ] {
        until_answered(&format!("http://{http}{path}"), |status, text| {
            status == StatusCode::SERVICE_UNAVAILABLE && text.contains(expect)
        })
        .await;
    }
}
