//! Distributed plans. Each node scans the groups that it hosts and sends only its partial results.
//!
//! The assignment of tasks to nodes is only an optimization, because a scan can fetch a group's rows from another node.

use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Weak},
    time::Duration,
};

use async_trait::async_trait;
use datafusion::{
    common::{Result as EngineResult, exec_datafusion_err, tree_node::TreeNodeRecursion},
    execution::{SessionState, SessionStateBuilder, TaskContext},
    logical_expr::LogicalPlan,
    physical_plan::ExecutionPlan,
};
use datafusion_distributed::{
    ChannelResolver, DesiredTaskCountEvent, DesiredTaskCountEventResponse, DistributedExt as _,
    DistributedLeafExec, RouteTasksEvent, RouteTasksEventResponse, ScaleUpLeafNodeEvent,
    ScaleUpLeafNodeEventResponse, SessionStateBuilderExt as _, Worker, WorkerChannel,
    WorkerQueryContext, WorkerResolver,
    grpc::{BoxCloneSyncChannel, create_worker_client},
};
use datafusion_proto::physical_plan::{PhysicalExtensionCodec, PhysicalProtoConverterExtension};
use futures::future::ready;
use parking_lot::Mutex;
use ringtail_peers::Peers;
use ringtail_proto::{GroupId, NodeId};
use tonic::{codegen::http::HeaderMap, transport::Channel};
use url::Url;

use crate::{
    RingAccess,
    engine::{EngineState, StatementRequest},
    error::{SqlError, SqlErrorKind, unavailable},
    limits::interrupt,
    runtime::Deadline,
    scan::{ScanSpec, Scanner, exec::ScanExec},
    tables,
};

/// The header with the tenant whose memory pool a task uses. Released versions expect this name.
const TENANT_HEADER: &str = "ringtail-key";
/// The header with the statement's remaining time in milliseconds.
const TIME_HEADER: &str = "ringtail-time-ms";

/// The nodes that run a plan, starting with the one that received the statement. Task 0 of each stage runs on the first
/// node, task 1 on the second, and so on.
#[derive(Clone)]
pub(crate) struct Workers(Vec<NodeId>);

impl Workers {
    /// Returns `None` if the plan should not be distributed: it has one group, one node, or a table that only this node
    /// can read.
    pub(crate) fn for_plan(ring: &RingAccess, plan: &LogicalPlan) -> Option<Self> {
        let (mut groups, mut is_portable) = (Vec::new(), true);
        let traversal = plan.apply_with_subqueries(|node| {
            match node {
                LogicalPlan::TableScan(scan) => match tables::groups_of(scan) {
                    Some(scanned) => groups.extend(scanned),
                    None => is_portable = false,
                },
                // The operator that tracks a window's memory cannot be sent to other nodes.
                LogicalPlan::RecursiveQuery(_) | LogicalPlan::Window(_) => is_portable = false,
                _ => {}
            }
            Ok(TreeNodeRecursion::Continue)
        });
        groups.sort_unstable();
        groups.dedup();
        let hosts = groups.iter().flat_map(|group| ring.hosts_of(*group));
        // A node that is being drained may stop at any time.
        let hosts = hosts.filter(|node| ring.is_active(*node));
        let mut nodes: Vec<NodeId> = hosts.chain([ring.node]).collect();
        nodes.sort_unstable_by_key(|node| (*node != ring.node, *node));
        nodes.dedup();
        let is_worthwhile = groups.len() > 1 && nodes.len() > 1;
        (traversal.is_ok() && is_portable && is_worthwhile).then_some(Self(nodes))
    }

    /// Configures a distributed planning state to use these workers.
    pub(crate) fn configure(
        self,
        shared: &EngineState,
        statement: &StatementRequest,
        batch_rows: usize,
        state: &mut SessionState,
    ) -> EngineResult<()> {
        let local_worker = shared
            .worker
            .to_local_worker_context(url_of(shared.ring.node)?);
        let mut headers = HeaderMap::new();
        headers.insert(TENANT_HEADER, statement.caller.tenant().into());
        // Add a millisecond so that the coordinating node reports the timeout first.
        let remaining_ms = statement.deadline.remaining().as_millis() as u64 + 1;
        headers.insert(TIME_HEADER, remaining_ms.into());
        state.set_distributed_passthrough_headers(headers)?;
        state.set_distributed_shuffle_batch_size(batch_rows)?;
        state.set_distributed_local_worker_context(local_worker);
        state.set_distributed_worker_resolver(self.clone());
        connect(shared, state);
        state.config_mut().set_extension(Arc::new(self));
        Ok(())
    }
}

impl WorkerResolver for Workers {
    fn get_urls(&self) -> EngineResult<Vec<Url>> {
        self.0.iter().copied().map(url_of).collect()
    }
}

/// Converts an error that occurs after rows were sent to the client. Lost connections and unavailable replicas arrive as
/// internal errors, because errors lose their types between nodes.
pub(crate) fn worker_error(error: SqlError) -> SqlError {
    if error.kind != SqlErrorKind::Internal {
        return error;
    }
    tracing::warn!(%error, "a distributed statement failed after its first rows");
    unavailable(
        "a node that ran part of the statement has failed or left the ring; run the statement again",
    )
}

/// Builds a state that creates distributed plans.
pub(crate) fn distributed_state(builder: SessionStateBuilder) -> EngineResult<SessionState> {
    let builder = builder
        .with_distributed_planner()
        .with_distributed_metrics_collection(false)?
        .with_distributed_desired_task_count_handler(task_count)
        .with_distributed_scale_up_leaf_node_handler(split)
        .with_distributed_route_tasks_handler(route);
    Ok(builder.build())
}

/// Creates the worker that runs tasks of distributed plans.
pub(crate) fn worker(shared: Weak<EngineState>) -> Worker {
    Worker::from_session_builder(move |task: WorkerQueryContext| {
        let shared = shared
            .upgrade()
            .ok_or_else(|| unavailable("the node is shutting down"));
        ready(
            shared
                .map_err(Into::into)
                .and_then(|shared| task_state(&shared, task)),
        )
    })
}

fn task_state(shared: &EngineState, task: WorkerQueryContext) -> EngineResult<SessionState> {
    let number = |name: &str| task.headers.get(name)?.to_str().ok()?.parse::<u64>().ok();
    let (tenant, remaining_ms) = (number(TENANT_HEADER), number(TIME_HEADER));
    let tenant =
        tenant.ok_or_else(|| SqlErrorKind::Protocol.error("the task has no tenant header"))?;
    let remaining = remaining_ms.map_or(Duration::MAX, Duration::from_millis);
    let deadline = Deadline::after(remaining.min(shared.options.duration_max));
    metrics::counter!("ringtail_sql_worker_tasks_total").increment(1);
    let mut functions = shared.states()?.functions.clone();
    functions.push(interrupt::cancellation_check(deadline, None));
    let mut state = task
        .builder
        .with_scalar_functions(functions)
        .with_aggregate_functions(shared.states()?.aggregates.clone())
        .with_runtime_env(shared.pools.for_tenant(tenant).environment()?)
        .build();
    connect(shared, &mut state);
    Ok(state)
}

/// Configures a state to exchange plans with other nodes.
fn connect(shared: &EngineState, state: &mut SessionState) {
    state.set_distributed_user_codec(ScanCodec(Arc::clone(&shared.scanner)));
    state.set_distributed_channel_resolver(Channels {
        peers: shared.ring.peers.clone(),
        open: Mutex::default(),
    });
}

fn task_count(
    event: DesiredTaskCountEvent<'_>,
) -> Option<EngineResult<DesiredTaskCountEventResponse>> {
    let groups = event.plan.downcast_ref::<ScanExec>()?.scan.sites.len();
    Some(Ok(DesiredTaskCountEventResponse::desired(groups.max(1))))
}

fn split(event: ScaleUpLeafNodeEvent<'_>) -> Option<EngineResult<ScaleUpLeafNodeEventResponse>> {
    let exec = event.plan.downcast_ref::<ScanExec>()?;
    let workers = event.session_config.get_extension::<Workers>()?;
    let groups = exec.scan.sites.keys().copied();
    let groups = groups.map(|group| (group, exec.scanner.ring.hosts_of(group)));
    let tasks = assign(groups.collect(), &workers.0, event.task_count);
    let parts = tasks
        .iter()
        .map(|groups| exec.with_scan(exec.scan.for_groups(groups)));
    let leaf = DistributedLeafExec::try_new(Arc::clone(event.plan), parts);
    Some(leaf.map(|leaf| ScaleUpLeafNodeEventResponse::new(Arc::new(leaf))))
}

/// Assigns groups to tasks. Each group goes to the least loaded task whose node hosts it, if there is one.
fn assign(
    groups: Vec<(GroupId, Vec<NodeId>)>,
    workers: &[NodeId],
    tasks: usize,
) -> Vec<Vec<GroupId>> {
    let mut assigned = vec![Vec::new(); tasks];
    for (group, hosts) in groups {
        let tasks = assigned.iter_mut().zip(workers.iter().cycle());
        let best = tasks.min_by_key(|(groups, node)| (!hosts.contains(node), groups.len()));
        if let Some((groups, _)) = best {
            groups.push(group);
        }
    }
    assigned
}

fn route(event: RouteTasksEvent<'_>) -> Option<EngineResult<RouteTasksEventResponse>> {
    let workers = event.task_ctx.session_config().get_extension::<Workers>()?;
    let nodes = workers.0.iter().cycle().take(event.task_count);
    let urls: EngineResult<Vec<Url>> = nodes.copied().map(url_of).collect();
    Some(urls.map(RouteTasksEventResponse::new))
}

/// Returns the URL that identifies a worker. It contains only the node's id.
fn url_of(node: NodeId) -> EngineResult<Url> {
    Url::parse(&format!("node:{}", node.0)).map_err(|error| exec_datafusion_err!("{error}"))
}

/// The connections of one statement or task.
struct Channels {
    peers: Peers,
    open: Mutex<HashMap<NodeId, Option<Channel>>>,
}

#[async_trait]
impl ChannelResolver for Channels {
    async fn get_worker_client_for_url(&self, url: &Url) -> EngineResult<Box<dyn WorkerChannel>> {
        let channel = url.path().parse().ok().map(NodeId).and_then(|node| {
            let mut open = self.open.lock();
            let channel = open.entry(node);
            channel
                .or_insert_with(|| self.peers.separate_channel(node))
                .clone()
        });
        let channel = channel.ok_or_else(|| unavailable(format!("unknown worker {url}")))?;
        Ok(create_worker_client(BoxCloneSyncChannel::new(channel)))
    }
}

/// Encodes and decodes `ScanExec` in distributed plans.
struct ScanCodec(Arc<Scanner>);

impl PhysicalExtensionCodec for ScanCodec {
    fn try_decode(
        &self,
        bytes: &[u8],
        _: &[Arc<dyn ExecutionPlan>],
        _: &TaskContext,
        _: &dyn PhysicalProtoConverterExtension,
    ) -> EngineResult<Arc<dyn ExecutionPlan>> {
        let scan = ScanSpec::decode(bytes)?;
        Ok(Arc::new(ScanExec::new(Arc::clone(&self.0), scan)))
    }

    fn try_encode(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        bytes: &mut Vec<u8>,
        _: &dyn PhysicalProtoConverterExtension,
    ) -> EngineResult<()> {
        let exec = plan.downcast_ref::<ScanExec>();
        let exec = exec.ok_or_else(|| {
            exec_datafusion_err!("{} cannot be sent to another node", plan.name())
        })?;
        bytes.extend(exec.scan.encode());
        Ok(())
    }
}

impl fmt::Debug for ScanCodec {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Codec")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_is_assigned_once_and_to_a_host_if_possible() {
        let hosts: [&[u64]; 4] = [&[1, 2], &[1, 2], &[3], &[2]];
        let groups = (1..).map(GroupId).zip(hosts);
        let groups =
            groups.map(|(group, nodes)| (group, nodes.iter().map(|it| NodeId(*it as _)).collect()));
        let tasks = assign(groups.collect(), &[1, 2, 3].map(NodeId), 2);
        assert_eq!(tasks, [[1, 3].map(GroupId), [2, 4].map(GroupId)]);
    }
}
