//! The TLS configuration of both ends of a peer connection.

mod current;
mod pinned;

use std::sync::Arc;

use parking_lot::RwLock;
use ringtail_proto::NodeId;
use rustls::{
    ClientConfig, RootCertStore, ServerConfig,
    crypto::{CryptoProvider, ring},
    pki_types::{CertificateDer, ServerName},
    server::WebPkiClientVerifier,
};
use tokio::sync::watch;
use webpki::EndEntityCert;

use crate::{
    NodeCredentials, PeerError, PeerIdentity, error::certificate_error, identity::ANY_NODE,
};

pub(crate) use current::CurrentCertificate;
pub(crate) use pinned::pinned_client;

pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// The configurations for new connections. They change when the ring's authority is rotated.
pub(crate) struct TlsConfigs {
    pub(crate) current: Arc<CurrentCertificate>,
    configs: RwLock<(Arc<ClientConfig>, Arc<ServerConfig>)>,
    /// Changes when the accepted connections must be closed.
    closing: watch::Sender<()>,
}

impl TlsConfigs {
    /// `trusted` holds the certificates of the authorities whose nodes are accepted.
    pub(crate) fn new(
        current: Arc<CurrentCertificate>,
        trusted: Vec<Vec<u8>>,
    ) -> Result<Arc<Self>, PeerError> {
        Ok(Arc::new(Self {
            configs: RwLock::new(configs(&current, trusted)?),
            current,
            closing: watch::Sender::new(()),
        }))
    }

    /// Replaces the trusted authorities. This also discards the sessions that a client could resume.
    pub(crate) fn trust(&self, trusted: Vec<Vec<u8>>) -> Result<(), PeerError> {
        *self.configs.write() = configs(&self.current, trusted)?;
        Ok(())
    }

    /// Returns the configuration for calling nodes of the ring.
    pub(crate) fn client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.configs.read().0)
    }

    /// Returns the configuration that accepts nodes of the ring, and joining nodes, which present no certificate.
    pub(crate) fn server(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.configs.read().1)
    }

    /// Makes all clients authenticate again.
    pub(crate) fn close_connections(&self) {
        self.closing.send_replace(());
    }

    /// Returns a receiver that changes at the next call of [`Self::close_connections`].
    pub(crate) fn closing(&self) -> watch::Receiver<()> {
        self.closing.subscribe()
    }
}

fn configs(
    current: &Arc<CurrentCertificate>,
    trusted: Vec<Vec<u8>>,
) -> Result<(Arc<ClientConfig>, Arc<ServerConfig>), PeerError> {
    let mut roots = RootCertStore::empty();
    for certificate in trusted {
        roots.add(certificate.into()).map_err(certificate_error)?;
    }
    let roots = Arc::new(roots);
    let mut client = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(certificate_error)?
        .with_root_certificates(Arc::clone(&roots))
        .with_client_cert_resolver(current.clone());
    client.alpn_protocols = vec![b"h2".to_vec()];
    let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider())
        .allow_unauthenticated()
        .build()
        .map_err(certificate_error)?;
    let mut server = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(certificate_error)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(current.clone());
    server.alpn_protocols = vec![b"h2".to_vec()];
    Ok((Arc::new(client), Arc::new(server)))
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
