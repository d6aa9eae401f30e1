//! Amplitude's older protocol, in which a form holds the events as JSON. `amplitude-js` and the legacy SDKs for Android and
//! iOS post it to the root of their host, and servers to `/httpapi`.

use actix_web::{
    HttpRequest, HttpResponse,
    http::{StatusCode, header::ContentType},
};
use ringtail_proto::Vendor;

use super::read;
use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{Credential, Document, Query, SdkBatch, SdkEvent, SdkOutcome, body_text, response},
};

/// The forms of Amplitude's legacy SDKs and of version 1 of its HTTP API.
pub(crate) struct AmplitudeFormDialect;

impl Dialect for AmplitudeFormDialect {
    const NAME: &'static str = "amplitude";
    const PATHS: &'static [&'static str] = &["/httpapi", "/httpapi/"];
    const IS_VENDOR: bool = true;
    const IS_AT_ROOT: bool = true;

    type Events = SdkBatch;

    fn parse(
        _: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        let body = body_text(body);
        let form = Query::parse(&body);
        let document = Document::parse("e", form.get("e").or(form.get("event")).raw())?;
        let events = intake.sdk_elements(document.root().one_or_many())?;
        let batch_defaults = SdkEvent {
            sent_at: form
                .get("upload_time")
                .check_size_for_batch("upload_time", events.len())?,
            // Only the SDKs for devices call the key `client`.
            is_from_device: Some(form.get("client").is_present()),
            ..SdkEvent::default()
        };
        let key = form.get("client").or(form.get("api_key"));
        intake.sdk_batch(
            Vendor::Amplitude,
            &events,
            |_| Credential::token(key),
            |event, emit| read(*event, &batch_defaults, emit),
        )
    }

    /// The mobile SDKs resend their batch unless the body is exactly `success`.
    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        response::success(request, StatusCode::OK, &outcome)
            .content_type(ContentType::plaintext())
            .body("success")
    }
}
