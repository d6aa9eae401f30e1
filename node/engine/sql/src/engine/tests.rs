//! Tests of statements that need no site data, and therefore no node.

use super::*;

/// Plans a statement on the engine's threads, whose stacks are sized for the deepest statement allowed.
fn plan_error(states: &BaseStates, sql: String) -> SqlError {
    let (_threads, runtime) = SqlThreads::start(1).unwrap();
    let state = (states.new_state)(false);
    let planning = async move { plan(&state, &sql, false).await.map(drop) };
    let planned = runtime.block_on(runtime.spawn(planning.boxed()));
    planned.unwrap().unwrap_err()
}

#[test]
fn statements_too_complex_to_plan_are_rejected() {
    let states = session::base_states(1).unwrap();
    let twice = (1..40).map(|level| {
        format!(
            ", t{level} AS (SELECT * FROM t{0} UNION ALL SELECT * FROM t{0})",
            level - 1
        )
    });
    let twice = format!(
        "WITH t0 AS (SELECT 1){} SELECT * FROM t39",
        twice.collect::<String>()
    );
    let nested = |levels: usize, around: &str| {
        let from = |inner: String, _| around.replace('_', &inner);
        (0..levels).fold("a".to_owned(), from)
    };
    let from = "FROM (SELECT 1 AS a) a";
    let mut messages = Vec::new();
    for sql in [
        format!("SELECT 1 {from} GROUP BY CUBE(a{})", ", a".repeat(30)),
        format!("SELECT {} {from}", nested(10, "coalesce(_, a)")),
        format!("SELECT {} {from}", nested(20, "(_ BETWEEN a AND a)")),
        format!(
            "WITH a AS (SELECT 1 AS a) SELECT * FROM {} WHERE a > 0",
            nested(12, "(SELECT a + a + a + a AS a FROM _) t")
        ),
        format!("SELECT {}", nested(22, "(SELECT _)")),
        // The parser would try millions of interpretations of each of these.
        format!("SELECT {}", nested(40, "abs(_)")),
        format!("SELECT {}", nested(60, "CAST(_ AS int)")),
        format!(
            "SELECT * FROM {}",
            nested(11, "(((SELECT * FROM _) t))")
                .replace("FROM a", &format!("FROM a({})", "b,".repeat(5_000)))
        ),
        twice,
        format!("SELECT 1{}", " UNION SELECT 1".repeat(6_000)),
        format!("SELECT 1{}", "+1".repeat(9_990)),
        format!("SELECT 1{}", "::int".repeat(9_990)),
        format!("SELECT {}1{}", "(".repeat(5_000), ")".repeat(5_000)),
        format!("SELECT 1{}", ",1".repeat(20_000)),
        "SELEC 1".to_owned(),
    ] {
        let start = format!("{sql:.40} ({} bytes)", sql.len());
        let expected_code = if sql.starts_with("SELEC ") {
            "42601"
        } else {
            "54000"
        };
        let error = plan_error(&states, sql);
        assert_eq!(error.kind.codes().1, expected_code, "{start}: {error}");
        messages.push(format!("{start} => {expected_code} {error}"));
    }
    ringtail_testkit::assert_wording("statements_too_complex", messages.join("\n"));
}
