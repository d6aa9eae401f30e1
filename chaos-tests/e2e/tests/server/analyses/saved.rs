//! Saved funnels, and segments in analyses.

use ringtail_testkit::assert_wording;

use super::*;

#[tokio::test]
async fn funnels_are_saved_run_replaced_and_removed() {
    let node = shop(Host::Process).await;
    let path = format!("{SITE_PATH}/funnels");
    let segment =
        json!({"name": "Search", "filters": [["is", "visit:source", ["Google"]], page("/")]});
    let segment = node
        .admin(Method::POST, &format!("{SITE_PATH}/segments"), segment)
        .await;
    cli(
        &node,
        &[
            "funnel",
            "add",
            "Cart",
            "--step",
            "segment is Search",
            "--step",
            "/cart",
            "--within-seconds",
            "600",
        ],
    );
    let node = TestNode::start_in(node.kill(), &[]);
    let list = node.admin(Method::GET, &path, Value::Null).await;
    let typed: ringtail_api_model::FunnelList = serde_json::from_value(list.clone()).unwrap();
    assert_eq!(json!(typed), list);
    let saved = &typed.funnels[0];
    assert_eq!(saved.within_seconds, Some(600));
    assert!(cli(&node, &["funnel", "list"]).contains("Cart"));
    let visitors = |arguments: &[&str]| {
        let output = cli(
            &node,
            &[&["funnel", "run", "--range", "all", "--json"], arguments].concat(),
        );
        column(
            &serde_json::from_str::<Value>(&output).unwrap()["steps"],
            "visitors",
        )
    };
    assert_eq!(visitors(&["Cart"]), [2, 2]);
    assert_eq!(
        visitors(&["--step", "/", "--step", "/thanks", "--segment", "Search"]),
        [2, 1]
    );

    for (fields, status, expected) in [
        (json!({"name": "Cart"}), 409, "funnel"),
        (json!({"name": ""}), 400, "name"),
        (json!({"steps": [page("/")]}), 400, "steps"),
        (
            json!({"steps": [page("/"), ["is", "event:goal", ["Missing"]]]}),
            400,
            "Missing",
        ),
        (json!({"within_seconds": u64::MAX}), 400, "within_seconds"),
        (json!({"window": 5}), 400, "unknown field `window`"),
    ] {
        let funnel = with_fields(json!({"name": "Other", "steps": checkout()}), fields);
        assert_rejected(&node, &path, funnel, status, expected).await;
    }

    // The funnel outlives its segment, so that it can be repaired.
    cli(&node, &["segment", "remove", &segment["id"].to_string()]);
    let broken = with_fields(example("funnel", SITE), json!({"steps": saved.steps}));
    assert_rejected(&node, "/api/v2/funnel", broken, 400, "unknown segment").await;
    let id = saved.origin.id.to_string();
    node.admin(
        Method::PUT,
        &format!("{path}/{id}"),
        json!({"name": "Cart", "steps": checkout()}),
    )
    .await;
    assert_eq!(visitors(&[&id]), [4, 3, 2]);
    cli(&node, &["funnel", "remove", &id]);
    let output = node.cli(&["funnel", "run", "Cart", "--site", SITE]);
    assert_wording("unknown_funnel", String::from_utf8_lossy(&output.stderr));
}
