//! Chunks, interruptions and unreadable files.

use std::{fs::File, io::Write as _};

use flate2::{Compression, write::GzEncoder};
use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{ImportSite, counts};
use crate::support::binary_command;

async fn post(site: ImportSite<'_>, parameters: &str, body: &str) -> (StatusCode, Value) {
    let path = format!("/api/v1/imports/events?site={}&{parameters}", site.domain);
    site.node
        .send(Method::POST, &path, Some(site.token), body.to_owned())
        .await
}

/// Sends up to `chunks` chunks of 300 bytes, each of them twice, and adds up the first responses.
async fn upload(site: ImportSite<'_>, file: &str, chunks: usize) -> [u64; 2] {
    let (mut rest, mut cursor, mut sums) = (file, String::new(), [0, 0]);
    for _ in 0..chunks {
        let (parameters, body) = (
            format!("last={}{cursor}", rest.len() <= 300),
            &rest[..rest.len().min(300)],
        );
        let (status, receipt) = post(site, &parameters, body).await;
        assert!(status.is_success(), "{receipt}");
        assert_eq!(post(site, &parameters, body).await.1["accepted"], 0);
        sums = [0, 1].map(|index| sums[index] + counts(&receipt)[index]);
        let Some(offset) = receipt["next"]["offset"].as_u64() else {
            break;
        };
        rest = &file[offset as usize..];
        cursor = format!("&cursor={}", receipt["next"]["cursor"].as_str().unwrap());
    }
    sums
}

pub(super) async fn unreadable_files_store_nothing(site: ImportSite<'_>) {
    let ambiguous = "date,url\n01/02/2024,/";
    let mut errors = Vec::new();
    for (parameters, file) in [
        ("", ""),
        ("", "a,b\n1,2"),
        ("", ambiguous),
        ("", "{\"nmae\":\"a\"}"),
        ("", "date,url\n1980-01-01,/"),
        ("", "date,event\n2024-01-01,refund"),
        (
            "",
            &format!("date,url,city\n2024-01-01,/,{}", "x".repeat(2_001)),
        ),
        ("", &format!("date,url,props.{}", "x".repeat(2_001))),
        ("&cursor=abc", ambiguous),
        ("&date_order=ymd", ambiguous),
        ("&currency=euro", ambiguous),
    ] {
        let (status, response) = post(site, &format!("last=true{parameters}"), file).await;
        assert_eq!(status, 400, "{response}");
        let start: String = file.chars().take(40).collect();
        errors.push(format!(
            "{start:?}{parameters} => {}",
            response["error"].as_str().unwrap()
        ));
    }
    assert_wording("unreadable_uploads", errors.join("\n"));
    assert_eq!(site.json(&["import", "list"])["imports"], json!([]));
    assert_wording(
        "unknown_import",
        site.run(&["import", "undo", "7"]).unwrap_err(),
    );
    site.json(&[
        "import",
        "events",
        "--date-order",
        "mdy",
        &site.write("dates.csv", ambiguous),
    ]);
    assert_eq!(
        site.report("pageviews", "time:day event:page").await,
        ["2024-01-02 / 1"]
    );
}

pub(super) async fn interrupted_upload_resumes(site: ImportSite<'_>) {
    // Each row occurs three times, so chunks end between equal rows.
    let rows = (0..60).map(|row| format!("2024-03-01 10:{:02},/{},jo\n", row / 3, row / 3));
    let file = format!("time,url,visitor\n{}", String::from_iter(rows));
    let listed = || {
        let list = site.json(&["import", "list"]);
        Vec::from_iter(
            list["imports"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| json!([it["state"], it["count"]])),
        )
    };
    let [stored, _] = upload(site, &file, 3).await;
    assert_eq!(listed(), [json!(["unfinished", stored])]);
    assert_eq!(upload(site, &file, 100).await, [60 - stored, stored]);
    assert_eq!(upload(site, &file, 100).await, [0, 60]);
    assert_eq!(site.report("pageviews", "").await, ["60"]);
    // This file has the same start and length, but it differs later.
    assert_eq!(
        upload(site, &file.replace("/15", "/xx"), 100).await,
        [3, 57]
    );
    assert_eq!(listed(), [json!(["finished", 63])]);
}

pub(super) async fn compressed_input_is_read_in_chunks(site: ImportSite<'_>) {
    let mut file = GzEncoder::new(Vec::new(), Compression::none());
    writeln!(file, "order,date,product,price,notes").unwrap();
    for row in 0..48 {
        writeln!(
            file,
            "{},01/02/2024,Pan,1,{}",
            1 + row / 6,
            "x".repeat(100_000)
        )
        .unwrap();
    }
    // Only the second chunk shows the order of day and month.
    writeln!(file, "last,13/02/2024,Pan,1,").unwrap();
    let output = binary_command()
        .args(["import", "events", "--site", site.domain, "-", "--data-dir"])
        .arg(site.node.data.path())
        .stdin(File::open(site.write("orders.gz", file.finish().unwrap())).unwrap())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(
        site.report("orders item_quantity", "time:day item:name")
            .await,
        ["2024-02-01 Pan 8 48", "2024-02-13 Pan 1 1"]
    );
}

pub(super) fn other_options_require_an_undo(site: ImportSite<'_>) {
    let file = site.write("options.csv", "order,date,total\n1,01/02/2024,5");
    let import = |order, currency| {
        site.run(&[
            "import",
            "events",
            "--date-order",
            order,
            "--currency",
            currency,
            &file,
        ])
    };
    import("dmy", "EUR").unwrap();
    for (order, currency) in [("mdy", "EUR"), ("dmy", "USD")] {
        let error = import(order, currency).unwrap_err();
        assert!(error.contains("undo import"), "{error}");
    }
    import("dmy", "EUR").unwrap();
}
