//! Connection and replication options of the mirror.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use rustls::ClientConfig;

use super::MirrorError;

/// The maximum length of a keyspace name.
const KEYSPACE_BYTES_MAX: usize = 48;

/// Options for connecting to ScyllaDB or Cassandra.
#[derive(Clone)]
pub struct CassandraOptions {
    /// Contact points as `host:port`. The other servers are discovered through them.
    pub nodes: Vec<String>,
    /// The keyspace that holds the tables. Default `ringtail`.
    pub keyspace: String,
    /// User and password, if the servers require them.
    pub login: Option<(String, String)>,
    /// The TLS configuration for verifying the servers. Without it, connections are not encrypted.
    pub tls: Option<Arc<ClientConfig>>,
    /// The data centre to send requests to. If absent, requests go to all data centres and need a quorum across them.
    pub datacenter: Option<String>,
    /// How long one request may take. Default 5 s.
    pub request_timeout: Duration,
    /// How long the first connection to a server may take. Default 5 s.
    pub connect_timeout: Duration,
    /// The maximum number of attempts of one request before it fails. Default 3.
    pub attempts_max: u32,
    /// The maximum number of concurrent requests of one write. Default 8.
    pub concurrency_max: usize,
}

impl Default for CassandraOptions {
    fn default() -> Self {
        Self {
            nodes: Vec::new(),
            keyspace: "ringtail".to_owned(),
            login: None,
            tls: None,
            datacenter: None,
            request_timeout: Duration::from_secs(5),
            connect_timeout: Duration::from_secs(5),
            attempts_max: 3,
            concurrency_max: 8,
        }
    }
}

/// Implemented manually to keep the password out of logs.
impl fmt::Debug for CassandraOptions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("CassandraOptions")
            .field("nodes", &self.nodes)
            .field("keyspace", &self.keyspace)
            .field("user", &self.login.as_ref().map(|(user, _)| user))
            .field("is_encrypted", &self.tls.is_some())
            .field("datacenter", &self.datacenter)
            .finish_non_exhaustive()
    }
}

impl CassandraOptions {
    /// Validates the options.
    ///
    /// # Errors
    /// Returns [`MirrorError::BadOptions`] if they are invalid.
    pub fn check(&self) -> Result<(), MirrorError> {
        let bad = |message: &str| {
            Err(MirrorError::BadOptions {
                message: message.to_owned(),
            })
        };
        if self.nodes.is_empty() {
            return bad("at least one server address is required");
        }
        let is_valid_first = |byte: &u8| byte.is_ascii_lowercase();
        let is_valid_byte =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
        let name = self.keyspace.as_bytes();
        if !name.first().is_some_and(is_valid_first)
            || !name.iter().copied().all(is_valid_byte)
            || name.len() > KEYSPACE_BYTES_MAX
        {
            return bad(
                "a keyspace name must start with a letter and have at most 48 characters from a-z, 0-9 and _",
            );
        }
        Ok(())
    }
}

/// How many servers hold each row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replication {
    /// This many replicas in every data centre.
    Everywhere(u8),
    /// The number of replicas in each named data centre.
    Datacenters(BTreeMap<String, u8>),
}

impl Replication {
    /// Returns the replication settings in CQL. ScyllaDB rejects SimpleStrategy.
    pub(super) fn cql(&self) -> Result<String, MirrorError> {
        let bad = |message: String| MirrorError::BadOptions { message };
        match self {
            Self::Everywhere(0) => Err(bad("the replication factor must be at least 1".to_owned())),
            Self::Everywhere(factor) => Ok(format!(
                "{{'class': 'NetworkTopologyStrategy', 'replication_factor': {factor}}}"
            )),
            Self::Datacenters(datacenters) if datacenters.is_empty() => {
                Err(bad("at least one data centre is required".to_owned()))
            }
            Self::Datacenters(datacenters) => {
                let mut text = "{'class': 'NetworkTopologyStrategy'".to_owned();
                for (name, factor) in datacenters {
                    if *factor == 0 || name.contains('\'') || name.is_empty() {
                        return Err(bad(format!(
                            "invalid data centre {name:?} with {factor} replicas"
                        )));
                    }
                    text.push_str(&format!(", '{name}': {factor}"));
                }
                text.push('}');
                Ok(text)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_keyspace_names_are_valid() {
        let check = |keyspace: &str, expect: bool| {
            let options = CassandraOptions {
                nodes: vec!["127.0.0.1:9042".to_owned()],
                keyspace: keyspace.to_owned(),
                ..CassandraOptions::default()
            };
            assert_eq!(options.check().is_ok(), expect, "{keyspace:?}");
        };
        check("ringtail", true);
        check("r2_d2", true);
        check("", false);
        check("2r", false);
        check("Ringtail", false);
        check("a; drop keyspace b", false);
        check(&"k".repeat(48), true);
        check(&"k".repeat(49), false);
        let without_nodes = CassandraOptions::default();
        assert!(without_nodes.check().is_err());
    }

    #[test]
    fn replication_is_formatted_as_cql() {
        let check = |replication: Replication, expect: Option<&str>| {
            assert_eq!(replication.cql().ok().as_deref(), expect);
        };
        check(
            Replication::Everywhere(1),
            Some("{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"),
        );
        check(Replication::Everywhere(0), None);
        let datacenters = |list: &[(&str, u8)]| {
            let named = list
                .iter()
                .map(|(name, factor)| ((*name).to_owned(), *factor));
            Replication::Datacenters(named.collect())
        };
        check(
            datacenters(&[("b", 2), ("a", 3)]),
            Some("{'class': 'NetworkTopologyStrategy', 'a': 3, 'b': 2}"),
        );
        check(datacenters(&[]), None);
        check(datacenters(&[("it's", 3)]), None);
        check(datacenters(&[("a", 0)]), None);
    }

    #[test]
    fn a_password_is_not_printed() {
        let options = CassandraOptions {
            login: Some(("user".to_owned(), "secret".to_owned())),
            ..CassandraOptions::default()
        };
        let printed = format!("{options:?}");
        assert!(printed.contains("user") && !printed.contains("secret"));
    }
}
