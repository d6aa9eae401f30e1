//! The ring's certificate authority and the certificates of its nodes.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::Arc,
};

use parking_lot::Mutex;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose,
};
use ringtail_proto::NodeId;
use rustls::{
    pki_types::{CertificateDer, PrivateKeyDer},
    sign::CertifiedKey,
};
use time::{Duration, OffsetDateTime};

use crate::{
    PeerError,
    certificate_info::CertificateInfo,
    error::certificate_error,
    former_ring::{self, FormerRing},
    rotation::Authorities,
    tls::{CurrentCertificate, TlsConfigs, provider},
};

/// The tolerated clock skew between nodes.
const CLOCK_SKEW_MAX: Duration = Duration::hours(24);
/// The validity of a node's certificate. The node renews it after half of this period.
const NODE_VALIDITY: Duration = Duration::days(365);
pub(crate) const AUTHORITY_VALIDITY: Duration = Duration::days(3_650);
/// A name in the certificate of every node of every ring, for clients that do not know which node they are calling.
pub(crate) const ANY_NODE: &str = "node.ringtail";

const AUTHORITY_FILE: &str = "authority.der";
const AUTHORITY_KEY_FILE: &str = "authority.key";
const NODE_FILE_STEM: &str = "node";

/// The ring and node that a certificate names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PeerIdentity {
    /// The ring.
    pub cluster: u128,
    /// The node.
    pub node: NodeId,
}

impl PeerIdentity {
    /// Returns the DNS name used in the certificate.
    #[must_use]
    pub fn name(&self) -> String {
        format!("node-{}.{:032x}.ringtail", self.node, self.cluster)
    }

    /// Returns a description for messages.
    fn description(&self) -> String {
        format!("node {} of cluster {:032x}", self.node, self.cluster)
    }

    /// Parses the output of [`Self::name`].
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        let rest = name.strip_prefix("node-")?.strip_suffix(".ringtail")?;
        let (node, cluster) = rest.split_once('.')?;
        let identity = Self {
            cluster: u128::from_str_radix(cluster, 16).ok()?,
            node: NodeId(node.parse().ok()?),
        };
        (identity.name() == name).then_some(identity)
    }
}

/// The certificate authority of a ring. Every node holds it, so that any node can admit others.
pub struct RingAuthority {
    certificate: CertificateDer<'static>,
    key: KeyPair,
}

impl RingAuthority {
    /// Creates the authority of a new ring.
    ///
    /// # Errors
    /// Fails if the system's random number generator is unavailable.
    pub fn create(cluster: u128) -> Result<Self, PeerError> {
        Self::with_name(format!("ringtail {cluster:032x}"))
    }

    /// Creates the authority for a rotation. Its name differs from those of the ring's earlier authorities.
    ///
    /// # Errors
    /// Fails if the system's random number generator is unavailable.
    pub fn for_rotation(cluster: u128, number: u64) -> Result<Self, PeerError> {
        Self::with_name(format!("ringtail {cluster:032x} {number}"))
    }

    fn with_name(name: String) -> Result<Self, PeerError> {
        let key = KeyPair::generate().map_err(certificate_error)?;
        let params = authority_params(name)?;
        let issued = params.self_signed(&key).map_err(certificate_error)?;
        Ok(Self {
            certificate: issued.der().clone(),
            key,
        })
    }

    /// Loads an authority from its certificate and PKCS#8 key.
    ///
    /// # Errors
    /// Fails if the certificate or the key cannot be parsed.
    pub fn from_der(certificate_der: Vec<u8>, key_der: &[u8]) -> Result<Self, PeerError> {
        let key = KeyPair::try_from(key_der).map_err(certificate_error)?;
        let authority = Self {
            certificate: certificate_der.into(),
            key,
        };
        authority.issuer()?;
        Ok(authority)
    }

    /// Returns the certificate in DER format.
    #[must_use]
    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// Returns the private key in PKCS#8 DER format. It allows impersonating any node.
    #[must_use]
    pub fn key(&self) -> Vec<u8> {
        self.key.serialize_der()
    }

    /// Returns the BLAKE3 hash of the certificate. Join tokens carry it, so that a new node can authenticate the ring
    /// before it has a certificate itself.
    #[must_use]
    pub fn fingerprint(&self) -> [u8; 32] {
        *blake3::hash(&self.certificate).as_bytes()
    }

    /// Issues a certificate with a new key.
    fn issue(&self, node: PeerIdentity, validity: Duration) -> Result<NodeCertificate, PeerError> {
        self.issue_named(vec![node.name(), ANY_NODE.to_owned()], validity)
    }

    /// Issues a certificate for these DNS names, with a new key.
    pub(crate) fn issue_named(
        &self,
        names: Vec<String>,
        validity: Duration,
    ) -> Result<NodeCertificate, PeerError> {
        let key = KeyPair::generate().map_err(certificate_error)?;
        let issued = node_params(names, validity)?
            .signed_by(&key, &self.issuer()?)
            .map_err(certificate_error)?;
        Ok(NodeCertificate {
            certificate: issued.der().clone(),
            key: key.serialize_der(),
        })
    }

    fn issuer(&self) -> Result<Issuer<'_, &KeyPair>, PeerError> {
        let name = CertificateInfo::parse(&self.certificate).and_then(|info| info.subject);
        let name =
            name.ok_or_else(|| certificate_error("the authority's certificate cannot be parsed"))?;
        Ok(Issuer::new(authority_params(name)?, &self.key))
    }
}

/// A certificate and its private key.
pub(crate) struct NodeCertificate {
    pub(crate) certificate: CertificateDer<'static>,
    pub(crate) key: Vec<u8>,
}

impl NodeCertificate {
    /// Reads the files `STEM.der` and `STEM.key`. Returns `None` if either is missing.
    pub(crate) fn read(directory: &Path, stem: &str) -> Result<Option<Self>, PeerError> {
        let certificate = read(directory, &format!("{stem}.der"))?;
        let key = read(directory, &format!("{stem}.key"))?;
        Ok(certificate.zip(key).map(|(certificate, key)| Self {
            certificate: certificate.into(),
            key,
        }))
    }

    /// Writes the files `STEM.key` and `STEM.der`.
    pub(crate) fn save(&self, directory: &Path, stem: &str) -> Result<(), PeerError> {
        write(directory, &format!("{stem}.key"), &self.key, 0o600)?;
        write(directory, &format!("{stem}.der"), &self.certificate, 0o644)
    }

    /// Prepares the certificate for handshakes, optionally followed by that of its authority.
    pub(crate) fn certified_key(
        &self,
        authority: Option<&RingAuthority>,
    ) -> Result<Arc<CertifiedKey>, PeerError> {
        let mut chain = vec![self.certificate.clone()];
        chain.extend(authority.map(|authority| authority.certificate.clone()));
        let key = PrivateKeyDer::try_from(self.key.clone()).map_err(certificate_error)?;
        let certified = CertifiedKey::from_der(chain, key, &provider());
        certified.map(Arc::new).map_err(certificate_error)
    }

    /// Returns the time until half of the validity has passed, or zero if it has. It is also zero for a certificate that
    /// is not valid yet, because it was issued while the clock was wrong.
    fn time_until_renewal(&self) -> std::time::Duration {
        let now = OffsetDateTime::now_utc();
        let info = CertificateInfo::parse(&self.certificate).filter(|info| info.from <= now);
        let due = info.map(|CertificateInfo { from, until, .. }| from + (until - from) / 2);
        let remaining = due.map_or(Duration::ZERO, |due| due - now);
        remaining.max(Duration::ZERO).unsigned_abs()
    }
}

/// A node's certificate and key, and the authority with which it verifies other nodes.
pub struct NodeCredentials {
    identity: PeerIdentity,
    /// The authority that issues this node's certificates.
    pub(crate) authority: Mutex<Arc<RingAuthority>>,
    /// Held during a step of a rotation.
    pub(crate) authorities: Mutex<Authorities>,
    own: Mutex<NodeCertificate>,
    /// The certificate of `own` and the trusted authorities, in the form that handshakes use.
    pub(crate) tls: Arc<TlsConfigs>,
    /// The certificate for nodes of the ring from which this one was recovered.
    pub(crate) former_ring: Option<FormerRing>,
}

impl NodeCredentials {
    fn new(
        identity: PeerIdentity,
        authority: RingAuthority,
        own: NodeCertificate,
    ) -> Result<Self, PeerError> {
        let authorities = Authorities::of(&authority);
        let current = CurrentCertificate::new(own.certified_key(Some(&authority))?);
        Ok(Self {
            identity,
            tls: TlsConfigs::new(current, authorities.trusted()?)?,
            authorities: Mutex::new(authorities),
            authority: Mutex::new(Arc::new(authority)),
            own: Mutex::new(own),
            former_ring: None,
        })
    }

    /// Issues credentials for a node of the authority's ring.
    ///
    /// # Errors
    /// Fails if the system's random number generator is unavailable.
    pub fn issue(identity: PeerIdentity, authority: RingAuthority) -> Result<Self, PeerError> {
        let own = authority.issue(identity, NODE_VALIDITY)?;
        Self::new(identity, authority, own)
    }

    /// Issues credentials that are valid for the given number of seconds, for testing renewal.
    ///
    /// # Errors
    /// Fails if the system's random number generator is unavailable.
    pub fn issue_for(
        identity: PeerIdentity,
        authority: RingAuthority,
        seconds: i64,
    ) -> Result<Self, PeerError> {
        let own = authority.issue(identity, Duration::seconds(seconds))?;
        Self::new(identity, authority, own)
    }

    /// Loads credentials from a directory, or returns `None` if it has none. A certificate in the second half of its
    /// validity is renewed.
    ///
    /// # Errors
    /// Fails if a file cannot be read or is invalid.
    pub fn load(directory: &Path, identity: PeerIdentity) -> Result<Option<Self>, PeerError> {
        let (Some(authority), Some(authority_key)) = (
            read(directory, AUTHORITY_FILE)?,
            read(directory, AUTHORITY_KEY_FILE)?,
        ) else {
            return Ok(None);
        };
        let own = NodeCertificate::read(directory, NODE_FILE_STEM)?;
        if let Some(own) = &own {
            check_owner(&own.certificate, identity)?;
        }
        let former_ring = former_ring::load(directory)?;
        // A crash during a rotation can leave the other files half replaced.
        if let Some(authorities) = Authorities::load(directory)? {
            let issued = Self::issue(identity, authorities.issuer()?)?;
            issued.tls.trust(authorities.trusted()?)?;
            return Ok(Some(Self {
                authorities: Mutex::new(authorities),
                former_ring,
                ..issued
            }));
        }
        let authority = RingAuthority::from_der(authority, &authority_key)?;
        let credentials = match own.filter(|own| !own.time_until_renewal().is_zero()) {
            Some(own) => Self::new(identity, authority, own)?,
            None => {
                let renewed = Self::issue(identity, authority)?;
                renewed.save_renewed(directory)?;
                renewed
            }
        };
        Ok(Some(Self {
            former_ring,
            ..credentials
        }))
    }

    /// Returns the time until half of the certificate's validity has passed, or zero if it has.
    #[must_use]
    pub fn time_until_renewal(&self) -> std::time::Duration {
        self.own.lock().time_until_renewal()
    }

    /// Replaces the certificate and its key for all later connections, and saves them. Blocks on disk I/O.
    ///
    /// # Errors
    /// Fails if the certificate cannot be created or written. In the latter case it is used anyway, and the next start
    /// renews the one on disk.
    pub fn renew(&self, directory: &Path) -> Result<(), PeerError> {
        // The lock keeps a renewal from replacing the certificate of a newer authority.
        let authority = self.authority.lock();
        let renewed = authority.issue(self.identity, NODE_VALIDITY)?;
        self.tls
            .current
            .replace(renewed.certified_key(Some(&authority))?);
        *self.own.lock() = renewed;
        self.save_renewed(directory)
    }

    fn save_renewed(&self, directory: &Path) -> Result<(), PeerError> {
        self.own.lock().save(directory, NODE_FILE_STEM)?;
        tracing::info!(name = self.identity.name(), "certificate renewed");
        Ok(())
    }

    /// Saves the credentials to a directory. Keys are readable only by their owner.
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn save(&self, directory: &Path) -> Result<(), PeerError> {
        let authority = self.authority();
        write(directory, AUTHORITY_KEY_FILE, &authority.key(), 0o600)?;
        write(directory, AUTHORITY_FILE, &authority.certificate, 0o644)?;
        self.own.lock().save(directory, NODE_FILE_STEM)
    }

    /// Returns this node's identity.
    #[must_use]
    pub const fn identity(&self) -> PeerIdentity {
        self.identity
    }

    /// Returns the ring's authority.
    #[must_use]
    pub fn authority(&self) -> Arc<RingAuthority> {
        Arc::clone(&self.authority.lock())
    }

    /// Returns the certificate's expiry in seconds since the Unix epoch.
    #[must_use]
    pub fn expires_unix_seconds(&self) -> i64 {
        let info = CertificateInfo::parse(&self.own.lock().certificate);
        info.map_or(0, |info| info.until.unix_timestamp())
    }
}

fn params(names: Vec<String>, validity: Duration) -> Result<CertificateParams, PeerError> {
    let now = OffsetDateTime::now_utc();
    let mut params = CertificateParams::new(names).map_err(certificate_error)?;
    params.not_before = now - CLOCK_SKEW_MAX;
    params.not_after = now + validity;
    Ok(params)
}

fn authority_params(name: String) -> Result<CertificateParams, PeerError> {
    let mut params = params(Vec::new(), AUTHORITY_VALIDITY)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    Ok(params)
}

fn node_params(names: Vec<String>, validity: Duration) -> Result<CertificateParams, PeerError> {
    let mut params = params(names, validity)?;
    params.extended_key_usages = vec![
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    params.distinguished_name = DistinguishedName::new();
    Ok(params)
}

/// Fails if the certificate belongs to another node or ring.
fn check_owner(own: &CertificateDer<'_>, identity: PeerIdentity) -> Result<(), PeerError> {
    match crate::tls::identity_of(own) {
        Some(named) if named == identity => Ok(()),
        named => {
            let named = named.map_or("no node".to_owned(), |named| named.description());
            let text = format!(
                "it names {named}, but this is {}: files of two data directories were mixed",
                identity.description()
            );
            Err(certificate_error(text))
        }
    }
}

/// Reads a file, or returns `None` if it does not exist.
pub(crate) fn read(directory: &Path, name: &str) -> Result<Option<Vec<u8>>, PeerError> {
    let path = directory.join(name);
    match fs::read(&path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(PeerError::File { path, source }),
    }
}

/// Writes a file atomically.
pub(crate) fn write(
    directory: &Path,
    name: &str,
    bytes: &[u8],
    mode: u32,
) -> Result<(), PeerError> {
    let path = directory.join(name);
    let temporary = directory.join(format!("{name}.new"));
    let write = || {
        fs::create_dir_all(directory)?;
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(mode)
            .open(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&temporary, &path)?;
        fs::File::open(directory)?.sync_all()
    };
    write().map_err(|source| PeerError::File { path, source })
}
