//! Mutated requests are either run or rejected as invalid, and never cause a panic.

use futures::executor::block_on;
use prost::Message as _;
use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use tonic::Code;

use super::{ScriptedEngine, named};
use crate::{
    DataApiError, EnumEncoding, JsonResponse as _, codec, dimensions::DIMENSIONS, metrics::METRICS,
    parse_json_request, run_report, wire::RunReportRequest,
};

const ROUNDS: usize = 1_500;

fn valid_request() -> Value {
    let test =
        |field: &str, kind: &str, test: Value| json!({"filter": {"fieldName": field, kind: test}});
    let between = json!({"fromValue": {"int64Value": "1"}, "toValue": {"doubleValue": 2.5}});
    json!({
        "dimensions": named(&["date", "sessionSourceMedium"]), "metrics": named(&["totalUsers", "bounceRate"]),
        "dateRanges": [{"startDate": "7daysAgo", "endDate": "today"}, {"startDate": "2026-02-01", "endDate": "yesterday", "name": "b"}],
        "dimensionFilter": {"andGroup": {"expressions": [
            test("sessionMedium", "stringFilter", json!({"matchType": "FULL_REGEXP", "value": "c.c", "caseSensitive": true})),
            {"notExpression": test("date", "inListFilter", json!({"values": ["20260228"]}))},
        ]}},
        "metricFilter": test("sessions", "betweenFilter", between),
        "orderBys": [{"dimension": {"dimensionName": "date", "orderType": 3}, "desc": true}],
        "metricAggregations": ["TOTAL", "MAXIMUM"], "limit": "5", "offset": 1, "currencyCode": "EUR", "keepEmptyRows": true,
    })
}

/// Replaces one node of a document.
fn mutate(json: &mut Value, random: &mut ChaCha8Rng) {
    let mut children: Vec<&mut Value> = match json {
        Value::Array(items) => items.iter_mut().collect(),
        Value::Object(fields) => fields.values_mut().collect(),
        _ => Vec::new(),
    };
    if !children.is_empty() && random.random_bool(0.9) {
        return mutate(
            children.swap_remove(random.random_range(0..children.len())),
            random,
        );
    }
    let odd = json!([
        null,
        true,
        -1,
        0,
        4,
        1e300,
        i64::MAX,
        i64::MIN,
        u64::MAX,
        "",
        "NaN",
        "\u{0}",
        "İß",
        "(",
        "\\Q",
        "9999-12-31",
        "1970-01-01",
        "4294967295daysAgo",
        "customEvent:",
        "keyEvents:a",
        "dateRange",
        [],
        {},
        [[]],
        [null],
    ]);
    *json = match random.random_range(0..6) {
        0 => json!(DIMENSIONS.choose(random).unwrap().0),
        1 => json!(METRICS.choose(random).unwrap().0),
        2 => json!([json, json]),
        3 => json!({"notExpression": json}),
        _ => odd.as_array().unwrap().choose(random).unwrap().clone(),
    };
}

fn mutate_bytes(mut bytes: Vec<u8>, random: &mut ChaCha8Rng) -> Vec<u8> {
    let position = random.random_range(0..bytes.len());
    match random.random_range(0..4) {
        0 => bytes.truncate(position),
        1 => bytes.insert(position, random.random()),
        _ => bytes[position] ^= 1 << random.random_range(0..8),
    }
    bytes
}

/// Runs a request against an engine that has one row, and returns true if it succeeds.
fn is_accepted(request: Result<RunReportRequest, DataApiError>) -> bool {
    let engine = ScriptedEngine::new(|query| {
        let labels = vec!["2026-02-27"; query.dimensions.len()];
        (json!([[labels, vec![1; query.metrics.len()]]]), json!({}))
    });
    let response = request.and_then(|request| block_on(run_report(&engine, &request)));
    let json = response.and_then(|response| response.into_json(EnumEncoding::Numbers));
    json.inspect_err(|error| assert_eq!(error.code, Code::InvalidArgument, "{error}"))
        .is_ok()
}

#[test]
fn mutated_requests_are_run_or_rejected() {
    let seed = std::env::var("RINGTAIL_SEED").map_or(1, |seed| seed.parse().unwrap());
    println!("RINGTAIL_SEED={seed}");
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let text = valid_request().to_string().into_bytes();
    let protobuf = parse_json_request::<RunReportRequest>(&text)
        .unwrap()
        .encode_to_vec();
    let mut accepted = [0; 3];
    for _ in 0..ROUNDS {
        let mut json = valid_request();
        for _ in 0..random.random_range(1..3) {
            mutate(&mut json, random);
        }
        let requests = [
            parse_json_request(json.to_string().as_bytes()),
            parse_json_request(&mutate_bytes(text.clone(), random)),
            codec::decode(mutate_bytes(protobuf.clone(), random).as_slice()),
        ];
        for (count, request) in accepted.iter_mut().zip(requests) {
            *count += usize::from(is_accepted(request));
        }
    }
    // Each kind of mutation must reach both the report and the rejections.
    assert!(
        accepted.iter().all(|count| (1..ROUNDS).contains(count)),
        "{accepted:?}"
    );
}
