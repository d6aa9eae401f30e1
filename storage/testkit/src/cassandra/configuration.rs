//! The configuration files and JVM arguments of a node.

use std::{collections::BTreeMap, net::SocketAddr, path::Path};

/// JDK internals that Cassandra needs and Java 17 hides by default. Without them it exits immediately.
const EXPORTS: [&str; 3] = ["sun.nio.ch", "jdk.internal.misc", "jdk.internal.ref"];
const OPENS: [&str; 8] = [
    "java.lang",
    "java.io",
    "java.nio",
    "java.util",
    "sun.nio.ch",
    "jdk.internal.loader",
    "jdk.internal.ref",
    "jdk.internal.misc",
];

/// Logs to the console only, which is redirected to a file in the node's folder.
pub(crate) const LOGBACK: &str = "<configuration>\
    <appender name=\"OUT\" class=\"ch.qos.logback.core.ConsoleAppender\">\
    <encoder><pattern>%date %-5level %logger{0} %msg%n</pattern></encoder></appender>\
    <root level=\"INFO\"><appender-ref ref=\"OUT\"/></root></configuration>\n";

/// A node's addresses and token.
#[derive(Clone, Debug)]
pub(crate) struct NodeTopology {
    /// The node's CQL address.
    pub(crate) native: SocketAddr,
    /// The port for communication between nodes, the same on all addresses.
    pub(crate) storage_port: u16,
    /// All nodes of the cluster. A node that is not a seed exits if no peer answers within seconds of its start.
    pub(crate) seeds: Vec<SocketAddr>,
    /// The node's initial token, set when all nodes start concurrently.
    pub(crate) token: Option<i64>,
}

/// Returns the node's `cassandra.yaml`. Entries in `settings` are added, or override the defaults of the same name.
pub(crate) fn yaml(
    folder: &Path,
    topology: &NodeTopology,
    settings: &BTreeMap<String, String>,
) -> String {
    let folder = folder.display();
    let own = topology.native.ip();
    let mut lines: BTreeMap<String, String> = BTreeMap::new();
    let mut set = |name: &str, value: String| lines.insert(name.to_owned(), value);
    set("cluster_name", "ringtail-local".to_owned());
    set("num_tokens", "1".to_owned());
    set(
        "partitioner",
        "org.apache.cassandra.dht.Murmur3Partitioner".to_owned(),
    );
    set("data_file_directories", format!("[ {folder}/data ]"));
    set("commitlog_directory", format!("{folder}/commitlog"));
    set("saved_caches_directory", format!("{folder}/saved_caches"));
    set("hints_directory", format!("{folder}/hints"));
    set("cdc_raw_directory", format!("{folder}/cdc_raw"));
    // With `periodic` a kill loses acknowledged writes.
    set("commitlog_sync", "batch".to_owned());
    set("listen_address", own.to_string());
    set("rpc_address", own.to_string());
    set("storage_port", topology.storage_port.to_string());
    set("native_transport_port", topology.native.port().to_string());
    set("start_native_transport", "true".to_owned());
    set("endpoint_snitch", "SimpleSnitch".to_owned());
    set(
        "seed_provider",
        format!(
            "[ {{ class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [ {{ seeds: \"{}\" }} ] }} ]",
            Vec::from_iter(topology.seeds.iter().map(ToString::to_string)).join(",")
        ),
    );
    if let Some(token) = topology.token {
        set("initial_token", token.to_string());
        set("auto_bootstrap", "false".to_owned());
    }
    lines.extend(settings.clone());
    lines
        .iter()
        .map(|(name, value)| format!("{name}: {value}\n"))
        .collect()
}

/// Returns the arguments of `java`.
pub(crate) fn arguments(folder: &Path, jars: &Path, heap_megabytes: Option<u32>) -> Vec<String> {
    let mut arguments = Vec::new();
    let mut module = |option: &str, name: &str| {
        arguments.push(format!("--{option}"));
        arguments.push(format!("java.base/{name}=ALL-UNNAMED"));
    };
    EXPORTS.iter().for_each(|name| module("add-exports", name));
    OPENS.iter().for_each(|name| module("add-opens", name));
    let folder = folder.display();
    arguments.extend([
        // When run as root, Cassandra locks its memory, so start with a small heap.
        format!("-Xms{}m", heap_megabytes.unwrap_or(64)),
        format!("-Xmx{}m", heap_megabytes.unwrap_or(512)),
        "-XX:+UseSerialGC".to_owned(),
        "-XX:TieredStopAtLevel=1".to_owned(),
        format!("-Dcassandra.config=file://{folder}/cassandra.yaml"),
        format!("-Dcassandra.storagedir={folder}"),
        format!("-Dlogback.configurationFile={folder}/logback.xml"),
        // Nodes on one machine need not wait for gossip to spread.
        "-Dcassandra.ring_delay_ms=1000".to_owned(),
        "-Dcassandra.skip_wait_for_gossip_to_settle=0".to_owned(),
        "-Dcassandra.consistent.rangemovement=false".to_owned(),
        "-Dcassandra.superuser_setup_delay_ms=0".to_owned(),
        "-cp".to_owned(),
        format!("{}/*", jars.display()),
        "org.apache.cassandra.service.CassandraDaemon".to_owned(),
    ]);
    arguments
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use super::*;

    #[test]
    fn a_setting_overrides_the_default_of_the_same_name() {
        let address = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let topology = NodeTopology {
            native: SocketAddr::new(address, 9042),
            storage_port: 9043,
            seeds: vec![SocketAddr::new(address, 9043)],
            token: None,
        };
        let settings = [("commitlog_sync", "periodic"), ("new_setting", "1ms")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let text = yaml(Path::new("/d"), &topology, &settings.into());
        assert_eq!(text.matches("commitlog_sync:").count(), 1);
        assert!(text.contains("commitlog_sync: periodic\n"));
        assert!(text.contains("new_setting: 1ms\n"));
        assert!(!text.contains("initial_token"));
    }
}
