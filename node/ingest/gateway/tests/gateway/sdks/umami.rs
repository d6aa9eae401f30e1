use serde_json::json;

use super::*;

fn message(call: &str, mut payload: Value) -> Value {
    payload["website"] = json!("example");
    json!({"type": call, "payload": payload})
}

#[actix_web::test]
async fn a_login_links_the_hash_of_the_browser() {
    let body = json!([
        message(
            "event",
            json!({"hostname": "blog.example.com", "url": "/?utm_source=radio", "title": "Home"})
        ),
        message("identify", json!({"data": {"id": "u", "plan": "pro"}})),
        message(
            "event",
            json!({"name": "add-to-cart", "data": {"sku": "M", "revenue": 3}})
        ),
        message(
            "event",
            json!({"id": "u", "name": "Donation", "data": {"revenue": 3, "currency": "EUR"}})
        ),
        message("other", json!({})),
    ]);
    let sent = TestGateway::new()
        .exchange(from_browser(post("/api/batch", body)))
        .await;
    assert_eq!(
        (
            &sent.json()["processed"],
            &sent.json()["details"][0]["index"]
        ),
        (&json!(4), &json!(4))
    );
    assert_eq!(
        sent.lines(),
        [
            "pageview / from=radio title=Home",
            "identify user=u",
            "add_to_cart [M|||1x] revenue:3 sku:M",
            "Donation visitor=u user=u 3 EUR",
        ]
    );
    assert_eq!(&*sent.event(0).hostname, "blog.example.com");
    assert_eq!(sent.event(0).visitor, sent.event(1).visitor);
}

#[actix_web::test]
async fn a_server_tells_visitors_apart_by_their_addresses() {
    let harness = TestGateway::new();
    let view = |ip: &str| post("/api/send", message("event", json!({"url": "/", "ip": ip})));
    let one = harness.exchange(view("77.0.0.1")).await;
    let other = harness
        .exchange(view("").insert_header(("x-forwarded-for", "77.0.0.2")))
        .await;
    assert_eq!(
        [one.lines(), other.lines()],
        [["pageview /"], ["pageview /"]]
    );
    assert_eq!(
        (&*one.event(0).geo.country, &*other.event(0).geo.country),
        ("DE", "DE")
    );
    assert_ne!(one.event(0).visitor, other.event(0).visitor);
}
