//! A TCP proxy that injects network faults between a client and a server.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream, tcp::OwnedReadHalf, tcp::OwnedWriteHalf},
    sync::watch,
    task::JoinSet,
    time::sleep,
};

/// The behavior of one proxied connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkBehavior {
    /// All data is forwarded.
    Healthy,
    /// Each request gets a 503 response without reaching the server.
    Busy,
    /// The connection closes after this many bytes from the client.
    TruncateRequest(usize),
    /// The connection closes after this many bytes from the server.
    TruncateResponse(usize),
    /// Data is forwarded one KiB at a time, with this pause after each.
    Slow(Duration),
    /// The connection closes immediately.
    Refused,
}

/// Forwards connections to a server with the configured faults.
pub struct FaultProxy {
    pub port: u16,
    /// The behavior of the next connections, one entry each. Later connections use `always`.
    plan: Arc<Mutex<Vec<LinkBehavior>>>,
    always: Arc<Mutex<LinkBehavior>>,
    /// Incremented to close all open connections.
    epoch: watch::Sender<u64>,
    _tasks: JoinSet<()>,
}

impl FaultProxy {
    pub async fn start(server: u16) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let plan: Arc<Mutex<Vec<LinkBehavior>>> = Arc::default();
        let always = Arc::new(Mutex::new(LinkBehavior::Healthy));
        let mut tasks = JoinSet::new();
        let epoch = watch::Sender::new(0);
        let (planned, otherwise, ended) = (plan.clone(), always.clone(), epoch.clone());
        tasks.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((socket, _)) = listener.accept().await {
                let behavior = planned.lock().unwrap().pop();
                let behavior = behavior.unwrap_or(*otherwise.lock().unwrap());
                let mut ended = ended.subscribe();
                connections.spawn(async move {
                    tokio::select! {
                        () = pass(socket, server, behavior) => {}
                        _ = ended.changed() => {}
                    }
                });
            }
        });
        Self {
            port,
            plan,
            always,
            epoch,
            _tasks: tasks,
        }
    }

    /// Sets the behavior of the next connections in order, and closes the open ones.
    pub fn plan(&self, behaviors: &[LinkBehavior]) {
        *self.plan.lock().unwrap() = behaviors.iter().rev().copied().collect();
        self.epoch.send_modify(|epoch| *epoch += 1);
    }

    /// Sets the behavior of unplanned connections, and closes the open ones.
    pub fn always(&self, behavior: LinkBehavior) {
        *self.always.lock().unwrap() = behavior;
        self.epoch.send_modify(|epoch| *epoch += 1);
    }

    /// Returns true once every planned connection was made.
    pub fn is_plan_done(&self) -> bool {
        self.plan.lock().unwrap().is_empty()
    }
}

async fn pass(mut client: TcpStream, server: u16, behavior: LinkBehavior) {
    match behavior {
        LinkBehavior::Refused => return,
        LinkBehavior::Busy => {
            let mut head = [0; 8 << 10];
            let _ = client.read(&mut head).await;
            let response =
                "HTTP/1.1 503 Slow Down\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            let _ = client.write_all(response.as_bytes()).await;
            return;
        }
        _ => {}
    }
    let Ok(server) = TcpStream::connect(("127.0.0.1", server)).await else {
        return;
    };
    let (from_client, to_client) = client.into_split();
    let (from_server, to_server) = server.into_split();
    let (pause, request_bytes, response_bytes) = match behavior {
        LinkBehavior::TruncateRequest(bytes) => (Duration::ZERO, bytes, usize::MAX),
        LinkBehavior::TruncateResponse(bytes) => (Duration::ZERO, usize::MAX, bytes),
        LinkBehavior::Slow(pause) => (pause, usize::MAX, usize::MAX),
        _ => (Duration::ZERO, usize::MAX, usize::MAX),
    };
    // The connection ends when either direction does.
    tokio::select! {
        () = copy(from_client, to_server, request_bytes, pause) => {}
        () = copy(from_server, to_client, response_bytes, pause) => {}
    }
}

async fn copy(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, mut left: usize, pause: Duration) {
    let mut buffer = [0; 1 << 10];
    while left > 0 {
        let read = match from.read(&mut buffer).await {
            Ok(read) if read > 0 => read.min(left),
            _ => return,
        };
        left -= read;
        if to.write_all(&buffer[..read]).await.is_err() {
            return;
        }
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }
}
