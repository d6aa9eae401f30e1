//! The TLS certificate for client connections, which can be renewed while the node runs.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::RwLock;
use rustls::{
    ServerConfig,
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio_rustls::TlsAcceptor;

use crate::{
    config::Config,
    exit::{ExitError, ExitKind},
};

/// A certificate and its key, as last loaded from their files.
#[derive(Debug)]
pub(crate) struct ServerCertificate {
    certificate_file: PathBuf,
    key_file: PathBuf,
    key: RwLock<Arc<CertifiedKey>>,
    /// The current load error, remembered so that it is logged only once.
    failure: RwLock<Option<String>>,
}

impl ServerCertificate {
    /// Loads the configured certificate, or returns `None` if TLS is disabled.
    ///
    /// # Errors
    ///
    /// Fails if the files cannot be read or the key does not match the certificate.
    pub(crate) fn open(config: &Config) -> Result<Option<Arc<Self>>, ExitError> {
        let (certificate_file, key_file) = (&config.tls_certificate_file, &config.tls_key_file);
        if certificate_file.as_os_str().is_empty() {
            return Ok(None);
        }
        let key = read(certificate_file, key_file)
            .map_err(|error| ExitError::new(ExitKind::Usage, format!("configuration: {error}")))?;
        Ok(Some(Arc::new(Self {
            certificate_file: certificate_file.clone(),
            key_file: key_file.clone(),
            key: RwLock::new(Arc::new(key)),
            failure: RwLock::default(),
        })))
    }

    /// Reloads the files for new connections. If they do not match, as can happen during a renewal, the previous
    /// certificate stays in use. Open connections are not affected.
    pub(crate) fn reload(&self) {
        let failure = match read(&self.certificate_file, &self.key_file) {
            Ok(key) => {
                let mut current = self.key.write();
                if current.cert != key.cert {
                    *current = Arc::new(key);
                    tracing::info!(file = %self.certificate_file.display(), "certificate renewed");
                }
                None
            }
            Err(error) => Some(error),
        };
        let mut last_failure = self.failure.write();
        if let Some(error) = failure.as_ref().filter(|_| *last_failure != failure) {
            tracing::error!(
                error,
                "cannot reload the certificate; keeping the previous one"
            );
        }
        *last_failure = failure;
    }

    /// Returns a TLS acceptor for the given ALPN protocol.
    pub(crate) fn acceptor(self: &Arc<Self>, protocol: &str) -> TlsAcceptor {
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("the ring provider supports the default TLS versions");
        let resolver: Arc<dyn ResolvesServerCert> = self.clone();
        let mut config = config.with_no_client_auth().with_cert_resolver(resolver);
        config.alpn_protocols = vec![protocol.as_bytes().to_vec()];
        TlsAcceptor::from(Arc::new(config))
    }
}

impl ResolvesServerCert for ServerCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.key.read().clone())
    }
}

fn read(certificate_file: &Path, key_file: &Path) -> Result<CertifiedKey, String> {
    let text = |file: &Path| fs::read(file).map_err(|error| format!("{}: {error}", file.display()));
    let (chain, key) = (text(certificate_file)?, text(key_file)?);
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&chain).collect();
    let chain = chain.map_err(|error| format!("{}: {error}", certificate_file.display()))?;
    if chain.is_empty() {
        let file = certificate_file.display();
        return Err(format!("{file} contains no PEM certificate"));
    }
    let key = PrivateKeyDer::from_pem_slice(&key)
        .map_err(|error| format!("{} contains no PEM key: {error}", key_file.display()))?;
    CertifiedKey::from_der(chain, key, &ring::default_provider()).map_err(|error| {
        let (certificate, key) = (certificate_file.display(), key_file.display());
        format!("{certificate} and {key}: {error}")
    })
}
