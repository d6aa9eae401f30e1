//! A disk whose writes fail for another reason than room.

use std::process::Command;

use reqwest::Method;
use serde_json::json;

use crate::support::{
    TestNode,
    ring::{BROWSER, SITE, send, until_counted},
    serve,
};

#[tokio::test]
async fn a_node_whose_writes_fail_ends_and_has_all_that_it_acknowledged() {
    let data = tempfile::tempdir().unwrap();
    let usual = serve(data.path(), &[]);
    // Without this signal a write beyond the limit is an error.
    let mut deaf = Command::new("env");
    deaf.arg("--ignore-signal=XFSZ")
        .arg(usual.get_program())
        .args(usual.get_args())
        .envs(
            usual
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
    let node = TestNode::run(deaf, data);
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
    let client = reqwest::Client::builder().no_proxy().user_agent(BROWSER);
    let request = client
        .build()
        .unwrap()
        .post(format!("{}/api/event", node.http));
    // The node may have met the limit, and ended, before.
    if let Ok(answer) = request.body(event.to_string()).send().await {
        assert!(answer.status().is_server_error(), "{answer:?}");
    }
    let (status, data) = node.ended().await;
    assert_eq!(status.code(), Some(7));

    until_counted(&TestNode::start_in(data, &[]), &token, 10).await;
}
