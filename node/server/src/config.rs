//! The node's configuration. It is read from defaults, a file, `RINGTAIL_*` variables and flags, in increasing
//! precedence, and validated before startup.

pub(crate) mod accounts;
pub(crate) mod acme;
mod address;
pub(crate) mod archive;
mod documented;
mod environment;
#[cfg_attr(not(feature = "forecast"), path = "config/forecast_disabled.rs")]
pub(crate) mod forecast;
mod layers;
#[cfg_attr(not(feature = "mirror"), path = "config/mirror_disabled.rs")]
pub(crate) mod mirror;
#[cfg(test)]
mod reference;

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use ringtail_api_model::SignUpMode;
use ringtail_archive::StoreLocation;
use ringtail_gateway::{Network, TrustedProxies};
use ringtail_metadata::FEATURE_LEVEL;
use ringtail_notify::AllowedTargets;
use ringtail_services::backups::{BackupSchedule, parse_location};
use serde::{Deserialize, Serialize};

use crate::{
    exit::{ExitError, ExitKind},
    memory::{self, MemoryLimit},
    telemetry::{LogFormat, check_levels},
};

pub(crate) use address::parse_listen_address;
use documented::documented_settings;
pub(crate) use environment::{UnknownVariable, data_directory};
pub(crate) use layers::{ConfigFlags, ConfigLayers, LoadedConfig};

/// Settings of older versions, which are accepted and ignored.
pub(crate) const OBSOLETE_SETTINGS: [&str; 2] = ["mirror_local_days", "mirror_cache_bytes"];

documented_settings! {
    /// All settings of a node. Unknown keys are rejected.
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    pub(crate) struct Config {
        /// The directory that holds all data of the node.
        pub data_directory: PathBuf,
        /// Refuses to start if the data directory holds no node's data, which usually means that its disk is not
        /// mounted.
        pub requires_data: bool,
        /// The HTTP address for events, the API and the dashboard. Port 0 picks a free port.
        #[serde(deserialize_with = "address::deserialize")]
        pub http_address: SocketAddr,
        /// A separate address for `/metrics`, which the HTTP address then does not serve; empty for none.
        pub metrics_address: String,
        /// The gRPC address. Port 0 picks a free port.
        #[serde(deserialize_with = "address::deserialize")]
        pub grpc_address: SocketAddr,
        /// The address for SQL over the Postgres protocol. Port 0 picks a free port. If the default address is in use,
        /// the node logs this and runs without the protocol.
        #[serde(deserialize_with = "address::deserialize")]
        pub postgres_address: SocketAddr,
        /// The address for other nodes, with mutual TLS. A free port is picked if the port is 0 or the default address
        /// is in use.
        #[serde(deserialize_with = "address::deserialize")]
        pub peer_address: SocketAddr,
        /// The `host:port` at which other nodes reach this one; empty for the peer address. Required in a ring if the
        /// peer address is `0.0.0.0`.
        pub peer_advertised: String,
        /// The highest feature level that this node announces. A lower value holds the ring back during an upgrade, so
        /// that an older binary can return. The node does not start if the value is below the ring's level.
        pub feature_level_max: u32,
        /// The DNS name for which the node obtains and renews a certificate by ACME; empty for none. Its port 443 must
        /// lead to `http_address`, whose default becomes `0.0.0.0:443`. The default of `public_url` becomes its HTTPS
        /// URL.
        pub domain: String,
        /// The ACME directory of the certificate authority for `domain`. The node accepts its terms of service.
        pub acme_directory: String,
        /// The CA certificates (PEM) of the server of `acme_directory`; empty for those of the system.
        pub acme_ca_file: PathBuf,
        /// The email address that the certificate authority may write to; empty for none.
        pub acme_contact: String,
        /// The certificate chain (PEM) for HTTP, gRPC and SQL, with the node's certificate first. Without it and
        /// `domain`, there is no TLS.
        pub tls_certificate_file: PathBuf,
        /// The private key (PEM) for `tls_certificate_file`.
        pub tls_key_file: PathBuf,
        /// The failure zone of the node, such as a rack. Replicas of a group avoid sharing a zone.
        pub zone: String,
        /// Networks (CIDR) whose forwarding headers are trusted to name the visitor's address.
        pub trusted_proxies: Vec<String>,
        /// Lets connections from `trusted_proxies` start with the PROXY protocol.
        pub proxy_protocol: bool,
        /// An MMDB file (GeoLite2 City or DB-IP City Lite) that adds regions and cities; empty for countries only.
        pub city_database_file: PathBuf,
        /// The number of partitions of a new ring, 1 to 256. `ringtail partitions` raises it later.
        pub partitions: u32,
        /// The seconds between measurements of the partitions' load and size, by which the ring moves replicas. At most 86400; 0 stops
        /// the measurements. Use the same value on all nodes.
        pub rebalance_interval_seconds: u64,
        /// The number of threads each for HTTP, site actors and SQL, 1 to 256.
        pub threads: usize,
        /// The memory in bytes that the node aims to stay within, at least 536870912. Sites are evicted when usage
        /// approaches it. Reports and SQL share up to half of it.
        pub memory_bytes_max: u64,
        /// The events per second that this node accepts for a site, with bursts of twice as many; 0 for no limit. The
        /// sites of a team share it.
        pub site_events_per_second_max: u32,
        /// The events per second that this node accepts from one IP address without a write key, with bursts of twice
        /// as many; 0 for no limit.
        pub address_events_per_second_max: u32,
        /// Events are refused with status 503 while the disk has fewer free bytes than this.
        pub disk_reserve_bytes: u64,
        /// The bytes per second that this node sends for snapshots and backups, 65536 to 4294967296.
        pub snapshot_bytes_per_second_max: u64,
        /// The seconds for which a leader keeps the log entries that an absent replica lacks, 0 to 604800. A replica that
        /// returns later needs a snapshot. With 0, entries are not kept during a snapshot either.
        pub log_tail_seconds_max: u64,
        /// No log entries are kept for absent replicas while the node's whole log has more bytes than this. The limit
        /// does not apply to a replica that is catching up.
        pub log_tail_bytes_max: u64,
        /// The percentage of one core that the background check of files and replicas may use, 0 to 100. 0 disables
        /// the check.
        pub scrub_percent_max: u32,
        /// The seconds between the end of one background check and the start of the next, 1 to 31536000.
        pub scrub_interval_seconds: u64,
        /// A changed site is checkpointed after at most this many seconds, 1 to 600.
        pub checkpoint_dirty_seconds_max: u64,
        /// A site without traffic is removed from memory after this many seconds.
        pub site_idle_seconds_max: u64,
        /// The location of the archive: `own` for a folder in the data directory, or a `file:` or `s3:` URL.
        /// Credentials for a bucket come from the environment. With `none`, nothing is archived and the log is kept
        /// forever.
        pub archive: String,
        /// The location of scheduled backups: an `s3:` URL, or a `file:` URL of a directory that all nodes share; empty
        /// for none. Use the same value on all nodes.
        pub backup_to: String,
        /// The seconds between the starts of two scheduled backups, 1 to 31536000.
        pub backup_interval_seconds: u64,
        /// The number of scheduled backups that are kept, 1 to 10000. Other backups are never deleted.
        pub backups_kept: u32,
        /// The ScyllaDB or Cassandra servers (`host:port`) to which checkpoints are mirrored; empty for no mirror.
        pub mirror_nodes: Vec<String>,
        /// The keyspace that `ringtail store init` created.
        pub mirror_keyspace: String,
        /// The user name for the mirror; empty for no login.
        pub mirror_user: String,
        /// A file that contains the password of `mirror_user`.
        pub mirror_password_file: PathBuf,
        /// The CA certificates (PEM) of the mirror's servers; empty for unencrypted connections.
        pub mirror_ca_file: PathBuf,
        /// The data center whose servers are used; empty for any. Use the same value on all nodes.
        pub mirror_datacenter: String,
        /// Ignored. Accepted for compatibility with older configuration files.
        pub mirror_local_days: u32,
        /// Ignored. Accepted for compatibility with older configuration files.
        pub mirror_cache_bytes: u64,
        /// Lets a new replica read from the mirror first, so that other nodes send only the rest.
        pub mirror_fills_replicas: bool,
        /// Checkpointed events are archived after at most this many seconds, 1 to 86400.
        pub archive_seal_seconds_max: u64,
        /// This many days after a month has ended, its visits and rollups move from the store to sealed files in the archive. At most
        /// 36500; 0 seals no further months, and neither does a node without an archive. Use the same value on all nodes.
        pub history_seal_days: u32,
        /// The disk space in bytes for caching the sealed files of a bucket, 16777216 to 1099511627776.
        pub history_cache_bytes_max: u64,
        /// The memory in bytes for all SQL statements on this node, at least 16777216. The statements of one key may
        /// use half of it. They also count against `memory_bytes_max`.
        pub sql_memory_bytes_max: u64,
        /// An SQL statement is cancelled unless it has run and its result was read within this many seconds, 1 to
        /// 86400.
        pub sql_seconds_max: u64,
        /// The largest number of rows in the result of one SQL statement.
        pub sql_rows_max: u64,
        /// The SMTP server (`host:port`) for alerts, email reports and account emails; empty to send no email.
        pub smtp_server: String,
        /// `starttls` (required, never skipped), `tls`, or `none` for a relay without a login.
        pub smtp_security: String,
        /// The user name for the SMTP server; empty for no login.
        pub smtp_user: String,
        /// A file that contains the password of `smtp_user`.
        pub smtp_password_file: PathBuf,
        /// The OAuth token endpoint with whose tokens `smtp_user` logs in by XOAUTH2; empty to use a password.
        pub smtp_oauth_token_url: String,
        /// The client id for `smtp_oauth_token_url`.
        pub smtp_oauth_client_id: String,
        /// A file that contains the client secret for `smtp_oauth_token_url`.
        pub smtp_oauth_client_secret_file: PathBuf,
        /// The scope of the tokens. The default is that of Exchange Online.
        pub smtp_oauth_scope: String,
        /// The CA certificates (PEM) of the SMTP server; empty for those of the system.
        pub smtp_ca_file: PathBuf,
        /// The sender of emails, such as `Stats <stats@example.org>`. Required with `smtp_server`.
        pub mail_from: String,
        /// The URL of the dashboard for all links. If it is empty, alerts have no links, no account emails are sent,
        /// and other links use the address of the request. It may have a path whose segments consist of letters, digits,
        /// `-`, `_`, `~` and `.`.
        pub public_url: String,
        /// Who may create an account: `closed` for the operator alone, `invitation`, or `open` for anyone who confirms
        /// an email address. `open` requires `smtp_server` and `public_url`.
        pub sign_up: SignUpMode,
        /// The most sites in the ring, 1,000,000 to 100,000,000. The ring raises its limit to the value of the metadata leader, and never lowers it.
        pub sites_max: u32,
        /// The default of the quota `sites`, which a user's teams share.
        pub sites_per_team_max: u32,
        /// The issuer URL of an OpenID Connect provider; empty for no single sign-on. It requires `public_url`.
        pub oidc_issuer: String,
        /// The client id at the provider.
        pub oidc_client_id: String,
        /// A file that contains the client secret; empty for a public client.
        pub oidc_client_secret_file: PathBuf,
        /// The name of the provider on the sign-in page.
        pub oidc_name: String,
        /// Gives an account to everyone whom the provider signs in, even if sign-up is not open.
        pub oidc_creates_accounts: bool,
        /// Treats the provider's email addresses as verified, and lets a user whom the provider has recreated take over
        /// the account with that address. This is only safe if people cannot choose their address at the provider.
        pub oidc_trusts_addresses: bool,
        /// Further audiences that an ID token may have besides the client id, such as Zitadel's project id.
        pub oidc_audiences: Vec<String>,
        /// The domains whose verified email addresses may use single sign-on; empty for no restriction.
        pub oidc_domains: Vec<String>,
        /// Turns passwords off, so that users must use single sign-on. Keys keep working.
        pub oidc_required: bool,
        /// The DNS servers (`address:port`) for proofs of domains; empty for those of the system.
        pub dns_servers: Vec<String>,
        /// Networks (CIDR) that webhooks and proofs of domains may reach in addition to the public internet.
        pub webhook_networks: Vec<String>,
        /// The seconds between searches for alerts and email reports that are due, and before the first retry of a delivery, 1 to 600.
        pub alert_check_seconds: u64,
        /// The seconds that running requests may take during a shutdown, 0 to 600.
        pub drain_seconds_max: u64,
        /// The log filter, such as `warn` or `ringtail_partition=debug,warn`. Logs go to stderr.
        pub log: String,
        /// `text`, or `json` for one JSON object per line.
        pub log_format: LogFormat,
        /// The OpenTelemetry collector that receives traces by OTLP over gRPC, such as `http://127.0.0.1:4317`; empty
        /// for no traces. The connection is not encrypted. A sampled request that sends events joins the trace in its
        /// `traceparent` header.
        pub otlp_endpoint: String,
        /// One in this many requests is traced, chosen at random by the node that receives it.
        pub trace_one_in: u64,
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            data_directory: PathBuf::from("ringtail-data"),
            requires_data: false,
            http_address: SocketAddr::from(([127, 0, 0, 1], 8080)),
            metrics_address: String::new(),
            grpc_address: SocketAddr::from(([127, 0, 0, 1], 7001)),
            postgres_address: SocketAddr::from(([127, 0, 0, 1], 5432)),
            peer_address: SocketAddr::from(([127, 0, 0, 1], 7000)),
            peer_advertised: String::new(),
            feature_level_max: FEATURE_LEVEL,
            domain: String::new(),
            acme_directory: instant_acme::LetsEncrypt::Production.url().to_owned(),
            acme_ca_file: PathBuf::new(),
            acme_contact: String::new(),
            tls_certificate_file: PathBuf::new(),
            tls_key_file: PathBuf::new(),
            zone: String::new(),
            trusted_proxies: Vec::new(),
            proxy_protocol: false,
            city_database_file: PathBuf::new(),
            partitions: 4,
            rebalance_interval_seconds: 3_600,
            threads: std::thread::available_parallelism().map_or(1, usize::from),
            memory_bytes_max: MemoryLimit::default_bytes(),
            site_events_per_second_max: 20_000,
            address_events_per_second_max: 1_000,
            disk_reserve_bytes: 256 << 20,
            snapshot_bytes_per_second_max: 32 << 20,
            log_tail_seconds_max: 3_600,
            log_tail_bytes_max: 2 << 30,
            scrub_percent_max: 2,
            scrub_interval_seconds: 86_400,
            checkpoint_dirty_seconds_max: 600,
            site_idle_seconds_max: 900,
            archive: "own".to_owned(),
            backup_to: String::new(),
            backup_interval_seconds: 86_400,
            backups_kept: 7,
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
            history_seal_days: 35,
            history_cache_bytes_max: 4 << 30,
            sql_memory_bytes_max: 2 << 30,
            sql_seconds_max: 120,
            sql_rows_max: 10_000_000,
            smtp_server: String::new(),
            smtp_security: "starttls".to_owned(),
            smtp_user: String::new(),
            smtp_password_file: PathBuf::new(),
            smtp_oauth_token_url: String::new(),
            smtp_oauth_client_id: String::new(),
            smtp_oauth_client_secret_file: PathBuf::new(),
            smtp_oauth_scope: "https://outlook.office365.com/.default".to_owned(),
            smtp_ca_file: PathBuf::new(),
            mail_from: String::new(),
            public_url: String::new(),
            sign_up: SignUpMode::Invitation,
            sites_max: 1_000_000,
            sites_per_team_max: 500,
            oidc_issuer: String::new(),
            oidc_client_id: String::new(),
            oidc_client_secret_file: PathBuf::new(),
            oidc_name: "single sign-on".to_owned(),
            oidc_creates_accounts: false,
            oidc_trusts_addresses: false,
            oidc_audiences: Vec::new(),
            oidc_domains: Vec::new(),
            oidc_required: false,
            dns_servers: Vec::new(),
            webhook_networks: Vec::new(),
            alert_check_seconds: 60,
            drain_seconds_max: 10,
            log: "info".to_owned(),
            log_format: LogFormat::Text,
            otlp_endpoint: String::new(),
            trace_one_in: 100,
        }
    }
}

impl Config {
    /// Loads and validates the configuration.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, a key is unknown, or a value is out of range.
    pub(crate) fn load(file: Option<PathBuf>, flags: ConfigFlags) -> Result<Self, ExitError> {
        Ok(ConfigLayers { file, flags }.load()?.config)
    }

    pub(crate) const fn memory_limit(&self) -> MemoryLimit {
        MemoryLimit(self.memory_bytes_max)
    }

    pub(crate) fn backup_schedule(&self) -> Option<BackupSchedule> {
        (!self.backup_to.is_empty()).then(|| BackupSchedule {
            to: self.backup_to.clone(),
            interval: Duration::from_secs(self.backup_interval_seconds),
            kept: self.backups_kept as usize,
        })
    }

    pub(crate) fn rebalance_interval(&self) -> Option<Duration> {
        (self.rebalance_interval_seconds > 0)
            .then(|| Duration::from_secs(self.rebalance_interval_seconds))
    }

    /// Validates all values. This runs before anything is written to disk.
    fn validate(&self) -> Result<(), ExitError> {
        let checked = self
            .validate_ranges()
            .and_then(|()| self.validate_strings());
        checked
            .map_err(|message| ExitError::new(ExitKind::Usage, format!("configuration: {message}")))
    }

    fn validate_ranges(&self) -> Result<(), String> {
        let ranges = [
            ("partitions", u64::from(self.partitions), 1, 256),
            (
                "rebalance_interval_seconds",
                self.rebalance_interval_seconds,
                0,
                86_400,
            ),
            ("threads", self.threads as u64, 1, 256),
            (
                "memory_bytes_max",
                self.memory_bytes_max,
                memory::LIMIT_MIN,
                1 << 44,
            ),
            (
                "checkpoint_dirty_seconds_max",
                self.checkpoint_dirty_seconds_max,
                1,
                600,
            ),
            (
                "history_seal_days",
                self.history_seal_days.into(),
                0,
                36_500,
            ),
            (
                "history_cache_bytes_max",
                self.history_cache_bytes_max,
                16 << 20,
                1 << 40,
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
            (
                "log_tail_seconds_max",
                self.log_tail_seconds_max,
                0,
                604_800,
            ),
            (
                "scrub_percent_max",
                u64::from(self.scrub_percent_max),
                0,
                100,
            ),
            (
                "scrub_interval_seconds",
                self.scrub_interval_seconds,
                1,
                31_536_000,
            ),
            (
                "backup_interval_seconds",
                self.backup_interval_seconds,
                1,
                31_536_000,
            ),
            ("backups_kept", u64::from(self.backups_kept), 1, 10_000),
            ("sql_seconds_max", self.sql_seconds_max, 1, 86_400),
            ("sql_rows_max", self.sql_rows_max, 1, 1 << 44),
            (
                "sites_max",
                u64::from(self.sites_max),
                1_000_000,
                100_000_000,
            ),
            ("alert_check_seconds", self.alert_check_seconds, 1, 600),
            ("trace_one_in", self.trace_one_in, 1, 1_000_000_000),
            ("drain_seconds_max", self.drain_seconds_max, 0, 600),
            (
                "snapshot_bytes_per_second_max",
                self.snapshot_bytes_per_second_max,
                64 << 10,
                4 << 30,
            ),
        ];
        let invalid = ranges
            .into_iter()
            .find(|(_, value, min, max)| !(min..=max).contains(&value));
        invalid.map_or(Ok(()), |(name, value, min, max)| {
            Err(format!(
                "{name} is {value}, but must be between {min} and {max}"
            ))
        })
    }

    fn validate_strings(&self) -> Result<(), String> {
        self.trusted_proxies()?;
        self.metrics_address()?;
        acme::validate(self)?;
        let url = &self.public_url;
        if !(url.is_empty() || url.starts_with("https://") || url.starts_with("http://")) {
            return Err("public_url must start with https:// or http://".to_owned());
        }
        crate::telemetry::traces::parse_endpoint(&self.otlp_endpoint)?;
        check_levels(&self.log).map_err(|error| format!("log: {error}"))?;
        if !self.peer_advertised.is_empty() && !address::is_host_and_port(&self.peer_advertised) {
            return Err(format!(
                "peer_advertised is {:?}, but must be HOST:PORT, such as node-1.example:7000",
                self.peer_advertised
            ));
        }
        if !["", archive::OWN, archive::NONE].contains(&self.archive.as_str()) {
            StoreLocation::parse(&self.archive).map_err(|error| error.to_string())?;
        }
        if !self.backup_to.is_empty() {
            parse_location(&self.backup_to).map_err(|error| format!("backup_to: {error}"))?;
        }
        let is_set = |file: &PathBuf| !file.as_os_str().is_empty();
        if is_set(&self.tls_certificate_file) == is_set(&self.tls_key_file) {
            Ok(())
        } else {
            Err("tls_certificate_file and tls_key_file must be set together".to_owned())
        }
    }

    /// Parses the separate address for metrics.
    ///
    /// # Errors
    ///
    /// Fails if the address is neither empty nor valid.
    pub(crate) fn metrics_address(&self) -> Result<Option<SocketAddr>, String> {
        let text = Some(self.metrics_address.as_str()).filter(|text| !text.is_empty());
        let address = text.map(parse_listen_address).transpose();
        address.map_err(|error| format!("metrics_address: {error}"))
    }

    /// Returns the addresses that requests to the URLs of tenants may reach.
    ///
    /// # Errors
    ///
    /// Fails if an entry of `webhook_networks` is not a valid network.
    pub(crate) fn allowed_targets(&self) -> Result<AllowedTargets, String> {
        let networks: Result<Vec<Network>, String> = self
            .webhook_networks
            .iter()
            .map(|network| network.parse())
            .collect();
        let networks = networks.map_err(|error| format!("webhook_networks: {error}"))?;
        Ok(AllowedTargets::new(move |address| {
            networks.iter().any(|network| network.contains(address))
        }))
    }

    /// Parses the networks of the trusted proxies.
    ///
    /// # Errors
    ///
    /// Fails if an entry is not a valid network.
    pub(crate) fn trusted_proxies(&self) -> Result<TrustedProxies, String> {
        let networks = self.trusted_proxies.join(",").parse();
        networks.map_err(|error: String| format!("trusted_proxies: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load_text(text: &str, flags: ConfigFlags) -> Result<Config, ExitError> {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("ringtail.toml");
        std::fs::write(&file, text).unwrap();
        Config::load(Some(file), flags)
    }

    #[test]
    fn flags_override_the_file_and_the_file_overrides_defaults() {
        let flags = ConfigFlags {
            http_address: Some("127.0.0.1:2".parse().unwrap()),
            ..ConfigFlags::default()
        };
        let text = "http_address = \"127.0.0.1:1\"\npartitions = 5\n";
        let config = load_text(text, flags).unwrap();
        assert_eq!(config.http_address.port(), 2);
        assert_eq!(config.partitions, 5);
        assert_eq!(config.grpc_address.port(), 7001);
    }

    #[test]
    fn invalid_settings_are_rejected() {
        for (text, expected) in [
            ("portitions = 4", "portitions"),
            ("partitions = 0", "1 and 256"),
            ("rebalance_interval_seconds = 86401", "0 and 86400"),
            ("memory_bytes_max = 1024", " 536870912 "),
            ("http_address = \"nowhere\"", "127.0.0.1:8080"),
            ("trusted_proxies = [\"10.0.0.1/33\"]", "10.0.0.1/33"),
            ("metrics_address = \"9090\"", "metrics_address: "),
            ("peer_advertised = \"x\"", "HOST:PORT"),
            ("history_seal_days = 36501", "history_seal_days"),
            ("history_cache_bytes_max = 0", "history_cache_bytes_max"),
            ("archive = \"s4://bucket\"", "s4://bucket"),
            ("log = \"loud=louder\"", "\"loud=louder\""),
            ("log = \"ringtail=debug,warning\"", "warning=trace"),
            ("tls_key_file = \"key.pem\"", "tls_certificate_file"),
        ] {
            let error = load_text(text, ConfigFlags::default()).unwrap_err();
            assert_eq!(error.exit, ExitKind::Usage);
            assert!(error.message.contains(expected), "{}", error.message);
        }
    }
}
