//! Invalid, oversized and abandoned analyses.

use std::time::Duration;

use tokio::time::sleep;

use super::*;

fn nested(depth: usize) -> Value {
    (0..depth).fold(page("/"), |filter, _| json!(["not", filter]))
}

#[tokio::test]
async fn invalid_requests_are_rejected_with_their_cause() {
    let node = shop(Host::InProcess).await;
    let exploding = json!(["matches", "event:page", ["((a{1000}){1000}){1000}"]]);
    let common = json!([
        [{"colour": 1}, "unknown field `colour`"],
        [{"filters": 5}, "filters: invalid type"],
        [{"date_range": 5}, "date_range: "],
        [{"session": "x"}, "session"],
        [{"filters": [exploding]}, "exceeds size limit"],
        [{"filters": [nested(40)]}, "nested"],
        [{"filters": [nested(200)]}, "nested"],
    ]);
    let specific = json!({
        "funnel": [
            [{"steps": vec![page("/"); 1000]}, "steps"],
            [{"steps": []}, "steps"],
            [{"steps": [page("/"), exploding]}, "exceeds size limit"],
            [{"steps": [page("/"), nested(40)]}, "nested"],
            [{"within_seconds": u64::MAX}, "within_seconds"],
            [{"within_seconds": -1}, "within_seconds: invalid value: integer `-1`"],
            [{"interval": "year"}, "interval: unknown variant `year`"],
            [{"dimension": "visit:colour"}, "visit:colour"],
        ],
        "journeys": [[{"after": u64::MAX}, "after"], [{"limit": 0}, "limit"]],
        "retention": [[{"interval": "day", "date_range": ["2020-01-01", "2021-01-01"]}, "120"]],
        "attribution": [[{"lookback_days": u64::MAX}, "lookback_days"]],
        "changes": [[{"baseline": vec![period(); 1000]}, "baseline"], [{"metric": "colour"}, "colour"]],
        "segments": [[{"segments": vec![page("/"); 1000]}, "segments"]],
        "visits": [
            [{"cursor": "é-x"}, "cursor"],
            [{"limit": 101}, "limit"],
            [{"visitor": "a", "order_id": "1001"}, "order_id"],
            [{"cell": {"report": "funnel", "options": {"steps": checkout()}, "step": u64::MAX}}, "step"],
            [{"cell": {"report": "journeys", "options": {"colour": 1}, "depth": 0}}, "cell.options: unknown field"],
        ],
    });
    for name in AnalysisKind::ALL.iter().map(|kind| kind.name()) {
        let path = format!("/api/v2/{name}");
        for case in [&common, &specific[name]]
            .into_iter()
            .filter_map(Value::as_array)
            .flatten()
        {
            let body = with_fields(example(name, SITE), case[0].clone());
            assert_rejected(&node, &path, body, 400, case[1].as_str().unwrap()).await;
        }
    }
    let oversized = with_fields(
        example("funnel", SITE),
        json!({"steps": vec![page("/"); 3000]}),
    );
    assert_rejected(&node, "/api/v2/funnel", oversized, 413, "bytes").await;
}

/// Returns the node's processor time in hundredths of a second.
fn processor_ticks(node: &TestNode) -> u64 {
    let stat =
        std::fs::read_to_string(format!("/proc/{}/stat", node.status_of_process("Pid"))).unwrap();
    let fields = stat.rsplit_once(") ").unwrap().1.split(' ');
    fields
        .skip(11)
        .take(2)
        .map(|ticks| ticks.parse::<u64>().unwrap())
        .sum()
}

/// Returns a funnel whose patterns have too many states for the fast matcher.
fn slow_funnel(patterns: usize) -> Value {
    let conditions = (0..patterns).map(|number| {
        json!([
            "matches",
            "event:page",
            [format!("[ab]*a[ab/]{{60}}[^ab/{number}]")]
        ])
    });
    json!({"date_range": "all", "steps": [["or", conditions.collect::<Vec<_>>()], page("/")]})
}

#[tokio::test]
async fn analysis_stops_when_its_client_disconnects() {
    // All events are in one hour, so the analysis must stop within a block.
    let events = (0..480_u32).map(|number| {
        let mut bytes = [0; 1000];
        blake3::Hasher::new()
            .update(&number.to_le_bytes())
            .finalize_xof()
            .fill(&mut bytes);
        let path: String = bytes
            .iter()
            .map(|byte| ['a', 'b', '/'][usize::from(byte % 3)])
            .collect();
        event(&number.to_string(), 1, &format!("/a{path}"), json!({}))
    });
    let node = node_with(Host::Process, &events.collect::<Vec<_>>()).await;
    // The checkpoint at shutdown merges the late events.
    let node = TestNode::start_in(node.terminate().await, &[]);
    analyze(&node, "funnel", json!({"date_range": "all"})).await;
    let before = processor_ticks(&node);
    analyze(&node, "funnel", slow_funnel(3)).await;
    let started = processor_ticks(&node);
    let whole = (started - before) * 30;

    tokio::select! {
        response = request(&node, &node.token(), "funnel", slow_funnel(90)).send() => panic!("too fast: {response:?}"),
        () = wait_until(async || processor_ticks(&node) > started + whole / 20) => {}
    }
    wait_until(async || {
        let before = processor_ticks(&node);
        sleep(Duration::from_secs(1)).await;
        processor_ticks(&node) - before < 10
    })
    .await;
    let used = processor_ticks(&node) - started;
    eprintln!("the analysis used {used} of about {whole} ticks");
    assert!(used < whole / 2);
    analyze(&node, "funnel", json!({})).await;
}
