//! An HTTP client for URLs that tenants choose, such as webhooks. It cannot reach the operator's network.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
};

use reqwest::{
    Client, ClientBuilder, Response, Url,
    dns::{Addrs, Name, Resolve, Resolving},
    redirect::Policy,
};
use ringtail_access_log::is_public;

/// The end of the error message for an address that may not be reached.
pub(crate) const NOT_PUBLIC: &str =
    "is not on the public internet and is not allowed by the node's webhook_networks";

/// The addresses that requests may reach: the public internet and any that the operator allows.
#[derive(Clone)]
pub struct AllowedTargets(Arc<dyn Fn(IpAddr) -> bool + Send + Sync>);

impl AllowedTargets {
    /// Allows the public internet and the addresses for which `is_allowed` returns true.
    pub fn new(is_allowed: impl Fn(IpAddr) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(is_allowed))
    }

    /// Returns true if requests may reach the address.
    #[must_use]
    pub fn allows(&self, address: IpAddr) -> bool {
        is_internet_address(address) || (self.0)(address)
    }

    /// Checks a URL whose host is an IP address. The client checks only the addresses that it resolves.
    ///
    /// # Errors
    ///
    /// Returns a message if the address may not be reached.
    pub fn check_literal_address(&self, url: &Url) -> Result<(), String> {
        // The URL parser has already normalized all spellings of an IP address.
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        match host.parse() {
            Ok(address) if !self.allows(address) => Err(format!("{address} {NOT_PUBLIC}")),
            _ => Ok(()),
        }
    }

    /// Returns the builder of a client. Redirects and proxies are disabled, because either could change the target.
    pub fn client_builder(&self) -> ClientBuilder {
        Client::builder()
            .no_proxy()
            .redirect(Policy::none())
            .dns_resolver(Arc::new(self.clone()))
            .pool_max_idle_per_host(0)
            .user_agent(concat!("ringtail/", env!("CARGO_PKG_VERSION")))
    }
}

/// Connections use exactly the addresses that were checked, which prevents DNS rebinding.
impl Resolve for AllowedTargets {
    fn resolve(&self, name: Name) -> Resolving {
        let targets = self.clone();
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let allowed: Vec<SocketAddr> =
                found.filter(|found| targets.allows(found.ip())).collect();
            if allowed.is_empty() {
                return Err(format!("the host {NOT_PUBLIC}").into());
            }
            Ok(Box::new(allowed.into_iter()) as Addrs)
        })
    }
}

/// Reads the body of a response.
///
/// # Errors
///
/// Fails if the connection is lost or the body has more than `bytes_max` bytes.
pub async fn read_body(mut response: Response, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(io::Error::other)? {
        if body.len() + chunk.len() > bytes_max {
            return Err(io::Error::other(format!(
                "the response exceeds {bytes_max} bytes"
            )));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Returns true for public addresses, according to IANA's special-purpose address registries.
fn is_internet_address(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => {
            let is_special = matches!(
                address.octets(),
                [0 | 224.., ..] | [192, 0, 0, _] | [198, 18 | 19, ..]
            );
            is_public(address.into()) && !is_special && !address.is_documentation()
        }
        IpAddr::V6(address) => match address.segments() {
            // NAT64 forwards to the IPv4 address in the last 32 bits.
            [0x64, 0xff9b, 0, 0, 0, 0, ..] => {
                is_internet_address(Ipv4Addr::from_bits(address.to_bits() as u32).into())
            }
            // Tunnels (Teredo, 6to4) and documentation addresses.
            [0x2001, ..0x200 | 0xdb8, ..] | [0x2002, ..] => false,
            [first, ..] => (0x2000..0x4000).contains(&first),
        },
    }
}
