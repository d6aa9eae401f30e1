//! Tests of a node's log output and service manager notifications, including unwritable outputs.

use std::{
    fs::{self, File},
    os::unix::net::UnixDatagram,
    process::Stdio,
};

use anyhow::ensure;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    ring::{BROWSER, SITE, TIMEOUT, beacon, wait_for_count},
    serve, wait_for,
};

#[tokio::test]
async fn unwritable_log_output_does_not_affect_the_node() {
    let full = || Stdio::from(File::options().write(true).open("/dev/full").unwrap());
    let closed = || Stdio::from(std::io::pipe().unwrap().1);
    let outputs: [&dyn Fn() -> Stdio; 2] = [&full, &closed];
    for output in outputs {
        let mut node = TestNode::start_mute(output).await;
        let site = json!({"domain": SITE});
        node.admin(Method::POST, "/api/v1/sites", site).await;
        beacon(&node, BROWSER, 1).await;
        wait_for_count(&node, &node.token(), 1).await;
        assert!(node.is_running());
        node.terminate().await;
    }
}

#[tokio::test]
async fn startup_logs_only_the_address_token_path_readiness_and_setup_link() {
    let (node, log) = TestNode::start_logged_at("info");
    let printed = wait_for_log_text(&log, "/-/link#").await;
    let lines: Vec<&str> = printed.lines().collect();
    let token = node.path("admin.token");
    let expected = [&node.peer, token.to_str().unwrap(), "ready", "/-/link#"];
    assert_eq!(lines.len(), expected.len(), "{printed}");
    for (line, expected) in lines.iter().zip(expected) {
        assert!(line.contains(expected), "{expected}: {printed}");
    }
}

/// Waits until the log contains `text`, and returns the log.
async fn wait_for_log_text(log: &tempfile::NamedTempFile, text: &str) -> String {
    wait_for(async || {
        let printed = fs::read_to_string(log.path()).unwrap();
        ensure!(printed.contains(text), "{text}: {printed}");
        Ok(printed)
    })
    .await
}

#[tokio::test]
async fn sighup_reloads_log_levels_without_stopping_the_node() {
    let (data, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let config = folder.path().join("ringtail.toml");
    fs::write(&config, "log = \"warn\"\nlog_format = \"json\"\n").unwrap();
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), &["--config", config.to_str().unwrap()]);
    command.env_remove("RINGTAIL_LOG");
    command.stderr(log.reopen().unwrap());
    let mut node = TestNode::run(command, data);
    assert_eq!(fs::read_to_string(log.path()).unwrap(), "");

    fs::write(&config, "log = \"loud=louder\"\n").unwrap();
    node.hang_up();
    wait_for_log_text(&log, "cannot reload the configuration").await;
    let text = "log = \"info\"\nlog_format = \"json\"\nzone = \"rack-2\"\n";
    fs::write(&config, text).unwrap();
    node.hang_up();
    let printed = wait_for_log_text(&log, "reloaded").await;
    let lines = printed.lines().map(serde_json::from_str::<Value>);
    let last = lines.map(Result::unwrap).next_back().unwrap();
    assert_eq!(last["pending"], json!("zone"), "{printed}");
    assert!(node.is_running());
    node.admin(Method::GET, "/api/v1/keys", "".into()).await;
}

#[tokio::test]
async fn service_manager_is_notified_of_readiness_and_shutdown() {
    let (data, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let socket = folder.path().join("notify");
    let manager = UnixDatagram::bind(&socket).unwrap();
    manager.set_read_timeout(Some(TIMEOUT)).unwrap();
    let receive = || {
        let mut state = [0; 64];
        let length = manager.recv(&mut state).unwrap();
        String::from_utf8_lossy(&state[..length]).into_owned()
    };
    let mut command = serve(data.path(), &[]);
    let child = command.env("NOTIFY_SOCKET", &socket).stdout(Stdio::null());
    let child = child.spawn().unwrap();
    assert_eq!(receive(), "READY=1");
    let addresses = fs::read_to_string(data.path().join("addresses.json")).unwrap();
    let node = TestNode::of(child, data, &addresses);
    let added = node.cli(&["site", "add", SITE]);
    assert!(added.status.success(), "{added:?}");
    node.terminate().await;
    assert_eq!(receive(), "STOPPING=1");
}
