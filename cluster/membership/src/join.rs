//! The client side of joining a ring.

use std::{error::Error as _, fmt::Display, path::Path, time::Duration};

use ringtail_metadata::JoinAttempt;
use ringtail_peers::{NodeCredentials, PeerIdentity, RingAuthority, admission_channel};
use ringtail_proto::{
    NodeId,
    wire::peer::{self, joining_client::JoiningClient},
};
use tokio::time::sleep;
use tonic::Code;
use uuid::Uuid;

use crate::{
    data_directory::{LockedDirectory, NodeIdentity, ServingAddresses},
    error::{MembershipError, MembershipErrorKind},
};

/// The maximum number of attempts while the ring has no leader or this node's host name has an outdated record.
const ATTEMPTS_MAX: usize = 120;
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The number of hex digits in the fingerprint of a certificate authority.
const FINGERPRINT_DIGITS: usize = 64;

/// The options of `serve --join`.
#[derive(Clone, Debug)]
pub struct JoinOptions {
    /// Peer address of any node of the ring.
    pub address: String,
    /// The join token, in the form `id.secret.fingerprint`.
    pub token: String,
    /// The failure zone of this node.
    pub zone: String,
    /// The feature level that this node advertises.
    pub feature_level: u32,
}

/// The parts of a join token.
struct ParsedJoinToken<'a> {
    /// The token's ID and secret, which the ring verifies.
    secret: &'a str,
    /// The fingerprint of the ring's certificate authority.
    fingerprint: [u8; FINGERPRINT_DIGITS / 2],
}

impl<'a> ParsedJoinToken<'a> {
    fn parse(text: &'a str) -> Result<Self, MembershipError> {
        let usage = |message: &str| {
            MembershipError::new(MembershipErrorKind::Usage, format!("join token: {message}"))
        };
        let (secret, digits) = text
            .trim()
            .rsplit_once('.')
            .filter(|(_, digits)| digits.len() == FINGERPRINT_DIGITS)
            .ok_or_else(|| usage("expected the form id.secret.fingerprint"))?;
        let mut fingerprint = [0; FINGERPRINT_DIGITS / 2];
        hex::decode_to_slice(digits, &mut fingerprint)
            .map_err(|error| usage(&error.to_string()))?;
        Ok(Self {
            secret,
            fingerprint,
        })
    }
}

/// Fails if the node already belongs to a different ring than the token. A node can never change rings.
pub fn check_same_ring(
    directory: &LockedDirectory,
    identity: &NodeIdentity,
    options: &JoinOptions,
) -> Result<(), MembershipError> {
    let token = ParsedJoinToken::parse(&options.token)?;
    let own = PeerIdentity {
        cluster: identity.cluster.as_u128(),
        node: identity.node,
    };
    let found = NodeCredentials::load(&directory.tls(), own);
    let found = found.map_err(MembershipError::damaged)?;
    // Missing certificates are reported later during startup.
    if found.is_none_or(|own| own.knows_authority(token.fingerprint)) {
        return Ok(());
    }
    let NodeIdentity { cluster, node } = identity;
    let message = format!(
        "this data directory belongs to node {node} of ring {cluster}, but the join token is for another \
         ring; join with an empty directory"
    );
    Err(MembershipError::damaged(message))
}

/// Redeems the token and stores the node's certificates and identity. The identity is written last and commits the
/// join.
pub async fn join<E: Display>(
    directory: LockedDirectory,
    options: &JoinOptions,
    addresses: &ServingAddresses,
    write_salts: impl FnOnce(&Path, &str) -> Result<(), E>,
) -> Result<LockedDirectory, MembershipError> {
    let ParsedJoinToken {
        secret,
        fingerprint,
    } = ParsedJoinToken::parse(&options.token)?;
    let request = peer::JoinRequest {
        token: secret.to_owned(),
        addresses: Some(peer::NodeAddresses {
            http: addresses.http.clone(),
            grpc: addresses.grpc.clone(),
            peer: addresses.peer.clone(),
        }),
        zone: options.zone.clone(),
        attempt: attempt(&directory)?.0.to_vec().into(),
        feature_level: options.feature_level,
    };
    let reply = send_join_request(&options.address, fingerprint, request).await?;
    let fail = |error: &dyn Display| MembershipError::failure(format!("join: {error}"));
    let cluster = <[u8; 16]>::try_from(&reply.cluster[..])
        .map(u128::from_be_bytes)
        .map_err(|error| fail(&error))?;
    let authority =
        RingAuthority::from_der(reply.authority_certificate.to_vec(), &reply.authority_key)
            .map_err(|error| fail(&error))?;
    if authority.fingerprint() != fingerprint {
        return Err(fail(
            &"the ring's certificate authority does not match the token",
        ));
    }
    let identity = PeerIdentity {
        cluster,
        node: NodeId(reply.node),
    };
    NodeCredentials::issue(identity, authority)
        .and_then(|credentials| credentials.save(&directory.tls()))
        .map_err(|error| fail(&error))?;
    if !reply.former_certificate.is_empty() {
        let (certificate, key) = (&reply.former_certificate, &reply.former_key);
        NodeCredentials::import_former_ring(certificate, key, &directory.tls())
            .map_err(|error| fail(&error))?;
    }
    let peers = reply.nodes.into_iter().filter_map(|node| {
        let addresses = node.addresses?;
        Some((NodeId(node.id), addresses.peer))
    });
    directory.write_peers(&peers.collect())?;
    let salts = std::str::from_utf8(&reply.salts).map_err(|error| fail(&error))?;
    write_salts(&directory.salts(), salts).map_err(|error| fail(&error))?;
    directory.write_identity(&NodeIdentity {
        cluster: Uuid::from_u128(cluster),
        node: identity.node,
    })?;
    tracing::info!(node = %identity.node, cluster = %Uuid::from_u128(cluster), "joined");
    Ok(directory)
}

/// Returns the attempt ID. It is stable for this directory, so that a retry after a lost response does not register a
/// second node.
fn attempt(directory: &LockedDirectory) -> Result<JoinAttempt, MembershipError> {
    Ok(JoinAttempt(directory.join_attempt()?.into_bytes()))
}

async fn send_join_request(
    address: &str,
    fingerprint: [u8; 32],
    request: peer::JoinRequest,
) -> Result<peer::JoinReply, MembershipError> {
    let mut rejection = String::new();
    for attempt in 0..ATTEMPTS_MAX {
        let channel = match admission_channel(address, fingerprint).await {
            Ok(channel) => channel,
            Err(error) if attempt == 0 => {
                let message = format!(
                    "join: {error}; --join takes the peer address of a running node, such as 192.0.2.21:7000"
                );
                return Err(MembershipError::new(MembershipErrorKind::Address, message));
            }
            Err(error) => {
                rejection = error.to_string();
                sleep(RETRY_INTERVAL).await;
                continue;
            }
        };
        match JoiningClient::new(channel).join(request.clone()).await {
            Ok(reply) => return Ok(reply.into_inner()),
            // A status with a source comes from a broken connection and not from the ring.
            Err(status) if status.code() == Code::Unavailable || status.source().is_some() => {
                rejection = status.message().to_owned();
                sleep(RETRY_INTERVAL).await;
            }
            Err(status) => {
                let message = format!("{address} rejected the join request: {}", status.message());
                return Err(MembershipError::new(MembershipErrorKind::Usage, message));
            }
        }
    }
    let message = format!("{address} cannot admit this node now: {rejection}");
    Err(MembershipError::failure(message))
}
