//! Tests of SQL on real nodes: results, limits, distributed execution and common clients.

mod clients;
mod dialect;
mod flight;
mod limits;
mod numbers;
mod protocol;
mod ring;
mod sales;

use anyhow::ensure;
use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use ringtail_testkit::{
    require,
    tools::{JAVAC, MAVEN, PYTHON},
};
use serde_json::{Value, json};
use tokio_postgres::{Client, Error, NoTls, SimpleQueryMessage};

use crate::support::{Host, TestNode, ring::BROWSER, wait_for};

const SAMPLE: &str = "semicomplete.com";
const SHOP: &str = "shop.test";
/// Frequent checkpoints, so that late events are counted quickly.
const FAST_CHECKPOINTS: &[(&str, &str)] = &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
/// Statements that run until they are cancelled or time out.
const ENDLESS_ROWS: &str =
    "SELECT value, repeat('x', 1000 + value % 2) FROM generate_series(1, 1000000000000)";
const ENDLESS_SUM: &str = "SELECT sum(value % 7) FROM generate_series(1, 1000000000000)";

async fn try_to_connect(node: &TestNode, key: &str) -> Result<Client, Error> {
    let address = format!(
        "postgresql://anyone:{}@{}/ringtail",
        key.trim(),
        node.postgres
    );
    let (client, connection) = tokio_postgres::connect(&address, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

pub(crate) async fn connect(node: &TestNode, key: &str) -> Client {
    try_to_connect(node, key).await.unwrap()
}

/// Runs a statement and returns its rows, with the values separated by spaces.
pub(crate) async fn rows(client: &Client, sql: &str) -> Vec<String> {
    let messages = client.simple_query(sql).await;
    let messages = messages.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
    let rows = messages.iter().filter_map(|message| match message {
        SimpleQueryMessage::Row(row) => Some(row),
        _ => None,
    });
    let values = |row: &tokio_postgres::SimpleQueryRow| {
        let values = (0..row.len()).map(|at| row.get(at).unwrap_or("NULL"));
        values.collect::<Vec<_>>().join(" ")
    };
    rows.map(values).collect()
}

/// Formats an error's SQLSTATE and message.
fn error_text(error: &Error) -> String {
    let error = error.as_db_error().unwrap_or_else(|| panic!("{error:?}"));
    format!("{} {}", error.code().code(), error.message())
}

/// Returns the code and message of a statement that must fail and leave the connection usable.
async fn sql_error(client: &Client, sql: &str) -> String {
    let short: String = sql.chars().take(200).collect();
    let Err(error) = client.simple_query(sql).await else {
        panic!("the statement succeeded: {short}");
    };
    assert_eq!(rows(client, "SELECT 1").await, ["1"]);
    error_text(&error)
}

/// Like [`sql_error`], and asserts that the error contains the given text.
async fn assert_sql_error(client: &Client, sql: &str, expected_text: &str) {
    let error = sql_error(client, sql).await;
    assert!(error.contains(expected_text), "{sql:.200}: {error}");
}

/// Returns a report over a site's whole history, formatted like [`rows`] and sorted.
async fn report_rows(
    node: &TestNode,
    key: &str,
    site: &str,
    dimension: &str,
    metrics: &[&str],
) -> Vec<String> {
    let query = json!({"site_id": site, "date_range": "all", "metrics": metrics, "dimensions": [dimension]});
    let report = wait_for(async || {
        let (_, report) = node
            .send(Method::POST, "/api/v2/query", Some(key), query.to_string())
            .await;
        ensure!(report["meta"]["pending_late"] == json!(0), "{report}");
        Ok(report)
    })
    .await;
    let rows = report["results"].as_array().unwrap().iter().map(|row| {
        let numbers = row["metrics"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| format!(" {it}"));
        row["dimensions"][0].as_str().unwrap().to_owned() + &numbers.collect::<String>()
    });
    let mut rows: Vec<String> = rows.collect();
    rows.sort();
    rows
}

async fn wait_for_running_statements(node: &TestNode, statements: u64) {
    wait_for(async || {
        ensure!(
            node.prometheus_value("ringtail_sql_statements_running")
                .await
                == statements,
            "expected {statements} running statements"
        );
        Ok(())
    })
    .await;
}

fn command(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(arguments);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Imports the sample log in a time zone whose days and hours differ from UTC's.
fn import_sample(node: &TestNode) {
    command(node, &["site", "add", SAMPLE, "--timezone", "Asia/Kolkata"]);
    let log = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../ops/sample/access.log.gz"
    );
    command(node, &["import", "access-log", "--site", SAMPLE, log]);
}

/// Returns an event with a new id, dated `minutes` ago.
fn event(site: &str, visitor: &str, minutes: i64, name: &str, page: &str) -> Value {
    let time = Timestamp::now() - SignedDuration::from_mins(minutes);
    json!({
        "id": uuid::Uuid::new_v4(),
        "name": name,
        "url": format!("https://{site}{page}"),
        "time": time.as_second(),
        "visitor": visitor,
        "user_agent": BROWSER,
    })
}

/// Sends two days of visits, the last of which is still open. Each has a duplicate event, an engagement and a bot
/// event, and every third has a sale.
async fn send_visits(node: &TestNode, key: &str, site: &str, people: &str) {
    let mut events = Vec::new();
    for visit in (0..24_i64).rev() {
        let (visitor, minutes) = (format!("{people} {}", visit % 9), 2 + visit * 113);
        let event = |ago, name, page| event(site, &visitor, minutes - ago, name, page);
        let (mut entry, mut read, mut robot) = (
            event(0, "pageview", "/"),
            event(1, "engagement", "/"),
            event(1, "pageview", "/"),
        );
        if visit % 2 == 0 {
            entry["referrer"] = json!("https://www.google.com/");
        }
        read["engaged_ms"] = json!(4_000);
        robot["user_agent"] =
            json!("Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)");
        events.extend([entry.clone(), entry, read, robot]);
        if visit % 3 == 0 {
            let mut sale = event(2, "Purchase", "/thanks");
            sale["revenue"] = json!({"amount": "12.50", "currency": "EUR"});
            sale["props"] = json!({"plan": "pro", "note": "it's \"ü\""});
            events.extend([event(1, "pageview", "/cart"), sale]);
        }
    }
    let body = json!({"site": site, "events": events}).to_string();
    let (status, response) = node
        .send(Method::POST, "/api/v1/events", Some(key), body)
        .await;
    assert!(status.is_success(), "{response}");
}

/// Starts a node with the sample log and the shop, and returns it with an admin connection.
async fn node_with_data(host: Host, environment: &[(&str, &str)]) -> (TestNode, Client) {
    let node = TestNode::start_on(host, environment);
    import_sample(&node);
    command(
        &node,
        &["site", "add", SHOP, "--timezone", "America/New_York"],
    );
    send_visits(&node, &node.token(), SHOP, "early").await;
    let client = connect(&node, &node.token()).await;
    (node, client)
}

/// Runs the checks that only read. They share a node, because loading its data takes longer than most of them.
#[tokio::test]
async fn statements_get_the_expected_results() {
    let (node, _) = node_with_data(Host::InProcess, FAST_CHECKPOINTS).await;
    // This report waits until the shop's late events are counted.
    report_rows(&node, &node.token(), SHOP, "time:day", &["events"]).await;
    dialect::chart_expressions_have_the_same_values_as_in_postgres(&node).await;
    dialect::statements_have_postgres_semantics(&node).await;
    clients::catalog_supports_the_queries_of_bi_tools(&node).await;
    protocol::parameters_take_the_type_of_their_position(&node).await;
    protocol::numeric_parameters_keep_their_decimals(&node).await;
    protocol::prepare_and_execute_work_as_statements(&node).await;
    protocol::copy_writes_each_format(&node).await;
    protocol::settings_and_errors_behave_as_in_postgres(&node).await;
    clients::catalog_has_the_comments_of_columns(&node).await;
}

#[tokio::test]
async fn python_and_java_clients_get_the_expected_results() {
    // Stop before the data is loaded if a client cannot run.
    for tool in [PYTHON, JAVAC, MAVEN] {
        require(tool);
    }
    let (node, _) = node_with_data(Host::InProcess, FAST_CHECKPOINTS).await;
    report_rows(&node, &node.token(), SHOP, "time:day", &["events"]).await;
    clients::arrow_jdbc_driver_reads_all_metadata(&node);
    let expected = clients::expectations(&node).await;
    clients::psycopg_sqlalchemy_and_adbc_see_the_numbers(&node, expected.clone());
    clients::pgjdbc_lists_the_tables_and_sees_the_numbers(&node, expected);
}
