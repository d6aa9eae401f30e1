//! The certificate that clients see, which may be renewed while the node runs.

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
    exit::{ExitKind, ExitError},
};

/// A certificate and its key, as their files had them last.
#[derive(Debug)]
pub(crate) struct Certificate {
    certificate_file: PathBuf,
    key_file: PathBuf,
    key: RwLock<Arc<CertifiedKey>>,
    /// What is wrong with the files now, so that it is told once.
    failure: RwLock<Option<String>>,
}

impl Certificate {
    /// Reads the files that the configuration names; none when clients are served without TLS.
    ///
    /// # Errors
    /// When they cannot be read, or do not belong together.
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

    /// Shows new clients what the files have now. Files that do not fit together, as in the middle of a renewal, change
    /// nothing. Connections that are open go on.
    pub(crate) fn reload(&self) {
        let failure = match read(&self.certificate_file, &self.key_file) {
            Ok(key) => {
                let mut shown = self.key.write();
                if shown.cert != key.cert {
                    *shown = Arc::new(key);
                    tracing::info!(file = %self.certificate_file.display(), "certificate renewed");
                }
                None
            }
            Err(error) => Some(error),
        };
        let mut known = self.failure.write();
        if let Some(error) = failure.as_ref().filter(|_| *known != failure) {
            tracing::error!(error, "the certificate stays as it was");
        }
        *known = failure;
    }

    /// Accepts connections that speak this protocol, by its name in TLS.
    pub(crate) fn acceptor(self: &Arc<Self>, protocol: &str) -> TlsAcceptor {
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring knows the versions of TLS that rustls does");
        let resolver: Arc<dyn ResolvesServerCert> = self.clone();
        let mut config = config.with_no_client_auth().with_cert_resolver(resolver);
        config.alpn_protocols = vec![protocol.as_bytes().to_vec()];
        TlsAcceptor::from(Arc::new(config))
    }
}

impl ResolvesServerCert for Certificate {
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
        return Err(format!("{file} holds no certificate (PEM)"));
    }
    let key = PrivateKeyDer::from_pem_slice(&key)
        .map_err(|error| format!("{} holds no key (PEM): {error}", key_file.display()))?;
    CertifiedKey::from_der(chain, key, &ring::default_provider()).map_err(|error| {
        let (certificate, key) = (certificate_file.display(), key_file.display());
        format!("{certificate} and {key}: {error}")
    })
}
