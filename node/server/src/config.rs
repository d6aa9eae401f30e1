//! The node's configuration: defaults, then the file, then `RINGTAIL_*`, then flags; checked before anything starts.

mod address;
pub(crate) mod archive;
mod environment;
#[cfg_attr(not(feature = "forecast"), path = "config/forecast_disabled.rs")]
pub(crate) mod forecast;
mod layers;
#[cfg_attr(not(feature = "mirror"), path = "config/mirror_disabled.rs")]
pub(crate) mod mirror;

use std::{net::SocketAddr, path::PathBuf};

use ringtail_archive::Location;
use ringtail_gateway::TrustedProxies;
use ringtail_metadata::FEATURE_LEVEL;
use serde::{Deserialize, Serialize};

use crate::{
    exit::{Exit, ExitError},
    telemetry::{LogFormat, check_levels},
};

pub(crate) use address::listen_address;
pub(crate) use environment::{Stranger, data_directory};
pub(crate) use layers::{Flags, Layers, Loaded};

/// Keys that older versions had a use for: they are accepted, and set nothing.
pub(crate) const WITHOUT_MEANING: [&str; 2] = ["mirror_local_days", "mirror_cache_bytes"];

/// All settings of a node. Unknown keys are refused.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Config {
    /// Where everything that the node stores lives.
    pub data_directory: PathBuf,
    /// True when the directory has to hold a node's data already: an empty one means that its disk is not mounted.
    pub requires_data: bool,
    /// Address of HTTP: beacons, API and dashboard. Port 0 picks one.
    #[serde(deserialize_with = "address::deserialize")]
    pub http_address: SocketAddr,
    /// Address of gRPC. Port 0 picks one.
    #[serde(deserialize_with = "address::deserialize")]
    pub grpc_address: SocketAddr,
    /// Address of the Postgres protocol. Port 0 picks one. When the default is taken, the node serves without.
    #[serde(deserialize_with = "address::deserialize")]
    pub postgres_address: SocketAddr,
    /// Address for the other nodes of the ring. Port 0 picks one. Another one is picked when the default is taken.
    #[serde(deserialize_with = "address::deserialize")]
    pub peer_address: SocketAddr,
    /// Where the other nodes reach this one, `host:port`; default: the peer address.
    pub peer_advertised: String,
    /// The newest feature level that this node admits to know; below the binary's own it holds the ring back, so that an
    /// older binary may still return. Default: whatever the binary knows.
    pub feature_level_max: u32,
    /// Certificates (PEM) with which HTTP and gRPC are served over TLS, the node's own first; empty: without TLS.
    pub tls_certificate_file: PathBuf,
    /// The key (PEM) of the first of them.
    pub tls_key_file: PathBuf,
    /// Where the node stands; replicas of a group avoid sharing a zone.
    pub zone: String,
    /// Networks (CIDR) whose word about visitors' addresses is believed.
    pub trusted_proxies: Vec<String>,
    /// True when connections of these networks may begin with the PROXY protocol.
    pub proxy_protocol: bool,
    /// Partition groups; fixed when the data directory is made. 1 to 256.
    pub partitions: u32,
    /// Threads of the HTTP server and of the site actors, each. 1 to 256; default: one for each core.
    pub threads: usize,
    /// Events a second that one site may send.
    pub site_events_per_second_max: u32,
    /// Events a second that one address may send without a write key.
    pub address_events_per_second_max: u32,
    /// Ingest stops with 503 while less than this is free on the disk, in bytes.
    pub disk_reserve_bytes: u64,
    /// Bytes a second that this node sends of snapshots, over all partitions: what a move may take from ingest.
    pub snapshot_bytes_per_second_max: u64,
    /// A changed site is checkpointed after at most this long, in seconds. 1 to 600.
    pub checkpoint_dirty_seconds_max: u64,
    /// A site without traffic leaves memory after this long, in seconds.
    pub site_idle_seconds_max: u64,
    /// Where the log is archived: `own` for a directory in the data directory, or an address that begins with `file:` or
    /// `s3:`. `none`: nowhere, and the log is kept for ever.
    pub archive: String,
    /// Servers of ScyllaDB or Cassandra, `host:port`, in which checkpoints are mirrored. None: they are not.
    pub mirror_nodes: Vec<String>,
    /// The keyspace that `ringtail store init` made there.
    pub mirror_keyspace: String,
    /// The user there; empty where none is asked for.
    pub mirror_user: String,
    /// A file with that user's password.
    pub mirror_password_file: PathBuf,
    /// Certificates (PEM) of the authorities by which the servers are known; empty: connections are not encrypted.
    pub mirror_ca_file: PathBuf,
    /// The data centre whose servers are asked; empty: any.
    pub mirror_datacenter: String,
    /// One of [`WITHOUT_MEANING`].
    pub mirror_local_days: u32,
    /// One of [`WITHOUT_MEANING`].
    pub mirror_cache_bytes: u64,
    /// True when a new replica reads there what the mirror has of it, so that peers send the rest only.
    pub mirror_fills_replicas: bool,
    /// What waits for the archive is sealed after at most this long, in seconds. 1 to 86400.
    pub archive_seal_seconds_max: u64,
    /// What all SQL statements may keep in memory, in bytes; those of one key, half of it.
    pub sql_memory_bytes_max: u64,
    /// An SQL statement ends when it is not answered and read within this many seconds.
    pub sql_seconds_max: u64,
    /// Rows of the answer to one SQL statement.
    pub sql_rows_max: u64,
    /// The server that takes mail, `host:port`; empty: none is sent.
    pub smtp_server: String,
    /// `starttls`, `tls` or `none`.
    pub smtp_security: String,
    /// The user there; empty where none is asked for.
    pub smtp_user: String,
    /// A file with that user's password.
    pub smtp_password_file: PathBuf,
    /// Certificates (PEM) by which that server is known; empty: the system's.
    pub smtp_ca_file: PathBuf,
    /// The sender of mail.
    pub mail_from: String,
    /// Where people reach the dashboard, for links in mail and webhooks; empty: they have none.
    pub public_url: String,
    /// Networks (CIDR) beside the public internet to which webhooks may go.
    pub webhook_networks: Vec<String>,
    /// Between two looks at alerts and mailed reports, in seconds. 1 to 600.
    pub alert_check_seconds: u64,
    /// On a stop, requests under way get this long, in seconds.
    pub drain_seconds_max: u64,
    /// Which log lines are written: `info`, `warn`, `ringtail_partition=debug,warn`.
    pub log: String,
    /// In which form.
    pub log_format: LogFormat,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            data_directory: PathBuf::from("ringtail-data"),
            requires_data: false,
            http_address: SocketAddr::from(([127, 0, 0, 1], 8080)),
            grpc_address: SocketAddr::from(([127, 0, 0, 1], 7001)),
            postgres_address: SocketAddr::from(([127, 0, 0, 1], 5432)),
            peer_address: SocketAddr::from(([127, 0, 0, 1], 7000)),
            peer_advertised: String::new(),
            feature_level_max: FEATURE_LEVEL,
            tls_certificate_file: PathBuf::new(),
            tls_key_file: PathBuf::new(),
            zone: String::new(),
            trusted_proxies: Vec::new(),
            proxy_protocol: false,
            partitions: 16,
            threads: std::thread::available_parallelism().map_or(1, usize::from),
            site_events_per_second_max: 20_000,
            address_events_per_second_max: 1_000,
            disk_reserve_bytes: 256 << 20,
            snapshot_bytes_per_second_max: 32 << 20,
            checkpoint_dirty_seconds_max: 600,
            site_idle_seconds_max: 900,
            archive: "own".to_owned(),
            mirror_nodes: Vec::new(),
            mirror_keyspace: "ringtail".to_owned(),
            mirror_user: String::new(),
            mirror_password_file: PathBuf::new(),
            mirror_ca_file: PathBuf::new(),
            mirror_datacenter: String::new(),
            mirror_local_days: 0,
            mirror_cache_bytes: 0,
            mirror_fills_replicas: true,
            archive_seal_seconds_max: 600,
            sql_memory_bytes_max: 2 << 30,
            sql_seconds_max: 120,
            sql_rows_max: 10_000_000,
            smtp_server: String::new(),
            smtp_security: "starttls".to_owned(),
            smtp_user: String::new(),
            smtp_password_file: PathBuf::new(),
            smtp_ca_file: PathBuf::new(),
            mail_from: String::new(),
            public_url: String::new(),
            webhook_networks: Vec::new(),
            alert_check_seconds: 60,
            drain_seconds_max: 10,
            log: "info".to_owned(),
            log_format: LogFormat::Text,
        }
    }
}

impl Config {
    /// Reads and checks the configuration.
    ///
    /// # Errors
    /// When the file cannot be read, a key is unknown, or a value is out of its range.
    pub(crate) fn load(file: Option<PathBuf>, flags: Flags) -> Result<Self, ExitError> {
        Ok(Layers { file, flags }.load()?.config)
    }

    /// Refuses what cannot be meant, before anything is made on the disk.
    fn check(&self) -> Result<(), ExitError> {
        let checked = self.check_ranges().and_then(|()| self.check_texts());
        checked.map_err(|message| ExitError::new(Exit::Usage, format!("configuration: {message}")))
    }

    fn check_ranges(&self) -> Result<(), String> {
        let ranges = [
            ("partitions", u64::from(self.partitions), 1, 256),
            ("threads", self.threads as u64, 1, 256),
            (
                "checkpoint_dirty_seconds_max",
                self.checkpoint_dirty_seconds_max,
                1,
                600,
            ),
            (
                "archive_seal_seconds_max",
                self.archive_seal_seconds_max,
                1,
                86_400,
            ),
            (
                "sql_memory_bytes_max",
                self.sql_memory_bytes_max,
                16 << 20,
                1 << 44,
            ),
            ("sql_seconds_max", self.sql_seconds_max, 1, 86_400),
            ("sql_rows_max", self.sql_rows_max, 1, 1 << 44),
            ("alert_check_seconds", self.alert_check_seconds, 1, 600),
            ("drain_seconds_max", self.drain_seconds_max, 0, 600),
            (
                "snapshot_bytes_per_second_max",
                self.snapshot_bytes_per_second_max,
                64 << 10,
                4 << 30,
            ),
        ];
        let wrong = ranges
            .into_iter()
            .find(|(_, value, least, most)| !(least..=most).contains(&value));
        wrong.map_or(Ok(()), |(name, value, least, most)| {
            Err(format!("{name} is {value}, allowed is {least} to {most}"))
        })
    }

    fn check_texts(&self) -> Result<(), String> {
        self.trusted_proxies()?;
        check_levels(&self.log).map_err(|error| format!("log: {error}"))?;
        if !self.peer_advertised.is_empty() && !address::is_host_and_port(&self.peer_advertised) {
            return Err(format!(
                "peer_advertised is {:?}, and has to be HOST:PORT, as node-1.example:7000",
                self.peer_advertised
            ));
        }
        if !["", archive::OWN, archive::NONE].contains(&self.archive.as_str()) {
            Location::parse(&self.archive).map_err(|error| error.to_string())?;
        }
        let is_named = |file: &PathBuf| !file.as_os_str().is_empty();
        match is_named(&self.tls_certificate_file) == is_named(&self.tls_key_file) {
            true => Ok(()),
            false => Err("tls_certificate_file and tls_key_file need each other".to_owned()),
        }
    }

    /// Whose word about visitors' addresses is believed.
    ///
    /// # Errors
    /// When one of them is no network.
    pub(crate) fn trusted_proxies(&self) -> Result<TrustedProxies, String> {
        let networks = self.trusted_proxies.join(",").parse();
        networks.map_err(|error: String| format!("trusted_proxies: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load_text(text: &str, flags: Flags) -> Result<Config, ExitError> {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("ringtail.toml");
        std::fs::write(&file, text).unwrap();
        Config::load(Some(file), flags)
    }

    #[test]
    fn flags_win_over_the_file_and_the_file_over_the_defaults() {
        let flags = Flags {
            http_address: Some("127.0.0.1:2".parse().unwrap()),
            ..Flags::default()
        };
        let text = "http_address = \"127.0.0.1:1\"\npartitions = 4\n";
        let config = load_text(text, flags).unwrap();
        assert_eq!(config.http_address.port(), 2);
        assert_eq!(config.partitions, 4);
        assert_eq!(config.grpc_address.port(), 7001);
    }

    #[test]
    fn what_cannot_be_meant_is_refused() {
        for (text, expect) in [
            ("portitions = 4", "portitions"),
            ("partitions = 0", "partitions is 0, allowed is 1 to 256"),
            ("http_address = \"nowhere\"", "as 127.0.0.1:8080"),
            ("trusted_proxies = [\"10.0.0.1/33\"]", "10.0.0.1/33"),
            ("peer_advertised = \"x\"", "HOST:PORT"),
            ("archive = \"s4://bucket\"", "s4://bucket"),
            ("log = \"loud=louder\"", "names no levels"),
            ("tls_key_file = \"key.pem\"", "need each other"),
        ] {
            let error = load_text(text, Flags::default()).unwrap_err();
            assert_eq!(error.exit, Exit::Usage);
            assert!(error.message.contains(expect), "{}", error.message);
        }
    }
}
