//! Tests of clients of a node that serves TLS.

use std::{fs, path::Path};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use hyper_util::rt::TokioIo;
use reqwest::{Certificate, Method, StatusCode};
use rustls::{ClientConfig, RootCertStore, crypto::ring, pki_types::ServerName};
use serde_json::json;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::transport::{Endpoint, Uri};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};
use tower::service_fn;

use crate::support::{TestNode, failed_start, ringtail, wait_for};

/// Writes a new certificate for localhost and its key, and returns the certificate as DER.
pub(crate) fn issue(certificate: &Path, key: &Path) -> Vec<u8> {
    let generated = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let pem = |kind: &str, der: &[u8]| {
        let text = BASE64_STANDARD.encode(der);
        format!("-----BEGIN {kind}-----\n{text}\n-----END {kind}-----\n")
    };
    fs::write(
        key,
        pem("PRIVATE KEY", &generated.signing_key.serialize_der()),
    )
    .unwrap();
    fs::write(certificate, pem("CERTIFICATE", generated.cert.der())).unwrap();
    generated.cert.der().to_vec()
}

/// Builds a client that trusts only this certificate.
fn client_trusting(certificate: &[u8]) -> reqwest::Client {
    reqwest::Client::builder()
        .no_proxy()
        .tls_built_in_root_certs(false)
        .add_root_certificate(Certificate::from_der(certificate).unwrap())
        .build()
        .unwrap()
}

#[tokio::test]
async fn http_grpc_and_cli_use_tls_and_connections_survive_a_certificate_reload() {
    let folder = tempfile::tempdir().unwrap();
    let [certificate, key] = ["chain.pem", "key.pem"].map(|name| folder.path().join(name));
    let first = issue(&certificate, &key);
    let [certificate_file, key_file] = [&certificate, &key].map(|path| path.to_str().unwrap());
    let flags = ["--tls-cert", certificate_file, "--tls-key", key_file];
    let node = TestNode::start_in(tempfile::tempdir().unwrap(), &flags);
    let https = node.http.replace("http:", "https:");
    let health = format!("{https}/health/ready");
    let old = client_trusting(&first);
    assert_eq!(
        old.get(&health).send().await.unwrap().status(),
        StatusCode::OK
    );
    assert!(is_serving(&node.grpc.replace("http://", ""), &first).await);
    // Plain HTTP also works from localhost. Links use the scheme of the request.
    let plain = node
        .admin(Method::POST, "/api/v1/sign-in-links", json!({}))
        .await;
    assert!(
        plain["url"].as_str().unwrap().starts_with("http://"),
        "{plain}"
    );
    let token = node.token();
    let request = old
        .post(format!("{https}/api/v1/sign-in-links"))
        .bearer_auth(&token);
    let encrypted = request.send().await.unwrap().text().await.unwrap();
    assert!(encrypted.contains("\"https://"), "{encrypted}");

    let list = ["site", "list", "--server", &https];
    let right = [("RINGTAIL_TOKEN", token.trim())];
    let trusting = [list.as_slice(), &["--ca", certificate_file]].concat();
    let listed = ringtail(&trusting, &right);
    assert!(listed.status.success(), "{listed:?}");
    let rejected = ringtail(&list, &right);
    assert_eq!(rejected.status.code(), Some(3));
    let stderr = String::from_utf8_lossy(&rejected.stderr).into_owned();
    assert!(
        stderr.contains("certificate") && stderr.contains("--ca FILE"),
        "{stderr}"
    );

    let second = issue(&certificate, &key);
    node.hang_up();
    let new = client_trusting(&second);
    wait_for(async || Ok(new.get(&health).send().await?)).await;
    // The old connection is still open: a new one would fail certificate validation.
    assert_eq!(
        old.get(&health).send().await.unwrap().status(),
        StatusCode::OK
    );
    assert!(client_trusting(&first).get(&health).send().await.is_err());
    // A half-written certificate is ignored.
    fs::write(&certificate, "-----BEGIN").unwrap();
    node.hang_up();
    assert_eq!(
        client_trusting(&second)
            .get(&health)
            .send()
            .await
            .unwrap()
            .status(),
        StatusCode::OK
    );
}

/// Calls the gRPC health service over TLS.
async fn is_serving(address: &str, certificate: &[u8]) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(certificate.to_vec().into()).unwrap();
    let config = ClientConfig::builder_with_provider(ring::default_provider().into());
    let config = config.with_safe_default_protocol_versions().unwrap();
    let mut config = config.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![b"h2".to_vec()];
    let connector = TlsConnector::from(std::sync::Arc::new(config));
    let address = address.to_owned();
    let connect = service_fn(move |_: Uri| {
        let (connector, address) = (connector.clone(), address.clone());
        async move {
            let stream = TcpStream::connect(address).await?;
            let name = ServerName::try_from("127.0.0.1").unwrap();
            connector.connect(name, stream).await.map(TokioIo::new)
        }
    });
    let endpoint = Endpoint::from_static("http://127.0.0.1");
    let channel = endpoint.connect_with_connector(connect).await.unwrap();
    let mut health = HealthClient::new(channel);
    let response = health.check(HealthCheckRequest::default()).await;
    response.unwrap().into_inner().status == 1
}

#[test]
fn mismatched_key_and_certificate_prevent_startup() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    issue(&path("one.pem"), &path("one.key"));
    issue(&path("other.pem"), &path("other.key"));
    let [certificate, key] = ["one.pem", "other.key"].map(|name| path(name).display().to_string());
    let printed = failed_start(&["--tls-cert", &certificate, "--tls-key", &key]);
    assert!(printed.contains("one.pem and"), "{printed}");
}
