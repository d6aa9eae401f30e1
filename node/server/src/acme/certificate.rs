//! An issued certificate with its private key, and the node's own copy of it on disk.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use ringtail_proto::UnixMillis;
use rustls::{
    crypto::ring::default_provider,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    sign::CertifiedKey,
};
use serde::{Deserialize, Serialize};

/// The validity period of a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Validity {
    pub(super) from: UnixMillis,
    pub(super) until: UnixMillis,
}

/// A certificate chain and its private key, both in PEM format. Its JSON form is a stored format.
#[derive(Serialize, Deserialize)]
pub(super) struct IssuedCertificate {
    pub(super) domain: String,
    pub(super) directory: String,
    pub(super) chain: String,
    pub(super) key: String,
}

impl IssuedCertificate {
    /// Prepares the certificate for handshakes. Fails if it is malformed or does not match the key.
    pub(super) fn parse(&self) -> Result<(CertifiedKey, Validity), String> {
        let invalid =
            |error: &dyn std::fmt::Display| format!("the certificate is invalid: {error}");
        let chain: Result<Vec<_>, _> =
            CertificateDer::pem_slice_iter(self.chain.as_bytes()).collect();
        let chain = chain.map_err(|error| invalid(&error))?;
        let validity = chain.first().and_then(|leaf| validity_of(leaf));
        let validity = validity.ok_or_else(|| invalid(&"it has no validity period"))?;
        let key =
            PrivateKeyDer::from_pem_slice(self.key.as_bytes()).map_err(|error| invalid(&error))?;
        let key = CertifiedKey::from_der(chain, key, &default_provider())
            .map_err(|error| invalid(&error))?;
        Ok((key, validity))
    }

    /// Reads the file, or returns `None` if it does not exist.
    pub(super) fn load(file: &Path) -> io::Result<Option<Self>> {
        match fs::read(file) {
            Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Replaces the file atomically. Only its owner can read it.
    pub(super) fn save(&self, file: &Path) -> io::Result<()> {
        let temporary = file.with_extension("new");
        let mut new = OpenOptions::new()
            .create(true)
            .truncate(true)
            .write(true)
            .mode(0o600)
            .open(&temporary)?;
        new.write_all(&serde_json::to_vec(self)?)?;
        new.sync_all()?;
        fs::rename(&temporary, file)?;
        file.parent()
            .map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    }
}

fn validity_of(certificate: &[u8]) -> Option<Validity> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let from = UnixMillis(parsed.validity().not_before.timestamp() * 1_000);
    let until = UnixMillis(parsed.validity().not_after.timestamp() * 1_000);
    (from < until).then_some(Validity { from, until })
}
