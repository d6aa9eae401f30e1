//! A bidirectional stream to one node that carries the appends of all groups and their responses.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use ringtail_proto::NodeId;
use ringtail_proto::wire::peer::{self, raft_client::RaftClient};
use ringtail_runtime::Backoff;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::task::JoinHandle;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use super::Channels;
use super::wire::{
    FRAMES_BYTES_MAX, MESSAGE_BYTES_MAX, SessionResponse, append_bytes, to_response,
};

/// The maximum number of queued frames. Beyond that, the sending groups wait.
const FRAMES_MAX: usize = 4096;
/// The maximum bytes of queued frames across all groups.
const WAITING_BYTES_MAX: usize = 64 << 20;
/// The maximum number of unsent messages buffered by the connection.
const MESSAGES_AHEAD_MAX: usize = 2;
/// The backoff between attempts to connect to an unreachable node.
const RECONNECT: Backoff = Backoff::new(Duration::from_millis(30), Duration::from_millis(250));

type ResponseSender = mpsc::UnboundedSender<SessionResponse>;
pub(super) type ResponseReceiver = mpsc::UnboundedReceiver<SessionResponse>;

/// One stream to one node. It connects and reconnects automatically; its sessions end when it breaks.
pub(super) struct Pipe {
    shared: Arc<PipeState>,
    task: JoinHandle<()>,
}

struct PipeState {
    outgoing: mpsc::Sender<QueuedFrame>,
    byte_permits: Arc<Semaphore>,
    is_up: watch::Sender<bool>,
    sessions: Mutex<HashMap<u64, ResponseSender>>,
    last_session: AtomicU64,
}

struct QueuedFrame {
    frame: peer::AppendFrame,
    bytes: usize,
    _permit: OwnedSemaphorePermit,
}

/// A run of appends of one group. Dropping it ends the run.
pub(super) struct AppendSession {
    shared: Arc<PipeState>,
    id: u64,
    group: u32,
}

impl Pipe {
    /// Starts to connect. Must be called within a tokio runtime.
    pub(super) fn start(node: NodeId, channels: Channels) -> Self {
        let (outgoing, waiting) = mpsc::channel(FRAMES_MAX);
        let shared = Arc::new(PipeState {
            outgoing,
            byte_permits: Arc::new(Semaphore::new(WAITING_BYTES_MAX)),
            is_up: watch::Sender::new(false),
            sessions: Mutex::default(),
            last_session: AtomicU64::new(0),
        });
        let task = PipeTask {
            node,
            channels,
            shared: shared.clone(),
            waiting,
        };
        Self {
            shared,
            task: tokio::spawn(task.run()),
        }
    }

    /// Returns a pipe that has no peer but reports that it is connected.
    #[cfg(test)]
    pub(super) fn fake_connected() -> Self {
        let pipe = Self::start(NodeId(2), Arc::new(|_| None));
        pipe.shared.is_up.send_replace(true);
        pipe
    }

    /// Returns a watcher for whether the stream is connected.
    pub(super) fn watch(&self) -> watch::Receiver<bool> {
        self.shared.is_up.subscribe()
    }

    /// Starts a run of appends. Returns `None` while the node is unreachable.
    pub(super) fn open(&self, group: u32) -> Option<(AppendSession, ResponseReceiver)> {
        // Check the state while holding the lock: a session added after the stream has ended would wait forever.
        let mut sessions = self.shared.sessions.lock();
        if !*self.shared.is_up.borrow() {
            return None;
        }
        let id = self.shared.last_session.fetch_add(1, Ordering::Relaxed) + 1;
        let (responses, receiver) = mpsc::unbounded_channel();
        sessions.insert(id, responses);
        let session = AppendSession {
            shared: self.shared.clone(),
            id,
            group,
        };
        Some((session, receiver))
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        self.task.abort();
        self.shared.end_sessions();
    }
}

impl PipeState {
    /// Marks the stream as down and ends all sessions.
    fn end_sessions(&self) {
        self.is_up.send_replace(false);
        self.sessions.lock().clear();
    }

    fn deliver(&self, reply: peer::AppendReply) {
        let mut sessions = self.sessions.lock();
        let response = to_response(reply.outcome);
        let is_over = !matches!(response, SessionResponse::Append(_));
        let is_gone = sessions
            .get(&reply.session)
            .is_some_and(|responses| responses.send(response).is_err());
        if is_over || is_gone {
            sessions.remove(&reply.session);
        }
    }
}

impl AppendSession {
    /// Waits for queue capacity and sends the append. If the session has ended, its response channel reports that.
    pub(super) async fn send(&self, append: peer::Append) {
        let _ = self.send_frame(self.frame(Some(append))).await;
    }

    /// Sends a heartbeat that states whether the leader has a quorum. Returns false if the session has ended.
    pub(super) async fn send_heartbeat(&self, append: peer::Append, has_quorum: bool) -> bool {
        let frame = peer::AppendFrame {
            is_heartbeat: true,
            is_backed: has_quorum,
            ..self.frame(Some(append))
        };
        self.send_frame(frame).await
    }

    /// Signals that no more appends follow. The receiver responds to the pending ones and then confirms the end.
    pub(super) async fn end(&self) {
        // Sending fails only if the session has already ended.
        let _ = self.send_frame(self.frame(None)).await;
    }

    fn frame(&self, append: Option<peer::Append>) -> peer::AppendFrame {
        peer::AppendFrame {
            session: self.id,
            group: self.group,
            append,
            is_heartbeat: false,
            is_backed: false,
        }
    }

    async fn send_frame(&self, frame: peer::AppendFrame) -> bool {
        let bytes = frame.append.as_ref().map_or(1, append_bytes);
        let permits = u32::try_from(bytes.min(WAITING_BYTES_MAX)).unwrap_or(u32::MAX);
        let Ok(permit) = self
            .shared
            .byte_permits
            .clone()
            .acquire_many_owned(permits)
            .await
        else {
            return false;
        };
        if !self.shared.sessions.lock().contains_key(&self.id) {
            return false;
        }
        let outgoing = QueuedFrame {
            frame,
            bytes,
            _permit: permit,
        };
        self.shared.outgoing.send(outgoing).await.is_ok()
    }
}

impl Drop for AppendSession {
    fn drop(&mut self) {
        self.shared.sessions.lock().remove(&self.id);
    }
}

/// The task that forwards frames for the lifetime of the pipe.
struct PipeTask {
    node: NodeId,
    channels: Channels,
    shared: Arc<PipeState>,
    waiting: mpsc::Receiver<QueuedFrame>,
}

impl PipeTask {
    async fn run(mut self) {
        let mut failures = 0;
        loop {
            if let Some((frames, responses)) = self.connect().await {
                failures = 0;
                self.shared.is_up.send_replace(true);
                tracing::debug!(node = %self.node, "stream to a peer connected");
                let reason = self.forward_frames(frames, responses).await;
                self.shared.end_sessions();
                tracing::info!(node = %self.node, reason, "stream to a peer ended");
            }
            self.drop_waiting();
            failures += 1;
            tokio::time::sleep(RECONNECT.after(failures)).await;
        }
    }

    async fn connect(
        &self,
    ) -> Option<(
        mpsc::Sender<peer::AppendFrames>,
        Streaming<peer::AppendReplies>,
    )> {
        let channel = (self.channels)(self.node)?;
        let mut client = RaftClient::new(channel)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let (frames, outgoing) = mpsc::channel(MESSAGES_AHEAD_MAX);
        match client.replicate(ReceiverStream::new(outgoing)).await {
            Ok(responses) => Some((frames, responses.into_inner())),
            Err(status) => {
                tracing::debug!(node = %self.node, %status, "peer cannot be reached");
                None
            }
        }
    }

    /// Forwards frames and responses until the stream breaks, and returns the reason.
    async fn forward_frames(
        &mut self,
        frames: mpsc::Sender<peer::AppendFrames>,
        mut responses: Streaming<peer::AppendReplies>,
    ) -> String {
        loop {
            tokio::select! {
                // Poll in a fixed order instead of a random one, so that simulations are reproducible. Responses are
                // bounded by the frames already sent, so they cannot starve outgoing frames.
                biased;
                message = responses.message() => match message {
                    Ok(Some(replies)) => {
                        for reply in replies.replies {
                            self.shared.deliver(reply);
                        }
                    }
                    Ok(None) => return "the peer closed the stream".to_owned(),
                    Err(status) => return status.to_string(),
                },
                first = self.waiting.recv() => {
                    let Some(first) = first else {
                        return "the pipe is closed".to_owned();
                    };
                    let message = self.batch_frames(first);
                    if frames.send(message).await.is_err() {
                        return "the peer stopped accepting frames".to_owned();
                    }
                }
            }
        }
    }

    /// Builds one message from the first frame and the frames queued after it.
    fn batch_frames(&mut self, first: QueuedFrame) -> peer::AppendFrames {
        let mut bytes = first.bytes;
        let mut frames = vec![first.frame];
        while bytes < FRAMES_BYTES_MAX
            && let Ok(next) = self.waiting.try_recv()
        {
            bytes += next.bytes;
            frames.push(next.frame);
        }
        peer::AppendFrames { frames }
    }

    /// Drops the queued frames, whose sessions have ended.
    fn drop_waiting(&mut self) {
        while self.waiting.try_recv().is_ok() {}
    }
}
