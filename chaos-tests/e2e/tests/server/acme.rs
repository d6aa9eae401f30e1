//! Tests of certificates by ACME, with a local certificate authority that performs real validations.

mod balancer;
mod pebble;

use std::{fs, os::unix::fs::PermissionsExt as _, time::Duration};

use anyhow::ensure;
use reqwest::Method;
use ringtail_harness::process::{ServerProcess, reserve_address};
use ringtail_testkit::assert_wording;
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use serde_json::{Value, json};

use self::pebble::{Pebble, VALIDITY};
use crate::support::{
    Host, TestNode,
    data_search::DataSearch,
    ring::{is_converged, wait_for_ring, wait_until},
    serve, wait_for,
};

const DOMAIN: &str = "stats.shop.test";
const SAVED_CERTIFICATE: &str = "tls/acme.json";
const FAILURES: &str = "ringtail_acme_consecutive_failures";
const EXPIRY: &str = "ringtail_acme_certificate_expires_seconds";

fn address_of(node: &TestNode) -> String {
    node.http.replace("http://", "")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_says_what_to_check_and_the_first_certificate_survives_restarts() {
    let pebble = Pebble::start().await;
    pebble.balancer.forward_to(&[]);
    let (data, log) = (
        tempfile::tempdir().unwrap(),
        tempfile::NamedTempFile::new().unwrap(),
    );
    let mut command = serve(data.path(), &["--domain", DOMAIN]);
    command
        .envs(pebble.environment())
        .env_remove("RINGTAIL_DOMAIN")
        .stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    let address = address_of(&node);
    wait_until(async || node.prometheus_value(FAILURES).await == 1).await;
    pebble.balancer.forward_to(&[&node]);
    let printed = fs::read_to_string(log.path()).unwrap();
    assert!(
        printed.contains(DOMAIN) && printed.contains("port 443"),
        "{printed}"
    );
    // Local commands do not need the certificate.
    let added = node.cli(&["site", "add", "shop.test"]);
    assert!(added.status.success(), "{added:?}");

    let first = pebble.wait_for_certificate(&address, &[]).await;
    wait_until(async || node.prometheus_value(EXPIRY).await > 0).await;
    assert_eq!(node.prometheus_value(FAILURES).await, 0);
    assert!(node.cli(&["site", "list"]).status.success());
    let link = node
        .admin(Method::POST, "/api/v1/sign-in-links", json!({}))
        .await;
    assert!(
        link["url"]
            .as_str()
            .unwrap()
            .starts_with(&format!("https://{DOMAIN}/")),
        "{link}"
    );

    // Backups copy the metadata, so the key may be readable only in the node's own file.
    let (file, data) = (node.path(SAVED_CERTIFICATE), node.kill());
    assert_eq!(
        fs::metadata(&file).unwrap().permissions().mode() & 0o777,
        0o600
    );
    let saved: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let files_with = |name: &str| {
        let line = saved[name].as_str().unwrap().lines().nth(2).unwrap();
        DataSearch::new(&[line], &[]).find(data.path()).len()
    };
    assert!(files_with("chain") > 1);
    assert_eq!(files_with("key"), 1);

    let node = TestNode::start_with(data, &[], &pebble.environment());
    assert_eq!(
        pebble.certificate_at(&address_of(&node)).await.unwrap(),
        first
    );
    let data = node.kill();
    fs::write(&file, "damaged").unwrap();
    let node = TestNode::start_with(data, &[], &pebble.environment());
    assert_eq!(
        pebble.wait_for_certificate(&address_of(&node), &[]).await,
        first
    );
    wait_until(async || fs::read(&file).unwrap() != b"damaged").await;
    node.terminate().await;
    assert_eq!((pebble.accounts(), pebble.orders()), (1, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_renewal_keeps_the_certificate_and_is_retried_after_a_delay() {
    let pebble = Pebble::start().await;
    let node = TestNode::in_process_with(&pebble.environment());
    pebble.balancer.forward_to(&[&node]);
    let address = address_of(&node);
    let first = pebble.wait_for_certificate(&address, &[]).await;
    node.advance(VALIDITY / 2).await;
    assert_eq!(pebble.orders(), 1);

    pebble.set_reachable(false);
    node.advance(VALIDITY / 4).await;
    node.advance(Duration::from_secs(10)).await;
    pebble.set_reachable(true);
    // The second failure is followed by a longer delay.
    node.advance(Duration::from_secs(10)).await;
    assert_eq!(pebble.orders(), 1);
    assert_eq!(pebble.certificate_at(&address).await.unwrap(), first);

    node.advance(Duration::from_mins(1)).await;
    pebble.wait_for_certificate(&address, &first).await;
    // The node's clock is ahead of Pebble's, so the new certificate already looks old.
    node.run_job("acme renewal").await;
    assert_eq!((pebble.accounts(), pebble.orders()), (1, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ring_shares_one_order_and_a_node_serves_https_without_a_quorum() {
    let pebble = Pebble::start().await;
    let environment = pebble.environment();
    let one = TestNode::start_on(Host::Process, &environment);
    pebble.balancer.forward_to(&[&one]);
    let first = pebble.wait_for_certificate(&address_of(&one), &[]).await;
    let [two, three] = [(); 2].map(|()| one.start_joining_with(&environment));
    for node in [&two, &three] {
        assert_eq!(
            pebble.wait_for_certificate(&address_of(node), &[]).await,
            first
        );
    }
    wait_for_ring(&one, &one.token(), "converged", |ring| {
        is_converged(ring, 3)
    })
    .await;
    assert_eq!(pebble.orders(), 1);

    // A rotation replaces the keys. Pebble validates over three connections, so each node receives one.
    pebble.balancer.forward_to(&[&one, &two, &three]);
    let rotated = one.cli(&["authority", "rotate"]);
    assert!(rotated.status.success(), "{rotated:?}");
    let second = pebble.wait_for_certificate(&address_of(&one), &first).await;
    for node in [&two, &three] {
        assert_eq!(
            pebble.wait_for_certificate(&address_of(node), &first).await,
            second
        );
    }
    wait_for(async || {
        let saved: Value = serde_json::from_slice(&fs::read(three.path(SAVED_CERTIFICATE))?)?;
        let leaf = CertificateDer::from_pem_slice(saved["chain"].as_str().unwrap().as_bytes())?;
        ensure!(leaf.to_vec() == second, "the file has the old certificate");
        Ok(())
    })
    .await;

    let (address, peer) = (reserve_address().unwrap(), three.peer.clone());
    drop((one, two));
    let data = three.kill();
    let mut command = serve(data.path(), &["--http", &address, "--peer", &peer]);
    let alone = ServerProcess::spawn(command.envs(environment)).unwrap();
    assert_eq!(pebble.wait_for_certificate(&address, &[]).await, second);
    assert!(
        alone.first_line_blocking(Duration::ZERO).is_err(),
        "the node is already ready"
    );
    assert_eq!(pebble.orders(), 2);
}

#[test]
fn invalid_acme_settings_prevent_startup() {
    // A node that starts by mistake must not reach the default directory.
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let directory = format!("https://{}/dir", listener.local_addr().unwrap());
    let mut errors = Vec::new();
    for (name, value) in [
        ("RINGTAIL_DOMAIN", "https://stats.shop.test"),
        ("RINGTAIL_ACME_DIRECTORY", "staging"),
        ("RINGTAIL_ACME_CONTACT", "operator"),
        ("RINGTAIL_ACME_CA_FILE", "missing.pem"),
        ("RINGTAIL_ACME_CA_FILE", "/dev/null"),
        ("RINGTAIL_TLS_CERTIFICATE_FILE", "chain.pem"),
    ] {
        let data = tempfile::tempdir().unwrap();
        let output = serve(data.path(), &[])
            .envs([
                ("RINGTAIL_DOMAIN", DOMAIN),
                ("RINGTAIL_ACME_DIRECTORY", directory.as_str()),
                (name, value),
            ])
            .output()
            .unwrap();
        let printed = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{name}: {printed}");
        assert_eq!(fs::read_dir(data.path()).unwrap().count(), 0);
        errors.push(format!("{name}={value} =>\n{printed}"));
    }
    assert_wording("invalid_acme_settings", errors.concat());
}
