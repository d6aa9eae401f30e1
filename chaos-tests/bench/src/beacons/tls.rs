//! The pattern of browsers without a proxy: a new TLS connection for a few beacons.

use std::{fs, sync::Arc};

use tokio_rustls::{
    TlsConnector,
    rustls::{ClientConfig, RootCertStore, client::Resumption, crypto::ring},
};

use super::{CpuSample, LoadedNode, SITES, connection::TLS_HOST, generator::LoadMode, nginx};
use crate::{Figure, FigureGoal};

/// A self-signed certificate with a P-256 key, and a client that trusts it.
pub(super) struct TestCertificate {
    pub(super) certificate_file: String,
    pub(super) key_file: String,
    pub(super) connector: TlsConnector,
}

/// Compares a node with nginx, both with the same certificate.
pub(super) async fn measure(mode: LoadMode) -> anyhow::Result<Figure> {
    let folder = tempfile::tempdir()?;
    let [certificate_file, key_file] =
        ["certificate.pem", "key.pem"].map(|name| folder.path().join(name).display().to_string());
    let generated = rcgen::generate_simple_self_signed([TLS_HOST.to_owned()])?;
    fs::write(&certificate_file, generated.cert.pem())?;
    fs::write(&key_file, generated.signing_key.serialize_pem())?;
    let mut roots = RootCertStore::empty();
    roots.add(generated.cert.der().clone())?;
    let mut client = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    // Each connection belongs to a new visitor.
    client.resumption = Resumption::disabled();
    let tls = TestCertificate {
        certificate_file,
        key_file,
        connector: Arc::new(client).into(),
    };

    let nginx = nginx::measure_with(mode, Some(&tls)).await?;
    let files = [
        (
            "RINGTAIL_TLS_CERTIFICATE_FILE",
            tls.certificate_file.as_str(),
        ),
        ("RINGTAIL_TLS_KEY_FILE", &tls.key_file),
    ];
    let mut node = LoadedNode::start_with(SITES, &files).await?;
    node.generator.tls = Some(tls.connector);
    let sample = CpuSample::after_warm_up(mode, &node.generator, || node.processor_time()).await?;
    node.finish().await?;
    Ok(sample
        .figure("beacons_with_handshakes", &nginx)
        .goal(FigureGoal::AtMost(1.5)))
}
