//! The certificate with which a recovered ring tells returning nodes of its predecessor that they have been removed.
//!
//! Those nodes trust only their own authority and address their peers by id, so the certificate comes from that
//! authority and names all former members. The new ring stores neither that authority's key nor trusts its
//! certificates.

use std::{path::Path, sync::Arc};

use ringtail_proto::NodeId;
use rustls::sign::CertifiedKey;

use crate::{
    NodeCredentials, PeerError, PeerIdentity,
    identity::{AUTHORITY_VALIDITY, NodeCertificate},
};

const FILE_STEM: &str = "former";

/// The certificate for the members of the former ring.
pub(crate) struct FormerRing {
    stored: NodeCertificate,
    /// The certificate in the form that handshakes use.
    pub(crate) certified: Arc<CertifiedKey>,
}

impl FormerRing {
    fn new(stored: NodeCertificate) -> Result<Self, PeerError> {
        let certified = stored.certified_key(None)?;
        Ok(Self { stored, certified })
    }
}

impl NodeCredentials {
    /// Returns the certificate and the key for the members of the former ring, if this ring was recovered. A joining
    /// node receives them, because it may use the address of a former member.
    #[must_use]
    pub fn export_former_ring(&self) -> Option<(Vec<u8>, Vec<u8>)> {
        let stored = &self.former_ring.as_ref()?.stored;
        Some((stored.certificate.to_vec(), stored.key.clone()))
    }

    /// Saves the result of [`Self::export_former_ring`] to the certificate directory of a joining node.
    ///
    /// # Errors
    /// Fails if the key does not belong to the certificate, or if a file cannot be written.
    pub fn import_former_ring(
        certificate: &[u8],
        key: &[u8],
        directory: &Path,
    ) -> Result<(), PeerError> {
        let former = FormerRing::new(NodeCertificate {
            certificate: certificate.to_vec().into(),
            key: key.to_vec(),
        })?;
        former.stored.save(directory, FILE_STEM)
    }

    /// Saves a certificate for `members` of this node's ring to the certificate directory of a new ring's node. That
    /// node then denies these members access in a way that makes them exit.
    ///
    /// # Errors
    /// Fails if the certificate cannot be created or written.
    pub fn save_as_former_ring(
        &self,
        members: &[NodeId],
        directory: &Path,
    ) -> Result<(), PeerError> {
        let cluster = self.identity().cluster;
        let names = members
            .iter()
            .map(|&node| PeerIdentity { cluster, node }.name());
        let issued = self
            .authority()
            .issue_named(names.collect(), AUTHORITY_VALIDITY)?;
        issued.save(directory, FILE_STEM)
    }
}

/// Loads the certificate that [`NodeCredentials::save_as_former_ring`] wrote, if there is one.
pub(crate) fn load(directory: &Path) -> Result<Option<FormerRing>, PeerError> {
    let found = NodeCertificate::read(directory, FILE_STEM)?;
    found.map(FormerRing::new).transpose()
}
