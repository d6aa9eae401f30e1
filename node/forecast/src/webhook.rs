//! Posts to addresses that tenants name. None of them may lead into the operator's network.

use std::{
    error::Error,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::{Arc, OnceLock},
};

use reqwest::{
    Client, StatusCode, Url,
    dns::{Addrs, Name, Resolve, Resolving},
    redirect::Policy,
};
use ringtail_access_log::is_public;
use serde_json::Value;

use crate::{ForecastError, post::Failure};

const NOT_PUBLIC: &str =
    "is not of the public internet, and the node's webhook_networks do not allow it";

/// Where webhooks may go: the public internet, and what the operator allows.
#[derive(Clone)]
pub struct Targets(Arc<dyn Fn(IpAddr) -> bool + Send + Sync>);

/// Posts JSON.
pub struct Webhooks {
    /// Made at its first use: it reads the system's certificates.
    client: OnceLock<Result<Client, Failure>>,
    targets: Targets,
}

impl Targets {
    /// The internet, and the addresses for which this is true.
    pub fn new(is_allowed: impl Fn(IpAddr) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(is_allowed))
    }

    fn allow(&self, address: IpAddr) -> bool {
        is_of_internet(address) || (self.0)(address)
    }

    /// Refuses what can be seen without asking anybody. Names are judged when they are resolved.
    fn check(&self, address: &str) -> Result<Url, ForecastError> {
        let url = Url::parse(address)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or_else(|| {
            ForecastError::invalid(
                "webhook has to be an address that begins with https:// or http://",
            )
        })?;
        // Every spelling of a number has become the usual one by now.
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        match host.parse() {
            Ok(address) if !self.allow(address) => Err(ForecastError::invalid(format!(
                "webhook: {address} {NOT_PUBLIC}"
            ))),
            _ => Ok(url),
        }
    }
}

/// The connection goes to the very addresses that were judged, so a name cannot change its mind in between.
impl Resolve for Targets {
    fn resolve(&self, name: Name) -> Resolving {
        let targets = self.clone();
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let allowed: Vec<SocketAddr> =
                found.filter(|found| targets.allow(found.ip())).collect();
            if allowed.is_empty() {
                return Err(format!("the host {NOT_PUBLIC}").into());
            }
            Ok(Box::new(allowed.into_iter()) as Addrs)
        })
    }
}

impl Webhooks {
    /// For these targets alone.
    #[must_use]
    pub const fn new(targets: Targets) -> Self {
        let client = OnceLock::new();
        Self { client, targets }
    }

    /// Redirects are not followed and proxies not asked: either would choose another target.
    fn new_client(&self) -> Result<Client, Failure> {
        Client::builder()
            .no_proxy()
            .redirect(Policy::none())
            .dns_resolver(Arc::new(self.targets.clone()))
            .pool_max_idle_per_host(0)
            .user_agent(concat!("ringtail/", env!("CARGO_PKG_VERSION")))
            .build()
            .map_err(|error| Failure::passing(root_cause(&error)))
    }

    pub(crate) fn check(&self, address: &str) -> Result<Url, ForecastError> {
        self.targets.check(address)
    }

    /// The answer's body is never read, and no error repeats the address, which often is a secret.
    pub(crate) async fn post(&self, address: &str, body: &Value) -> Result<(), Failure> {
        let url = self.check(address).map_err(Failure::lasting)?;
        let client = self.client.get_or_init(|| self.new_client()).clone()?;
        let answer = client.post(url).json(body).send().await;
        let answer = answer.map_err(|error| Failure::passing(root_cause(&error.without_url())))?;
        match answer.status() {
            status if status.is_success() => Ok(()),
            status if status.is_redirection() => Err(Failure::lasting(format!(
                "it answered {status}, and redirects are not followed"
            ))),
            status @ (StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS) => {
                Err(Failure::passing(format!("it answered {status}")))
            }
            status if status.is_client_error() => {
                Err(Failure::lasting(format!("it answered {status}")))
            }
            status => Err(Failure::passing(format!("it answered {status}"))),
        }
    }
}

fn root_cause(error: &dyn Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

/// By IANA's registries of addresses for special purposes.
fn is_of_internet(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => {
            let is_special = matches!(
                address.octets(),
                [0 | 224.., ..] | [192, 0, 0, _] | [198, 18 | 19, ..]
            );
            is_public(address.into()) && !is_special && !address.is_documentation()
        }
        IpAddr::V6(address) => match address.segments() {
            // NAT64 leads to the address in its last bits.
            [0x64, 0xff9b, 0, 0, 0, 0, ..] => {
                is_of_internet(Ipv4Addr::from_bits(address.to_bits() as u32).into())
            }
            // Tunnels (Teredo, 6to4), and examples.
            [0x2001, ..0x200 | 0xdb8, ..] | [0x2002, ..] => false,
            [first, ..] => (0x2000..0x4000).contains(&first),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only texts are judged here: nothing is resolved or connected.
    #[test]
    fn no_spelling_leads_into_a_private_network() {
        let targets = Targets::new(|address| address == Ipv4Addr::new(10, 1, 2, 3));
        let check = |host: &str| targets.check(&format!("http://{host}/hook")).map(drop);
        for host in [
            "127.0.0.1",
            "127.1",
            "2130706433",
            "0x7f.0.0.1",
            "0177.0.0.1",
            "0.0.0.0",
            "0.1.2.3",
            "10.1.2.4",
            "172.16.0.1",
            "192.168.1.1:8080",
            "169.254.1.1",
            "100.64.0.1",
            "198.18.0.1",
            "224.0.0.1",
            "255.255.255.255",
            "example.org@127.0.0.1",
            "[::1]",
            "[::]",
            "[::ffff:127.0.0.1]",
            "[::127.0.0.1]",
            "[fe80::1]",
            "[fd00::1]",
            "[ff02::1]",
            "[64:ff9b::a00:1]",
            "[2002:a00:1::]",
        ] {
            let refusal = check(host).unwrap_err().message;
            assert!(refusal.ends_with(NOT_PUBLIC), "{host}: {refusal}");
        }
        for host in [
            "example.org",
            "10.1.2.3",
            "172.32.0.1",
            "[2a00::1]",
            "[64:ff9b::ac20:1]",
        ] {
            assert_eq!(check(host), Ok(()), "{host}");
        }
        for address in ["", "example.org", "ftp://example.org", "file:///hook"] {
            assert!(targets.check(address).is_err(), "{address}");
        }
    }
}
