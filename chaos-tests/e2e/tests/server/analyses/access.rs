//! Who may run analyses, and from which origins. `accounts/matrix.rs` covers the roles of accounts.

use super::*;
use crate::support::http_client;

#[tokio::test]
async fn guests_may_run_only_cohorts_unless_a_funnel_is_saved() {
    let node = shop(Host::InProcess).await;
    let link = cli(&node, &["link", "add", "board"]);
    let (_, link) = link.split_once("#token=").unwrap();
    node.admin(Method::PATCH, SITE_PATH, json!({"public": true}))
        .await;
    node.admin(
        Method::POST,
        "/api/v1/sites",
        json!({"domain": "other.test"}),
    )
    .await;
    let key = node
        .admin(
            Method::POST,
            "/api/v1/keys",
            json!({"site": SITE, "scope": "read"}),
        )
        .await;
    let key = key["secret"].as_str().unwrap();
    let client = http_client();
    for name in AnalysisKind::ALL.iter().map(|kind| kind.name()) {
        let as_guest = if name == "retention" { 200 } else { 403 };
        for (secret, fields, status) in [
            (link, json!({}), as_guest),
            ("public:shop.test", json!({}), as_guest),
            (key, json!({}), 200),
            (key, json!({"site_id": "other.test"}), 404),
            (key, json!({"generation": 0}), 403),
            ("wrong", json!({}), 401),
        ] {
            let response = request(&node, secret, name, fields.clone())
                .send()
                .await
                .unwrap();
            assert_eq!(response.status(), status, "{name} {fields} as {secret}");
            assert_eq!(response.headers()["access-control-allow-origin"], "*");
        }
        let preflight = client.request(Method::OPTIONS, format!("{}/api/v2/{name}", node.http));
        let preflight = preflight.send().await.unwrap();
        assert_eq!(preflight.status(), 204);
        assert_eq!(preflight.headers()["access-control-allow-origin"], "*");
    }
}
