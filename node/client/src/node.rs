//! The address of a node, and connections to it.

use std::{
    fmt, io,
    sync::{Arc, LazyLock},
    time::Duration,
};

use hyper_util::rt::TokioIo;
use rustls::{
    ClientConfig, RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, ServerName, pem::PemObject as _},
};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint, Error, Uri};
use tower::service_fn;

use crate::SetupError;

/// The address of a node's gRPC port.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct NodeAddress {
    origin: Uri,
    /// The origin with the scheme `http`. Depending on its features, tonic rejects `https` without its own TLS settings.
    plain: Uri,
    host: String,
    port: u16,
    is_tls: bool,
}

impl NodeAddress {
    pub(crate) fn parse_all(
        addresses: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Result<Vec<Self>, SetupError> {
        let parse = |text: &str| {
            let problem =
                || format!("has {text:?}, which is not an address like http://127.0.0.1:7001");
            Self::parse(text).ok_or_else(|| SetupError::invalid("nodes", problem()))
        };
        addresses
            .into_iter()
            .map(|text| parse(text.as_ref()))
            .collect()
    }

    fn parse(text: &str) -> Option<Self> {
        let origin: Uri = text.parse().ok().filter(|uri: &Uri| uri.path() == "/")?;
        let (is_tls, default_port) = match origin.scheme_str()? {
            "http" => (false, 80),
            "https" => (true, 443),
            _ => return None,
        };
        let authority = origin.authority()?;
        let port = match authority.as_str().strip_prefix(authority.host())? {
            "" => default_port,
            _ => authority.port_u16()?,
        };
        Some(Self {
            plain: format!("http://{authority}").parse().ok()?,
            host: authority.host().trim_matches(['[', ']']).to_owned(),
            port,
            is_tls,
            origin,
        })
    }

    /// Opens a connection, which closes itself if the node does not respond for about twice the `timeout`.
    pub(crate) async fn connect(self, tls: LazyTls, timeout: Duration) -> Result<Channel, Error> {
        let endpoint = Endpoint::from(self.plain.clone())
            .origin(self.origin.clone())
            .connect_timeout(timeout)
            .http2_keep_alive_interval(timeout)
            .keep_alive_timeout(timeout);
        if !self.is_tls {
            return endpoint.connect().await;
        }
        let connector = service_fn(move |_: Uri| {
            let (host, port, tls) = (self.host.clone(), self.port, TlsConnector::clone(&tls));
            async move {
                let stream = TcpStream::connect((host.as_str(), port)).await?;
                stream.set_nodelay(true)?;
                let name = ServerName::try_from(host).map_err(io::Error::other)?;
                tls.connect(name, stream).await.map(TokioIo::new)
            }
        });
        endpoint.connect_with_connector(connector).await
    }
}

impl fmt::Display for NodeAddress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{}",
            self.origin.authority().map_or("", |it| it.as_str())
        )
    }
}

/// A TLS connector that is created on first use, because loading the system's certificates takes time.
pub(crate) type LazyTls = Arc<LazyLock<TlsConnector, Box<dyn FnOnce() -> TlsConnector + Send>>>;

/// Returns a connector that trusts these PEM certificates, or else the system's.
pub(crate) fn tls_connector(pem: Option<&[u8]>) -> Result<LazyTls, SetupError> {
    let mut roots = RootCertStore::empty();
    if let Some(pem) = pem {
        let (added, _) = roots
            .add_parsable_certificates(CertificateDer::pem_slice_iter(pem).map_while(Result::ok));
        if added == 0 {
            return Err(SetupError::invalid(
                "ca_certificates",
                "contains no PEM certificate",
            ));
        }
    }
    let create: Box<dyn FnOnce() -> TlsConnector + Send> = Box::new(move || {
        if roots.is_empty() {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
        let mut config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("ring supports the default versions")
            .with_root_certificates(roots)
            .with_no_client_auth();
        config.alpn_protocols = vec![b"h2".to_vec()];
        TlsConnector::from(Arc::new(config))
    });
    Ok(Arc::new(LazyLock::new(create)))
}
