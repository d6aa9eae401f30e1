//! The state in which one statement is planned: DataFusion's functions and ours, and the tables of one caller.

use std::sync::Arc;

use datafusion::{
    common::{Result as EngineResult, config::Dialect},
    execution::{FunctionRegistry as _, SessionState, SessionStateBuilder},
    logical_expr::ScalarUDF,
    prelude::{SessionConfig, SessionContext},
};

use crate::{
    casts::Casts,
    catalog::{self, DATABASE, PUBLIC, UTC},
    distributed,
    limits::growth,
    local_time::{AtTimeZone, TimeArithmetic},
    named_cast,
    tables::{self, Reader},
};

/// What all statements of a node share.
pub(crate) struct States {
    /// Gives states without tables of data: true asks for one whose plans run on several nodes. Behind a function nobody
    /// has to prove that they are `Send`.
    pub(crate) bare: Box<dyn Fn(bool) -> SessionState + Send + Sync>,
    /// Those of the states, for tasks of other nodes' plans.
    pub(crate) functions: Vec<Arc<ScalarUDF>>,
}

pub(crate) fn states(threads: usize) -> EngineResult<States> {
    let mut config = SessionConfig::new()
        .with_default_catalog_and_schema(DATABASE, PUBLIC)
        // With one there would be no place in a plan at which nodes exchange rows.
        .with_target_partitions(threads.max(2));
    let options = config.options_mut();
    options.sql_parser.dialect = Dialect::PostgreSQL;
    options.execution.time_zone = Some(UTC.to_owned());
    let context = SessionContext::new_with_config(config);
    catalog::register(&context)?;
    let mut alone = context.state();
    growth::register(&mut alone)?;
    alone.add_analyzer_rule(Arc::new(Casts));
    alone.register_udf(Arc::new(AtTimeZone::function(UTC)))?;
    alone.register_udf(Arc::new(named_cast::function()))?;
    alone.register_expr_planner(Arc::new(TimeArithmetic))?;
    let together = distributed::planning(SessionStateBuilder::new_from_existing(alone.clone()))?;
    Ok(States {
        functions: alone.scalar_functions().values().cloned().collect(),
        bare: Box::new(move |is_distributed| match is_distributed {
            true => together.clone(),
            false => alone.clone(),
        }),
    })
}

/// Gives a state the tables, the zone and the moment of a statement.
pub(crate) fn for_reader(mut state: SessionState, reader: &Reader) -> EngineResult<SessionState> {
    catalog::add_schema(&mut state, PUBLIC, tables::of(reader)?)?;
    state.register_udtf(tables::REPORT, tables::report(reader));
    if &*reader.zone != UTC {
        state.config_mut().options_mut().execution.time_zone = Some(reader.zone.to_string());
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
