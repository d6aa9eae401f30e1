//! Tests a disk whose writes fail for a reason other than lack of space.

use std::process::Command;

use reqwest::Method;
use serde_json::json;

use crate::support::{
    TestNode, http_client_builder,
    ring::{BROWSER, SITE, send, wait_for_count},
    serve,
};

#[tokio::test]
async fn node_exits_on_write_errors_and_keeps_acknowledged_events() {
    let data = tempfile::tempdir().unwrap();
    let usual = serve(data.path(), &[]);
    // With this signal ignored, a write beyond the file size limit returns an error.
    let mut ignoring_xfsz = Command::new("env");
    ignoring_xfsz
        .arg("--ignore-signal=XFSZ")
        .arg(usual.get_program())
        .args(usual.get_args())
        .envs(
            usual
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
    let node = TestNode::run(ignoring_xfsz, data);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }

    let limited = Command::new("prlimit")
        .args(["--fsize=0", "--pid", &node.status_of_process("Pid")])
        .status();
    assert!(limited.unwrap().success());
    let event = json!({"name": "pageview", "domain": SITE, "url": format!("https://{SITE}/")});
    let client = http_client_builder().user_agent(BROWSER);
    let request = client
        .build()
        .unwrap()
        .post(format!("{}/api/event", node.http));
    // The node may already have hit the limit and exited.
    if let Ok(response) = request.body(event.to_string()).send().await {
        assert!(response.status().is_server_error(), "{response:?}");
    }
    let (status, data) = node.ended().await;
    assert_eq!(status.code(), Some(7));

    wait_for_count(&TestNode::start_in(data, &[]), &token, 10).await;
}
