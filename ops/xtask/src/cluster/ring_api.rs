//! Requests and interprets `GET /api/v1/ring`.

use serde_json::Value;

use crate::http;

/// Returns a node's view of the ring.
pub(super) fn ring(address: &str, token: &str) -> anyhow::Result<Value> {
    let authorization = format!("Authorization: Bearer {token}");
    let response = http::send(address, "GET /api/v1/ring", &[&authorization], "")?;
    Ok(serde_json::from_str(&response)?)
}

/// The first node's id.
const BOOTSTRAP_NODE: u64 = 1;

/// Returns true if no move is pending and every group has `voters` voters and, as far as the first node can tell, a
/// leader.
pub(super) fn is_converged(ring: &Value, members: usize, voters: usize) -> bool {
    let list = |name: &str| ring.get(name).and_then(Value::as_array);
    let (Some(nodes), Some(groups)) = (list("nodes"), list("groups")) else {
        return false;
    };
    let count = |group: &Value| group.get("voters").and_then(Value::as_array).map(Vec::len);
    let is_remote = |group: &Value| {
        let hosts = group.get("hosts").and_then(Value::as_array);
        hosts.is_some_and(|hosts| !hosts.contains(&Value::from(BOOTSTRAP_NODE)))
    };
    let is_done = ring.pointer("/plan/done") == Some(&Value::Bool(true));
    is_done
        && nodes.len() >= members
        && !groups.is_empty()
        && groups.iter().all(|group| {
            count(group) == Some(voters)
                && group.get("settled") == Some(&Value::Bool(true))
                && (is_remote(group) || group.get("leader").is_some_and(Value::is_number))
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn ring_has_converged_when_every_group_has_its_voters_and_a_leader() {
        let ring = |voters: &[u64], leader: Option<u64>, done: bool| {
            json!({
                "nodes": [{"id": 1}, {"id": 2}, {"id": 3}],
                "groups": [{"group": 0, "voters": voters, "leader": leader, "settled": true}],
                "plan": {"done": done},
            })
        };
        assert!(is_converged(&ring(&[1, 2, 3], Some(1), true), 3, 3));
        assert!(!is_converged(&ring(&[1], Some(1), true), 3, 3));
        assert!(!is_converged(&ring(&[1, 2, 3], None, true), 3, 3));
        assert!(!is_converged(&ring(&[1, 2, 3], Some(1), false), 3, 3));
        assert!(!is_converged(&ring(&[1, 2, 3], Some(1), true), 4, 3));
        assert!(!is_converged(&json!({}), 1, 1));
        let mut remote = ring(&[2, 3, 4], None, true);
        remote["groups"][0]["hosts"] = json!([2, 3, 4]);
        assert!(is_converged(&remote, 3, 3));
    }
}
