//! The TLS configuration of both ends of a peer connection.

mod current;
mod pinned;

use std::sync::Arc;

use ringtail_proto::NodeId;
use rustls::{
    ClientConfig, RootCertStore, ServerConfig,
    crypto::{CryptoProvider, ring},
    pki_types::{CertificateDer, ServerName},
    server::WebPkiClientVerifier,
};
use webpki::EndEntityCert;

use crate::{
    NodeCredentials, PeerError, PeerIdentity, error::certificate_error, identity::ANY_NODE,
};

pub(crate) use current::CurrentCertificate;
pub(crate) use pinned::pinned_client;

pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

fn roots(credentials: &NodeCredentials) -> Result<RootCertStore, PeerError> {
    let mut roots = RootCertStore::empty();
    roots
        .add(credentials.authority().certificate().clone())
        .map_err(certificate_error)?;
    Ok(roots)
}

/// Returns the client configuration for calling nodes of the ring.
pub(crate) fn client(credentials: &NodeCredentials) -> Result<Arc<ClientConfig>, PeerError> {
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(certificate_error)?
        .with_root_certificates(roots(credentials)?)
        .with_client_cert_resolver(credentials.current.clone());
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Arc::new(config))
}

/// Returns the server configuration. It accepts nodes of the ring, and joining nodes, which present no certificate.
pub(crate) fn server(credentials: &NodeCredentials) -> Result<Arc<ServerConfig>, PeerError> {
    let verifier =
        WebPkiClientVerifier::builder_with_provider(Arc::new(roots(credentials)?), provider())
            .allow_unauthenticated()
            .build()
            .map_err(certificate_error)?;
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(certificate_error)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(credentials.current.clone());
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Arc::new(config))
}

/// Returns the server configuration for nodes of the ring from which this one was recovered, if there is one. They are
/// not authenticated, because they can only be told that they have been removed.
pub(crate) fn former_ring_server(
    credentials: &NodeCredentials,
) -> Result<Option<Arc<ServerConfig>>, PeerError> {
    let Some(certificate) = credentials
        .former_ring
        .as_ref()
        .map(|former| Arc::clone(&former.certified))
    else {
        return Ok(None);
    };
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(certificate_error)?
        .with_no_client_auth()
        .with_cert_resolver(CurrentCertificate::new(certificate));
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(Some(Arc::new(config)))
}

/// Returns the server name that a node's certificate must have.
pub(crate) fn server_name(cluster: u128, node: NodeId) -> Result<ServerName<'static>, PeerError> {
    ServerName::try_from(PeerIdentity { cluster, node }.name()).map_err(certificate_error)
}

pub(crate) fn any_node_server_name() -> Result<ServerName<'static>, PeerError> {
    ServerName::try_from(ANY_NODE).map_err(certificate_error)
}

/// Returns the identity in a verified certificate.
pub(crate) fn identity_of(presented: &CertificateDer<'_>) -> Option<PeerIdentity> {
    let parsed = EndEntityCert::try_from(presented).ok()?;
    parsed.valid_dns_names().find_map(PeerIdentity::parse)
}
