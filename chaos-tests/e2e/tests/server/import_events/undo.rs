//! Undoing imports in a ring.

use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::Value;
use tokio_postgres::NoTls;

use super::{ImportSite, counts};
use crate::support::ring::{
    BROWSER, ring_of_three_with, wait_for_latest_features, wait_for_preferred_leaders, wait_until,
};

const FIRST: &str = "time,url,visitor\n2024-03-01 10:00,/first,a\n2024-03-02 10:00,/both,b\n";
const SECOND: &str = "time,url,visitor\n2024-03-02 10:00,/both,b\n2024-03-03 10:00,/second,c\n";

/// Checks that reports, exports and SQL have one view of each of these pages, and no other.
async fn assert_pages(site: ImportSite<'_>, expected: &[&str]) {
    // A list request makes the node catch up with the metadata.
    site.json(&["import", "list"]);
    let rows = Vec::from_iter(expected.iter().map(|page| format!("{page} 1")));
    assert_eq!(site.report("pageviews", "event:page").await, rows);

    let export = site
        .run(&["export", "--range", "2024-01-01,2024-12-31"])
        .unwrap();
    let mut pages = Vec::from_iter(
        export
            .lines()
            .skip(1)
            .map(|row| row.split(',').nth(2).unwrap()),
    );
    pages.sort_unstable();
    assert_eq!(pages, expected);

    let address = format!(
        "postgresql://anyone:{}@{}/ringtail",
        site.token.trim(),
        site.node.postgres
    );
    let (client, connection) = tokio_postgres::connect(&address, NoTls).await.unwrap();
    tokio::spawn(connection);
    for sql in [
        "SELECT page FROM events ORDER BY 1",
        "SELECT entry_page FROM visits ORDER BY 1",
    ] {
        let rows = client.query(sql, &[]).await.unwrap();
        assert_eq!(
            Vec::from_iter(rows.iter().map(|row| row.get::<_, &str>(0))),
            expected,
            "{sql}"
        );
    }
}

#[tokio::test]
async fn undone_import_is_gone_everywhere_and_can_be_imported_again() {
    let (nodes, token) = ring_of_three_with(&[("RINGTAIL_ARCHIVE", "own")]).await;
    wait_for_latest_features(&nodes[0]).await;
    wait_for_preferred_leaders(&nodes[0], &token).await;
    let site = ImportSite::add(&nodes[0], &token, "undo.test").await;
    let log = format!(
        "203.0.113.1 - - [04/Mar/2024:09:00:00 +0000] \"GET /log HTTP/1.1\" 200 5 \"-\" \"{BROWSER}\"\n"
    );
    let import_log = ["import", "access-log", &site.write("access.log", log)];
    site.import("first.csv", FIRST);
    assert_eq!(
        counts(&site.import("copy.csv", FIRST.replace(',', ";"))),
        [0, 2]
    );
    assert_eq!(counts(&site.import("second.csv", SECOND)), [1, 1]);
    site.json(&import_log);
    let listed = |field: &str| {
        let list = site.json(&["import", "list"]);
        Vec::from_iter(
            list["imports"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| it[field].as_str().unwrap().to_owned()),
        )
    };
    assert_eq!(
        listed("name"),
        ["access.log", "second.csv", "copy.csv", "first.csv"]
    );

    let ids = listed("id");
    assert_eq!(
        site.json(&["import", "undo", &ids[3], "--detach"])["state"],
        "undoing"
    );
    site.json(&["import", "undo", &ids[0], "--detach"]);
    assert_wording("import_during_undo", site.run(&import_log).unwrap_err());
    for id in [&ids[3], &ids[0]] {
        site.json(&["import", "undo", id]);
    }
    assert_eq!(listed("state"), ["undone", "finished", "undone", "undone"]);
    for node in &nodes {
        assert_pages(ImportSite { node, ..site }, &["/both", "/second"]).await;
    }
    let erasures = nodes[0]
        .admin(Method::GET, "/api/v1/erasures", Value::Null)
        .await;
    assert!(erasures["erasures"].as_array().unwrap().is_empty());

    assert_eq!(counts(&site.json(&import_log)), [1, 0]);
    site.run(&[
        "reprocess",
        "--rules",
        &site.write("rules.toml", "[[pages]]\nlower_case = true"),
    ])
    .unwrap();
    wait_until(async || site.run(&["reprocess", "switch"]).is_ok()).await;
    assert_eq!(site.report("pageviews", "").await, ["3"]);
    assert_eq!(
        counts(
            &ImportSite {
                node: &nodes[1],
                ..site
            }
            .import("first.csv", FIRST)
        ),
        [1, 1]
    );
    assert_pages(site, &["/both", "/first", "/log", "/second"]).await;

    // A corrected file is not a copy, so its amounts replace the undone ones.
    site.import("wrong.csv", "order,date,total\n1,2024-03-05,5.5");
    site.import("corrected.csv", "order,date,total\n1,2024-03-05,7.5");
    site.json(&["import", "undo", &listed("id")[1]]);
    assert_eq!(listed("state")[..2], ["finished", "undone"]);
    assert_eq!(site.report("orders gross_revenue", "").await, ["1 7.5"]);
}

#[tokio::test]
async fn a_small_import_is_undone_without_rebuilding_the_site() {
    let (nodes, token) = ring_of_three_with(&[("RINGTAIL_ARCHIVE", "own")]).await;
    wait_for_latest_features(&nodes[0]).await;
    wait_for_preferred_leaders(&nodes[0], &token).await;
    let site = ImportSite::add(&nodes[0], &token, "undo.test").await;
    let mistake = "time,url,visitor\n2024-03-01 09:55,/mistake,a\n2024-04-01 10:00,/other,d\n";
    for (name, content) in [
        ("first.csv", FIRST),
        ("mistake.csv", mistake),
        ("order.csv", "order,date,total\n1,2024-03-05,5.5"),
    ] {
        site.import(name, content);
        assert!(nodes[0].cli(&["archive", "seal"]).status.success());
    }
    for import in &site.json(&["import", "list"])["imports"]
        .as_array()
        .unwrap()[..2]
    {
        site.json(&["import", "undo", import["id"].as_str().unwrap()]);
    }
    for node in &nodes {
        assert_pages(ImportSite { node, ..site }, &["/both", "/first"]).await;
        assert_eq!(
            node.prometheus_value("ringtail_erasure_full_replays_total")
                .await,
            0
        );
    }
    assert_eq!(site.report("orders", "").await, ["0"]);
    assert_eq!(counts(&site.import("mistake.csv", mistake)), [2, 0]);
}
