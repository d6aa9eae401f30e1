//! The choice of the visitor id, and the admission of apps and servers.

use ringtail_gateway::hash_client_id;
use ringtail_proto::{DropReason, EventFlags};
use serde_json::{Value, json};

use crate::support::{Headers, Route, TestGateway};

const KEY: (&str, &str) = ("authorization", "Bearer writer");
const LIBRARY: (&str, &str) = ("user-agent", "okhttp/4.12.0");
const SERVER: Headers<'_> = &[KEY, LIBRARY];
const BOTH: &[Route] = &[Route::Beacon, Route::Batch];
const SHOP: &str = "shop.example";
const PLAIN: &str = "example.com";
const OLDER: &str = "older.example";
const STRICT: &str = "strict.example";

/// Describes the visitor of an event whose ids are `7`: the source of its hash, its flags and its country.
async fn describe(
    gateway: &TestGateway,
    route: Route,
    site: &str,
    headers: Headers<'_>,
    fields: &Value,
) -> String {
    let found = gateway.deliver(route, site, headers, fields).await.unwrap();
    let (event, site) = (&found.event, gateway.gateway.site(site).unwrap().id());
    let is_hash_of = |id| event.visitor == hash_client_id(site, site.0, id);
    let words = [
        (event.visitor_previous.is_some(), "daily"),
        (is_hash_of("7"), "client"),
        (is_hash_of("\0user:7"), "user"),
        (is_hash_of("\0order:7"), "order"),
        (event.flags.0 & EventFlags::LASTING_VISITOR != 0, "lasting"),
        (event.flags.0 & EventFlags::FOLLOWS_USER != 0, "follows"),
        (found.extras()["trusted"] == true, "trusted"),
        (found.extras()["anonymous"] == true, "anonymous"),
        (!event.geo.country.is_empty(), event.geo.country.as_str()),
        (!event.client.raw_user_agent.is_empty(), "agent"),
        (found.left_out == "visitor", "left_out"),
    ];
    let words = words
        .into_iter()
        .filter_map(|(applies, word)| applies.then_some(word));
    words.collect::<Vec<_>>().join(" ")
}

#[actix_web::test]
async fn visitor_id_depends_on_the_sender_and_the_site() {
    let gateway = TestGateway::new();
    let (visitor, user) = (json!({"visitor": 7}), json!({"user_id": 7}));
    let (order, refund) = (
        json!({"order_id": 7}),
        json!({"name": "refund", "order_id": 7}),
    );
    let same = json!({"visitor": 7, "user_id": 7});
    let claims = json!({"visitor": 7, "user_id": 8, "ip": "193.0.6.139"});
    let located = json!({"user_id": 7, "ip": "193.0.6.139"});
    let located_order = json!({"order_id": 7, "ip": "193.0.6.139"});
    let long = json!({"visitor": "7".repeat(257)});
    let proxy: Headers<'_> = &[KEY, ("x-forwarded-for", "193.0.6.139")];
    let (beacon, batch) = BOTH.split_at(1);
    for (routes, site, headers, fields, expected) in [
        (BOTH, PLAIN, SERVER, &visitor, "client lasting"),
        (BOTH, PLAIN, SERVER, &same, "client lasting follows"),
        (BOTH, PLAIN, SERVER, &user, "user lasting follows"),
        (BOTH, PLAIN, SERVER, &order, "order trusted anonymous"),
        (BOTH, PLAIN, SERVER, &refund, "order trusted anonymous"),
        (BOTH, PLAIN, SERVER, &json!({}), "daily US agent"),
        (batch, PLAIN, SERVER, &located, "daily follows NL agent"),
        (batch, PLAIN, SERVER, &located_order, "daily trusted NL"),
        (BOTH, PLAIN, proxy, &user, "daily follows NL agent"),
        (BOTH, PLAIN, proxy, &order, "daily trusted NL agent"),
        (BOTH, PLAIN, &[], &same, "daily US agent left_out"),
        (BOTH, PLAIN, &[], &order, "daily US agent"),
        (BOTH, SHOP, &[], &claims, "client lasting US agent"),
        (BOTH, SHOP, &[], &same, "client lasting follows US agent"),
        (BOTH, SHOP, &[], &long, "daily US agent left_out"),
        (batch, SHOP, &[], &user, "daily follows US agent"),
        (beacon, SHOP, &[], &user, "daily US agent"),
        (batch, OLDER, SERVER, &same, "client"),
        (beacon, OLDER, SERVER, &same, "daily US agent left_out"),
        (BOTH, OLDER, SERVER, &user, "daily US agent"),
    ] {
        for route in routes {
            let found = describe(&gateway, *route, site, headers, fields).await;
            assert_eq!(found, expected, "{route:?} {site} {headers:?} {fields}");
        }
    }
}

#[actix_web::test]
async fn events_without_a_url_are_checked_for_bots_and_origins() {
    let gateway = TestGateway::new();
    let (bot, origin) = (Some(DropReason::Bot), Some(DropReason::Origin));
    for (site, headers, field, expected) in [
        (STRICT, SERVER, "visitor", None),
        (STRICT, &[("origin", "https://strict.example")], "id", None),
        (STRICT, &[], "visitor", origin),
        (
            SHOP,
            &[("origin", "https://other.example")],
            "visitor",
            origin,
        ),
        (SHOP, &[LIBRARY], "visitor", None),
        (SHOP, &[LIBRARY], "user_id", None),
        (SHOP, &[LIBRARY], "id", bot),
        (SHOP, &[("user-agent", "Googlebot/2.1")], "visitor", bot),
        (PLAIN, &[LIBRARY], "visitor", bot),
    ] {
        let fields = json!({"url": null, field: 7});
        let found = gateway.deliver(Route::Batch, site, headers, &fields).await;
        let event = found.unwrap().event;
        assert_eq!(
            (event.dropped, event.page.as_str(), event.hostname.as_str()),
            (expected, "", "(none)"),
            "{site} {headers:?} {field}"
        );
    }
}
