//! The pages behind the unsubscribe link of an email. The link's signature is the only credential.

use actix_web::{
    HttpResponse, ResponseError as _,
    http::{StatusCode, header},
    web,
};
use ringtail_notify::{NotifyError, UnsubscribeLink};
use ringtail_proto::ErrorKind;
use ringtail_services::admin::AdminService;

use super::HttpError;

const CONFIRMATION: &str = r#"<p>Do you want to stop receiving these emails?</p>
<form method="post"><button name="List-Unsubscribe" value="One-Click">Unsubscribe</button></form>"#;
const DONE: &str = "<p>You will no longer receive these emails.</p>";
const INVALID: &str = "<p>This link is incomplete or not valid.</p>";
const UNAVAILABLE: &str = "<p>The request could not be processed. Please try again later.</p>";

/// Only asks for confirmation, because mail scanners open every link.
pub(super) async fn confirm(
    admin: web::Data<AdminService>,
    token: web::Path<String>,
) -> HttpResponse {
    let link = UnsubscribeLink::verify(&admin.metadata, &token).await;
    page(link.map(|_| CONFIRMATION))
}

pub(super) async fn unsubscribe(
    admin: web::Data<AdminService>,
    token: web::Path<String>,
) -> HttpResponse {
    let unsubscribe = async {
        let link = UnsubscribeLink::verify(&admin.metadata, &token).await?;
        link.unsubscribe(&admin.metadata).await
    };
    page(unsubscribe.await.map(|()| DONE))
}

fn page(content: Result<&'static str, NotifyError>) -> HttpResponse {
    let (status, content) = match content {
        Ok(content) => (StatusCode::OK, content),
        Err(error) if error.kind == ErrorKind::NotFound => (StatusCode::NOT_FOUND, INVALID),
        Err(error) => (HttpError::from(error).status_code(), UNAVAILABLE),
    };
    HttpResponse::build(status)
        .insert_header(header::ContentType::html())
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .insert_header((header::REFERRER_POLICY, "no-referrer"))
        .insert_header((
            header::CONTENT_SECURITY_POLICY,
            "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'",
        ))
        .body(format!(
            r#"<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Unsubscribe</title></head>
<body style="max-width:30em;margin:4em auto;padding:0 1em;font:16px/1.5 system-ui,sans-serif"><main><h1>Unsubscribe</h1>
{content}
</main></body></html>
"#
        ))
}
