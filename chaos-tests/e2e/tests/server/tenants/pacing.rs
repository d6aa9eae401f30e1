//! Tests that a node delays the requests of a tenant that keeps it busy.

use std::thread::available_parallelism;

use anyhow::ensure;
use serde_json::{Value, json};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};

use super::{Tenants, revocation};
use crate::support::{Host, wait_for};

#[tokio::test]
async fn a_flood_of_requests_delays_only_its_own_tenant() {
    let tenants = Tenants::start(Host::Process).await;
    let spare_key = tenants.add_key(&tenants.greedy, None).await;
    let status = async |key| tenants.status(key, "GET /api/v1/sites", Value::Null).await;
    // A request whose body does not arrive is charged the most.
    let head = format!(
        "POST /api/v2/query HTTP/1.1\r\nhost: node\r\nauthorization: Bearer {}\r\ncontent-length: 9\r\n\r\n",
        tenants.greedy
    );
    let mut open = Vec::new();
    wait_for(async || {
        assert_eq!(status(&tenants.quiet).await, 200);
        for _ in 0..16 + available_parallelism()?.get() * 2 {
            let mut connection =
                TcpStream::connect(tenants.node.http.trim_start_matches("http://")).await?;
            connection.write_all(head.as_bytes()).await?;
            open.push(connection);
        }
        ensure!(
            tenants
                .node
                .prometheus_value(r#"ringtail_quota_rejections_total{resource="delayed requests"}"#)
                .await
                > 0
        );
        Ok(())
    })
    .await;
    assert!(
        tenants
            .node
            .prometheus_value("ringtail_quota_delays_total")
            .await
            > 0
    );
    assert_eq!(status(&tenants.quiet).await, 200);
    assert_eq!(
        tenants
            .status(&tenants.greedy, &revocation(&spare_key), Value::Null)
            .await,
        200
    );
    tenants.limit(json!({"reports": 0})).await;
    assert_eq!(status(&tenants.greedy).await, 200);
}
