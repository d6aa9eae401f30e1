//! Tests of loading exchange rates and of their effect on reports.

use std::fs;

use jiff::{SignedDuration, Timestamp};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::TestNode;

const SITE: &str = "shop.test";
const RATES: &str = "/api/v1/rates";

fn days_ago(days: i64, format: &str) -> String {
    (Timestamp::now() - SignedDuration::from_hours(24 * days))
        .strftime(format)
        .to_string()
}

fn cli(node: &TestNode, arguments: &[&str]) -> Result<Value, String> {
    let output = node.cli(&[arguments, &["--json"]].concat());
    if output.status.success() {
        Ok(serde_json::from_slice(&output.stdout).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

/// Loads a file, and returns the numbers of added, changed and unchanged rates.
fn load(node: &TestNode, text: &str, options: &[&str]) -> Result<[u64; 3], String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, text).unwrap();
    let receipt = cli(
        node,
        &[&["rates", "load", file.path().to_str().unwrap()], options].concat(),
    )?;
    Ok(["added", "changed", "unchanged"].map(|name| receipt[name].as_u64().unwrap()))
}

async fn revenue(node: &TestNode) -> Value {
    let query = json!({"site_id": SITE, "date_range": "all", "metrics": ["gross_revenue"]});
    node.metrics(query).await[0]["long"].take()
}

#[tokio::test]
async fn reports_follow_the_rates_and_the_reporting_currency() {
    let node = TestNode::start();
    cli(&node, &["site", "add", SITE]).unwrap();
    cli(&node, &["site", "set", SITE, "--currency", "EUR"]).unwrap();
    let order =
        json!({"name": "purchase", "order_id": "1", "revenue": {"amount": 100, "currency": "USD"}});
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": [order]}),
    )
    .await;
    assert_eq!(cli(&node, &["rates", "status"]).unwrap()["days"], 0);

    let old = format!(
        "Date,USD,CYP,\n{},5,N/A,\n1999-01-04,1.25,0.5,\n",
        days_ago(9, "%F")
    );
    assert_eq!(load(&node, &old, &[]), Ok([3, 0, 0]));
    assert_eq!(revenue(&node).await, "$100.00", "the rate is too old");
    let audit = cli(&node, &["audit"]).unwrap();
    assert_eq!(load(&node, &old, &[]), Ok([0, 0, 3]));
    assert_eq!(cli(&node, &["audit"]).unwrap(), audit);

    let day = days_ago(2, "%d %B %Y");
    assert_eq!(
        load(&node, &format!("Date, USD, GBP, \n{day}, 2, 0.75, \n"), &[]),
        Ok([2, 0, 0])
    );
    assert_eq!(revenue(&node).await, "€50.00");
    let corrected = format!("Date;USD\n{day};1,250\n");
    assert_eq!(
        load(&node, &corrected, &["--decimal-mark", "comma"]),
        Ok([0, 1, 0])
    );
    assert_eq!(revenue(&node).await, "€80.00");
    cli(&node, &["site", "set", SITE, "--currency", "GBP"]).unwrap();
    assert_eq!(revenue(&node).await, "£60.00");

    let status = cli(&node, &["rates", "status"]).unwrap();
    assert_eq!(
        (&status["days"], &status["first_day"]),
        (&json!(3), &json!("1999-01-04"))
    );
    assert_eq!(status["currencies"][2]["rate"], "1.25");
    assert_invalid_files_are_rejected(&node);
    assert_invalid_requests_are_rejected(&node).await;
    let node = TestNode::start_in(node.kill(), &[]);
    assert_eq!(cli(&node, &["rates", "status"]).unwrap(), status);
    assert_eq!(revenue(&node).await, "£60.00");
}

/// The valid first row of each file must not be stored either.
fn assert_invalid_files_are_rejected(node: &TestNode) {
    let codes: String = ('A'..='Z')
        .map(|letter| format!(",XA{letter},XB{letter}"))
        .collect();
    let wide = format!(
        "Date{codes}\n2020-01-02,2{}\n2020-02-03{}\n",
        ",".repeat(51),
        ",2".repeat(52)
    );
    for (text, expected) in [
        ("Date,USD\n2020-01-02,1.1\n2020-02-03,high\n", "line 3"),
        (&wide, "52 currencies"),
        (&"\n".repeat((8 << 20) + 1), "8 MiB"),
    ] {
        let error = load(node, text, &[]).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

async fn assert_invalid_requests_are_rejected(node: &TestNode) {
    let key = node
        .admin(
            Method::POST,
            "/api/v1/keys",
            json!({"site": SITE, "scope": "admin"}),
        )
        .await;
    let (site_admin, operator) = (key["secret"].as_str().unwrap(), node.token());
    for (method, path, key, expected) in [
        (Method::GET, RATES, site_admin, StatusCode::FORBIDDEN),
        (Method::POST, RATES, site_admin, StatusCode::FORBIDDEN),
        (
            Method::POST,
            "/api/v1/rates?date_order=any",
            &operator,
            StatusCode::BAD_REQUEST,
        ),
    ] {
        let (status, response) = node
            .send(method, path, Some(key), "Date,USD\n2020-01-02,1.1")
            .await;
        assert_eq!(status, expected, "{response}");
    }
}
