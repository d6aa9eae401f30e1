//! Tests of which domains a site may have.

use ringtail_testkit::assert_wording;
use serde_json::json;

use super::Tenants;
use crate::support::Host;

const CHANGE: &str = "PATCH /api/v1/sites/greedy.test";

#[tokio::test]
async fn a_site_claims_only_its_own_subdomains_unless_the_operator_allows_more() {
    let tenants = Tenants::start(Host::InProcess).await;
    let (key, operator) = (&tenants.greedy, &tenants.node.token());
    let neighbours = ["quiet.test", "www.quiet.test", "WWW.Quiet.test"];
    for name in neighbours
        .into_iter()
        .chain(["future.test", "notgreedy.test", "test"])
    {
        for change in [json!({"aliases": [name]}), json!({"domain": name})] {
            let (status, body) = tenants.call(key, CHANGE, change).await;
            assert_eq!(status, 409, "{name}: {body}");
            // One snapshot serves all names, because the message must not reveal which of them exist.
            let error = body["error"].as_str().unwrap();
            let masked = error.replacen(&name.to_lowercase(), "NAME", 1);
            assert_wording("unavailable_domain", masked);
        }
    }
    let own = json!({"aliases": ["www.greedy.test", "shop.greedy.test"]});
    assert_eq!(tenants.status(key, CHANGE, own).await, 200);

    // A name from the operator stays when the site sends its list again.
    for key in [operator, key] {
        assert_eq!(
            tenants
                .status(key, CHANGE, json!({"aliases": ["www.granted.test"]}))
                .await,
            200
        );
    }
    for name in ["granted.test", "www.quiet.test"] {
        assert_eq!(
            tenants
                .status(operator, "POST /api/v1/sites", json!({"domain": name}))
                .await,
            409,
            "{name}"
        );
    }

    tenants.limit(json!({"may_claim_domains": true})).await;
    assert_eq!(
        tenants
            .status(key, CHANGE, json!({"aliases": ["future.test"]}))
            .await,
        200
    );
    for name in neighbours {
        for key in [operator, key] {
            assert_eq!(
                tenants
                    .status(key, CHANGE, json!({"aliases": [name]}))
                    .await,
                409,
                "{name}"
            );
        }
    }
}
