//! Tests of claiming a domain, with dnsmasq as the DNS server. It knows no address, so the node fetches no file.

use std::{
    net::{SocketAddr, TcpListener, TcpStream},
    process::Command,
};

use ringtail_harness::process::ServerProcess;
use ringtail_testkit::{require, tools::DNSMASQ};
use serde_json::{Value, json};

use super::{SITES, TestNode, column, new_user, operator};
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

#[tokio::test]
async fn a_proved_domain_is_taken_from_another_claimant_without_its_data() {
    // Other tests do not use this loopback address, so the port stays free.
    let dns = TcpListener::bind("127.0.53.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let (smtp, servers) = (SmtpServer::start("tls"), format!("[{dns}]"));
    let node = TestNode::in_process_with(
        &[
            &smtp.environment()[..],
            &[
                ("RINGTAIL_SIGN_UP", "open"),
                ("RINGTAIL_DNS_SERVERS", &servers),
            ],
        ]
        .concat(),
    );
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
