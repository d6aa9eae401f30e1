//! Chooses the certificate for a handshake: that of the domain, or that of the current challenge.

use std::{
    error::Error,
    path::{Path, PathBuf},
    sync::Arc,
};

use jiff::Timestamp;
use parking_lot::RwLock;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use ringtail_proto::UnixMillis;
use rustls::{
    crypto::ring::sign::any_ecdsa_type,
    pki_types::PrivateKeyDer,
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio::sync::watch;

use super::{
    AcmeClient,
    certificate::{IssuedCertificate, Validity},
    client::ChallengeDigest,
};

/// The ALPN protocol of a validation. Its connections carry no data.
pub(crate) const VALIDATION_PROTOCOL: &[u8] = b"acme-tls/1";

/// The certificates that this node presents. Handshakes fail until it has one.
#[derive(Debug)]
pub(crate) struct AcmeResolver {
    pub(super) client: AcmeClient,
    /// The node's own copy of the certificate, with which it serves HTTPS before the metadata is available.
    pub(super) file: PathBuf,
    installed: RwLock<Option<InstalledCertificate>>,
    challenge: watch::Sender<Option<(ChallengeDigest, Arc<CertifiedKey>)>>,
}

#[derive(Debug)]
struct InstalledCertificate {
    key: Arc<CertifiedKey>,
    directory: String,
    validity: Validity,
}

impl AcmeResolver {
    /// Loads the certificate of the last run, if there is one. It opens no connections and writes nothing.
    pub(crate) fn open(client: AcmeClient, data_directory: &Path) -> Self {
        let resolver = Self {
            client,
            file: data_directory.join("tls/acme.json"),
            installed: RwLock::default(),
            challenge: watch::Sender::new(None),
        };
        if let Err(error) = resolver.install_saved() {
            tracing::warn!(file = %resolver.file.display(), error, "cannot read the saved certificate; waiting for the ring's copy");
        }
        resolver
    }

    fn install_saved(&self) -> Result<(), String> {
        match IssuedCertificate::load(&self.file).map_err(|error| error.to_string())? {
            Some(saved) if saved.domain == self.client.domain => self.install(&saved).map(drop),
            _ => Ok(()),
        }
    }

    /// Presents the certificate on new connections. Returns false if the node keeps a newer one, which happens while its
    /// metadata is behind its file.
    pub(super) fn install(&self, issued: &IssuedCertificate) -> Result<bool, String> {
        let (key, validity) = issued.parse()?;
        let mut installed = self.installed.write();
        match &*installed {
            Some(old) if old.key.cert == key.cert => return Ok(true),
            Some(old) if old.directory == issued.directory && old.validity.from > validity.from => {
                return Ok(false);
            }
            _ => {}
        }
        *installed = Some(InstalledCertificate {
            key: Arc::new(key),
            directory: issued.directory.clone(),
            validity,
        });
        drop(installed);
        let expires = Timestamp::from_millisecond(validity.until.0).unwrap_or(Timestamp::MAX);
        tracing::info!(domain = issued.domain, %expires, "certificate installed");
        Ok(true)
    }

    pub(super) fn expiry(&self) -> Option<UnixMillis> {
        self.installed
            .read()
            .as_ref()
            .map(|installed| installed.validity.until)
    }

    /// Sets or removes the response to validations.
    pub(super) fn set_challenge(&self, digest: Option<ChallengeDigest>) -> Result<(), String> {
        let current = self.challenge.borrow().as_ref().map(|(digest, _)| *digest);
        if current != digest {
            let key = digest.map(|digest| challenge_certificate(&self.client.domain, &digest));
            let key = key.transpose().map_err(|error| error.to_string())?;
            self.challenge.send_replace(digest.zip(key));
        }
        Ok(())
    }

    /// Waits until this node responds to validations with this challenge.
    pub(super) async fn wait_for_challenge(&self, expected: ChallengeDigest) {
        let mut changes = self.challenge.subscribe();
        // Waiting cannot fail, because `self` owns the sender.
        let _ = changes
            .wait_for(|it| it.as_ref().is_some_and(|(digest, _)| *digest == expected))
            .await;
    }
}

impl ResolvesServerCert for AcmeResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        if hello
            .alpn()
            .is_some_and(|protocols| protocols.eq([VALIDATION_PROTOCOL]))
        {
            self.challenge
                .borrow()
                .as_ref()
                .map(|(_, key)| Arc::clone(key))
        } else {
            self.installed
                .read()
                .as_ref()
                .map(|installed| Arc::clone(&installed.key))
        }
    }
}

/// Creates the self-signed certificate of RFC 8737, section 3.
fn challenge_certificate(
    domain: &str,
    digest: &ChallengeDigest,
) -> Result<Arc<CertifiedKey>, Box<dyn Error>> {
    let key = KeyPair::generate()?;
    let mut parameters = CertificateParams::new([domain.to_owned()])?;
    parameters.custom_extensions = vec![CustomExtension::new_acme_identifier(digest)];
    let chain = vec![parameters.self_signed(&key)?.der().clone()];
    // `CertifiedKey::from_der` would reject the critical extension.
    let key = any_ecdsa_type(&PrivateKeyDer::Pkcs8(key.serialize_der().into()))?;
    Ok(Arc::new(CertifiedKey::new(chain, key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn issue(directory: &str, year: i32) -> IssuedCertificate {
        let key = KeyPair::generate().unwrap();
        let mut parameters = CertificateParams::new(["a.test".to_owned()]).unwrap();
        parameters.not_before = rcgen::date_time_ymd(year, 1, 1);
        IssuedCertificate {
            domain: "a.test".to_owned(),
            directory: directory.to_owned(),
            chain: parameters.self_signed(&key).unwrap().pem(),
            key: key.serialize_pem(),
        }
    }

    #[test]
    fn a_saved_certificate_is_used_for_its_domain_and_is_not_replaced_by_an_older_one() {
        let data = tempfile::tempdir().unwrap();
        let open = |domain: &str| {
            let client = AcmeClient {
                domain: domain.to_owned(),
                directory: "one".to_owned(),
                contact: None,
                http: reqwest::Client::builder()
                    .tls_built_in_root_certs(false)
                    .build()
                    .unwrap(),
            };
            AcmeResolver::open(client, data.path())
        };
        std::fs::create_dir(data.path().join("tls")).unwrap();
        issue("one", 2020).save(&open("a.test").file).unwrap();
        assert_eq!(open("b.test").expiry(), None);
        let resolver = open("a.test");
        assert_eq!(resolver.install(&issue("one", 2019)), Ok(false));
        assert_eq!(resolver.install(&issue("one", 2021)), Ok(true));
        assert_eq!(resolver.install(&issue("other", 2019)), Ok(true));
    }
}
