//! Tests that a site which uses up its share of a resource leaves its neighbour's intact.

use futures::{StreamExt as _, stream};
use reqwest::Response;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tokio::{io::AsyncReadExt as _, net::TcpStream, time::timeout};

use super::{GREEDY, QUIET, Tenants, revocation, secret};
use crate::support::{Host, http_client, ring::TIMEOUT};

async fn open_stream(tenants: &Tenants, key: &str, path: &str) -> Response {
    let request = http_client().get(format!("{}{path}", tenants.node.http));
    request.bearer_auth(key).send().await.unwrap()
}

#[tokio::test]
async fn all_keys_of_a_site_share_its_streams_and_connections() {
    let tenants = Tenants::start(Host::InProcess).await;
    tenants
        .limit(json!({"subscriptions": 2, "realtime_streams": 2, "sql_connections": 2}))
        .await;
    let mut keys = Vec::new();
    for _ in 0..3 {
        keys.push(secret(&tenants.add_key(&tenants.greedy, None).await));
    }
    let mut open = Vec::new();
    for route in ["subscribe", "realtime"] {
        for (key, expected) in keys.iter().zip([200, 200, 503]) {
            let response =
                open_stream(&tenants, key, &format!("/api/v1/{route}?site={GREEDY}")).await;
            assert_eq!(response.status(), expected, "{route}");
            open.push(response);
        }
        let neighbour = open_stream(
            &tenants,
            &tenants.quiet,
            &format!("/api/v1/{route}?site={QUIET}"),
        )
        .await;
        assert_eq!(neighbour.status(), 200, "{route}");
    }
    for (key, site, expected) in [(&tenants.greedy, GREEDY, 503), (&tenants.quiet, QUIET, 200)] {
        let export = open_stream(&tenants, key, &format!("/api/v1/sites/{site}/events")).await;
        assert_eq!(export.status(), expected, "{site}");
    }

    let _held = (
        tenants.connect_sql(&keys[0]).await.unwrap(),
        tenants.connect_sql(&keys[1]).await.unwrap(),
    );
    let error = tenants.connect_sql(&keys[2]).await.unwrap_err();
    assert_wording(
        "sql_connections_of_site",
        error.as_db_error().unwrap().message(),
    );
    tenants.connect_sql(&tenants.quiet).await.unwrap();
}

#[tokio::test]
async fn statements_beyond_the_quota_wait_and_those_beyond_the_queue_fail() {
    let tenants = Tenants::start(Host::InProcess).await;
    tenants.limit(json!({"sql_statements": 1})).await;
    let running = tenants.connect_sql(&tenants.greedy).await.unwrap();
    // The statement runs for as long as its endless result is not read.
    let endless = running.simple_query_raw("SELECT * FROM generate_series(1, 1000000000000)");
    let mut endless = Box::pin(endless.await.unwrap());
    endless.next().await.unwrap().unwrap();
    let other_key = secret(&tenants.add_key(&tenants.greedy, None).await);
    let select = async |key: &str| {
        tenants
            .connect_sql(key)
            .await?
            .simple_query("SELECT 1")
            .await
    };
    let mut waiting = stream::FuturesUnordered::from_iter((0..16).map(|_| select(&other_key)));
    let error = timeout(TIMEOUT, waiting.next())
        .await
        .unwrap()
        .unwrap()
        .unwrap_err();
    assert_wording(
        "sql_statements_of_site",
        error.as_db_error().unwrap().message(),
    );
    select(&tenants.quiet).await.unwrap();
    running
        .cancel_token()
        .cancel_query(tokio_postgres::NoTls)
        .await
        .unwrap();
    let (_, results) = tokio::join!(endless.count(), waiting.collect::<Vec<_>>());
    assert_eq!(results.into_iter().flatten().count(), 15);
}

#[tokio::test]
async fn erasures_and_sign_in_links_are_limited_per_site() {
    let tenants = Tenants::start(Host::InProcess).await;
    tenants
        .limit(json!({"erasures": 3, "sign_in_links": 3}))
        .await;
    let erase = async |key: &str, site: &str, user: u32| {
        let request = format!("POST /api/v1/sites/{site}/erasures");
        tenants
            .status(key, &request, json!({"user": user.to_string()}))
            .await
    };
    let link = async |key: &str| {
        tenants
            .status(key, "POST /api/v1/sign-in-links", json!({}))
            .await
    };
    for (user, expected) in (0..).zip([(202, 201), (202, 201), (202, 201), (429, 429)]) {
        assert_eq!(
            (
                erase(&tenants.greedy, GREEDY, user).await,
                link(&tenants.greedy).await
            ),
            expected
        );
    }
    assert_eq!(
        erase(&tenants.greedy, GREEDY, 0).await,
        202,
        "a repeated request takes no share"
    );
    assert_eq!(
        (
            erase(&tenants.quiet, QUIET, 0).await,
            link(&tenants.quiet).await
        ),
        (202, 201)
    );
}

#[tokio::test]
async fn the_operator_deletes_a_site_although_the_ring_is_full_of_erasures() {
    let tenants = Tenants::start(Host::InProcess).await;
    let operator = tenants.node.token();
    let erase = async |user: u32| {
        let request = "POST /api/v1/sites/greedy.test/erasures";
        tenants
            .status(&operator, request, json!({"user": user.to_string()}))
            .await
    };
    let mut statuses = stream::iter(0..3_000).map(erase).buffered(8);
    while statuses
        .next()
        .await
        .expect("the number of open erasures is limited")
        == 202
    {}
    let deletion = tenants.status(&operator, "DELETE /api/v1/sites/greedy.test", Value::Null);
    assert_eq!(deletion.await, 202);
}

#[tokio::test]
async fn a_site_evicts_only_its_own_audit_records_and_is_slowed_down() {
    let mut tenants = Tenants::start(Host::Process).await;
    tenants.limit(json!({"audit_records": 5})).await;
    let audit = async |tenants: &Tenants, limit: usize| {
        let request = format!("GET /api/v1/audit?limit={limit}");
        let (_, log) = tenants
            .call(&tenants.node.token(), &request, Value::Null)
            .await;
        log["records"].as_array().unwrap().clone()
    };
    let change = async |tenants: &Tenants, key: &str, site: &str| {
        tenants
            .status(
                key,
                &format!("PATCH /api/v1/sites/{site}"),
                json!({"paused": false}),
            )
            .await
    };
    let is_greedy = |record: &&Value| record["who"] == "key 2";
    let earlier = audit(&tenants, 1_000).await;
    for _ in 0..2 {
        for _ in 0..12 {
            assert_eq!(change(&tenants, &tenants.greedy, GREEDY).await, 200);
        }
        let all = audit(&tenants, 1_000).await;
        assert_eq!(all.iter().filter(is_greedy).count(), 5, "{all:?}");
        assert!(all.ends_with(&earlier));
        assert_eq!(audit(&tenants, 7).await, all[..7]);
        tenants = tenants.restart().await;
    }

    tenants.limit(json!({"changes_per_minute": 1})).await;
    let key = tenants.add_key(&tenants.greedy, None).await;
    assert_eq!(change(&tenants, &secret(&key), GREEDY).await, 200);
    assert_eq!(change(&tenants, &tenants.greedy, GREEDY).await, 429);
    assert_eq!(change(&tenants, &tenants.quiet, QUIET).await, 200);
    assert_eq!(change(&tenants, &tenants.node.token(), GREEDY).await, 200);
    assert_eq!(
        tenants
            .status(&tenants.greedy, &revocation(&key), Value::Null)
            .await,
        200
    );
}

#[tokio::test]
async fn silent_postgres_connections_lock_out_no_key_and_are_closed() {
    let tenants = Tenants::start(Host::InProcess).await;
    let mut silent = Vec::new();
    for _ in 0..600 {
        silent.push(TcpStream::connect(&tenants.node.postgres).await.unwrap());
    }
    let client = tenants.connect_sql(&tenants.quiet).await.unwrap();
    for mut socket in silent {
        let closed = timeout(TIMEOUT, socket.read_to_end(&mut Vec::new())).await;
        assert!(closed.is_ok());
    }
    client.batch_execute("SELECT 1").await.unwrap();
}
