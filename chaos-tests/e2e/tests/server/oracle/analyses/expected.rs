//! Recomputes analyses with SQL and compares a node's responses with the results.

use std::fs;

use jiff::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};

use super::cases::{AnalysisCase, sql_file};
use crate::{
    oracle::{DECIMAL_TOLERANCE, is_equal},
    support::{TestNode, duckdb::duckdb, with_fields},
};

/// Attribution rounds each share of an order to millionths, so a sum near a tie can be rounded in the other direction.
const REVENUE_ERROR_MAX: f64 = 1e-4;

/// An analysis with its expected response.
pub(super) struct ExpectedAnalysis {
    pub(super) case: AnalysisCase,
    response: Value,
    /// The `fields` that select one number of the result, and its `visits`. Null if the result is empty.
    cell: Value,
}

impl ExpectedAnalysis {
    /// Runs the SQL of all cases, and asserts that the events contain every difficult situation.
    pub(super) fn recompute(
        cases: Vec<AnalysisCase>,
        events: &[Value],
        visitors: &[Value],
    ) -> Vec<Self> {
        let folder = tempfile::tempdir().unwrap();
        for (name, rows) in [("events.json", events), ("visitors.json", visitors)] {
            fs::write(folder.path().join(name), json!(rows).to_string()).unwrap();
        }
        let statements = cases.iter().flat_map(|case| &case.statements);
        let mut statements: Value = statements.map(|sql| (sql.clone(), json!(sql))).collect();
        statements["missing"] = json!("SELECT situation FROM situations WHERE occurrences = 0");
        let found = duckdb(folder.path(), &sql_file("history"), &statements);
        assert_eq!(
            found["missing"],
            json!([]),
            "the events lack some situations"
        );
        let document = |sql: &String| {
            serde_json::from_str::<Value>(found[sql][0][0].as_str().unwrap()).unwrap()
        };
        let expected = cases.into_iter().map(|case| {
            let mut own = document(&case.statements[0]);
            let mut response = without_timing(own["result"].take());
            response["comparison"] = json!(
                case.statements
                    .get(1)
                    .map(|sql| without_timing(document(sql)["result"].take()))
            );
            Self {
                case,
                response,
                cell: own["cell"].take(),
            }
        });
        expected.collect()
    }

    /// Returns whether the result counts a sequence of several events.
    pub(super) fn is_substantial(&self) -> bool {
        let pointer = match self.case.route {
            "funnel" => "/steps/1/visitors",
            "journeys" => "/links/1/visits",
            "retention" => "/total/returned/1",
            "attribution" => "/multi_touch_conversions",
            _ => "/variants/1/conversions",
        };
        self.response.pointer(pointer).and_then(Value::as_f64) > Some(0.0)
    }

    /// Requests the analysis and the visits behind one of its numbers. Fails with the first difference.
    pub(super) async fn check(&self, node: &TestNode, token: &str) -> Result<(), String> {
        let AnalysisCase {
            route,
            scope,
            options,
            ..
        } = &self.case;
        let send = async |route: &str, body: &Value| {
            let path = format!("/api/v2/{route}");
            let (status, response) = node
                .send(Method::POST, &path, Some(token), body.to_string())
                .await;
            if status.is_success() {
                Ok(response)
            } else {
                Err(format!("{route} {body}\n    {response}"))
            }
        };
        let body = with_fields(scope.clone(), options.clone());
        let (control, first) = (&options["control"], &self.response["variants"][0]["label"]);
        if control.is_string() && first.is_string() && control != first {
            return match send(route, &body).await {
                Err(error) if error.contains("is not a variant") => Ok(()),
                other => Err(format!("{body} names a missing control: {other:?}")),
            };
        }
        let mut response = send(route, &body).await?;
        for pointer in ["/links", "/comparison/links"] {
            if let Some(Value::Array(links)) = response.pointer_mut(pointer) {
                links.sort_by_key(|link| [link["from"].as_u64(), link["to"].as_u64()]);
            }
        }
        for pointer in ["/steps", "/comparison/steps"] {
            let steps = response.pointer_mut(pointer).and_then(Value::as_array_mut);
            for step in steps.into_iter().flatten() {
                let counts = ["dropped", "open"].map(|name| step[name].as_u64().unwrap());
                step["unfinished"] = json!(counts[0] + counts[1]);
            }
        }
        compare(&response, &self.response, "")
            .map_err(|error| format!("{route} {body}\n    {error}"))?;
        if self.cell.is_null() {
            return Ok(());
        }
        let cell = with_fields(
            json!({"report": route, "options": options}),
            self.cell["fields"].clone(),
        );
        let body = with_fields(scope.clone(), json!({"cell": cell, "compare": null}));
        let mut response = send("visits", &body).await?;
        let start_ms = |visit: &Value| {
            visit["start"]
                .as_str()
                .unwrap()
                .parse::<Timestamp>()
                .unwrap()
                .as_millisecond()
        };
        response["starts"] = response["visits"]
            .as_array()
            .unwrap()
            .iter()
            .map(start_ms)
            .collect();
        compare(&response, &self.cell["visits"], "")
            .map_err(|error| format!("visits {body}\n    {error}"))
    }
}

/// Replaces the numbers of a funnel that depend on the time of the request with the sum of its dropped and open attempts.
fn without_timing(mut result: Value) -> Value {
    let may_be_open = result
        .as_object_mut()
        .and_then(|it| it.remove("may_be_open"));
    if may_be_open == Some(json!(true)) {
        for step in result["steps"].as_array_mut().unwrap() {
            step["unfinished"] = step["dropped"].take();
            let fields = step.as_object_mut().unwrap();
            fields.retain(|name, _| !["dropped", "left_site", "went_to"].contains(&name.as_str()));
        }
    }
    result
}

/// Compares all fields of `expected` with `found`, allowing for rounding.
fn compare(found: &Value, expected: &Value, path: &str) -> Result<(), String> {
    let is_same = match (found, expected) {
        (Value::Object(_), Value::Object(fields)) => {
            return fields.iter().try_for_each(|(name, field)| {
                compare(&found[name], field, &format!("{path}/{name}"))
            });
        }
        (Value::Array(found), Value::Array(rows)) if found.len() == rows.len() => {
            return (0..rows.len()).try_for_each(|index| {
                compare(&found[index], &rows[index], &format!("{path}/{index}"))
            });
        }
        (Value::Array(_), Value::Object(_)) => {
            is_equal("total_revenue", found, expected, REVENUE_ERROR_MAX)
        }
        // In SQL, a list of no rows is null.
        (Value::Array(found), Value::Null) => found.is_empty(),
        (Value::Number(found), Value::Number(expected)) => {
            let tolerance = if path.ends_with("/conversions") {
                1e-6
            } else {
                DECIMAL_TOLERANCE
            };
            (found.as_f64().unwrap() - expected.as_f64().unwrap()).abs() <= tolerance
        }
        _ => found == expected,
    };
    if is_same {
        Ok(())
    } else {
        Err(format!(
            "{path}: {:.300}, not {:.300}",
            found.to_string(),
            expected.to_string()
        ))
    }
}
