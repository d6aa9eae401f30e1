//! The fallback without namespaces: a proxy in front of each node's peer port that can block traffic.

use std::{
    collections::BTreeSet,
    fs,
    net::{Ipv4Addr, SocketAddr, SocketAddrV4},
    sync::Arc,
    time::Duration,
};

use anyhow::Context;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::sleep,
};

use super::{PEER_PORT, PROXY_PORT};

/// The interval at which blocked traffic checks whether its link is restored.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The kernel's TCP table is not a snapshot, so one read can miss a socket while others are opened or closed.
const LOOKUPS_MAX: usize = 5;
const CHUNK_BYTES: usize = 64 << 10;

/// The proxies of all nodes. They stop on drop.
#[derive(Debug)]
pub(super) struct PeerProxies {
    cuts: Arc<Mutex<CutLinks>>,
    tasks: JoinSet<()>,
}

/// The cut links, as pairs of source and destination slot.
type CutLinks = BTreeSet<(u8, u8)>;

impl PeerProxies {
    pub(super) fn new() -> Self {
        Self {
            cuts: Arc::default(),
            tasks: JoinSet::new(),
        }
    }

    /// Returns a slot's address. It depends on the process id, so that concurrent runs do not collide.
    pub(super) fn address(&self, slot: u8) -> Ipv4Addr {
        let [_, _, high, low] = std::process::id().to_be_bytes();
        Ipv4Addr::new(127, high | 1, low, slot)
    }

    pub(super) fn advertised(&self, slot: u8) -> String {
        SocketAddr::from((self.address(slot), PROXY_PORT)).to_string()
    }

    pub(super) async fn add(&mut self, slot: u8) -> anyhow::Result<()> {
        let listener = TcpListener::bind((self.address(slot), PROXY_PORT)).await?;
        let node = SocketAddrV4::new(self.address(slot), PEER_PORT);
        let cuts = self.cuts.clone();
        self.tasks.spawn(async move {
            let mut passing = JoinSet::new();
            while let Ok((caller, from)) = listener.accept().await {
                let cuts = cuts.clone();
                passing.spawn(async move {
                    // If the caller disconnects or the node is down, the connection just ends.
                    let _ = forward(cuts, slot, caller, from, node).await;
                });
                while passing.try_join_next().is_some() {}
            }
        });
        Ok(())
    }

    pub(super) fn cut(&self, from: u8, to: u8) {
        self.cuts.lock().insert((from, to));
    }

    pub(super) fn heal_link(&self, from: u8, to: u8) {
        self.cuts.lock().remove(&(from, to));
    }
}

async fn forward(
    cuts: Arc<Mutex<CutLinks>>,
    slot: u8,
    caller: TcpStream,
    from: SocketAddr,
    node: SocketAddrV4,
) -> anyhow::Result<()> {
    let proxy = SocketAddrV4::new(*node.ip(), PROXY_PORT);
    let look_up = move || (0..LOOKUPS_MAX).find_map(|_| slot_of_connection(from, proxy));
    let caller_slot = tokio::task::spawn_blocking(look_up).await?;
    let caller_slot = caller_slot.context("no node opened this connection")?;
    let server = TcpStream::connect(node).await?;
    let (caller_reads, caller_writes) = caller.into_split();
    let (server_reads, server_writes) = server.into_split();
    let upstream = copy(&cuts, (caller_slot, slot), caller_reads, server_writes);
    let downstream = copy(&cuts, (slot, caller_slot), server_reads, caller_writes);
    // Close both directions when one ends, because a half-open connection would look like a cut.
    tokio::select! {
        ended = upstream => ended,
        ended = downstream => ended,
    }
}

/// Forwards bytes, and holds them back while the link is cut, like a network with retransmission.
async fn copy(
    cuts: &Mutex<CutLinks>,
    link: (u8, u8),
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
) -> anyhow::Result<()> {
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        let count = from.read(&mut chunk).await?;
        while cuts.lock().contains(&link) {
            sleep(POLL_INTERVAL).await;
        }
        match chunk.get(..count) {
            Some([]) | None => return Ok(()),
            Some(bytes) => to.write_all(bytes).await?,
        }
    }
}

/// Finds the node that opened a connection. The kernel's TCP table maps the port to a socket, the socket belongs to a
/// process, and the process's command line has the node's address.
fn slot_of_connection(from: SocketAddr, proxy: SocketAddrV4) -> Option<u8> {
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    let socket = format!("socket:[{}]", inode_of(&table, from, proxy)?);
    let processes = fs::read_dir("/proc").ok()?.flatten();
    processes.into_iter().find_map(|process| {
        let command_line = fs::read_to_string(process.path().join("cmdline")).ok()?;
        let slot = slot_in(&command_line, *proxy.ip())?;
        let mut files = fs::read_dir(process.path().join("fd")).ok()?.flatten();
        let is_this_socket = |file: fs::DirEntry| {
            fs::read_link(file.path()).is_ok_and(|target| target.to_str() == Some(&socket))
        };
        files.any(is_this_socket).then_some(slot)
    })
}

/// Returns the slot of a node of this run, given its command line.
fn slot_in(command_line: &str, neighbour: Ipv4Addr) -> Option<u8> {
    let mut command_line = command_line
        .split('\0')
        .skip_while(|word| *word != "--peer");
    let address: SocketAddrV4 = command_line.nth(1)?.parse().ok()?;
    let [.., slot] = address.ip().octets();
    let is_ours = address.ip().octets().get(..3) == neighbour.octets().get(..3);
    is_ours.then_some(slot)
}

/// Returns the inode of a socket. A line of `/proc/net/tcp` has: number, local address, remote address, state, three
/// more fields, user, timeout, inode. Several sockets can share a local address, and closed ones have inode 0.
fn inode_of(table: &str, local: SocketAddr, remote: SocketAddrV4) -> Option<u64> {
    let SocketAddr::V4(local) = local else {
        return None;
    };
    let addresses = [local, remote].map(|address| {
        let ip = u32::from_le_bytes(address.ip().octets());
        format!("{ip:08X}:{:04X}", address.port())
    });
    table.lines().find_map(|line| {
        let mut fields = line.split_whitespace().skip(1);
        let is_match = fields.by_ref().take(2).eq(&addresses);
        let inode: u64 = fields.nth(6)?.parse().ok()?;
        (is_match && inode != 0).then_some(inode)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_is_identified_by_the_peer_address_on_its_command_line() {
        let command_line = ["ringtail", "serve", "--peer", "127.3.4.2:7000", ""].join("\0");
        assert_eq!(slot_in(&command_line, Ipv4Addr::new(127, 3, 4, 1)), Some(2));
        assert_eq!(slot_in(&command_line, Ipv4Addr::new(127, 3, 5, 1)), None);
        assert_eq!(slot_in("cat\0file\0", Ipv4Addr::new(127, 3, 4, 1)), None);
    }

    #[test]
    fn open_socket_of_a_connection_is_found_in_the_kernels_table() {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n\
            0: 0100007F:1F90 0300007F:0050 01 00000000:00000000 00:00000000 00000000 0 0 4141 1\n\
            1: 0100007F:1F90 0200007F:0050 06 00000000:00000000 00:00000000 00000000 0 0 0 1\n\
            2: 0100007F:1F90 0200007F:0050 01 00000000:00000000 00:00000000 00000000 0 0 4242 1\n";
        let inode = |local: &str| {
            inode_of(
                table,
                local.parse().unwrap(),
                "127.0.0.2:80".parse().unwrap(),
            )
        };
        assert_eq!(inode("127.0.0.1:8080"), Some(4242));
        assert_eq!(inode("127.0.0.1:8081"), None);
    }
}
