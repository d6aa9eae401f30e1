//! A TCP load balancer whose targets a test can change.

use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
};

use crate::support::TestNode;

/// Forwards connections to its targets in turn. They wait until the targets are first set.
pub(super) struct Balancer {
    pub(super) port: u16,
    targets: watch::Sender<Vec<String>>,
    _tasks: JoinSet<()>,
}

impl Balancer {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let (targets, mut current) = watch::channel(Vec::<String>::new());
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            if current.changed().await.is_err() {
                return;
            }
            for turn in 0_usize.. {
                let (mut client, _) = listener.accept().await.unwrap();
                let target = current
                    .borrow_and_update()
                    .iter()
                    .cycle()
                    .nth(turn)
                    .cloned();
                let Some(target) = target else { continue };
                let mut later = current.clone();
                tokio::spawn(async move {
                    let mut node = TcpStream::connect(target).await?;
                    tokio::select! {
                        copied = copy_bidirectional(&mut client, &mut node) => copied.map(drop),
                        _ = later.changed() => Ok(()),
                    }
                });
            }
        });
        Self {
            port,
            targets,
            _tasks: tasks,
        }
    }

    /// Closes the open connections. Without targets, new ones are closed too.
    pub(super) fn set_targets(&self, addresses: Vec<String>) {
        self.targets.send_replace(addresses);
    }

    pub(super) fn forward_to(&self, nodes: &[&TestNode]) {
        let addresses = nodes.iter().map(|node| super::address_of(node));
        self.set_targets(addresses.collect());
    }
}
