//! Runs statements within resource limits, independently of the client protocol.

#[cfg(test)]
mod dialect_tests;
#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    io,
    net::TcpListener,
    sync::{Arc, OnceLock},
    time::Duration,
};

use arrow_flight::flight_service_server::FlightServiceServer;
use datafusion::{
    arrow::{
        array::{RecordBatch, RecordBatchOptions},
        compute::{CastOptions, cast_with_options},
        datatypes::{DataType, SchemaRef},
    },
    execution::{SendableRecordBatchStream, SessionState, TaskContext},
    logical_expr::LogicalPlan,
    physical_plan::execute_stream,
    prelude::SQLOptions,
    sql::parser::Statement,
};
use datafusion_distributed::Worker;
use futures::{
    FutureExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture, stream::BoxStream,
};
use ringtail_proto::wire::peer::statements_server::StatementsServer;
use tokio::runtime::Handle;
use tokio_rustls::TlsAcceptor;
use tonic::{
    Request, Status,
    service::{Routes, interceptor::InterceptedService},
};

use crate::{
    RingAccess, SqlCaller,
    distributed::{self, Workers},
    error::{Result, SqlError, SqlErrorKind},
    flight::FlightSql,
    limits::{MemoryPools, StatementPermit, expansion, growth, interrupt, window},
    postgres::{self, cancel::CancelRegistry},
    read_ahead::read_ahead,
    runtime::{Deadline, OnSqlThreads, SqlThreads},
    scan::{Scanner, remote::PeerScans},
    semantics::{self, subqueries},
    session::{self, BaseStates},
    statement::{self, read_only},
    tables::TableReader,
};

/// The resource limits for SQL on a node.
#[derive(Clone, Copy, Debug)]
pub struct SqlEngineOptions {
    /// The number of threads that run statements.
    pub threads: usize,
    /// The memory limit for all statements together. The statements of one tenant can use half of it.
    pub memory_bytes_max: usize,
    /// The time limit from a statement's arrival until its last row is read.
    pub duration_max: Duration,
    /// The maximum number of rows in a result.
    pub rows_max: usize,
}

/// An interceptor that admits nodes of the ring and rejects all other callers.
pub type PeerGuard =
    Arc<dyn Fn(Request<()>) -> std::result::Result<Request<()>, Status> + Send + Sync>;

/// The SQL engine of a node. Dropping it ends all statements and connections.
pub struct SqlEngine {
    shared: Arc<EngineState>,
    _threads: SqlThreads,
}

/// The state shared by all statements on a node.
pub(crate) struct EngineState {
    pub(crate) cancels: Arc<CancelRegistry>,
    pub(crate) ring: Arc<RingAccess>,
    pub(crate) scanner: Arc<Scanner>,
    pub(crate) options: SqlEngineOptions,
    pub(crate) runtime: Handle,
    pub(crate) pools: MemoryPools,
    /// A single worker serves local and remote plans, because their tasks read from each other.
    pub(crate) worker: Worker,
    /// Created for the first statement, so that a node without SQL traffic does not pay for it.
    states: OnceLock<Result<BaseStates>>,
}

/// A statement with its caller and settings.
pub(crate) struct StatementRequest {
    pub(crate) sql: String,
    pub(crate) caller: Arc<dyn SqlCaller>,
    /// The time zone for day boundaries and for displaying timestamps.
    pub(crate) zone: Arc<str>,
    pub(crate) deadline: Deadline,
    /// True if the client receives differences of timestamps as Arrow durations instead of intervals.
    pub(crate) returns_durations: bool,
}

/// The result of a statement. Dropping it ends the statement.
pub(crate) struct RowStream {
    pub(crate) schema: SchemaRef,
    pub(crate) batches: BoxStream<'static, Result<RecordBatch>>,
}

/// The result columns and parameters of a statement.
pub(crate) struct StatementDescription {
    pub(crate) schema: SchemaRef,
    /// The inferred type of each placeholder, keyed by names such as `$1`.
    pub(crate) parameters: HashMap<String, Option<DataType>>,
}

impl SqlEngine {
    /// Starts the engine's threads.
    ///
    /// # Errors
    ///
    /// Fails if the threads cannot be created.
    pub fn start(ring: RingAccess, options: SqlEngineOptions) -> io::Result<Self> {
        let (threads, runtime) = SqlThreads::start(options.threads)?;
        let ring = Arc::new(ring);
        let shared = Arc::new_cyclic(|shared| EngineState {
            worker: distributed::worker(shared.clone()),
            scanner: Arc::new(Scanner::new(Arc::clone(&ring))),
            pools: MemoryPools::new(&ring.memory, options.memory_bytes_max),
            ring,
            options,
            runtime,

            states: OnceLock::new(),
            cancels: Arc::default(),
        });
        Ok(Self {
            shared,
            _threads: threads,
        })
    }

    /// Serves the Postgres protocol. If `tls` is set, clients on other machines must use it.
    ///
    /// # Errors
    ///
    /// Fails if the listener cannot be used.
    pub fn serve_postgres(
        &self,
        listener: TcpListener,
        tls: Option<TlsAcceptor>,
    ) -> io::Result<()> {
        listener.set_nonblocking(true)?;
        let _threads = self.shared.runtime.enter();
        let listener = tokio::net::TcpListener::from_std(listener)?;
        tokio::spawn(postgres::serve(Arc::clone(&self.shared), listener, tls));
        Ok(())
    }

    /// Adds the Arrow Flight SQL service for clients.
    #[must_use]
    pub fn add_flight_sql(&self, routes: Routes) -> Routes {
        let service = FlightServiceServer::new(FlightSql(Arc::clone(&self.shared)));
        routes.add_service(self.on_sql_threads(service))
    }

    /// Adds the services that other nodes call to scan this node's groups, run parts of their plans and cancel statements.
    #[must_use]
    pub fn add_peer_services(&self, routes: Routes, guard: PeerGuard) -> Routes {
        let guard = move |request| guard(request);
        let scans = FlightServiceServer::new(PeerScans(Arc::clone(&self.shared)));
        let scans = self.on_sql_threads(scans.max_decoding_message_size(usize::MAX));
        let worker = self.on_sql_threads(self.shared.worker.clone().into_worker_server());
        let cancels = StatementsServer::from_arc(Arc::clone(&self.shared.cancels));
        routes
            .add_service(InterceptedService::new(cancels, guard.clone()))
            .add_service(InterceptedService::new(scans, guard.clone()))
            .add_service(InterceptedService::new(worker, guard))
    }

    fn on_sql_threads<S>(&self, service: S) -> OnSqlThreads<S> {
        let runtime = self.shared.runtime.clone();
        OnSqlThreads { runtime, service }
    }
}

impl EngineState {
    /// Plans a statement without running it.
    pub(crate) fn describe(
        self: &Arc<Self>,
        statement: StatementRequest,
    ) -> BoxFuture<'static, Result<StatementDescription>> {
        let (shared, deadline) = (Arc::clone(self), statement.deadline);
        let describing = async move {
            let _permit = shared.admit(&statement).await?;
            let state = shared.state(&statement, false)?;
            let plan = plan(&state, &statement.sql, statement.returns_durations).await?;
            let parameters = plan.get_parameter_types()?;
            // Some types are only determined by the optimizer, which may fail without the parameter values.
            let plan = match state.optimize(&plan) {
                Err(_) if !parameters.is_empty() => plan,
                optimised => optimised?,
            };
            let schema = Arc::clone(plan.schema().inner());
            Ok(StatementDescription { schema, parameters })
        };
        deadline.spawn(&self.runtime, describing.boxed())
    }

    /// Starts a statement.
    pub(crate) fn run(
        self: &Arc<Self>,
        statement: StatementRequest,
    ) -> BoxFuture<'static, Result<RowStream>> {
        let (shared, deadline) = (Arc::clone(self), statement.deadline);
        // The caller holds this token. A task that is busy computing cannot be dropped, so it polls the token instead.
        let caller_token = Arc::new(());
        let cancellation_check =
            interrupt::cancellation_check(deadline, Some(Arc::downgrade(&caller_token)));
        let caller = Arc::clone(&statement.caller);
        let running = async move {
            let permit = shared.admit(&statement).await?;
            metrics::counter!("ringtail_sql_statements_total").increment(1);
            let state = shared.state(&statement, false)?;
            let plan = state
                .optimize(&plan(&state, &statement.sql, statement.returns_durations).await?)?;
            subqueries::check(&plan)?;
            let plan = interrupt::interruptible(plan, &cancellation_check)?;
            let batch_rows = growth::batch_rows(&plan)?;
            let rows = match shared
                .run_distributed(&statement, &plan, batch_rows, &permit)
                .await?
            {
                Some(rows) => rows,
                None => RowStream::new(execute(state, &plan, batch_rows, &permit).await?),
            };
            let batches = limit_rows(rows.batches, shared.options.rows_max, permit);
            Ok(RowStream {
                schema: Arc::clone(plan.schema().inner()),
                batches: deadline.spawn_stream(&shared.runtime, batches),
            })
        };
        let started = deadline.spawn(&self.runtime, running.boxed());
        Box::pin(async move {
            let RowStream { schema, batches } = started.await?;
            let batches = batches.map(move |batch| {
                let _held = &caller_token;
                caller.check().and(batch)
            });
            Ok(RowStream {
                schema,
                batches: batches.boxed(),
            })
        })
    }

    /// Returns the deadline for a statement that starts now.
    pub(crate) fn deadline(&self) -> Deadline {
        Deadline::after(self.options.duration_max)
    }

    pub(crate) fn states(&self) -> Result<&BaseStates> {
        let make = || Ok(session::base_states(self.options.threads)?);
        let states = self.states.get_or_init(make);
        states.as_ref().map_err(SqlError::clone)
    }

    async fn admit(&self, statement: &StatementRequest) -> Result<StatementPermit> {
        statement.caller.check()?;
        StatementPermit::acquire(&*statement.caller, &self.pools).await
    }

    fn state(&self, statement: &StatementRequest, is_distributed: bool) -> Result<SessionState> {
        let reader = TableReader {
            scanner: Arc::clone(&self.scanner),
            caller: Arc::clone(&statement.caller),
            zone: Arc::clone(&statement.zone),
        };
        let state = (self.states()?.new_state)(is_distributed);
        Ok(session::for_reader(state, &reader)?)
    }

    /// Runs a plan on several nodes. Returns `None` if it must run locally instead. A worker may have just failed or
    /// may be built without SQL, and restarting is safe until the first row is returned.
    async fn run_distributed(
        self: &Arc<Self>,
        statement: &StatementRequest,
        plan: &LogicalPlan,
        batch_rows: usize,
        permit: &StatementPermit,
    ) -> Result<Option<RowStream>> {
        let Some(workers) = Workers::for_plan(&self.ring, plan) else {
            return Ok(None);
        };
        let mut state = self.state(statement, true)?;
        workers.configure(self, statement, batch_rows, &mut state)?;
        let started = async {
            let mut rows = RowStream::new(execute(state, plan, batch_rows, permit).await?);
            let batches = read_ahead(rows.batches).await?;
            rows.batches = batches.map_err(distributed::worker_error).boxed();
            Ok::<_, SqlError>(rows)
        };
        match started.await {
            Ok(rows) => Ok(Some(rows)),
            Err(error) if matches!(error.kind, SqlErrorKind::Memory | SqlErrorKind::Cancelled) => {
                Err(error)
            }
            Err(error) => {
                tracing::debug!(%error, "distributed statement failed; rerunning it locally");
                metrics::counter!("ringtail_sql_reruns_total").increment(1);
                Ok(None)
            }
        }
    }
}

impl RowStream {
    fn new(batches: SendableRecordBatchStream) -> Self {
        Self {
            schema: batches.schema(),
            batches: batches.err_into().boxed(),
        }
    }

    /// Casts the rows to the schema that was described to the client.
    pub(crate) fn cast_to(self, schema: SchemaRef) -> Self {
        let target = Arc::clone(&schema);
        let batches = self.batches.map(move |batch| cast_batch(&batch?, &target));
        Self {
            schema,
            batches: batches.boxed(),
        }
    }
}

/// Casts a batch to `schema`. Fails if a value does not fit.
pub(crate) fn cast_batch(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch> {
    let strict = CastOptions {
        safe: false,
        ..CastOptions::default()
    };
    let columns = batch.columns().iter().zip(schema.fields());
    let columns =
        columns.map(|(column, field)| cast_with_options(column, field.data_type(), &strict));
    let columns = columns.collect::<std::result::Result<_, _>>()?;
    let rows = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(
        Arc::clone(schema),
        columns,
        &rows,
    )?)
}

async fn plan(state: &SessionState, sql: &str, returns_durations: bool) -> Result<LogicalPlan> {
    let statement = Statement::Statement(Box::new(statement::parse(sql)?));
    let plan = state.statement_to_plan(statement).await?;
    let read_only_options = SQLOptions::new()
        .with_allow_ddl(false)
        .with_allow_dml(false)
        .with_allow_statements(false);
    read_only_options
        .verify_plan(&plan)
        .map_err(|_| read_only())?;
    expansion::check(&plan)?;
    Ok(semantics::apply(plan, state, returns_durations)?)
}

async fn execute(
    mut state: SessionState,
    optimised: &LogicalPlan,
    batch_rows: usize,
    permit: &StatementPermit,
) -> Result<SendableRecordBatchStream> {
    let options = state.config_mut().options_mut();
    options.set("datafusion.execution.batch_size", &batch_rows.to_string())?;
    let planner = state.query_planner();
    let physical = planner.create_physical_plan(optimised, &state).await?;
    let context = TaskContext::from(&state).with_runtime(permit.pool.environment()?);
    Ok(execute_stream(
        window::with_reservations(physical)?,
        Arc::new(context),
    )?)
}

/// Fails the stream after `rows_max` rows, and holds the statement's permit until the stream is dropped.
fn limit_rows(
    batches: BoxStream<'static, Result<RecordBatch>>,
    rows_max: usize,
    permit: StatementPermit,
) -> BoxStream<'static, Result<RecordBatch>> {
    let mut rows = 0;
    let limited = batches.map(move |batch| {
        let (_held, batch) = (&permit, batch?);
        rows += batch.num_rows();
        if rows <= rows_max {
            return Ok(batch);
        }
        Err(SqlErrorKind::Limit.error(format!(
            "the result has more than {rows_max} rows (sql_rows_max); aggregate or narrow the time range"
        )))
    });
    limited.boxed()
}
