//! An admin client for a ring of real processes. It joins nodes by token and polls them until the ring has converged.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::process::{TestNodeOptions, WorkloadNode};

/// The maximum time for a ring to form or recover, even on a busy machine.
pub const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(180);
/// The timeout of an admin request, long enough for a busy machine.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The interval between two polls. A node answers each poll by polling all other nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A client with the admin token. Clones share their connections.
#[derive(Clone, Debug)]
pub struct RingAdminClient {
    http: reqwest::Client,
    token: String,
}

impl RingAdminClient {
    /// Creates a client for a ring that does not exist yet.
    pub fn new() -> anyhow::Result<Self> {
        let http = reqwest::Client::builder()
            .timeout(RESPONSE_TIMEOUT)
            .no_proxy()
            .build()?;
        let token = String::new();
        Ok(Self { http, token })
    }

    /// Returns the underlying HTTP client.
    pub const fn http(&self) -> &reqwest::Client {
        &self.http
    }

    /// Returns the admin token.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Starts a node without data. The first node bootstraps the ring, and later ones join through a running node.
    pub async fn join(
        &mut self,
        mut options: TestNodeOptions,
        up: &[&WorkloadNode],
    ) -> anyhow::Result<WorkloadNode> {
        if let Some(member) = up.first() {
            let path = "/api/v1/ring/tokens";
            let created = self.request_any(up, Method::POST, path, json!({})).await?;
            let token = created.get("token").and_then(Value::as_str);
            let token = token.with_context(|| format!("no token in {created}"))?;
            let join = ["--join", &member.peer, "--token", token];
            options.arguments.extend(join.map(str::to_owned));
        }
        let node = WorkloadNode::start(options).await?;
        if self.token.is_empty() {
            self.token = node.admin_token()?;
        }
        Ok(node)
    }

    /// Sends an admin request to one node.
    pub async fn request(
        &self,
        node: &WorkloadNode,
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        let url = format!("http://{}{path}", node.http);
        let mut request = self.http.request(method, url).bearer_auth(&self.token);
        if !body.is_null() {
            request = request.json(&body);
        }
        let response = request.send().await?;
        let status = response.status();
        let text = response.text().await?;
        ensure!(status.is_success(), "{path} failed with {status}: {text}");
        serde_json::from_str(&text).context(text)
    }

    /// Sends an admin request to each node in turn until one succeeds.
    pub async fn request_any(
        &self,
        up: &[&WorkloadNode],
        method: Method,
        path: &str,
        body: Value,
    ) -> anyhow::Result<Value> {
        let started = Instant::now();
        loop {
            let mut errors = Vec::new();
            for node in up {
                match self.request(node, method.clone(), path, body.clone()).await {
                    Ok(response) => return Ok(response),
                    Err(error) => errors.push(format!("{}: {error:#}", node.http)),
                }
            }
            ensure!(
                started.elapsed() <= CONVERGENCE_TIMEOUT,
                "none of {} nodes accepted the request: {}",
                up.len(),
                errors.join("; ")
            );
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the ring status as seen by a node.
    pub async fn ring_status(&self, node: &WorkloadNode) -> anyhow::Result<Value> {
        self.request(node, Method::GET, "/api/v1/ring", Value::Null)
            .await
    }

    /// Waits until each node reports a converged ring of `members` members, with voters and a leader for every group.
    pub async fn wait_until_converged(
        &self,
        up: &[&WorkloadNode],
        members: usize,
    ) -> anyhow::Result<()> {
        let started = Instant::now();
        for node in up {
            loop {
                match self.ring_status(node).await {
                    Ok(ring) if is_converged(&ring, members) => break,
                    Ok(ring) if started.elapsed() > CONVERGENCE_TIMEOUT => {
                        bail!(
                            "the ring did not converge on the node at {}: {ring}",
                            node.http
                        )
                    }
                    Err(error) if started.elapsed() > CONVERGENCE_TIMEOUT => return Err(error),
                    _ => sleep(POLL_INTERVAL).await,
                }
            }
        }
        Ok(())
    }
}

/// Returns whether a ring status shows a converged ring.
fn is_converged(ring: &Value, members: usize) -> bool {
    let replicas_max = ring
        .get("replicas_max")
        .and_then(Value::as_u64)
        .unwrap_or(3);
    // The largest odd replica count that the nodes allow.
    let voters = members.min(replicas_max as usize).div_ceil(2) * 2 - 1;
    let is_healthy = |group: &Value| {
        let found = group.get("voters").and_then(Value::as_array);
        found.map(Vec::len) == Some(voters)
            && group.get("settled") == Some(&Value::Bool(true))
            && group.get("leader").is_some_and(Value::is_number)
    };
    let groups = ring.get("groups").and_then(Value::as_array);
    ring.pointer("/plan/done") == Some(&Value::Bool(true))
        && groups.is_some_and(|groups| !groups.is_empty() && groups.iter().all(is_healthy))
}

/// The log index and site hashes of each group, as one node reports them.
pub type GroupHashes = BTreeMap<u64, (u64, BTreeMap<String, String>)>;

/// Parses the response of `/api/v1/ring/hashes`.
///
/// # Errors
///
/// Fails if any part is malformed, because a skipped part would escape comparison.
pub fn parse_hashes(document: &Value) -> anyhow::Result<GroupHashes> {
    let parse_group = |group: &Value| {
        let sites = group.get("sites")?.as_object()?.iter();
        let sites = sites.map(|(site, hash)| Some((site.clone(), hash.as_str()?.to_owned())));
        let index = group.get("index")?.as_u64()?;
        let sites = sites.collect::<Option<_>>()?;
        Some((group.get("group")?.as_u64()?, (index, sites)))
    };
    let groups = document.get("groups").and_then(Value::as_array);
    let groups = groups.and_then(|groups| groups.iter().map(parse_group).collect());
    groups.with_context(|| format!("malformed hashes: {document}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ring_is_converged_when_all_groups_have_their_voters_and_a_leader() {
        let check = |voters: &[u64], leader: Option<u64>, is_done: bool, expect: bool| {
            let ring = json!({
                "groups": [{"group": 1, "voters": voters, "leader": leader, "settled": true}],
                "plan": {"done": is_done},
            });
            assert_eq!(is_converged(&ring, 4), expect, "{ring}");
        };
        check(&[1, 2, 3], Some(2), true, true);
        check(&[1, 2, 3], None, true, false);
        check(&[1, 2], Some(2), true, false);
        check(&[1, 2, 3], Some(2), false, false);
        assert!(!is_converged(&json!({}), 3));
        let single_voter = json!({
            "groups": [{"group": 1, "voters": [1], "leader": 1, "settled": true}],
            "plan": {"done": true},
        });
        assert!(is_converged(&single_voter, 2) && !is_converged(&single_voter, 3));
    }
}
