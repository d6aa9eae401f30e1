//! Transports, errors and access.

use std::io::Write as _;

use flate2::{Compression, write::GzEncoder};
use reqwest::{Method, StatusCode};
use ringtail_data_api::{
    EnumEncoding, JsonResponse, parse_json_request,
    wire::{
        GetMetadataRequest, RunReportRequest, Unsupported,
        beta_analytics_data_client::BetaAnalyticsDataClient,
    },
};
use serde_json::{Value, json};
use tonic::{Code, Request, Response, transport::Channel};

use super::{PROPERTY, Shop, add_property, named, printed, request};
use crate::support::http_client;

async fn grpc_client(shop: &Shop) -> BetaAnalyticsDataClient<Channel> {
    BetaAnalyticsDataClient::connect(shop.node.grpc.clone())
        .await
        .unwrap()
}

fn with_key<M>(key: &str, message: M) -> Request<M> {
    let mut request = Request::new(message);
    request
        .metadata_mut()
        .insert("authorization", format!("Bearer {key}").parse().unwrap());
    request
}

/// Converts a REST body into the message of a gRPC call.
fn message<M: prost::Name + Default>(property: &str, body: &Value) -> M {
    let mut body = body.clone();
    body["property"] = json!(property);
    parse_json_request(body.to_string().as_bytes()).unwrap()
}

fn to_json(response: Response<impl JsonResponse>) -> Value {
    serde_json::from_slice(
        &response
            .into_inner()
            .into_json(EnumEncoding::Names)
            .unwrap(),
    )
    .unwrap()
}

fn gzip(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes()).unwrap();
    encoder.finish().unwrap()
}

#[tokio::test]
async fn all_methods_respond_alike_over_rest_and_grpc() {
    let shop = Shop::start().await;
    let (mut grpc, key) = (grpc_client(&shop).await, shop.key.as_str());
    let pages = request(&["pagePath"], &["screenPageViews"]);
    let report = shop.report(&pages).await;
    assert_eq!(printed(&report["rows"]), ["/blog|3", "/|1", "/mug|1"]);
    assert_eq!(
        to_json(
            grpc.run_report(with_key(key, message(PROPERTY, &pages)))
                .await
                .unwrap()
        ),
        report
    );

    let batch = json!({"requests": [pages, request(&[], &["sessions"])]});
    let (_, reports) = shop.call("batchRunReports", &batch).await;
    assert_eq!(reports["reports"][0], report);
    assert_eq!(printed(&reports["reports"][1]["rows"]), ["4"]);
    assert_eq!(
        to_json(
            grpc.batch_run_reports(with_key(key, message(PROPERTY, &batch)))
                .await
                .unwrap()
        ),
        reports
    );

    let active = json!({"metrics": named(&["activeUsers"])});
    let (_, realtime) = shop.call("runRealtimeReport", &active).await;
    assert_eq!(printed(&realtime["rows"]), ["3"]);
    assert_eq!(
        to_json(
            grpc.run_realtime_report(with_key(key, message(PROPERTY, &active)))
                .await
                .unwrap()
        ),
        realtime
    );

    for (name, has_custom_fields) in [
        ("properties/123/metadata", true),
        ("properties/0/metadata", false),
    ] {
        let (_, metadata) = shop
            .node
            .send(Method::GET, &format!("/v1beta/{name}"), Some(key), "")
            .await;
        assert_eq!(metadata["name"], name);
        assert_eq!(
            metadata.to_string().contains("customEvent:plan"),
            has_custom_fields
        );
        let request = with_key(
            key,
            GetMetadataRequest {
                name: name.to_owned(),
            },
        );
        assert_eq!(to_json(grpc.get_metadata(request).await.unwrap()), metadata);
    }

    let path = "/v1beta/properties/shop.test:runReport?%24alt=json%3Benum-encoding%3Dint";
    let (_, numeric) = shop
        .node
        .send(Method::POST, path, Some(key), gzip(&pages.to_string()))
        .await;
    assert_eq!(numeric["rows"], report["rows"]);
    assert_eq!(
        numeric["metricHeaders"],
        json!([{"name": "screenPageViews", "type": 1}])
    );

    let client = http_client();
    let url = format!("{}/v1beta/{PROPERTY}:runReport", shop.node.http);
    let headers = "authorization,x-goog-api-client";
    let preflight = client
        .request(Method::OPTIONS, &url)
        .header("access-control-request-headers", headers);
    let preflight = preflight.send().await.unwrap();
    let allowed = &preflight.headers()["access-control-allow-headers"];
    assert!(allowed.to_str().unwrap().ends_with(headers), "{allowed:?}");
    let rejected = client.post(&url).send().await.unwrap();
    let accepted = client
        .post(&url)
        .bearer_auth(key)
        .json(&pages)
        .send()
        .await
        .unwrap();
    for (response, status) in [(preflight, 204), (rejected, 401), (accepted, 200)] {
        assert_eq!(response.status(), status);
        assert_eq!(response.headers()["access-control-allow-origin"], "*");
    }
}

#[tokio::test]
async fn errors_have_the_format_of_google_and_name_their_cause() {
    let shop = Shop::start().await;
    let valid = request(&[], &["sessions"]);
    let text = |value: Value| value.to_string().into_bytes();
    let mut foreign = valid.clone();
    foreign["property"] = json!("properties/9");
    let report = "v1beta/properties/123:runReport";
    let batch = "v1beta/properties/123:batchRunReports";
    #[rustfmt::skip]
    let cases = [
        (report, b"{".to_vec(), 400, "invalid JSON"),
        (report, text(request(&["userGender"], &[])), 400, "userGender"),
        (report, text(request(&[], &["keyEvents:Signup"])), 400, "Signup"),
        (report, vec![b' '; 70_000], 400, "65536"),
        (report, gzip(&" ".repeat(1 << 20)), 400, "65536"),
        (report, vec![0x1f, 0x8b, 0], 400, "not gzip"),
        (batch, text(json!({"requests": vec![&valid; 6]})), 400, "5 reports"),
        (batch, text(json!({"requests": [foreign]})), 400, "properties/9"),
        ("v1beta/properties/123:runReport?alt=proto", text(valid.clone()), 400, "alt=proto"),
        ("v1beta/properties/123:runPivotReport", Vec::new(), 501, "runPivotReport"),
        ("v1beta/properties/123/audienceExports", Vec::new(), 501, "audienceExports"),
        ("v1alpha/properties/123:runFunnelReport", Vec::new(), 501, "runFunnelReport"),
    ];
    for (path, body, code, cause) in cases {
        let (status, body) = shop
            .node
            .send(Method::POST, &format!("/{path}"), Some(&shop.key), body)
            .await;
        let name = if code == 400 {
            "INVALID_ARGUMENT"
        } else {
            "UNIMPLEMENTED"
        };
        let error = &body["error"];
        assert_eq!(
            (status.as_u16(), &error["code"], &error["status"]),
            (code, &json!(code), &json!(name)),
            "{body}"
        );
        assert!(error["message"].as_str().unwrap().contains(cause), "{body}");
    }

    let valid: RunReportRequest = message(PROPERTY, &valid);
    let mut grpc = grpc_client(&shop).await;
    for (request, code, cause) in [
        (
            RunReportRequest {
                cohort_spec: Some(Unsupported {}),
                ..valid.clone()
            },
            Code::InvalidArgument,
            "cohortSpec",
        ),
        (
            RunReportRequest {
                property: "123".to_owned(),
                ..valid.clone()
            },
            Code::InvalidArgument,
            "properties/1234",
        ),
        (
            RunReportRequest {
                currency_code: " ".repeat(70_000),
                ..valid
            },
            Code::OutOfRange,
            "65536",
        ),
    ] {
        let status = grpc
            .run_report(with_key(&shop.key, request))
            .await
            .unwrap_err();
        assert_eq!(status.code(), code, "{status}");
        assert!(status.message().contains(cause), "{status}");
    }
}

#[tokio::test]
async fn a_key_reaches_only_its_own_property() {
    let shop = Shop::start().await;
    let (node, mut grpc) = (&shop.node, grpc_client(&shop).await);
    let valid = request(&[], &["sessions"]);
    let mut responses = async |key: &str, id: &str| {
        let mut responses = Vec::new();
        for (method, suffix, body) in [
            (Method::POST, ":runReport", valid.to_string()),
            (
                Method::POST,
                ":batchRunReports",
                json!({"requests": [valid]}).to_string(),
            ),
            (
                Method::POST,
                ":runRealtimeReport",
                json!({"metrics": valid["metrics"]}).to_string(),
            ),
            (Method::GET, "/metadata", String::new()),
        ] {
            responses.push(
                node.send(
                    method,
                    &format!("/v1beta/properties/{id}{suffix}"),
                    Some(key),
                    body,
                )
                .await,
            );
        }
        let status = grpc
            .run_report(with_key(key, message(&format!("properties/{id}"), &valid)))
            .await
            .err();
        (
            responses,
            status.map(|status| (status.code(), status.message().to_owned())),
        )
    };

    // The responses must not change when another tenant gets the number and the domain.
    let unknown = [
        responses(&shop.key, "456").await,
        responses(&shop.key, "other.test").await,
    ];
    node.admin(
        Method::POST,
        "/api/v1/sites",
        json!({"domain": "other.test"}),
    )
    .await;
    let other_key = add_property(node, "other.test", "456").await;
    assert_eq!(
        [
            responses(&shop.key, "456").await,
            responses(&shop.key, "other.test").await
        ],
        unknown
    );
    let (own, status) = responses(&other_key, "456").await;
    assert!(
        own.iter().all(|(status, _)| *status == StatusCode::OK) && status.is_none(),
        "{own:?}"
    );
    assert_eq!(own[0].1["rows"], Value::Null);

    let write_key = node
        .admin(
            Method::POST,
            "/api/v1/keys",
            json!({"scope": "write", "site": "shop.test"}),
        )
        .await;
    node.admin(
        Method::PATCH,
        "/api/v1/sites/other.test/quota",
        json!({"suspended": true}),
    )
    .await;
    for (key, id, name, code) in [
        (shop.key.as_str(), "456", "NOT_FOUND", Code::NotFound),
        ("wrong", "123", "UNAUTHENTICATED", Code::Unauthenticated),
        (
            write_key["secret"].as_str().unwrap(),
            "123",
            "PERMISSION_DENIED",
            Code::PermissionDenied,
        ),
        (
            &other_key,
            "456",
            "PERMISSION_DENIED",
            Code::PermissionDenied,
        ),
    ] {
        let (rest, status) = responses(key, id).await;
        for (status, body) in rest {
            assert_eq!(
                (&body["error"]["code"], &body["error"]["status"]),
                (&json!(status.as_u16()), &json!(name))
            );
        }
        assert_eq!(status.unwrap().0, code);
    }
}
