//! What a node says, to whom, and what comes of it when nobody can hear it.

use std::{
    fs::{self, File},
    os::unix::net::UnixDatagram,
    process::Stdio,
};

use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::support::{
    TestNode,
    ring::{BROWSER, LOOK, PATIENCE, SITE, beacon, until_counted},
    serve,
};

#[tokio::test]
async fn a_log_that_cannot_be_written_costs_its_lines_and_nothing_else() {
    let full = || Stdio::from(File::options().write(true).open("/dev/full").unwrap());
    let closed = || Stdio::from(std::io::pipe().unwrap().1);
    let outputs: [&dyn Fn() -> Stdio; 2] = [&full, &closed];
    for output in outputs {
        let mut node = TestNode::start_mute(output).await;
        let site = json!({"domain": SITE});
        node.admin(Method::POST, "/api/v1/sites", site).await;
        beacon(&node, BROWSER, 1).await;
        until_counted(&node, &node.token(), 1).await;
        assert!(node.is_running());
        node.terminate().await;
    }
}

#[tokio::test]
async fn a_start_says_in_three_lines_where_it_serves_where_the_token_is_and_that_it_is_ready() {
    let (node, log) = TestNode::start_logged_at("info");
    let said = fs::read_to_string(log.path()).unwrap();
    let lines: Vec<&str> = said.lines().collect();
    let token = node.path("admin.token");
    let expect = [&node.peer, token.to_str().unwrap(), "ready"];
    assert_eq!(lines.len(), expect.len(), "{said}");
    for (line, expect) in lines.iter().zip(expect) {
        assert!(line.contains(expect), "{expect}: {said}");
    }
}

/// Waits until a log holds a text.
async fn until_said(log: &tempfile::NamedTempFile, text: &str) -> String {
    let begin = Instant::now();
    loop {
        let said = fs::read_to_string(log.path()).unwrap();
        if said.contains(text) {
            return said;
        }
        assert!(begin.elapsed() < PATIENCE, "{text}: {said}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn a_hangup_reads_the_levels_again_and_ends_no_node() {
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
    until_said(&log, "stays as it was").await;
    let text = "log = \"info\"\nlog_format = \"json\"\nzone = \"rack-2\"\n";
    fs::write(&config, text).unwrap();
    node.hang_up();
    let said = until_said(&log, "reloaded").await;
    let lines = said.lines().map(serde_json::from_str::<Value>);
    let last = lines.map(Result::unwrap).next_back().unwrap();
    assert_eq!(last["waiting"], json!("zone"), "{said}");
    assert!(node.is_running());
    node.admin(Method::GET, "/api/v1/keys", "".into()).await;
}

#[tokio::test]
async fn the_service_manager_hears_when_commands_find_the_node_and_when_it_stops() {
    let (data, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let socket = folder.path().join("notify");
    let manager = UnixDatagram::bind(&socket).unwrap();
    manager.set_read_timeout(Some(PATIENCE)).unwrap();
    let hear = || {
        let mut state = [0; 64];
        let length = manager.recv(&mut state).unwrap();
        String::from_utf8_lossy(&state[..length]).into_owned()
    };
    let mut command = serve(data.path(), &[]);
    let child = command.env("NOTIFY_SOCKET", &socket).stdout(Stdio::null());
    let child = child.spawn().unwrap();
    assert_eq!(hear(), "READY=1");
    let addresses = fs::read_to_string(data.path().join("addresses.json")).unwrap();
    let node = TestNode::of(child, data, &addresses);
    let added = node.cli(&["site", "add", SITE]);
    assert!(added.status.success(), "{added:?}");
    node.terminate().await;
    assert_eq!(hear(), "STOPPING=1");
}
