//! Tests of the keys that a site's admin creates and revokes.

use serde_json::{Value, json};

use super::{GREEDY, Tenants, revocation, secret};
use crate::support::Host;

async fn is_valid(tenants: &Tenants, key: &Value) -> bool {
    tenants
        .status(&secret(key), "GET /api/v1/session", Value::Null)
        .await
        == 200
}

#[tokio::test]
async fn a_key_ends_with_its_creator() {
    let tenants = Tenants::start(Host::Process).await;
    let guest = tenants.add_key(&tenants.greedy, Some(2)).await;
    let sibling = tenants.add_key(&tenants.greedy, None).await;
    let child = tenants.add_key(&secret(&guest), None).await;
    let grandchild = tenants.add_key(&secret(&child), Some(30)).await;
    let brief = tenants.add_key(&secret(&guest), Some(1)).await;
    assert_eq!(
        [&child["expires"], &grandchild["expires"]],
        [&guest["expires"]; 2]
    );
    assert!(brief["expires"].as_str() < guest["expires"].as_str() && sibling["expires"].is_null());
    assert_eq!(child["parent"], guest["id"]);

    let tenants = tenants.restart().await;
    assert_eq!(
        tenants
            .status(&tenants.quiet, &revocation(&guest), Value::Null)
            .await,
        404
    );
    assert_eq!(
        tenants
            .status(&tenants.greedy, "DELETE /api/v1/keys/1", Value::Null)
            .await,
        404
    );
    assert!(is_valid(&tenants, &grandchild).await);
    assert_eq!(
        tenants
            .status(&tenants.greedy, &revocation(&guest), Value::Null)
            .await,
        200
    );
    for (key, expected) in [
        (&guest, false),
        (&child, false),
        (&grandchild, false),
        (&sibling, true),
    ] {
        assert_eq!(is_valid(&tenants, key).await, expected, "{key}");
    }

    // The operator can replace a permanent key without ending the keys of merchants.
    let token = tenants.node.token();
    let (_, operator) = tenants
        .call(&token, "POST /api/v1/keys", json!({"scope": "admin"}))
        .await;
    let merchant = tenants.add_key(&secret(&operator), None).await;
    assert_eq!(
        tenants
            .status(&token, &revocation(&operator), Value::Null)
            .await,
        200
    );
    assert!(is_valid(&tenants, &merchant).await);
}

#[tokio::test]
async fn a_site_at_its_quota_of_keys_must_revoke_one() {
    let tenants = Tenants::start(Host::InProcess).await;
    tenants.limit(json!({"keys": 2})).await;
    for _ in 0..3 {
        let key = tenants.add_key(&tenants.greedy, None).await;
        let more = json!({"site": GREEDY, "scope": "read"});
        assert_eq!(
            tenants
                .status(&tenants.greedy, "POST /api/v1/keys", more)
                .await,
            413
        );
        assert_eq!(
            tenants
                .status(&tenants.greedy, &revocation(&key), Value::Null)
                .await,
            200
        );
    }
    let (_, page) = tenants
        .call(
            &tenants.greedy,
            "GET /api/v1/keys?site=greedy.test",
            Value::Null,
        )
        .await;
    assert_eq!(page["keys"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn revocation_ends_open_cursors() {
    let tenants = Tenants::start(Host::InProcess).await;
    let key = tenants.add_key(&tenants.greedy, None).await;
    let client = tenants.connect_sql(&secret(&key)).await.unwrap();
    let open = "BEGIN; DECLARE c CURSOR FOR SELECT * FROM generate_series(1, 9); FETCH 1 FROM c";
    client.batch_execute(open).await.unwrap();
    assert_eq!(
        tenants
            .status(&tenants.greedy, &revocation(&key), Value::Null)
            .await,
        200
    );
    let error = client.batch_execute("FETCH 1 FROM c").await.unwrap_err();
    assert_eq!(
        error.code().map(|code| code.code()),
        Some("28P01"),
        "{error:?}"
    );
}
