//! Tests that one site cannot take the names, the access or the resources of another.

mod keys;
mod names;
mod pacing;
mod quotas;
mod shares;

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{Host, TestNode, ring::wait_for_latest_features};

const GREEDY: &str = "greedy.test";
const QUIET: &str = "quiet.test";

/// A node with two sites, and an admin key of each.
struct Tenants {
    node: TestNode,
    greedy: String,
    quiet: String,
}

impl Tenants {
    async fn start(host: Host) -> Self {
        let environment = [
            ("RINGTAIL_PARTITIONS", "1"),
            ("RINGTAIL_WEBHOOK_NETWORKS", r#"["127.0.0.1/32"]"#),
        ];
        let node = TestNode::start_on(host, &environment);
        wait_for_latest_features(&node).await;
        let admin_key = async |site: &str| {
            node.admin(Method::POST, "/api/v1/sites", json!({"domain": site}))
                .await;
            let key = json!({"site": site, "scope": "admin"});
            secret(&node.admin(Method::POST, "/api/v1/keys", key).await)
        };
        let (greedy, quiet) = (admin_key(GREEDY).await, admin_key(QUIET).await);
        Self {
            node,
            greedy,
            quiet,
        }
    }

    /// Sends a request such as `GET /api/v1/sites`, and returns the status and the body.
    async fn call(&self, key: &str, request: &str, body: Value) -> (u16, Value) {
        let (method, path) = request.split_once(' ').unwrap();
        let method = method.parse().unwrap();
        let (status, body) = self
            .node
            .send(method, path, Some(key), body.to_string())
            .await;
        (status.as_u16(), body)
    }

    async fn status(&self, key: &str, request: &str, body: Value) -> u16 {
        self.call(key, request, body).await.0
    }

    /// Overrides limits of the greedy site.
    async fn limit(&self, limits: Value) {
        self.node
            .admin(Method::PATCH, "/api/v1/sites/greedy.test/quota", limits)
            .await;
    }

    /// Adds a key for the greedy site with the given key.
    async fn add_key(&self, key: &str, expires_days: Option<u32>) -> Value {
        let new = json!({"site": GREEDY, "scope": "admin", "expires_days": expires_days});
        let (status, key) = self.call(key, "POST /api/v1/keys", new).await;
        assert_eq!(status, 201, "{key}");
        key
    }

    async fn restart(self) -> Self {
        let environment = [("RINGTAIL_PARTITIONS", "1")];
        let node = TestNode::start_with(self.node.terminate().await, &[], &environment);
        Self { node, ..self }
    }

    async fn connect_sql(
        &self,
        key: &str,
    ) -> Result<tokio_postgres::Client, tokio_postgres::Error> {
        let address = format!("postgresql://user:{key}@{}/ringtail", self.node.postgres);
        let (client, connection) = tokio_postgres::connect(&address, tokio_postgres::NoTls).await?;
        tokio::spawn(connection);
        Ok(client)
    }
}

fn secret(key: &Value) -> String {
    key["secret"].as_str().unwrap().to_owned()
}

fn revocation(key: &Value) -> String {
    format!("DELETE /api/v1/keys/{}", key["id"].as_str().unwrap())
}
