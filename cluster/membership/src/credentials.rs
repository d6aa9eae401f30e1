//! The peer certificates in the data directory.

use std::{path::PathBuf, sync::Arc, time::Duration};

use ringtail_peers::{NodeCredentials, PeerIdentity, RingAuthority};
use ringtail_runtime::spawn_blocking;
use tokio::time::sleep;

use crate::{
    data_directory::{BOOTSTRAP_NODE, DataDirectory},
    error::MembershipError,
};

/// The shortest and the longest pause between two checks of the certificate. The upper bound makes the node notice when
/// its clock is set or its machine resumes.
const CHECK_INTERVAL_MIN: Duration = Duration::from_secs(1);
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(600);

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
    // The directory of a recovered ring also has a certificate for the former members.
    let loaded = NodeCredentials::load(&data.tls(), identity).map_err(fail)?;
    Ok(loaded.unwrap_or(issued))
}

/// Renews the node's certificate whenever half of its validity has passed, and saves it in `directory`. Runs until
/// aborted.
pub async fn renew_certificate(credentials: Arc<NodeCredentials>, directory: PathBuf) {
    loop {
        metrics::gauge!("ringtail_replicate_certificate_expires_seconds")
            .set(credentials.expires_unix_seconds() as f64);
        let pause = credentials.time_until_renewal();
        sleep(pause.clamp(CHECK_INTERVAL_MIN, CHECK_INTERVAL_MAX)).await;
        if !credentials.time_until_renewal().is_zero() {
            continue;
        }
        let (credentials, directory) = (Arc::clone(&credentials), directory.clone());
        if let Ok(Err(error)) = spawn_blocking(move || credentials.renew(&directory)).await {
            tracing::warn!(%error, "cannot renew or save the peer certificate");
        }
    }
}

/// Returns the hex fingerprint of the ring's certificate authority, as used in join tokens.
pub fn fingerprint(credentials: &NodeCredentials) -> String {
    hex::encode(credentials.authority().fingerprint())
}
