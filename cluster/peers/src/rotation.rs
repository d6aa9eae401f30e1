//! The replacement of the ring's authority while the nodes run.
//!
//! All nodes take each step before any takes the next: they trust the new authority, present its certificates, and stop
//! trusting the others. After each step, every node therefore accepts every other, and a rotation that was interrupted
//! is simply followed by a new one.

use std::{path::Path, sync::Arc};

use serde::{Deserialize, Serialize};

use crate::{
    NodeCredentials, PeerError, RingAuthority,
    error::certificate_error,
    identity::{read, write},
};

/// The file that holds the whole state, so that a step is atomic. It takes precedence over the other files.
const FILE: &str = "rotation.json";

/// One step of a rotation.
pub enum RotationStep {
    /// Accepts certificates of this authority too.
    Trust(Box<RingAuthority>),
    /// Presents a certificate of the new authority.
    Issue,
    /// Accepts no other certificates, and closes the connections of other nodes.
    Retire,
}

/// The authorities that a node knows. Certificates and keys are in DER format, as hex.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Authorities {
    /// The number of the newest rotation that the node has seen.
    number: u64,
    issuer: StoredAuthority,
    /// The authority of that rotation, until it becomes the issuer.
    next: Option<StoredAuthority>,
    /// The certificates of further authorities that other nodes may still use.
    also_trusted: Vec<String>,
    /// The fingerprints of the retired authorities. A node may still be started with a join token of that time.
    retired: Vec<String>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct StoredAuthority {
    certificate: String,
    key: String,
}

impl From<&RingAuthority> for StoredAuthority {
    fn from(authority: &RingAuthority) -> Self {
        Self {
            certificate: hex::encode(authority.certificate()),
            key: hex::encode(authority.key()),
        }
    }
}

impl Authorities {
    /// Returns the state of a node that has taken part in no rotation.
    pub(crate) fn of(authority: &RingAuthority) -> Self {
        Self {
            issuer: authority.into(),
            ..Self::default()
        }
    }

    pub(crate) fn load(directory: &Path) -> Result<Option<Self>, PeerError> {
        let stored = read(directory, FILE)?.map(|bytes| serde_json::from_slice(&bytes));
        stored
            .transpose()
            .map_err(|error| certificate_error(format!("{FILE}: {error}")))
    }

    pub(crate) fn issuer(&self) -> Result<RingAuthority, PeerError> {
        RingAuthority::from_der(
            decode(&self.issuer.certificate)?,
            &decode(&self.issuer.key)?,
        )
    }

    /// Returns the certificates of all authorities whose nodes are accepted.
    pub(crate) fn trusted(&self) -> Result<Vec<Vec<u8>>, PeerError> {
        let with_keys = [&self.issuer].into_iter().chain(&self.next);
        let certificates = with_keys
            .map(|it| &it.certificate)
            .chain(&self.also_trusted);
        certificates.map(|text| decode(text)).collect()
    }

    fn apply(&mut self, number: u64, step: &RotationStep) -> Result<(), PeerError> {
        let is_current = number == self.number;
        match step {
            RotationStep::Trust(authority) if number > self.number => {
                // Other nodes may already use the authority of an interrupted rotation.
                let earlier = self.next.replace(StoredAuthority::from(&**authority));
                self.also_trusted.extend(earlier.map(|it| it.certificate));
                self.number = number;
            }
            // The steps are idempotent, because a reply can be lost.
            RotationStep::Trust(_) if is_current => {}
            RotationStep::Issue if is_current => {
                if let Some(next) = self.next.take() {
                    let former = std::mem::replace(&mut self.issuer, next);
                    self.also_trusted.push(former.certificate);
                }
            }
            RotationStep::Retire if is_current && self.next.is_none() => {
                for certificate in std::mem::take(&mut self.also_trusted) {
                    self.retired
                        .push(blake3::hash(&decode(&certificate)?).to_string());
                }
            }
            _ => {
                let newest = self.number;
                return Err(PeerError::Rotation { number, newest });
            }
        }
        Ok(())
    }
}

impl NodeCredentials {
    /// Takes one step of the rotation with this number, and saves the result. Blocks on disk I/O.
    ///
    /// # Errors
    /// Fails if the step is out of order or belongs to an earlier rotation, or if a file cannot be written.
    pub fn rotate(
        &self,
        number: u64,
        step: &RotationStep,
        directory: &Path,
    ) -> Result<(), PeerError> {
        let mut known = self.authorities.lock();
        let mut changed = known.clone();
        changed.apply(number, step)?;
        let (issuer, trusted) = (changed.issuer()?, changed.trusted()?);
        let stored = serde_json::to_vec(&changed).map_err(certificate_error)?;
        write(directory, FILE, &stored, 0o600)?;
        *known = changed;
        self.tls.trust(trusted)?;
        match step {
            RotationStep::Trust(_) => {}
            RotationStep::Issue => {
                *self.authority.lock() = Arc::new(issuer);
                self.renew(directory)?;
                self.save(directory)?;
            }
            RotationStep::Retire => self.tls.close_connections(),
        }
        Ok(())
    }

    /// Returns true between the first and the last step of a rotation.
    #[must_use]
    pub fn is_rotating(&self) -> bool {
        let known = self.authorities.lock();
        known.next.is_some() || !known.also_trusted.is_empty()
    }

    /// Returns true if the authority with this fingerprint is or was that of this node's ring.
    #[must_use]
    pub fn knows_authority(&self, fingerprint: [u8; 32]) -> bool {
        let known = self.authorities.lock();
        let mut trusted = known.trusted().into_iter().flatten();
        trusted.any(|certificate| blake3::hash(&certificate) == fingerprint)
            || known.retired.contains(&hex::encode(fingerprint))
    }
}

fn decode(text: &str) -> Result<Vec<u8>, PeerError> {
    hex::decode(text).map_err(|error| certificate_error(format!("{FILE}: {error}")))
}
