//! Tests of TLS connections.

use std::{fs, sync::Arc};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rcgen::{CertificateParams, KeyPair};
use ringtail_cassandra::{CassandraOptions, Mirror};
use rustls::{ClientConfig, RootCertStore, crypto::ring};

use crate::server::{CLUSTER, Server, site, wait_until};

pub(crate) fn connections(server: &mut Server) {
    let address = server.cassandra.addresses()[0].ip().to_string();
    let certificate = |name: &str| {
        let key = KeyPair::generate().unwrap();
        let params = CertificateParams::new(vec![name.to_owned()]).unwrap();
        (params.self_signed(&key).unwrap(), key)
    };
    let ((own, key), (other, _)) = (certificate(&address), certificate(&address));
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("server.pem");
    let text = pem("PRIVATE KEY", &key.serialize_der()) + &pem("CERTIFICATE", own.der());
    fs::write(&file, text).unwrap();
    let file = file.display();
    // Keep unencrypted connections enabled, so that the test can check that the server is up.
    let encryption = format!(
        "{{ enabled: true, optional: true, keystore: \"{file}\", truststore: \"{file}\", \
         ssl_context_factory: {{ class_name: org.apache.cassandra.security.PEMBasedSslContextFactory }} }}"
    );
    let node = server.cassandra.node(0);
    node.kill();
    node.set("client_encryption_options", Some(&encryption));
    node.start().unwrap();
    let open = |trusted: &rcgen::Certificate| {
        let mut authorities = RootCertStore::empty();
        authorities.add(trusted.der().clone()).unwrap();
        let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
        let config = config.with_safe_default_protocol_versions().unwrap();
        let config = config.with_root_certificates(authorities);
        let options = CassandraOptions {
            tls: Some(Arc::new(config.with_no_client_auth())),
            ..server.options()
        };
        let opened = Mirror::open(options, CLUSTER);
        server.runtime.block_on(opened)
    };
    let mut mirror = None;
    wait_until("the server's certificate is accepted", || {
        mirror = open(&own).ok();
        mirror.is_some()
    });
    server
        .write(&mirror.unwrap(), site(8), 4, &Vec::new())
        .unwrap();
    assert_eq!(server.read_all(&server.mirror(), site(8)).0, 4);
    let unknown = open(&other).map(drop);
    assert!(unknown.is_err_and(|error| error.is_outage()));
    let node = server.cassandra.node(0);
    node.kill();
    node.set("client_encryption_options", None);
    node.start().unwrap();
}

fn pem(label: &str, der: &[u8]) -> String {
    let text = BASE64_STANDARD.encode(der);
    let lines: Vec<&str> = (0..text.len())
        .step_by(64)
        .map(|at| &text[at..text.len().min(at + 64)])
        .collect();
    let lines = lines.join("\n");
    format!("-----BEGIN {label}-----\n{lines}\n-----END {label}-----\n")
}
