//! Seeded mutations of valid requests. No input may cause a panic, a server error or an event beyond the limits.

use proptest::{prelude::*, sample::Index};
use ringtail_gateway::Rate;

use super::{encodings::compressed, *};

/// The path, the query string and the body of a valid request to each parser.
#[rustfmt::skip]
const SEEDS: [[&str; 3]; 14] = [
    ["/g/collect", "tid=example&cid=a&dl=https://example.com/&gcs=G101&_p=1&_s=1&tfd=1&dp=/a&sr=8x6&cs=x", "en=purchase&_et=5&cu=EUR&epn.value=1&ep.transaction_id=7&pr1=idM~~~pr1~qt2\nen=scroll&epn.percent_scrolled=90"],
    ["/mp/collect", "measurement_id=example&api_secret=x", r#"{"client_id":"a","timestamp_micros":1795262400000000,"device":{"language":"de"},"events":[{"name":"purchase","params":{"transaction_id":7,"items":[{"item_id":1,"price":2,"quantity":3}]}},{"name":"screen_view"}]}"#],
    ["/debug/mp/collect", "measurement_id=example", r#"{"client_id":"a","timestamp_micros":1795262400000000,"events":[{"name":"refund","params":{"transaction_id":7,"value":1}}]}"#],
    ["/v1/batch", "", r#"{"writeKey":"example","sentAt":1795262400,"context":{"ip":"1.1.1.1"},"batch":[{"type":"page","anonymousId":"a","timestamp":1795262400,"context":{"page":{"url":"/"},"campaign":{"source":"\u00e9"}}},{"type":"track","event":"Order Completed","userId":1,"properties":{"order_id":7,"total":1,"products":[{"sku":1,"price":2}]}}]}"#],
    ["/e/", "_=1795262400000", r#"[{"event":"$pageview","offset":1,"properties":{"token":"example","distinct_id":"a","$prev_pageview_pathname":"/","$prev_pageview_duration":1}},{"event":"$create_alias","properties":{"token":"example","distinct_id":"a","alias":"u"}}]"#],
    ["/i/v1/analytics/events", "", r#"{"api_key":"example","batch":[{"uuid":"1","event":"$web_vitals","distinct_id":"a","properties":{"$web_vitals_CLS_value":1}}]}"#],
    ["/batch", "", r#"{"api_key":"example","client_upload_time":1,"events":[{"event_type":"revenue_amount","device_id":"a","time":1,"event_properties":{"order_id":7,"$productId":1,"$price":2,"$quantity":3}}]}"#],
    ["/", "", r#"client=example&upload_time=1795262400000&e=[{"event_type":"x","device_id":"a","timestamp":1795262400000,"uuid":"1","os_name":"ios","os_version":"17.4.1","device_model":"iPad","api_properties":{"price":2}}]"#],
    ["/track", "data=eyJldmVudCI6IngiLCJwcm9wZXJ0aWVzIjp7InRva2VuIjoiZXhhbXBsZSIsImRpc3RpbmN0X2lkIjoxfX0%3D&verbose=1", ""],
    ["/import", "strict=1", "{\"event\":\"$merge\",\"properties\":{\"token\":\"example\",\"$distinct_ids\":[\"$device:a\",2]}}\n{\"event\":\"x\",\"properties\":{\"token\":\"example\",\"time\":1795262400,\"revenue\":1}}"],
    ["/com.snowplowanalytics.snowplow/tp2", "", r#"{"data":[{"aid":"example","e":"ue","ue_pr":"{\"data\":{\"schema\":\"a/snowplow_ecommerce_action\",\"data\":{\"type\":\"transaction\"}}}","co":"{\"data\":[{\"schema\":\"a/product\",\"data\":{\"id\":1,\"price\":2}}]}"},{"aid":"example","e":"ti","ti_id":7,"ti_sk":1},{"aid":"example","e":"tr","tr_id":7,"tr_tt":1}]}"#],
    ["/i", "aid=example&e=pp&duid=a&pp_may=1&vp=1x2&ds=1x3&dtm=1795262400000&stm=1795262400000", ""],
    ["/matomo.php", "", r#"{"requests":["?idsite=example&_id=a&idgoal=0&ec_id=7&cdo=1&ec_items=[[1,2,[3],4,5]]",{"idsite":"example","_id":"a","cdt":1795262400}]}"#],
    ["/api/send", "", r#"{"type":"event","payload":{"website":"example","hostname":"example.com","url":"/","name":"purchase","timestamp":1795262400,"data":{"revenue":1,"order_id":7}}}"#],
];

/// Values that replace a word or a number of a seed.
#[rustfmt::skip]
const WORDS: [&str; 22] = [
    "", "0", "-1", "1e999", "1e19", "-9e19", "9000000000000", "-9000000000000", "0.0000001", "NaN", "null", "true", "[]",
    "{}", "[[{}]]", "\"\"", "\\ud83d", "%ff%", "é~", "undefined", "refund", "identify",
];

#[derive(Clone, Debug)]
enum Mutation {
    Byte(Index, u8),
    Word(Index, Index),
    Truncate(Index),
}

fn mutations() -> impl Strategy<Value = Vec<Mutation>> {
    let mutation = prop_oneof![
        2 => any::<(Index, u8)>().prop_map(|(at, byte)| Mutation::Byte(at, byte)),
        12 => any::<(Index, Index)>().prop_map(|(at, word)| Mutation::Word(at, word)),
        1 => any::<Index>().prop_map(Mutation::Truncate),
    ];
    prop::collection::vec(mutation, 0..3)
}

fn mutate(mut bytes: Vec<u8>, mutations: &[Mutation]) -> Vec<u8> {
    for mutation in mutations {
        // The positions at which a value of JSON or of a query string starts.
        let starts = (1..bytes.len()).filter(|at| b":=".contains(&bytes[at - 1]));
        let starts: Vec<_> = starts
            .map(|at| at + usize::from(bytes[at] == b'"'))
            .collect();
        match *mutation {
            Mutation::Byte(at, byte) if !bytes.is_empty() => *at.get_mut(&mut bytes) = byte,
            Mutation::Truncate(at) if !bytes.is_empty() => bytes.truncate(at.index(bytes.len())),
            Mutation::Word(at, word) if !starts.is_empty() => {
                let start = *at.get(&starts);
                let length = bytes[start..]
                    .iter()
                    .take_while(|byte| byte.is_ascii_alphanumeric())
                    .count();
                bytes.splice(start..start + length, word.get(&WORDS).bytes());
            }
            _ => {}
        }
    }
    bytes
}

/// Returns the status of a request and the events that it has stored.
fn sender() -> impl Fn(TestRequest) -> (u16, Vec<(SiteId, Event)>) {
    let harness = TestGateway::with(|settings| {
        (settings.address_rate, settings.site_rate) = (Rate::per_second(0), Rate::per_second(0));
    });
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let gateway = web::Data::from(harness.gateway.clone());
    let app = runtime.block_on(test::init_service(
        App::new().configure(|config| configure(config, gateway)),
    ));
    move |request| {
        let response = runtime.block_on(test::call_service(&app, request.to_request()));
        (
            response.status().as_u16(),
            std::mem::take(&mut harness.sink.events.lock().unwrap()),
        )
    }
}

fn request_of(path: &str, query: &[u8], body: Vec<u8>) -> TestRequest {
    let escape = |byte: &u8| {
        if byte.is_ascii_graphic() && !b"\"#<>".contains(byte) {
            char::from(*byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    let uri = format!("{path}?{}", query.iter().map(escape).collect::<String>());
    request(
        if path == "/i" {
            Method::GET
        } else {
            Method::POST
        },
        &uri,
    )
    .set_payload(body)
}

#[test]
fn mutated_requests_are_stored_within_the_limits_or_refused() {
    let send = sender();
    for [path, query, body] in SEEDS {
        let (status, events) = send(request_of(path, query.as_bytes(), body.into()));
        assert!(
            status < 300 && events.is_empty() == path.contains("debug"),
            "the seed of {path} is not valid"
        );
    }
    proptest!(ProptestConfig::with_cases(ringtail_testkit::scaled(1_000)), |(of_query in mutations(), of_body in mutations())| {
        for [path, query, body] in SEEDS {
            let request = request_of(path, &mutate(query.into(), &of_query), mutate(body.into(), &of_body));
            let (status, events) = send(request);
            prop_assert!(matches!(status, 200 | 204 | 400 | 401), "{path}: {status}");
            prop_assert!(status < 300 || events.is_empty(), "{path}");
            for (_, event) in events {
                prop_assert!(!event.name.is_empty() && event.properties.len() <= 30, "{path}");
                prop_assert!(event.time.is_none_or(|time| time.0 > 0 && time.0 < NOW + 90_000_000), "{path}");
            }
        }
    });
}

#[test]
fn mutated_compressed_bodies_are_read_or_refused() {
    let send = sender();
    let bodies = compressed(SEEDS[4][2].as_bytes());
    proptest!(ProptestConfig::with_cases(200), |(changes in prop::collection::vec(any::<(Index, u8)>(), 1..4))| {
        let changes: Vec<_> = changes.into_iter().map(|(at, byte)| Mutation::Byte(at, byte)).collect();
        for (header, body) in bodies.clone() {
            let request = request_of("/e/", b"", mutate(body, &changes)).insert_header(("content-encoding", header));
            let (status, _) = send(request);
            prop_assert!(matches!(status, 200 | 400 | 401 | 413), "{status}");
        }
    });
}
