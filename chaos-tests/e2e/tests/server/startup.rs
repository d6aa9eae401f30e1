//! Tests of rejected startups, and of a node's responses before it is ready.

use std::{fs, process::Child};

use anyhow::ensure;
use reqwest::{Method, StatusCode};
use ringtail_harness::process::reserve_address;
use ringtail_testkit::assert_wording;
use serde_json::json;

use crate::support::{
    TestNode, failed_start_in, http_client, kill_when_file_exists, ringtail, serve, wait_for,
};

/// A node process that may never become ready. It is killed on drop.
struct StartingNode(Child);

impl Drop for StartingNode {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Polls the URL until the response satisfies `predicate`.
async fn wait_for_response(url: &str, predicate: impl Fn(StatusCode, &str) -> bool) {
    let client = http_client();
    wait_for(async || {
        let response = client.get(url).send().await;
        let result = match response {
            Ok(response) => (response.status(), response.text().await.unwrap()),
            Err(error) => (StatusCode::BAD_GATEWAY, error.to_string()),
        };
        ensure!(predicate(result.0, &result.1), "{url}: {result:?}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn invalid_token_file_prevents_startup_and_an_empty_key_is_rejected() {
    let node = TestNode::start();
    let (status, _) = node.send(Method::GET, "/api/v1/keys", Some(""), "").await;
    assert_eq!(status, StatusCode::UNAUTHORIZED);
    let data = node.terminate().await;
    let file = data.path().join("admin.token");
    for text in ["", "\n", "too short"] {
        fs::write(&file, text).unwrap();
        let stderr = failed_start_in(&data, &[]);
        assert_wording("invalid_admin_token_file", &stderr);
    }
    // A lost token can be replaced manually.
    fs::write(&file, "a long replacement admin token").unwrap();
    let mut command = serve(data.path(), &[]);
    let log = tempfile::NamedTempFile::new().unwrap();
    command.stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    node.admin(Method::GET, "/api/v1/keys", "".into()).await;
    let logged = fs::read_to_string(log.path()).unwrap();
    assert!(logged.contains("`ringtail key revoke 1`"), "{logged}");
}

#[tokio::test]
async fn invalid_settings_create_nothing_and_a_misspelt_guard_creates_no_ring() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let assert_rejected = |variable: &str, value: &str, expected: &str| {
        let output = serve(&data, &[]).env(variable, value).output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{stderr}");
        assert!(stderr.contains(expected), "{stderr}");
        assert!(!data.exists(), "{variable}");
    };
    assert_rejected("RINGTAIL_TRUSTED_PROXIES", "[10.0.0.1/33]", "10.0.0.1/33");
    assert_rejected("RINGTAIL_REQUIRE_DATA", "true", "RINGTAIL_REQUIRES_DATA");
    // Other unknown variables may belong to other software, and the guard is irrelevant once data exists.
    let data = TestNode::start().terminate().await;
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), &[]);
    command
        .env("RINGTAIL_REQUIRE_DATA", "true")
        .env("RINGTAIL_PORT", "tcp://192.0.2.7:80");
    command.stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    let logged = fs::read_to_string(log.path()).unwrap();
    assert!(
        logged.contains("RINGTAIL_PORT, RINGTAIL_REQUIRE_DATA")
            && logged.contains("RINGTAIL_REQUIRES_DATA"),
        "{logged}"
    );

    let older = node.terminate().await;
    let output = serve(older.path(), &[])
        .env("RINGTAIL_FEATURE_LEVEL_MAX", "3")
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("unset feature_level_max"), "{stderr}");
}

#[tokio::test]
async fn commands_use_the_node_named_by_the_data_directory_variable() {
    let node = TestNode::start();
    let directory = node.data.path().to_str().unwrap();
    let named = [("RINGTAIL_DATA_DIRECTORY", directory)];
    let list = ringtail(&["site", "list"], &named);
    assert!(list.status.success(), "{list:?}");
    // The directory's token is not sent to an explicitly named server.
    let output = ringtail(&["site", "list", "--server", &node.http], &named);
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(stderr.contains("(401)"), "{stderr}");
    let missing = node.path("missing");
    let named = [("RINGTAIL_DATA_DIRECTORY", missing.to_str().unwrap())];
    let output = ringtail(&["site", "list"], &named);
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_wording("command_without_node", &stderr);
}

#[tokio::test]
async fn missing_key_gives_a_hint_and_config_shows_the_source_of_settings() {
    let node = TestNode::start();
    let address = node.http.replace("http://", "");
    let output = ringtail(&["status", "--server", &address], &[]);
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_wording("command_without_key", &stderr);

    let arguments = ["config", "--http", "localhost:9"];
    let printed = ringtail(
        &arguments,
        &[("RINGTAIL_ZONE", "rack-1"), ("RINGTAIL_ZONES", "x")],
    );
    let text = String::from_utf8_lossy(&printed.stdout).into_owned();
    for expected in [
        "# From RINGTAIL_ZONE.\nzone = \"rack-1\"\n",
        "# From --http.\nhttp_address = \"127.0.0.1:9\"\n",
        "\n#partitions = 4\n",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    let stderr = String::from_utf8_lossy(&printed.stderr).into_owned();
    assert!(
        stderr.contains("RINGTAIL_ZONES") && stderr.contains("RINGTAIL_ZONE?"),
        "{stderr}"
    );
}

#[tokio::test]
async fn node_with_an_unmounted_disk_rejects_events_or_can_be_kept_from_starting() {
    let event = json!({"domain": "shop.test", "name": "pageview", "url": "https://shop.test/"});
    let events =
        json!({"site": "shop.test", "events": [{"name": "pageview", "url": "https://shop.test/"}]});
    let responses = async |node: &TestNode| {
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
    // With an empty directory the node looks like any new ring.
    let node = TestNode::start();
    assert_eq!(responses(&node).await, (503, 503, 200, json!("no_site")));
    let site = json!({"domain": "shop.test"});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    assert_eq!(responses(&node).await, (202, 200, 200, json!("open")));

    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("ringtail.toml");
    fs::write(&config, "requires_data = true\n").unwrap();
    let config = ["--config", config.to_str().unwrap()];
    let unmounted = tempfile::tempdir().unwrap();
    let stderr = failed_start_in(&unmounted, &config);
    assert_wording("required_data_missing", &stderr);
    assert_eq!(fs::read_dir(unmounted.path()).unwrap().count(), 0);
    TestNode::start_in(node.terminate().await, &config);
}

#[tokio::test]
async fn node_that_is_not_ready_serves_liveness_and_metrics() {
    let first = TestNode::start();
    let token = String::from_utf8(first.cli(&["token", "create"]).stdout).unwrap();
    let join = ["--join", &first.peer, "--token", token.trim()];
    // The node belongs to a ring that it has not synced with yet and that no longer exists.
    let data = kill_when_file_exists(tempfile::tempdir().unwrap(), &join, "node.id");
    drop(first);
    let http = reserve_address().unwrap();
    let _starting = StartingNode(serve(data.path(), &["--http", &http]).spawn().unwrap());
    let is_ok = |status, _: &str| status == StatusCode::OK;
    wait_for_response(&format!("http://{http}/health/live"), is_ok).await;
    wait_for_response(&format!("http://{http}/metrics"), |status, text| {
        is_ok(status, text) && text.contains("ringtail_replicate_certificate_expires_seconds")
    })
    .await;
    for (path, expected) in [
        ("/health/ready", "replaying"),
        ("/api/v1/status", "replaying"),
    ] {
        wait_for_response(&format!("http://{http}{path}"), |status, text| {
            status == StatusCode::SERVICE_UNAVAILABLE && text.contains(expected)
        })
        .await;
    }
}

#[test]
fn licences_are_printed_without_a_node() {
    let output = crate::support::ringtail(&["licences"], &[]);
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    for part in ["Apache License", "\ntokio 1.", "solid-js", "DB-IP"] {
        assert!(text.contains(part), "{part}");
    }
}
