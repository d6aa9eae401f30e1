//! The network between the nodes, with links that can be cut.

use std::net::Ipv4Addr;

use super::{proxies::PeerProxies, sandbox::run_program};

/// The harness's own address on the bridge.
const HARNESS_ADDRESS: &str = "10.77.0.254/24";
/// The link group of all devices, so that they can be deleted at once.
const DEVICE_GROUP: &str = "77";
/// An unused MAC address. Frames sent to it are silently dropped.
const BLACKHOLE_MAC: &str = "02:00:00:00:00:fe";

/// The network of a ring. Only links between nodes are cut: the harness can always reach every node.
#[derive(Debug)]
pub(super) enum TestNetwork {
    /// One namespace for each node, all on one bridge.
    Bridge,
    /// Loopback, with a proxy in front of each node's peer port.
    Proxied(PeerProxies),
}

impl TestNetwork {
    /// Creates the bridge in the harness's own namespace.
    pub(super) fn bridge() -> anyhow::Result<Self> {
        // Remove the leftovers of an earlier round; these names are visible only in this sandbox. Delete the devices
        // first, because the kernel would remove them only some time after the namespaces and this round needs their
        // names now.
        let _ = run_program("ip", &["link", "del", "group", DEVICE_GROUP]);
        let _ = run_program("ip", &["-all", "netns", "delete"]);
        let bridge = ["rt0", "group", DEVICE_GROUP, "type", "bridge"];
        run_program("ip", &[&["link", "add"][..], &bridge].concat())?;
        run_program("ip", &["addr", "add", HARNESS_ADDRESS, "dev", "rt0"])?;
        run_program("ip", &["link", "set", "rt0", "up"])?;
        Ok(Self::Bridge)
    }

    /// Connects a slot to the network. Call it once per slot.
    pub(super) async fn add(&mut self, slot: u8) -> anyhow::Result<()> {
        match self {
            Self::Bridge => add_namespace(slot),
            Self::Proxied(proxies) => proxies.add(slot).await,
        }
    }

    /// Returns the address at which the slot's node listens. It is stable across restarts.
    pub(super) fn address(&self, slot: u8) -> Ipv4Addr {
        match self {
            Self::Bridge => Ipv4Addr::new(10, 77, 0, slot),
            Self::Proxied(proxies) => proxies.address(slot),
        }
    }

    /// Returns the address that peers use, if it differs from the listening address.
    pub(super) fn advertised(&self, slot: u8) -> Option<String> {
        match self {
            Self::Bridge => None,
            Self::Proxied(proxies) => Some(proxies.advertised(slot)),
        }
    }

    /// Returns the wrapper command that starts a program in the slot's namespace.
    pub(super) fn launcher(&self, slot: u8) -> Vec<String> {
        match self {
            // `nsenter` execs the program, so the child's process id is the node's.
            Self::Bridge => vec!["nsenter".to_owned(), format!("--net=/run/netns/rt{slot}")],
            Self::Proxied(_) => Vec::new(),
        }
    }

    /// Silently drops all traffic from one node to another.
    pub(super) fn cut(&self, from: u8, to: u8) -> anyhow::Result<()> {
        match self {
            Self::Bridge => {
                let to = self.address(to).to_string();
                change_neighbour_table(
                    from,
                    &["replace", &to, "lladdr", BLACKHOLE_MAC, "nud", "permanent"],
                )
            }
            Self::Proxied(proxies) => {
                proxies.cut(from, to);
                Ok(())
            }
        }
    }

    /// Restores a link that was cut.
    pub(super) fn heal_link(&self, from: u8, to: u8) -> anyhow::Result<()> {
        match self {
            Self::Bridge => change_neighbour_table(from, &["del", &self.address(to).to_string()]),
            Self::Proxied(proxies) => {
                proxies.heal_link(from, to);
                Ok(())
            }
        }
    }
}

fn add_namespace(slot: u8) -> anyhow::Result<()> {
    let (namespace, veth) = (format!("rt{slot}"), format!("rtv{slot}"));
    let address = format!("10.77.0.{slot}/24");
    let ip = |arguments: &[&str]| run_program("ip", arguments);
    ip(&["netns", "add", &namespace])?;
    let other_end = ["type", "veth", "peer", "name", "eth0", "netns", &namespace];
    ip(&[
        &["link", "add", &veth, "group", DEVICE_GROUP][..],
        &other_end,
    ]
    .concat())?;
    ip(&["link", "set", &veth, "master", "rt0", "up"])?;
    ip(&["-n", &namespace, "addr", "add", &address, "dev", "eth0"])?;
    ip(&["-n", &namespace, "link", "set", "eth0", "up"])?;
    ip(&["-n", &namespace, "link", "set", "lo", "up"])
}

/// Changes a node's table of its neighbours' MAC addresses.
fn change_neighbour_table(from: u8, change: &[&str]) -> anyhow::Result<()> {
    let namespace = format!("rt{from}");
    let arguments = [&["-n", &namespace, "neigh"][..], change, &["dev", "eth0"]].concat();
    run_program("ip", &arguments)
}
