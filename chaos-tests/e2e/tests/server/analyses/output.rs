//! The results of analyses as JSON, as CSV and on the command line.

use std::collections::BTreeMap;

use super::*;

/// Asserts that the CSV has a row with all cells of each expected object.
async fn assert_csv(node: &TestNode, name: &str, fields: Value, expected: Value) {
    let request = request(node, &node.token(), name, fields).header("accept", "text/csv");
    let text = request.send().await.unwrap().text().await.unwrap();
    assert!(text.starts_with("period,section,"), "{text}");
    let rows = csv::Reader::from_reader(text.as_bytes()).into_deserialize();
    let rows: Vec<BTreeMap<String, String>> = rows.map(Result::unwrap).collect();
    assert!(
        rows.iter()
            .flat_map(BTreeMap::values)
            .all(|cell| !cell.starts_with('=')),
        "{text}"
    );
    for cells in expected.as_array().unwrap() {
        let is_match = |row: &BTreeMap<String, String>| {
            let mut cells = cells.as_object().unwrap().iter();
            cells.all(|(name, value)| row.get(name).map(String::as_str) == value.as_str())
        };
        assert!(
            rows.iter().any(is_match),
            "{cells} is missing from {name}:\n{text}"
        );
    }
}

#[tokio::test]
async fn csv_has_every_section_and_escapes_formulas() {
    let node = shop(Host::InProcess).await;
    let escaped = format!("'{HOSTILE}");
    let cases = json!([
        ["funnel", {"dimension": "visit:source", "interval": "day", "compare": "previous_period"}, [
            {"period": "current", "section": "steps", "step": "2", "visitors": "3", "dropped": "1"},
            {"period": "comparison", "section": "steps", "step": "2", "visitors": "0"},
            {"section": "went_to", "step": "2", "label": "/help", "visitors": "1"},
            {"section": "breakdown", "label": escaped, "step_3": "1"},
            {"section": "trend", "label": period()[1]},
        ]],
        ["funnel/suggestion", {}, [{"section": "steps", "label": "/cart"}]],
        ["journeys", {"point": page("/cart"), "before": 1}, [
            {"section": "links", "depth": "-1", "label": "/", "next": "/cart", "visits": "3"},
        ]],
        ["retention", {"dimension": "visit:first_source"}, [
            {"section": "summary", "people": "4", "revenue_eur": "20.0", "revenue_usd": "30.0"},
            {"section": "breakdown_returned", "label": "Google", "after_0": "2"},
        ]],
        ["attribution", {}, [{"label": escaped, "linear_revenue_eur": "", "linear_revenue_usd": "30.0"}]],
        ["changes", {}, [{"metric": "visitors", "before": "0.0", "after": "4.0"}]],
        ["segments", {"interval": "day"}, [{"section": "segments", "visitors": "2"}, {"time": period()[1]}]],
        ["experiment", {}, [{"label": "new", "visitors": "2", "rate": "50.0"}, {"is_significant": "false"}]],
        ["visits", {"visitor": "b"}, [{"visit:source": escaped}, {"order_id": "1002", "revenue_usd": "30.0"}]],
    ]);
    assert_eq!(cases.as_array().unwrap().len(), AnalysisKind::ALL.len());
    for case in cases.as_array().unwrap() {
        assert_csv(
            &node,
            case[0].as_str().unwrap(),
            case[1].clone(),
            case[2].clone(),
        )
        .await;
    }
    let attribution = analyze(&node, "attribution", json!({})).await;
    assert!(column(&attribution["rows"], "label").contains(&json!(HOSTILE)));
}

#[tokio::test]
async fn every_command_prints_text_csv_and_json() {
    let node = shop(Host::InProcess).await;
    let range = period().join(",");
    for (command, expected) in [
        (
            "funnel|run|--step|/|--step|/cart|--by|visit:source",
            "Google 2 2",
        ),
        ("funnel|run", "/cart 3"),
        ("funnel|suggest", "/cart"),
        (
            "journeys|--point|/cart|--only|page",
            "0 page /cart page /help 1",
        ),
        (
            "retention|--cohort|first_order|--interval|day",
            "customers 2",
        ),
        ("attribution", r"<b>\u{202e} 1 1 1 1 $30.00"),
        (
            "changes|--filter|visit:source is Google",
            "before 0 after 2",
        ),
        (
            "compare|all|visit:source is Google|--compare|previous_period",
            "SEGMENTS (comparison period)",
        ),
        ("experiment|variant", "control 2 1 €20.00 50"),
        ("visits|--order|1002", "purchase /thanks order 1002, $30.00"),
    ] {
        let arguments: Vec<&str> = command.split('|').chain(["--range", &range]).collect();
        let [text, csv, json] = [&[][..], &["--csv"], &["--json"]].map(|format| {
            let output = cli(&node, &[&arguments[..], format].concat());
            assert!(
                !output.contains('\u{202e}'),
                "{command} {format:?}: {output:?}"
            );
            output
        });
        eprintln!("{command}\n{text}");
        let words: Vec<_> = text.split_whitespace().collect();
        assert!(words.join(" ").contains(expected), "{expected}");
        assert!(csv.starts_with("period,section,"), "{csv}");
        assert_eq!(
            serde_json::from_str::<Value>(&json).unwrap()["meta"]["timezone"],
            "UTC"
        );
    }
}

#[tokio::test]
async fn visits_are_found_by_any_id_and_listed_in_pages() {
    let node = shop(Host::InProcess).await;
    let found = analyze(&node, "visits", json!({"visitor": "a"})).await;
    let visit = &found["visits"][0];
    assert_eq!(column(&visit["events"], "page"), ["/", "/cart", "/thanks"]);
    for fields in [
        json!({"order_id": "1001"}),
        json!({"user_id": "customer-1"}),
        json!({"person": visit["person"]}),
        json!({"person": visit["visitor"]}),
    ] {
        let other = analyze(&node, "visits", fields.clone()).await;
        assert_eq!(other["visits"], found["visits"], "{fields}");
    }
    let first = analyze(&node, "visits", json!({"limit": 3})).await;
    let next = json!({"cursor": first["next"], "session": first["meta"]["session"]});
    let second = analyze(&node, "visits", next).await;
    assert_eq!(
        (&second["visits"], &second["next"]),
        (&found["visits"], &Value::Null)
    );
}
