//! Tests with Arrow Flight SQL clients that stall, disconnect or send wrong passwords.

use arrow_flight::{decode::FlightRecordBatchStream, sql::client::FlightSqlServiceClient};
use futures::TryStreamExt as _;
use ringtail_testkit::assert_wording;
use tonic::transport::{Channel, Endpoint};

use super::{ENDLESS_ROWS, ENDLESS_SUM, wait_for_running_statements};
use crate::support::{Host, TestNode};

type Client = FlightSqlServiceClient<Channel>;

async fn connect(node: &TestNode) -> Client {
    let endpoint = Endpoint::from_shared(node.grpc.clone()).unwrap();
    let mut client = Client::new(endpoint.connect().await.unwrap());
    client.set_token(node.token().trim().to_owned());
    client
}

async fn execute(client: &mut Client, sql: &str) -> FlightRecordBatchStream {
    let info = client.execute(sql.to_owned(), None).await.unwrap();
    let ticket = info.endpoint[0].ticket.clone().unwrap();
    client.do_get(ticket).await.unwrap()
}

/// Returns the number of rows in the stream, or its error.
async fn count(response: FlightRecordBatchStream) -> Result<usize, String> {
    let rows = response.try_fold(0, async |rows, batch| Ok(rows + batch.num_rows()));
    rows.await.map_err(|error| error.to_string())
}

#[tokio::test]
async fn stalled_client_releases_its_resources_at_the_timeout() {
    let node = TestNode::start_on(Host::Process, &[("RINGTAIL_SQL_SECONDS_MAX", "5")]);
    let stalled = execute(&mut connect(&node).await, ENDLESS_ROWS).await;
    wait_for_running_statements(&node, 0).await;
    let message = count(stalled).await.unwrap_err();
    assert_wording("flight_statement_timeout", &message);
}

#[tokio::test]
async fn statement_ends_when_its_client_disconnects() {
    let node = TestNode::start_on(Host::Process, &[("RINGTAIL_SQL_SECONDS_MAX", "3600")]);
    let mut client = connect(&node).await;
    for sql in [ENDLESS_ROWS, ENDLESS_SUM] {
        let response = execute(&mut client, sql).await;
        wait_for_running_statements(&node, 1).await;
        drop(response);
        wait_for_running_statements(&node, 0).await;
    }
}

#[tokio::test]
async fn wrong_passwords_are_rejected_and_counted_without_a_lockout() {
    let node = TestNode::start();
    let mut client = connect(&node).await;
    client.clear_token();
    for guess in 0..1_000 {
        let rejected = client.handshake("anyone", &format!("guess-{guess}")).await;
        let message = rejected.unwrap_err().to_string();
        assert!(message.contains("authentication"), "{message}");
    }
    let rejections_metric = "ringtail_sql_errors_total{kind=\"unauthenticated\"}";
    assert_eq!(node.prometheus_value(rejections_metric).await, 1_000);
    let key = node.token();
    client.handshake("anyone", key.trim()).await.unwrap();
    assert_eq!(count(execute(&mut client, "SELECT 1").await).await, Ok(1));
}
