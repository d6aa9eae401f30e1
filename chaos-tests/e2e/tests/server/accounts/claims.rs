//! Tests of claiming a domain, with dnsmasq as the DNS server. It knows no address, so the node fetches no file.

use std::{
    net::{SocketAddr, TcpListener, TcpStream},
    process::Command,
};

use ringtail_harness::process::ServerProcess;
use ringtail_testkit::{require, tools::DNSMASQ};
use serde_json::{Value, json};

use super::{Browser, SITES, TestNode, USER_AGENT, column, new_user, operator};
use crate::{forecasts::receivers::SmtpServer, support::ring::wait_until};

const CLAIMS: &str = "/api/v1/domain-claims";
const VERIFY: &str = "/api/v1/domain-claims/verify";

/// Starts a DNS server with the TXT records of these claims.
async fn serve_records(address: SocketAddr, claims: &[&Value]) -> ServerProcess {
    let mut command = Command::new(require(DNSMASQ));
    command.args([
        "--no-daemon",
        "--conf-file=/dev/null",
        "--no-resolv",
        "--no-hosts",
        "--local=/test/",
        "--bind-interfaces",
    ]);
    command.args([
        format!("--listen-address={}", address.ip()),
        format!("--port={}", address.port()),
    ]);
    for claim in claims {
        command.arg(format!(
            "--txt-record={},{}",
            claim["dns_name"].as_str().unwrap(),
            claim["token"].as_str().unwrap()
        ));
    }
    let server = ServerProcess::spawn(&mut command).unwrap();
    wait_until(async || TcpStream::connect(address).is_ok()).await;
    server
}

/// Starts a node with open sign-up, and returns the address at which it expects a DNS server. Each test has a loopback
/// address of its own, so the port stays free.
fn start(dns_host: &str) -> (TestNode, SmtpServer, SocketAddr) {
    let dns = TcpListener::bind((dns_host, 0))
        .unwrap()
        .local_addr()
        .unwrap();
    let (smtp, servers) = (SmtpServer::start("tls"), format!("[{dns}]"));
    let settings = [
        ("RINGTAIL_SIGN_UP", "open"),
        ("RINGTAIL_DNS_SERVERS", &servers),
    ];
    (
        TestNode::in_process_with(&[&smtp.environment()[..], &settings].concat()),
        smtp,
        dns,
    )
}

#[tokio::test]
async fn a_proof_is_remembered_and_brings_subdomains_and_vendor_ids() {
    let (node, _smtp, dns) = start("127.0.53.2");
    let (other, merchant) = (
        new_user(&node, "other@mail.test").await,
        new_user(&node, "jo@shop.test").await,
    );
    let add_source = async |by: &Browser, site: &str, id: &str| {
        by.post(
            &format!("{SITES}/{site}/sources"),
            json!({"vendor": "ga4", "public_id": id}),
        )
        .await
        .status
    };
    for site in [
        "shop.test",
        "pay.shop.test",
        "old.shop.test",
        "blog.shop.test",
        "own.test",
    ] {
        other.add_site(site).await;
    }
    assert_eq!(
        [
            add_source(&other, "shop.test", "G-SHOP").await,
            add_source(&other, "own.test", "G-BOTH").await
        ],
        [201; 2]
    );
    let deleted = other
        .post("/api/v1/sites/old.shop.test/delete-restorably", json!({}))
        .await
        .ok();
    let (shop, blog) = (
        json!({"domain": "shop.test"}),
        json!({"domain": "blog.shop.test"}),
    );
    let claims = [
        &merchant.post(CLAIMS, shop.clone()).await.ok(),
        &other.post(CLAIMS, blog.clone()).await.ok(),
    ];
    let _server = serve_records(dns, &claims).await;
    other.post(VERIFY, blog).await.ok();
    merchant.post(VERIFY, shop).await.ok();

    merchant.add_site("pay.shop.test").await;
    other.get("/api/v1/sites/blog.shop.test").await.ok();
    for refused in [
        other
            .post(SITES, json!({"domain": "checkout.shop.test"}))
            .await,
        other
            .patch(
                "/api/v1/sites/own.test",
                json!({"aliases": ["a.b.shop.test"]}),
            )
            .await,
        other
            .post(
                &format!(
                    "/api/v1/deleted-sites/{}/restore",
                    deleted["id"].as_str().unwrap()
                ),
                json!({}),
            )
            .await,
    ] {
        refused.assert_error(409, "domain_taken");
    }
    assert_eq!(
        [
            add_source(&other, "own.test", "G-SHOP").await,
            add_source(&merchant, "shop.test", "G-BOTH").await
        ],
        [409, 201]
    );
    // The first event names a proved host, and the second a host that the merchant has added without a proof.
    assert_eq!(add_source(&other, "own.test", "G-OTHER").await, 201);
    merchant
        .patch(
            "/api/v1/sites/shop.test",
            json!({"aliases": ["pay.own.test"]}),
        )
        .await
        .ok();
    for (id, host) in [
        ("G-OTHER", "shop.test"),
        ("G-BOTH", "pay.own.test"),
        ("G-SHOP", "shop.test"),
        ("G-BOTH", "checkout.shop.test"),
        ("G-BOTH", "own.test"),
    ] {
        let page = Browser::new(&node).with_headers(&[
            ("origin", &format!("https://{host}")),
            ("user-agent", USER_AGENT),
        ]);
        let reply = page
            .post(
                &format!("/g/collect?v=2&tid={id}&cid=1.2&en=page_view&dl=https://{host}/"),
                Value::Null,
            )
            .await;
        assert_eq!(reply.status == 401, id == "G-OTHER", "{reply:?}");
    }
    for (site, views) in [("shop.test", 2), ("own.test", 2)] {
        let query = json!({"site_id": site, "date_range": "24h", "metrics": ["pageviews"]});
        wait_until(async || node.metrics(query.clone()).await == json!([views])).await;
    }
}

#[tokio::test]
async fn a_proved_domain_is_taken_from_another_claimant_without_its_data() {
    let (node, _smtp, dns) = start("127.0.53.1");
    let (squatter, merchant) = (
        new_user(&node, "squatter@mail.test").await,
        new_user(&node, "jo@shop.test").await,
    );
    let former = squatter
        .post(SITES, json!({"domain": "www.shop.test"}))
        .await
        .ok();
    squatter
        .patch(
            "/api/v1/sites/shop.test",
            json!({"aliases": ["brand.test", "own.test"]}),
        )
        .await
        .ok();
    operator(&node)
        .post(SITES, json!({"domain": "service.test"}))
        .await
        .ok();
    let domain = |domain: &str| json!({"domain": domain});
    merchant
        .post(SITES, domain("shop.test"))
        .await
        .assert_error(409, "domain_taken");
    let mut claims = Vec::new();
    for name in ["https://www.shop.test/", "brand.test", "service.test"] {
        claims.push(merchant.post(CLAIMS, domain(name)).await.ok());
    }
    assert_eq!(claims[0]["dns_name"], "_ringtail.shop.test");
    let anothers_claim = squatter.post(CLAIMS, domain("shop.test")).await.ok();
    let mut server = serve_records(dns, &[&anothers_claim]).await;
    merchant
        .post(VERIFY, domain("shop.test"))
        .await
        .assert_error(403, "domain_not_proved");
    server.kill().unwrap();

    let _server = serve_records(dns, &Vec::from_iter(&claims)).await;
    merchant
        .post(VERIFY, domain("service.test"))
        .await
        .assert_error(409, "domain_taken");
    merchant.post(VERIFY, domain("brand.test")).await.ok();
    assert_ne!(
        merchant.post(VERIFY, domain("shop.test")).await.ok()["id"],
        former["id"]
    );
    assert_eq!(
        column(&merchant.get(SITES).await.ok()["sites"], "domain"),
        json!(["brand.test", "shop.test"])
    );
    let kept = squatter.get(SITES).await.ok()["sites"][0].take();
    assert_eq!(
        (&kept["id"], &kept["aliases"]),
        (&former["id"], &json!(["own.test"]))
    );
    assert!(
        kept["domain"].as_str().unwrap().ends_with(".invalid"),
        "{kept}"
    );
    squatter
        .post(VERIFY, domain("shop.test"))
        .await
        .assert_error(403, "domain_not_proved");
}

#[tokio::test]
async fn domains_cannot_be_claimed_unless_sign_up_is_open() {
    let node = TestNode::in_process();
    let user = new_user(&node, "jo@shop.test").await;
    assert_eq!(
        user.post(CLAIMS, json!({"domain": "shop.test"}))
            .await
            .status,
        403
    );
}
