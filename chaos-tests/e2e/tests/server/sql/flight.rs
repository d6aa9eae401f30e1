//! Clients of Arrow Flight SQL that stall, leave or guess.

use arrow_flight::{decode::FlightRecordBatchStream, sql::client::FlightSqlServiceClient};
use futures::TryStreamExt as _;
use tonic::transport::{Channel, Endpoint};

use super::{ENDLESS_ROWS, ENDLESS_SUM, metric, start, until_running};
use crate::support::TestNode;

type Client = FlightSqlServiceClient<Channel>;

async fn connect(node: &TestNode) -> Client {
    let endpoint = Endpoint::from_shared(node.grpc.clone()).unwrap();
    let mut client = Client::new(endpoint.connect().await.unwrap());
    client.set_token(node.token().trim().to_owned());
    client
}

async fn ask(client: &mut Client, sql: &str) -> FlightRecordBatchStream {
    let info = client.execute(sql.to_owned(), None).await.unwrap();
    let ticket = info.endpoint[0].ticket.clone().unwrap();
    client.do_get(ticket).await.unwrap()
}

/// How many rows come, or what ends them.
async fn count(answer: FlightRecordBatchStream) -> Result<usize, String> {
    let rows = answer.try_fold(0, async |rows, batch| Ok(rows + batch.num_rows()));
    rows.await.map_err(|error| error.to_string())
}

#[tokio::test]
async fn a_client_that_stops_reading_holds_nothing_beyond_its_time() {
    let node = start(&[("RINGTAIL_SQL_SECONDS_MAX", "5")]);
    let stalled = ask(&mut connect(&node).await, ENDLESS_ROWS).await;
    until_running(&node, 0.0).await;
    let said = count(stalled).await.unwrap_err();
    assert!(said.contains("not answered and read within 5s"), "{said}");
}

#[tokio::test]
async fn a_statement_ends_when_its_client_leaves() {
    let node = start(&[("RINGTAIL_SQL_SECONDS_MAX", "3600")]);
    let mut client = connect(&node).await;
    for sql in [ENDLESS_ROWS, ENDLESS_SUM] {
        let answer = ask(&mut client, sql).await;
        until_running(&node, 1.0).await;
        drop(answer);
        until_running(&node, 0.0).await;
    }
}

#[tokio::test]
async fn each_wrong_password_is_refused_and_counted_and_locks_nobody_out() {
    let node = start(&[]);
    let mut client = connect(&node).await;
    client.clear_token();
    for guess in 0..1_000 {
        let refused = client.handshake("anyone", &format!("guess-{guess}")).await;
        let said = refused.unwrap_err().to_string();
        assert!(said.contains("authentication"), "{said}");
    }
    let refusals = "ringtail_sql_errors_total{kind=\"unauthenticated\"}";
    assert_eq!(metric(&node, refusals).await, 1_000.0);
    let key = node.token();
    client.handshake("anyone", key.trim()).await.unwrap();
    assert_eq!(count(ask(&mut client, "SELECT 1").await).await, Ok(1));
}
