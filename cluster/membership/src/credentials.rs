//! The peer certificates in the data directory.

use ringtail_peers::{NodeCredentials, PeerIdentity, RingAuthority};

use crate::{
    data_directory::{BOOTSTRAP_NODE, DataDirectory},
    error::MembershipError,
};

/// Loads the node's certificates. The bootstrap node creates the ring's certificate authority if none exists.
pub fn credentials(data: &DataDirectory) -> Result<NodeCredentials, MembershipError> {
    let fail = MembershipError::damaged;
    let identity = PeerIdentity {
        cluster: data.identity.cluster.as_u128(),
        node: data.identity.node,
    };
    if let Some(found) = NodeCredentials::load(&data.tls(), identity).map_err(fail)? {
        return Ok(found);
    }
    if identity.node != BOOTSTRAP_NODE {
        let message = format!(
            "{} contains no certificates for the ring; node {} must join again as a new node",
            data.tls().display(),
            identity.node
        );
        return Err(MembershipError::damaged(message));
    }
    let authority = RingAuthority::create(identity.cluster).map_err(fail)?;
    let issued = NodeCredentials::issue(identity, authority).map_err(fail)?;
    issued.save(&data.tls()).map_err(fail)?;
    Ok(issued)
}

/// Returns the hex fingerprint of the ring's certificate authority, as used in join tokens.
pub fn fingerprint(credentials: &NodeCredentials) -> String {
    hex::encode(credentials.authority().fingerprint())
}
