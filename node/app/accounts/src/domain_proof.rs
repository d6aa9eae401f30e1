//! Proves control of a domain with a DNS record or a file.

use std::{net::SocketAddr, time::Duration};

use hickory_resolver::{
    TokioResolver,
    config::{NameServerConfig, ResolverConfig},
    net::runtime::TokioRuntimeProvider,
    proto::rr::RData,
};
use reqwest::{Url, header::LOCATION};
use ringtail_metadata::{ClusterId, Domain};
use ringtail_notify::{AllowedTargets, read_body};
use tokio::time::timeout;

use crate::secrets::hash_hex;

/// The time limit for the DNS record, and again for each URL.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
const FILE_PATH: &str = "/.well-known/ringtail-verification.txt";
const FILE_BYTES_MAX: usize = 4_096;
const REDIRECTS_MAX: usize = 3;

/// The token that one user must publish for one domain. It is not secret, because it is useless to other users.
pub struct DomainProof {
    /// The domain without `www.`, because a site owns both forms of its name.
    host: String,
    /// The text to publish.
    pub token: String,
}

impl DomainProof {
    /// Returns the proof for a user of a ring.
    #[must_use]
    pub fn new(cluster: ClusterId, user: u64, domain: &Domain) -> Self {
        let host = domain.strip_prefix("www.").unwrap_or(domain).to_owned();
        let token = format!(
            "ringtail-verification={}",
            hash_hex(&format!("{cluster} {user} {host}"))
        );
        Self { host, token }
    }

    /// Returns the name of the TXT record.
    #[must_use]
    pub fn dns_name(&self) -> String {
        format!("_ringtail.{}", self.host)
    }

    /// Returns the URL of the file. Plain HTTP is also accepted.
    #[must_use]
    pub fn file_url(&self) -> String {
        format!("https://{}{FILE_PATH}", self.host)
    }
}

/// Looks for published proofs.
pub struct DomainProver {
    /// The DNS servers to use, or none for those of the system.
    pub dns_servers: Vec<SocketAddr>,
    /// The addresses from which a file may be fetched.
    pub targets: AllowedTargets,
}

impl DomainProver {
    /// Returns `true` if the DNS record or the file holds the token.
    ///
    /// # Errors
    /// Returns a message if the system's DNS configuration cannot be read.
    pub async fn is_published(&self, proof: &DomainProof) -> Result<bool, String> {
        // Each check has a new resolver, whose cache cannot hide a record that was just added.
        let resolver = self.resolver()?;
        if timeout(CHECK_TIMEOUT, has_record(&resolver, proof)).await == Ok(true) {
            return Ok(true);
        }
        for scheme in ["https", "http"] {
            let url = format!("{scheme}://{}{FILE_PATH}", proof.host);
            if timeout(CHECK_TIMEOUT, self.has_file(&resolver, &url, proof)).await == Ok(Some(true))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn resolver(&self) -> Result<TokioResolver, String> {
        let server = |address: &SocketAddr| {
            let mut server = NameServerConfig::udp_and_tcp(address.ip());
            server
                .connections
                .iter_mut()
                .for_each(|connection| connection.port = address.port());
            server
        };
        let builder = match &self.dns_servers[..] {
            [] => TokioResolver::builder_tokio().map_err(|error| error.to_string())?,
            servers => {
                let config =
                    ResolverConfig::from_name_servers(servers.iter().map(server).collect());
                TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
            }
        };
        builder.build().map_err(|error| error.to_string())
    }

    /// Fetches the file, following only redirects that keep the path and stay on the domain, with or without `www.`.
    async fn has_file(
        &self,
        resolver: &TokioResolver,
        url: &str,
        proof: &DomainProof,
    ) -> Option<bool> {
        let mut url = Url::parse(url).ok()?;
        for _ in 0..=REDIRECTS_MAX {
            // This excludes IP addresses.
            let host = url.domain()?;
            if host.strip_prefix("www.").unwrap_or(host) != proof.host || url.path() != FILE_PATH {
                return None;
            }
            let found = resolver.lookup_ip(format!("{host}.")).await.ok()?;
            let allowed = found.iter().filter(|address| self.targets.allows(*address));
            let allowed: Vec<SocketAddr> =
                allowed.map(|address| SocketAddr::new(address, 0)).collect();
            allowed.first()?;
            let client = self
                .targets
                .client_builder()
                .resolve_to_addrs(host, &allowed)
                .build()
                .ok()?;
            let response = client.get(url.clone()).send().await.ok()?;
            if !response.status().is_redirection() {
                let body = read_body(response.error_for_status().ok()?, FILE_BYTES_MAX)
                    .await
                    .ok()?;
                let text = String::from_utf8_lossy(&body);
                return Some(
                    text.trim_start_matches('\u{feff}')
                        .lines()
                        .any(|line| line.trim() == proof.token),
                );
            }
            url = url
                .join(response.headers().get(LOCATION)?.to_str().ok()?)
                .ok()?;
        }
        None
    }
}

async fn has_record(resolver: &TokioResolver, proof: &DomainProof) -> bool {
    let found = resolver.txt_lookup(format!("{}.", proof.dns_name())).await;
    found.is_ok_and(|found| {
        found.answers().iter().any(|record| match &record.data {
            RData::TXT(text) => text.txt_data.concat().trim_ascii() == proof.token.as_bytes(),
            _ => false,
        })
    })
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    /// Serves `responses` in order on loopback, and checks the proof for `localhost`. In a response, `TOKEN` stands for
    /// the token and `PORT` for the port. The resolver answers for `localhost` itself.
    async fn check(responses: &'static [&'static str], allows_loopback: bool) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let proof = DomainProof::new(ClusterId(1), 2, &Domain::parse("www.localhost").unwrap());
        let token = proof.token.clone();
        let server = tokio::spawn(async move {
            for response in responses {
                let (mut stream, _) = listener.accept().await.unwrap();
                assert!(stream.read(&mut [0; 4_096]).await.unwrap() > 0);
                let response = response
                    .replace("TOKEN", &token)
                    .replace("PORT", &address.port().to_string());
                let response = response
                    .replace("PATH", FILE_PATH)
                    .replace("PADDING", &" ".repeat(FILE_BYTES_MAX));
                stream
                    .write_all(format!("HTTP/1.1 {response}").as_bytes())
                    .await
                    .unwrap();
            }
        });
        let prover = DomainProver {
            dns_servers: vec![address],
            targets: AllowedTargets::new(move |target| allows_loopback && target == address.ip()),
        };
        let url = format!("http://localhost:{}{FILE_PATH}", address.port());
        let found = prover
            .has_file(&prover.resolver().unwrap(), &url, &proof)
            .await;
        server.abort();
        found == Some(true)
    }

    const FILE: &str = "200 OK\r\n\r\n\u{feff}TOKEN\r\n";

    #[tokio::test]
    async fn a_file_on_the_domain_proves_it() {
        assert!(check(&[FILE], true).await);
        assert!(
            check(
                &[
                    "301 Moved\r\nlocation: http://www.localhost:PORTPATH\r\n\r\n",
                    FILE
                ],
                true
            )
            .await
        );
    }

    #[tokio::test]
    async fn other_files_and_private_addresses_prove_nothing() {
        assert!(!check(&[FILE], false).await);
        for responses in [
            &["200 OK\r\n\r\n<p>No page TOKEN</p>"][..],
            &["404 Not Found\r\n\r\nTOKEN"],
            &["200 OK\r\n\r\nTOKEN\nPADDING"],
            &["302 Found\r\nlocation: /uploads/a.txt\r\n\r\n", FILE],
            &[
                "302 Found\r\nlocation: http://shop.localhost:PORTPATH\r\n\r\n",
                FILE,
            ],
            &[
                "302 Found\r\nlocation: http://127.0.0.1:PORTPATH\r\n\r\n",
                FILE,
            ],
        ] {
            assert!(!check(responses, true).await, "{responses:?}");
        }
    }

    #[test]
    fn a_token_belongs_to_one_ring_user_and_domain() {
        let token = |cluster, user, domain| {
            DomainProof::new(ClusterId(cluster), user, &Domain::parse(domain).unwrap()).token
        };
        assert_eq!(token(1, 2, "a.test"), token(1, 2, "www.a.test"));
        for other in [
            token(9, 2, "a.test"),
            token(1, 9, "a.test"),
            token(1, 2, "b.test"),
        ] {
            assert_ne!(token(1, 2, "a.test"), other);
        }
    }
}
