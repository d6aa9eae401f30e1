//! The REST routes of Google's Data API. All their errors have Google's format.

use actix_web::{
    Error, HttpRequest, HttpResponse, Route,
    http::{StatusCode, header},
    web::{self, Bytes},
};
use prost::Name;
use ringtail_data_api::{
    DataApiError, EnumEncoding, JsonResponse, parse_json_request,
    wire::{BatchRunReportsRequest, RunRealtimeReportRequest, RunReportRequest},
};
use ringtail_gateway::{CollectError, Encoding, allow_requested_headers, inflate};
use ringtail_services::{ApiError, access::ApiCaller, data_api::DataApiService};
use tonic::Code;

use super::{
    JSON_BYTES_MAX, cancel_on_disconnect, checked_body, error::RETRY_AFTER_SECONDS, json_response,
    query, too_large,
};

/// The path prefixes of the API's versions. Only the first one has supported methods.
pub(super) const PREFIXES: [&str; 2] = ["/v1beta/", "/v1alpha/"];

pub(super) fn is_data_api_path(path: &str) -> bool {
    PREFIXES.iter().any(|prefix| path.starts_with(prefix))
}

pub(super) fn report() -> Route {
    post(async |service, caller, property, request| {
        service
            .run_report(
                caller,
                RunReportRequest {
                    property,
                    ..request
                },
            )
            .await
    })
}

pub(super) fn batch() -> Route {
    post(async |service, caller, property, batch| {
        service
            .batch_run_reports(caller, BatchRunReportsRequest { property, ..batch })
            .await
    })
}

pub(super) fn realtime() -> Route {
    post(async |service, caller, property, request| {
        service
            .run_realtime_report(
                caller,
                RunRealtimeReportRequest {
                    property,
                    ..request
                },
            )
            .await
    })
}

pub(super) async fn metadata(
    service: web::Data<DataApiService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
) -> HttpResponse {
    let name = format!("{}/metadata", property(&request));
    respond(&request, service.metadata(&caller, name)).await
}

pub(super) async fn preflight(request: HttpRequest) -> HttpResponse {
    allow_requested_headers(&request, query::preflight().await)
}

pub(super) async fn unsupported(request: HttpRequest) -> HttpResponse {
    let message = format!(
        "{} {} is not supported; the supported methods are runReport, batchRunReports, runRealtimeReport and \
         getMetadata of v1beta",
        request.method(),
        request.path()
    );
    error_response(&DataApiError::new(Code::Unimplemented, message))
}

/// Renders an error. Pages of any origin may read it.
pub(super) fn error_response(error: &DataApiError) -> HttpResponse {
    let body = error.body();
    let status = StatusCode::from_u16(body.error.code);
    let mut response = HttpResponse::build(status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR));
    if matches!(error.code, Code::ResourceExhausted | Code::Unavailable) {
        response.insert_header((header::RETRY_AFTER, RETRY_AFTER_SECONDS));
    }
    response
        .insert_header((header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"))
        .json(body)
}

/// Returns the handler of a method that takes the property from the path and a message from the body.
fn post<M: Name + Default + 'static, R: JsonResponse + 'static>(
    method: impl AsyncFn(&DataApiService, &ApiCaller, String, M) -> Result<R, DataApiError>
    + Copy
    + 'static,
) -> Route {
    web::to(
        move |service: web::Data<DataApiService>,
              caller: web::ReqData<ApiCaller>,
              request: HttpRequest,
              body: Result<Bytes, Error>| async move {
            let call = async {
                let body = decompress(checked_body(body, JSON_BYTES_MAX)?)?;
                method(
                    &service,
                    &caller,
                    property(&request),
                    parse_json_request(&body)?,
                )
                .await
            };
            respond(&request, call).await
        },
    )
}

fn property(request: &HttpRequest) -> String {
    format!("properties/{}", request.match_info().query("property"))
}

async fn respond(
    request: &HttpRequest,
    call: impl Future<Output = Result<impl JsonResponse, DataApiError>>,
) -> HttpResponse {
    let json = async {
        let parameters = web::Query::<Vec<(String, String)>>::from_query(request.query_string());
        let enums = EnumEncoding::from_parameters(&parameters.map_err(DataApiError::invalid)?)?;
        let response = cancel_on_disconnect(request, async { Ok(call.await) }).await??;
        response.into_json(enums)
    };
    match json.await {
        Ok(json) => json_response(json.into()),
        Err(error) => error_response(&error),
    }
}

/// Decompresses a gzip body, which Google's Java client sends by default. The size limit also applies to the result.
fn decompress(body: Bytes) -> Result<Bytes, ApiError> {
    let encoding = Encoding::detect(None, &body);
    if encoding == Encoding::Identity {
        return Ok(body);
    }
    // The size limit is so low that the ratio needs none.
    match inflate(&body, encoding, JSON_BYTES_MAX, usize::MAX) {
        Ok(plain) => Ok(plain.into_owned().into()),
        Err(CollectError::BodyTooLarge { bytes_max }) => Err(too_large(bytes_max)),
        Err(error) => Err(ApiError::invalid(error)),
    }
}
