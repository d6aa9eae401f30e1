//! Runs statements for callers, within limits, whatever protocol they came by.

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
    FutureExt as _, StreamExt as _, TryStreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use tokio::runtime::Handle;
use tokio_rustls::TlsAcceptor;
use tonic::{
    Request, Status,
    service::{Routes, interceptor::InterceptedService},
};

use crate::{
    Caller, Ring,
    distributed::{self, Workers},
    error::{Kind, Result, SqlError},
    flight::FlightSql,
    limits::{Place, Shares, expansion, growth, interrupt, window},
    postgres,
    runtime::{Deadline, OnThreads, Threads},
    scan::{Scanner, remote::PeerScans},
    session::{self, States},
    statement::{self, read_only},
    tables::Reader,
};

/// The limits of a node's SQL.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Threads that run statements.
    pub threads: usize,
    /// What all statements may keep in memory; those of one key, half of it.
    pub memory_bytes_max: usize,
    /// From a statement's arrival until its last row is taken.
    pub duration_max: Duration,
    /// Rows of one answer.
    pub rows_max: usize,
}

/// Lets nodes of the ring in, and refuses others.
pub type PeerGuard =
    Arc<dyn Fn(Request<()>) -> std::result::Result<Request<()>, Status> + Send + Sync>;

/// A node's SQL. Statements and connections end when it is dropped.
pub struct Engine {
    shared: Arc<Shared>,
    _threads: Threads,
}

/// What the statements of a node share.
pub(crate) struct Shared {
    pub(crate) ring: Arc<Ring>,
    pub(crate) scanner: Arc<Scanner>,
    pub(crate) options: Options,
    pub(crate) runtime: Handle,
    pub(crate) shares: Shares,
    /// One for this node's own plans and those of others: their tasks read from each other.
    pub(crate) worker: Worker,
    /// Made for the first statement: a node that is never asked does not pay for it.
    states: OnceLock<Result<States>>,
}

/// A statement, and for whom it runs.
pub(crate) struct Question {
    pub(crate) sql: String,
    pub(crate) caller: Arc<dyn Caller>,
    /// Where days begin, and how instants are shown.
    pub(crate) zone: Arc<str>,
    pub(crate) deadline: Deadline,
}

/// An answer. The statement ends when it is dropped.
pub(crate) struct Rows {
    pub(crate) schema: SchemaRef,
    pub(crate) batches: BoxStream<'static, Result<RecordBatch>>,
}

/// What a statement takes and gives.
pub(crate) struct Description {
    pub(crate) schema: SchemaRef,
    /// By placeholder, as `$1`, where the statement tells.
    pub(crate) parameters: HashMap<String, Option<DataType>>,
}

impl Engine {
    /// Starts its threads.
    ///
    /// # Errors
    /// When the system gives none.
    pub fn start(ring: Ring, options: Options) -> io::Result<Self> {
        let (threads, runtime) = Threads::start(options.threads)?;
        let ring = Arc::new(ring);
        let shared = Arc::new_cyclic(|shared| Shared {
            worker: distributed::worker(shared.clone()),
            scanner: Arc::new(Scanner::new(Arc::clone(&ring))),
            ring,
            options,
            runtime,
            shares: Shares::new(options.memory_bytes_max),
            states: OnceLock::new(),
        });
        Ok(Self {
            shared,
            _threads: threads,
        })
    }

    /// Speaks the Postgres protocol; with `tls`, to no other machine that does not use it.
    ///
    /// # Errors
    /// When the listener cannot be used.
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

    /// Adds Arrow Flight SQL, for clients.
    #[must_use]
    pub fn add_flight_sql(&self, routes: Routes) -> Routes {
        let service = FlightServiceServer::new(FlightSql(Arc::clone(&self.shared)));
        routes.add_service(self.on_threads(service))
    }

    /// Adds what other nodes ask of this one: rows of its groups, and parts of their plans.
    #[must_use]
    pub fn add_peer_services(&self, routes: Routes, guard: PeerGuard) -> Routes {
        let guard = move |request| guard(request);
        let scans = FlightServiceServer::new(PeerScans(Arc::clone(&self.shared)));
        let scans = self.on_threads(scans.max_decoding_message_size(usize::MAX));
        let worker = self.on_threads(self.shared.worker.clone().into_worker_server());
        routes
            .add_service(InterceptedService::new(scans, guard.clone()))
            .add_service(InterceptedService::new(worker, guard))
    }

    fn on_threads<S>(&self, service: S) -> OnThreads<S> {
        let runtime = self.shared.runtime.clone();
        OnThreads { runtime, service }
    }
}

impl Shared {
    /// Plans a statement without running it.
    pub(crate) fn describe(
        self: &Arc<Self>,
        question: Question,
    ) -> BoxFuture<'static, Result<Description>> {
        let (shared, deadline) = (Arc::clone(self), question.deadline);
        let describing = async move {
            let _place = shared.admit(&question).await?;
            let state = shared.state(&question, false)?;
            let plan = plan(&state, &question.sql).await?;
            let parameters = plan.get_parameter_types()?;
            // Some types are settled only by the optimiser, and it may need the parameters' values.
            let plan = match state.optimize(&plan) {
                Err(_) if !parameters.is_empty() => plan,
                optimised => optimised?,
            };
            let schema = Arc::clone(plan.schema().inner());
            Ok(Description { schema, parameters })
        };
        deadline.spawn(&self.runtime, describing.boxed())
    }

    /// Starts a statement.
    pub(crate) fn run(self: &Arc<Self>, question: Question) -> BoxFuture<'static, Result<Rows>> {
        let (shared, deadline) = (Arc::clone(self), question.deadline);
        // It stays with whoever waits: a task that computes cannot be dropped.
        let asker = Arc::new(());
        let is_wanted = interrupt::is_wanted(deadline, Some(Arc::downgrade(&asker)));
        let running = async move {
            let place = shared.admit(&question).await?;
            metrics::counter!("ringtail_sql_statements_total").increment(1);
            let state = shared.state(&question, false)?;
            let plan = state.optimize(&plan(&state, &question.sql).await?)?;
            let plan = interrupt::interruptible(plan, &is_wanted)?;
            let batch_rows = growth::batch_rows(&plan)?;
            let rows = match shared
                .run_together(&question, &plan, batch_rows, &place)
                .await?
            {
                Some(rows) => rows,
                None => Rows::of(execute(state, &plan, batch_rows, &place).await?),
            };
            let batches = limited(rows.batches, shared.options.rows_max, place);
            Ok(Rows {
                schema: Arc::clone(plan.schema().inner()),
                batches: deadline.pump(&shared.runtime, batches),
            })
        };
        let begun = deadline.spawn(&self.runtime, running.boxed());
        Box::pin(async move {
            let Rows { schema, batches } = begun.await?;
            let batches = batches.inspect(move |_| {
                let _kept = &asker;
            });
            Ok(Rows {
                schema,
                batches: batches.boxed(),
            })
        })
    }

    /// The time that a statement has from here on.
    pub(crate) fn deadline(&self) -> Deadline {
        Deadline::after(self.options.duration_max)
    }

    pub(crate) fn states(&self) -> Result<&States> {
        let make = || Ok(session::states(self.options.threads)?);
        let states = self.states.get_or_init(make);
        states.as_ref().map_err(SqlError::clone)
    }

    async fn admit(&self, question: &Question) -> Result<Place> {
        question.caller.check()?;
        self.shares.run(question.caller.key()).await
    }

    fn state(&self, question: &Question, is_distributed: bool) -> Result<SessionState> {
        let reader = Reader {
            scanner: Arc::clone(&self.scanner),
            caller: Arc::clone(&question.caller),
            zone: Arc::clone(&question.zone),
        };
        let state = (self.states()?.bare)(is_distributed);
        Ok(session::for_reader(state, &reader)?)
    }

    /// The answer of several nodes; none when this one has to do without them. A node may have died a moment ago, or run a
    /// binary without SQL: until the first row nothing is lost by beginning again.
    async fn run_together(
        self: &Arc<Self>,
        question: &Question,
        plan: &LogicalPlan,
        batch_rows: usize,
        place: &Place,
    ) -> Result<Option<Rows>> {
        let Some(workers) = Workers::for_plan(&self.ring, plan) else {
            return Ok(None);
        };
        let mut state = self.state(question, true)?;
        workers.enlist(self, question, batch_rows, &mut state)?;
        let begun = async {
            let mut rows = Rows::of(execute(state, plan, batch_rows, place).await?);
            let first = rows.batches.try_next().await?;
            rows.batches = stream::iter(first.map(Ok)).chain(rows.batches).boxed();
            Ok::<_, SqlError>(rows)
        };
        match begun.await {
            Ok(rows) => Ok(Some(rows)),
            Err(error) if matches!(error.kind, Kind::Memory | Kind::Cancelled) => Err(error),
            Err(error) => {
                tracing::debug!(%error, "a statement runs again without workers");
                metrics::counter!("ringtail_sql_reruns_total").increment(1);
                Ok(None)
            }
        }
    }
}

impl Rows {
    fn of(batches: SendableRecordBatchStream) -> Self {
        Self {
            schema: batches.schema(),
            batches: batches.err_into().boxed(),
        }
    }

    /// The same rows with the types that a client was told.
    pub(crate) fn conformed(self, schema: SchemaRef) -> Self {
        let told = Arc::clone(&schema);
        let batches = self.batches.map(move |batch| conform(&batch?, &told));
        Self {
            schema,
            batches: batches.boxed(),
        }
    }
}

/// A batch with other types; a value that does not fit is an error.
pub(crate) fn conform(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch> {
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

async fn plan(state: &SessionState, sql: &str) -> Result<LogicalPlan> {
    let statement = Statement::Statement(Box::new(statement::parse(sql)?));
    let plan = state.statement_to_plan(statement).await?;
    let reading = SQLOptions::new()
        .with_allow_ddl(false)
        .with_allow_dml(false)
        .with_allow_statements(false);
    reading.verify_plan(&plan).map_err(|_| read_only())?;
    expansion::check(&plan)?;
    Ok(plan)
}

async fn execute(
    mut state: SessionState,
    optimised: &LogicalPlan,
    batch_rows: usize,
    place: &Place,
) -> Result<SendableRecordBatchStream> {
    let options = state.config_mut().options_mut();
    options.set("datafusion.execution.batch_size", &batch_rows.to_string())?;
    let planner = state.query_planner();
    let physical = planner.create_physical_plan(optimised, &state).await?;
    let context = TaskContext::from(&state).with_runtime(place.share.environment()?);
    Ok(execute_stream(
        window::reserving(physical)?,
        Arc::new(context),
    )?)
}

/// Fails beyond so many rows, and keeps the statement's place to its end.
fn limited(
    batches: BoxStream<'static, Result<RecordBatch>>,
    rows_max: usize,
    place: Place,
) -> BoxStream<'static, Result<RecordBatch>> {
    let mut rows = 0;
    let limited = batches.map(move |batch| {
        let (_kept, batch) = (&place, batch?);
        rows += batch.num_rows();
        if rows <= rows_max {
            return Ok(batch);
        }
        Err(Kind::Limit.error(format!(
            "the answer has more than {rows_max} rows (sql_rows_max): aggregate, or narrow the time"
        )))
    });
    limited.boxed()
}
