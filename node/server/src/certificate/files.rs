//! A certificate in files that the operator provides.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::RwLock;
use rustls::{
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};

/// A certificate and its key, as last loaded from their files.
#[derive(Debug)]
pub(crate) struct CertificateFiles {
    certificate_file: PathBuf,
    key_file: PathBuf,
    key: RwLock<Arc<CertifiedKey>>,
    /// The current load error, remembered so that it is logged only once.
    failure: RwLock<Option<String>>,
}

impl CertificateFiles {
    /// Loads the files. Fails if they cannot be read or the key does not match the certificate.
    pub(super) fn open(certificate_file: &Path, key_file: &Path) -> Result<Self, String> {
        Ok(Self {
            certificate_file: certificate_file.to_owned(),
            key_file: key_file.to_owned(),
            key: RwLock::new(Arc::new(read(certificate_file, key_file)?)),
            failure: RwLock::default(),
        })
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
}

impl ResolvesServerCert for CertificateFiles {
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
