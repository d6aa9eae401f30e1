//! The router's gRPC service for other nodes: `ringtail.peer.v1.Events`.

use std::sync::Arc;

use metrics::{Counter, counter};
use ringtail_proto::{
    ErrorKind, GroupId, NodeId,
    wire::peer::{
        AskSpooledReply, AskSpooledRequest, Committed, DropSpooledReply, DropSpooledRequest,
        ForwardReply, ForwardRequest, KeepSpooledReply, KeepSpooledRequest, Refused,
        events_server::{Events, EventsServer},
        forward_reply::Answer,
    },
};
use ringtail_runtime::trace::TraceParent;
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use crate::{
    RouteError, Router, SpoolFileStates, spool::StoreCopyError, submission::EntrySubmission,
};

/// A function that returns the authenticated sender of a request.
pub type Callers = Arc<dyn Fn(&Request<()>) -> Result<NodeId, Status> + Send + Sync>;

/// The maximum number of files in one message about spooled events.
const FILES_MAX: usize = 10_000;
/// The size allowed for a message in addition to its entry.
const FRAME_BYTES: usize = 4 << 10;

/// The gRPC service backed by a [`Router`].
#[derive(Clone)]
pub struct EventsService {
    router: Router,
    callers: Callers,
    forwarded: Counter,
}

impl EventsService {
    /// Creates the service.
    #[must_use]
    pub fn new(router: Router, callers: Callers) -> Self {
        let forwarded = counter!("ringtail_route_forwarded_here_total");
        Self {
            router,
            callers,
            forwarded,
        }
    }

    /// Creates a server that is ready to be mounted, with the message size limit set.
    #[must_use]
    pub fn server(router: Router, callers: Callers) -> EventsServer<Self> {
        let bytes_max = router.entry_bytes_max() + FRAME_BYTES;
        EventsServer::new(Self::new(router, callers)).max_decoding_message_size(bytes_max)
    }

    fn caller<T>(&self, request: Request<T>) -> Result<(NodeId, T), Status> {
        let (metadata, extensions, body) = request.into_parts();
        let caller = (self.callers)(&Request::from_parts(metadata, extensions, ()));
        Ok((
            caller.inspect_err(|_| count_invalid_request("caller"))?,
            body,
        ))
    }

    /// Submits one forwarded entry and updates the metrics.
    fn submit(&self, request: ForwardRequest) -> Result<EntrySubmission, RouteError> {
        let trace = TraceParent::from_peer(&request.traceparent);
        let submission =
            self.router
                .submit_forwarded(GroupId(request.group), request.entry, &trace);
        match &submission {
            Ok(_) => self.forwarded.increment(1),
            Err(error) => {
                let kind = error.kind().name();
                counter!("ringtail_route_forwarded_refused_total", "kind" => kind).increment(1);
                if matches!(
                    error,
                    RouteError::Rejected { .. }
                        | RouteError::TooLarge { .. }
                        | RouteError::UnknownGroup(_)
                ) {
                    tracing::warn!(%error, "route: another node sent an invalid entry");
                }
            }
        }
        submission
    }
}

#[tonic::async_trait]
impl Events for EventsService {
    type ForwardStream = ReceiverStream<Result<ForwardReply, Status>>;

    async fn forward(
        &self,
        request: Request<Streaming<ForwardRequest>>,
    ) -> Result<Response<Self::ForwardStream>, Status> {
        let (caller, requests) = self.caller(request)?;
        let entries_max = self.router.options().forward_entries_max;
        let (responses, replies) = mpsc::channel(entries_max);
        tokio::spawn(run_stream(
            self.clone(),
            caller,
            requests,
            responses,
            entries_max,
        ));
        Ok(Response::new(ReceiverStream::new(replies)))
    }

    async fn keep_spooled(
        &self,
        request: Request<KeepSpooledRequest>,
    ) -> Result<Response<KeepSpooledReply>, Status> {
        let (
            caller,
            KeepSpooledRequest {
                owner,
                file,
                content,
            },
        ) = self.caller(request)?;
        check_owner(caller, owner)?;
        let stored = self.router.spool().store_copy(caller, file, content).await;
        stored.map_err(|rejection| store_copy_status(&rejection))?;
        Ok(Response::new(KeepSpooledReply {}))
    }

    async fn drop_spooled(
        &self,
        request: Request<DropSpooledRequest>,
    ) -> Result<Response<DropSpooledReply>, Status> {
        let (caller, DropSpooledRequest { owner, files }) = self.caller(request)?;
        check_owner(caller, owner)?;
        check_files(&files)?;
        self.router.spool().drop_copies(caller, &files).await;
        Ok(Response::new(DropSpooledReply {}))
    }

    async fn ask_spooled(
        &self,
        request: Request<AskSpooledRequest>,
    ) -> Result<Response<AskSpooledReply>, Status> {
        let (_, AskSpooledRequest { files }) = self.caller(request)?;
        check_files(&files)?;
        let SpoolFileStates { done, lost } = self.router.spool().file_states(&files);
        Ok(Response::new(AskSpooledReply { done, lost }))
    }
}

/// Accepts entries while fewer than `entries_max` wait for their responses. Accepted entries are processed even if the
/// caller disconnects.
async fn run_stream(
    service: EventsService,
    caller: NodeId,
    mut requests: Streaming<ForwardRequest>,
    responses: mpsc::Sender<Result<ForwardReply, Status>>,
    entries_max: usize,
) {
    let permits = Arc::new(Semaphore::new(entries_max));
    loop {
        // Acquiring fails only on a closed semaphore, and this one is never closed.
        let Ok(permit) = Arc::clone(&permits).acquire_owned().await else {
            return;
        };
        let request = match requests.message().await {
            Ok(Some(request)) => request,
            Ok(None) => return,
            Err(status) => {
                tracing::debug!(%caller, %status, "route: a stream of entries failed");
                return;
            }
        };
        let sequence = request.sequence;
        let submitted = service.submit(request);
        let responses = responses.clone();
        tokio::spawn(async move {
            let response = match submitted {
                Ok(submission) => await_outcome(sequence, submission, &responses).await,
                Err(error) => rejection_response(&error),
            };
            send(sequence, response, &responses).await;
            drop(permit);
        });
    }
}

/// Sends a response when the entry is committed, and returns the final response.
async fn await_outcome(
    sequence: u64,
    mut submission: EntrySubmission,
    responses: &mpsc::Sender<Result<ForwardReply, Status>>,
) -> Answer {
    if let Err(error) = submission.committed().await {
        return rejection_response(&error);
    }
    send(sequence, Answer::Committed(Committed {}), responses).await;
    match submission.applied().await {
        Ok(reply) => Answer::Applied(reply),
        Err(error) => rejection_response(&error),
    }
}

async fn send(
    sequence: u64,
    response: Answer,
    responses: &mpsc::Sender<Result<ForwardReply, Status>>,
) {
    let reply = ForwardReply {
        sequence,
        answer: Some(response),
    };
    // A caller that has disconnected retries with the same ids.
    drop(responses.send(Ok(reply)).await);
}

fn rejection_response(error: &RouteError) -> Answer {
    let leader = match error {
        RouteError::NotLeader { leader, .. } => leader.map(|node| node.0),
        _ => None,
    };
    Answer::Refused(Refused {
        kind: error.kind().name().to_owned(),
        message: error.to_string(),
        may_commit: error.may_commit(),
        leader,
    })
}

fn check_owner(caller: NodeId, owner: u64) -> Result<(), Status> {
    if caller.0 == owner {
        return Ok(());
    }
    count_invalid_request("owner");
    Err(Status::permission_denied(
        "a node may only manage its own spool files",
    ))
}

fn check_files(files: &[u64]) -> Result<(), Status> {
    if files.len() <= FILES_MAX {
        return Ok(());
    }
    count_invalid_request("files");
    Err(Status::invalid_argument(format!(
        "a request may list at most {FILES_MAX} files"
    )))
}

fn store_copy_status(rejection: &StoreCopyError) -> Status {
    let kind = match rejection {
        StoreCopyError::Damaged(_) | StoreCopyError::OwnFile | StoreCopyError::NumberInUse => {
            count_invalid_request("copy");
            ErrorKind::InvalidRequest
        }
        StoreCopyError::Full { .. } => ErrorKind::Overloaded,
        StoreCopyError::Disk(_) => ErrorKind::StorageFull,
    };
    Status::new(kind.grpc_code(), rejection.to_string())
}

/// Counts a request that a correct node would never send.
fn count_invalid_request(reason: &'static str) {
    counter!("ringtail_route_peer_refused_total", "what" => reason).increment(1);
}
