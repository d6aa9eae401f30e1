//! A local Cassandra cluster of one or three nodes.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener},
    path::PathBuf,
    thread,
};

use anyhow::{Context, bail, ensure};
use rand::Rng;
use tempfile::TempDir;

use super::{configuration::NodeTopology, jars, node::CassandraNode};

/// The default CQL port. Each local cluster has its own IP addresses, so all can use it.
const NATIVE_PORT: u16 = 9042;
/// The tokens of three nodes: thirds of the ring, so that all can start at once.
const THIRDS: [i64; 3] = [-6_148_914_691_236_517_204, 0, 6_148_914_691_236_517_204];
/// The maximum number of attempts to find unused addresses.
const ADDRESS_ATTEMPTS_MAX: usize = 100;

/// Options for starting a local Cassandra.
#[derive(Clone, Debug)]
pub struct LocalCassandraOptions {
    /// The number of nodes: 1 or 3.
    pub nodes: usize,
    /// The folder for the nodes' data. Defaults to a temporary folder that is removed on drop.
    pub folder: Option<PathBuf>,
    /// The address of the first node; the others use the following IP addresses. Defaults to unused loopback addresses.
    pub first_address: Option<SocketAddr>,
    /// Additional entries of `cassandra.yaml`.
    pub settings: BTreeMap<String, String>,
    /// The fixed heap size of each node. By default the heap grows as needed, up to 512 MiB.
    pub heap_megabytes: Option<u32>,
}

impl Default for LocalCassandraOptions {
    fn default() -> Self {
        Self {
            nodes: 1,
            folder: None,
            first_address: None,
            settings: BTreeMap::new(),
            heap_megabytes: None,
        }
    }
}

impl LocalCassandraOptions {
    /// Adds an entry of `cassandra.yaml`.
    #[must_use]
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.settings.insert(name.to_owned(), value.to_owned());
        self
    }
}

/// A Cassandra cluster of one or three nodes. Dropping it kills all nodes and removes its temporary folder, if it has
/// one.
pub struct LocalCassandra {
    nodes: Vec<CassandraNode>,
    _temporary: Option<TempDir>,
}

impl LocalCassandra {
    /// Starts all nodes and waits until each responds to CQL.
    ///
    /// # Errors
    /// Fails if Java or Maven is missing, the packages cannot be fetched, or a node does not respond.
    pub fn start(options: &LocalCassandraOptions) -> anyhow::Result<Self> {
        ensure!(
            matches!(options.nodes, 1 | 3),
            "a local Cassandra has 1 or 3 nodes, not {}",
            options.nodes
        );
        let jars = jars::folder()?;
        let (folder, temporary) = match &options.folder {
            Some(folder) => (folder.clone(), None),
            None => {
                let created = tempfile::Builder::new()
                    .prefix("ringtail-cassandra-")
                    .tempdir()?;
                (created.path().to_owned(), Some(created))
            }
        };
        fs::create_dir_all(&folder).with_context(|| folder.display().to_string())?;
        let folder = folder.canonicalize()?;
        let first = match options.first_address {
            Some(address) => address,
            None => free_address(options.nodes)?,
        };
        let node = |number: usize| {
            CassandraNode::new(
                folder.join(format!("node{}", number + 1)),
                jars.clone(),
                topology(first, number, options.nodes),
                options.settings.clone(),
                options.heap_megabytes,
            )
        };
        let mut cassandra = Self {
            nodes: (0..options.nodes).map(node).collect(),
            _temporary: temporary,
        };
        cassandra.start_all()?;
        Ok(cassandra)
    }

    fn start_all(&mut self) -> anyhow::Result<()> {
        for node in &mut self.nodes {
            node.spawn()?;
        }
        for node in &mut self.nodes {
            node.wait_until_ready()?;
        }
        Ok(())
    }

    /// Returns the CQL addresses of the nodes.
    #[must_use]
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.nodes.iter().map(CassandraNode::address).collect()
    }

    /// Returns a node by its zero-based index.
    ///
    /// # Panics
    /// Panics if the index is out of range.
    pub fn node(&mut self, number: usize) -> &mut CassandraNode {
        let nodes = self.nodes.len();
        let node = self.nodes.get_mut(number);
        node.unwrap_or_else(|| panic!("node index {number} is out of range for {nodes} nodes"))
    }

    /// Stops all nodes gracefully and concurrently.
    ///
    /// # Errors
    /// Fails if a node cannot be signaled.
    pub fn stop(mut self) -> anyhow::Result<()> {
        thread::scope(|scope| {
            let stop = |node| scope.spawn(move || CassandraNode::stop(node));
            let stopping: Vec<_> = self.nodes.iter_mut().map(stop).collect();
            stopping
                .into_iter()
                .try_for_each(|node| node.join().expect("stopping a node does not panic"))
        })
    }
}

fn topology(first: SocketAddr, number: usize, nodes: usize) -> NodeTopology {
    let storage_port = first.port().wrapping_add(1);
    let seed = |number| SocketAddr::new(nth_address(first, number).ip(), storage_port);
    NodeTopology {
        native: nth_address(first, number),
        storage_port,
        seeds: (0..nodes).map(seed).collect(),
        token: THIRDS
            .get(number)
            .copied()
            .filter(|_| nodes == THIRDS.len()),
    }
}

fn nth_address(first: SocketAddr, number: usize) -> SocketAddr {
    let ip = match first.ip() {
        IpAddr::V4(ip) => IpAddr::V4(Ipv4Addr::from_bits(ip.to_bits() + number as u32)),
        ip @ IpAddr::V6(_) => ip,
    };
    SocketAddr::new(ip, first.port())
}

/// Finds addresses in 127/8 whose ports are free, so that many local clusters can run concurrently.
fn free_address(nodes: usize) -> anyhow::Result<SocketAddr> {
    let mut random = rand::rng();
    for _ in 0..ADDRESS_ATTEMPTS_MAX {
        let ip = Ipv4Addr::new(127, random.random_range(1..=254), random.random(), 1);
        let first = SocketAddr::new(IpAddr::V4(ip), NATIVE_PORT);
        let is_free = (0..nodes).all(|number| {
            let NodeTopology {
                native,
                storage_port,
                ..
            } = topology(first, number, nodes);
            TcpListener::bind(native).is_ok()
                && TcpListener::bind((native.ip(), storage_port)).is_ok()
        });
        if is_free {
            return Ok(first);
        }
    }
    bail!("no free address was found in 127/8")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_consecutive_addresses() {
        let first: SocketAddr = "127.3.4.1:9042".parse().expect("an address");
        let third = topology(first, 2, 3);
        assert_eq!(third.native.to_string(), "127.3.4.3:9042");
        assert_eq!(third.storage_port, 9043);
        assert_eq!(
            format!("{:?}", third.seeds),
            "[127.3.4.1:9043, 127.3.4.2:9043, 127.3.4.3:9043]"
        );
        assert_eq!(third.token, Some(THIRDS[2]));
        assert_eq!(topology(first, 0, 1).token, None);
    }
}
