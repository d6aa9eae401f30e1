//! The TLS certificate for client connections, which can be renewed while the node runs.

mod files;

use std::sync::Arc;

use rustls::{ServerConfig, crypto::ring, server::ResolvesServerCert};
use tokio_rustls::TlsAcceptor;

use self::files::CertificateFiles;
use crate::{
    acme::{AcmeResolver, VALIDATION_PROTOCOL},
    config::{self, Config},
    exit::{ExitError, ExitKind},
    frontend::HTTP,
};

/// The source of the certificate.
#[derive(Debug)]
pub(crate) enum ServerCertificate {
    /// The operator provides and renews the certificate.
    Files(Arc<CertificateFiles>),
    /// The ring obtains and renews the certificate.
    Acme(Arc<AcmeResolver>),
}

impl ServerCertificate {
    /// Loads the configured certificate, or returns `None` if TLS is disabled.
    ///
    /// # Errors
    ///
    /// Fails if a configured file cannot be read or the key does not match the certificate.
    pub(crate) fn open(config: &Config) -> Result<Option<Arc<Self>>, ExitError> {
        let invalid =
            |error: String| ExitError::new(ExitKind::Usage, format!("configuration: {error}"));
        let certificate = if !config.domain.is_empty() {
            let client = config::acme::client(config).map_err(invalid)?;
            Self::Acme(Arc::new(AcmeResolver::open(client, &config.data_directory)))
        } else if !config.tls_certificate_file.as_os_str().is_empty() {
            let files = CertificateFiles::open(&config.tls_certificate_file, &config.tls_key_file);
            Self::Files(Arc::new(files.map_err(invalid)?))
        } else {
            return Ok(None);
        };
        Ok(Some(Arc::new(certificate)))
    }

    /// Returns a TLS acceptor for the given ALPN protocol.
    pub(crate) fn acceptor(&self, protocol: &str) -> TlsAcceptor {
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("the ring provider supports the default TLS versions");
        let resolver: Arc<dyn ResolvesServerCert> = match self {
            Self::Files(files) => files.clone(),
            Self::Acme(resolver) => resolver.clone(),
        };
        let mut config = config.with_no_client_auth().with_cert_resolver(resolver);
        config.alpn_protocols = vec![protocol.as_bytes().to_vec()];
        if protocol == HTTP && matches!(self, Self::Acme(_)) {
            config.alpn_protocols.push(VALIDATION_PROTOCOL.to_vec());
        }
        TlsAcceptor::from(Arc::new(config))
    }
}
