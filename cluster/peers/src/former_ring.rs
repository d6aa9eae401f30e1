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

impl NodeCredentials {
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
pub(crate) fn load(directory: &Path) -> Result<Option<Arc<CertifiedKey>>, PeerError> {
    let found = NodeCertificate::read(directory, FILE_STEM)?;
    found.map(|found| found.certified_key(None)).transpose()
}
