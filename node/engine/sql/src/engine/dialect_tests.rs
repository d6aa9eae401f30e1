//! Runs the statements in `dialect_cases.txt` without a node and compares their results with those of Postgres.

use super::*;
use crate::semantics::text;

/// Returns the rows of a statement, with `|` between values and `;` between rows.
async fn result_text(state: SessionState, sql: String) -> Result<String> {
    let plan = state.optimize(&plan(&state, &sql, false).await?)?;
    subqueries::check(&plan)?;
    let planner = state.query_planner();
    let physical = planner.create_physical_plan(&plan, &state).await?;
    let mut batches = execute_stream(physical, Arc::new(TaskContext::from(&state)))?;
    let mut rows = Vec::new();
    while let Some(batch) = batches.try_next().await? {
        let mut values = vec![Vec::new(); batch.num_rows()];
        for (column, field) in batch.columns().iter().zip(plan.schema().fields()) {
            assert_eq!(column.data_type(), field.data_type(), "{sql}");
            for (row, value) in values.iter_mut().zip(&text::format(column)?) {
                row.push(match value.unwrap_or("NULL") {
                    "true" => "t".to_owned(),
                    "false" => "f".to_owned(),
                    other => other.to_owned(),
                });
            }
        }
        rows.extend(values.iter().map(|row| row.join("|")));
    }
    Ok(rows.join(";"))
}

/// Numbers may differ in trailing zeros and after twelve significant digits.
fn is_same(actual: &str, expected: &str) -> bool {
    let (actual, expected) = (actual.split(['|', ';']), expected.split(['|', ';']));
    actual.clone().count() == expected.clone().count()
        && actual
            .zip(expected)
            .all(|(a, b)| match (a.parse::<f64>(), b.parse::<f64>()) {
                (Ok(a), Ok(b)) => (a - b).abs() <= b.abs() * 1e-12,
                _ => a == b,
            })
}

/// Runs a statement on the engine's threads.
fn run(states: &BaseStates, runtime: &Handle, zone: &str, sql: String) -> Result<String> {
    let state = session::in_zone((states.new_state)(false), zone).unwrap();
    let running = runtime.spawn(result_text(state, sql).boxed());
    runtime.block_on(running).unwrap()
}

#[test]
fn statements_have_the_same_results_as_in_postgres() {
    let states = session::base_states(2).unwrap();
    let (_threads, runtime) = SqlThreads::start(2).unwrap();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/engine/dialect_cases.txt");
    let cases = std::fs::read_to_string(path).unwrap();
    let (mut zone, mut tables, mut failures) = ("UTC", "", Vec::new());
    for line in cases
        .lines()
        .filter(|it| !it.is_empty() && !it.starts_with('#'))
    {
        if let Some(name) = line.strip_prefix("ZONE ") {
            zone = name;
        } else if line.starts_with("WITH ") {
            tables = line;
        } else {
            let (sql, expected) = line.split_once(" => ").unwrap();
            let result = run(&states, &runtime, zone, format!("{tables} {sql}"));
            let is_expected = match (&result, expected.strip_prefix("ERROR ")) {
                (Ok(actual), None) => is_same(actual, expected),
                (Err(error), Some(text)) => error.to_string().contains(text),
                _ => false,
            };
            if !is_expected {
                failures.push(format!("{sql}\n  expected {expected}\n  found {result:?}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn result_types_are_stable() {
    let states = session::base_states(1).unwrap();
    let (_threads, runtime) = SqlThreads::start(1).unwrap();
    let sql = "SELECT sum(n), extract(day FROM now()), 100.0 * sum(n) / count(*), now() - now() \
               FROM (SELECT 1::bigint AS n) t";
    let state = (states.new_state)(false);
    let planning = async move { plan(&state, sql, true).await };
    let plan = runtime.block_on(runtime.spawn(planning.boxed()));
    let plan = plan.unwrap().unwrap();
    let types = plan.schema().fields().iter();
    let types: Vec<_> = types.map(|it| it.data_type().to_string()).collect();
    assert_eq!(types, ["Int64", "Int32", "Float64", "Duration(ns)"]);
}
