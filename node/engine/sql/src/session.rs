//! The DataFusion state in which a statement is planned: built-in and custom functions, and the tables of one caller.

use std::sync::Arc;

use datafusion::{
    common::{Result as EngineResult, config::Dialect},
    execution::{FunctionRegistry as _, SessionState, SessionStateBuilder},
    logical_expr::{AggregateUDF, ScalarUDF},
    prelude::{SessionConfig, SessionContext},
};

use crate::{
    casts::PostgresCasts,
    catalog::{self, DATABASE, PUBLIC, UTC},
    distinct_counts, distributed,
    limits::growth,
    local_time::{AtTimeZone, TimeArithmetic},
    named_cast, semantics,
    tables::{self, TableReader},
};

/// The base states shared by all statements on a node.
pub(crate) struct BaseStates {
    /// Creates a state without data tables; pass true for one that creates distributed plans. The closure spares the
    /// compiler from proving that the states are `Send`.
    pub(crate) new_state: Box<dyn Fn(bool) -> SessionState + Send + Sync>,
    /// The functions of those states, for running the tasks of other nodes' plans.
    pub(crate) functions: Vec<Arc<ScalarUDF>>,
    pub(crate) aggregates: Vec<Arc<AggregateUDF>>,
}

pub(crate) fn base_states(threads: usize) -> EngineResult<BaseStates> {
    let mut config = SessionConfig::new()
        .with_default_catalog_and_schema(DATABASE, PUBLIC)
        // With a single partition, a plan would have no point at which nodes exchange rows.
        .with_target_partitions(threads.max(2));
    let options = config.options_mut();
    options.sql_parser.dialect = Dialect::PostgreSQL;
    options.execution.time_zone = Some(UTC.to_owned());
    // The check rejects plans that only disagree about whether a column can be NULL.
    options.execution.skip_physical_aggregate_schema_check = true;
    let context = SessionContext::new_with_config(config);
    catalog::register(&context)?;
    let mut local_state = distinct_counts::replace_rule(context.state());
    growth::register(&mut local_state)?;
    semantics::register(&mut local_state)?;
    local_state.add_analyzer_rule(Arc::new(PostgresCasts));
    local_state.register_udf(Arc::new(AtTimeZone::function(UTC)))?;
    local_state.register_udf(Arc::new(named_cast::function()))?;
    local_state.register_expr_planner(Arc::new(TimeArithmetic))?;
    let distributed_state = distributed::distributed_state(
        SessionStateBuilder::new_from_existing(local_state.clone()),
    )?;
    Ok(BaseStates {
        functions: local_state.scalar_functions().values().cloned().collect(),
        aggregates: local_state
            .aggregate_functions()
            .values()
            .cloned()
            .collect(),
        new_state: Box::new(move |is_distributed| {
            if is_distributed {
                distributed_state.clone()
            } else {
                local_state.clone()
            }
        }),
    })
}

/// Adds a statement's tables, time zone and start time to a state.
pub(crate) fn for_reader(
    mut state: SessionState,
    reader: &TableReader,
) -> EngineResult<SessionState> {
    catalog::add_schema(&mut state, PUBLIC, tables::public_schema(reader)?)?;
    state.register_udtf(tables::REPORT, tables::report(reader));
    in_zone(state, &reader.zone)
}

/// Sets a statement's time zone and start time.
pub(crate) fn in_zone(mut state: SessionState, zone: &str) -> EngineResult<SessionState> {
    if zone != UTC {
        state.config_mut().options_mut().execution.time_zone = Some(zone.to_owned());
        let functions = state.scalar_functions().values();
        let zoned =
            functions.filter_map(|it| it.inner().with_updated_config(state.config_options()));
        for function in zoned.collect::<Vec<_>>() {
            state.register_udf(Arc::new(function))?;
        }
    }
    state.mark_start_execution();
    Ok(state)
}
