//! Pebble, the test certificate authority of Let's Encrypt, with a DNS server that resolves every name to loopback.

use std::{
    fs::{self, File},
    net::{Ipv4Addr, TcpListener},
    process::{Command, Stdio},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use reqwest::{Certificate, tls::TlsInfo};
use ringtail_harness::process::ServerProcess;
use ringtail_testkit::{
    require,
    tools::{PEBBLE, PEBBLE_DNS},
};
use serde_json::json;
use tokio::net::TcpStream;

use super::{DOMAIN, balancer::Balancer};
use crate::support::{http_client_builder, wait_for};

/// The validity period of Pebble's certificates.
pub(super) const VALIDITY: Duration = Duration::from_hours(9);

/// A certificate authority that validates the domain once for each account. Its processes end on drop.
pub(super) struct Pebble {
    /// Stands for port 443 of the domain.
    pub(super) balancer: Balancer,
    /// The nodes reach `address` through this proxy.
    proxy: Balancer,
    address: String,
    directory: String,
    ca_file: String,
    /// The root of the certificates that Pebble issues.
    root: Certificate,
    _processes: [ServerProcess; 2],
    folder: tempfile::TempDir,
}

impl Pebble {
    pub(super) async fn start() -> Self {
        let [mut server, mut resolver] =
            [PEBBLE, PEBBLE_DNS].map(|tool| Command::new(require(tool)));
        let (folder, balancer) = (tempfile::tempdir().unwrap(), Balancer::start().await);
        let path = |name: &str| folder.path().join(name);
        // Pebble cannot report the ports that it has picked. On a loopback address of its own, free ports stay free.
        let host = Ipv4Addr::new(
            127,
            rand::random_range(1..255),
            rand::random(),
            rand::random(),
        );
        let [acme, management, dns, dns_management] = [(); 4]
            .map(|()| TcpListener::bind((host, 0)).unwrap())
            .map(|listener| listener.local_addr().unwrap().to_string());
        let own =
            rcgen::generate_simple_self_signed([host.to_string(), "127.0.0.1".to_owned()]).unwrap();
        fs::write(path("chain.pem"), own.cert.pem()).unwrap();
        fs::write(path("key.pem"), own.signing_key.serialize_pem()).unwrap();
        let config = json!({"pebble": {
            "listenAddress": acme,
            "managementListenAddress": management,
            "certificate": path("chain.pem"),
            "privateKey": path("key.pem"),
            "httpPort": balancer.port,
            "tlsPort": balancer.port,
            "certificateValidityPeriod": VALIDITY.as_secs(),
        }});
        fs::write(path("config.json"), config.to_string()).unwrap();
        resolver
            .args(["-dns01", &dns, "-management", &dns_management])
            .args(["-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="])
            .stdout(Stdio::null());
        server
            .args(["-strict", "-dnsserver", &dns, "-config"])
            .arg(path("config.json"))
            .env_clear()
            .envs([
                ("PEBBLE_VA_NOSLEEP", "1"),
                ("PEBBLE_WFE_NONCEREJECT", "0"),
                // Only this value is deterministic: with 0, Pebble still reuses one validation in a hundred.
                ("PEBBLE_AUTHZREUSE", "100"),
            ])
            .stdout(File::create(path("log")).unwrap());
        let processes =
            [resolver, server].map(|mut command| ServerProcess::from(command.spawn().unwrap()));
        let client = http_client_builder()
            .add_root_certificate(Certificate::from_der(own.cert.der()).unwrap());
        let proxy = Balancer::start().await;
        proxy.set_targets(vec![acme.clone()]);
        let (client, directory) = (
            client.build().unwrap(),
            format!("https://127.0.0.1:{}/dir", proxy.port),
        );
        let root = wait_for(async || {
            TcpStream::connect(&dns).await?;
            client.get(&directory).send().await?;
            let response = client
                .get(format!("https://{management}/roots/0"))
                .send()
                .await?;
            Ok(Certificate::from_pem(&response.bytes().await?)?)
        })
        .await;
        Self {
            balancer,
            proxy,
            address: acme,
            directory,
            ca_file: path("chain.pem").display().to_string(),
            root,
            _processes: processes,
            folder,
        }
    }

    /// Returns the environment of a node that orders a certificate for [`DOMAIN`] here.
    pub(super) fn environment(&self) -> [(&str, &str); 4] {
        [
            ("RINGTAIL_DOMAIN", DOMAIN),
            ("RINGTAIL_ACME_DIRECTORY", &self.directory),
            ("RINGTAIL_ACME_CA_FILE", &self.ca_file),
            ("RINGTAIL_ACME_CONTACT", "operator@shop.test"),
        ]
    }

    pub(super) fn set_reachable(&self, is_reachable: bool) {
        self.proxy
            .set_targets(Vec::from_iter(is_reachable.then(|| self.address.clone())));
    }

    pub(super) fn orders(&self) -> usize {
        self.count_in_log("Added order")
    }

    pub(super) fn accounts(&self) -> usize {
        self.count_in_log("accounts in memory")
    }

    fn count_in_log(&self, text: &str) -> usize {
        let log = fs::read_to_string(self.folder.path().join("log")).unwrap();
        log.matches(text).count()
    }

    /// Makes an HTTPS request that trusts only this authority, and returns the node's certificate.
    pub(super) async fn certificate_at(&self, address: &str) -> anyhow::Result<Vec<u8>> {
        let address: std::net::SocketAddr = address.parse()?;
        let client = http_client_builder()
            .add_root_certificate(self.root.clone())
            .resolve(DOMAIN, address)
            .tls_info(true)
            .build()?;
        let url = format!("https://{DOMAIN}:{}/health/live", address.port());
        let response = client.get(url).send().await?.error_for_status()?;
        let certificate = response
            .extensions()
            .get::<TlsInfo>()
            .and_then(TlsInfo::peer_certificate);
        Ok(certificate
            .context("the node sent no certificate")?
            .to_vec())
    }

    /// Waits until the node presents a valid certificate other than `previous`.
    pub(super) async fn wait_for_certificate(&self, address: &str, previous: &[u8]) -> Vec<u8> {
        wait_for(async || {
            let certificate = self.certificate_at(address).await?;
            ensure!(certificate != previous, "the certificate has not changed");
            Ok(certificate)
        })
        .await
    }
}
