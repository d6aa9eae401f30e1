//! Enforces the access policy of a route before its handler reads the request body.

use actix_web::{
    Error, HttpMessage as _, HttpRequest,
    body::BoxBody,
    dev::{ServiceRequest, ServiceResponse},
    http::header::{self, HeaderMap, HeaderValue},
    middleware::Next,
};
use ringtail_api_model::ApiRoute;
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller, RequestTarget},
    quotas::RequestTurn,
};

use super::{Credential, credential, error::error_response, header_key, service};

/// The content type that `curl -d` sends.
const FORM: &str = "application/x-www-form-urlencoded";

/// Rejects a request that does not satisfy the route's policy. Otherwise passes the caller to the handler in `ReqData`.
pub(super) async fn authorize(
    route: ApiRoute,
    mut request: ServiceRequest,
    next: Next<BoxBody>,
) -> Result<ServiceResponse, Error> {
    let (caller, _turn) = match admit(route, request.request()).await {
        Ok(admitted) => admitted,
        Err(error) => {
            let response = error_response(route.path(), error);
            return Ok(request.into_response(response));
        }
    };
    let is_account = caller.account().is_some();
    request.extensions_mut().insert(caller);
    default_to_json(request.headers_mut());
    let mut response = next.call(request).await?;
    if is_account {
        response
            .headers_mut()
            .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    }
    Ok(response)
}

async fn admit(
    route: ApiRoute,
    request: &HttpRequest,
) -> Result<(ApiCaller, Option<RequestTurn>), ApiError> {
    let access = service::<AccessControl>(request)?;
    let caller = match credential(request)? {
        Credential::Header(secret) => access.authenticate(&secret)?,
        Credential::Cookie(value) => access.authenticate_cookie(&value).await?,
    };
    let target = request_target(request)?;
    let (domain, is_limited) = (target.domain.as_deref(), !is_revocation(route));
    // The wait comes first, because the caller can lose a role during it.
    let turn = if is_limited {
        access.wait_for_turn(&caller, domain).await?
    } else {
        None
    };
    access.authorize(&caller, route.policy(), &target)?;
    if is_limited && route.policy().is_administrative() && route.method() != "GET" {
        access.count_change(&caller, domain)?;
    }
    Ok((caller, turn))
}

/// Returns the site or team in the path.
pub(super) fn request_target(request: &HttpRequest) -> Result<RequestTarget, ApiError> {
    request.match_info().load().map_err(ApiError::invalid)
}

/// A leaked key, a session or a member must not be able to prevent its own revocation by using up a share.
const fn is_revocation(route: ApiRoute) -> bool {
    matches!(
        route,
        ApiRoute::RevokeKey
            | ApiRoute::RemoveTeamMember
            | ApiRoute::RemoveSiteMember
            | ApiRoute::RevokeAccountSession
            | ApiRoute::RevokeOtherSessions
            | ApiRoute::ChangePassword
    )
}

/// Treats the body as JSON if the client sent a key and either no content type or the form type.
///
/// Requests with a cookie must still declare JSON. An HTML form on another site cannot do that, and it cannot send
/// a key either.
fn default_to_json(headers: &mut HeaderMap) {
    let has_key = header_key(headers).is_ok();
    let content_type = headers.get(header::CONTENT_TYPE);
    if has_key && content_type.is_none_or(|value| value.as_bytes().starts_with(FORM.as_bytes())) {
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/json"),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_with_a_key_defaults_to_json() {
        let (key, json) = (Some(&b"Bearer key"[..]), Some("application/json"));
        for (authorization, content_type, expected) in [
            (key, None, json),
            (key, Some(FORM), json),
            (key, Some("text/plain"), Some("text/plain")),
            (None, None, None),
            (None, Some(FORM), Some(FORM)),
            (Some(&b"\xff"[..]), Some(FORM), Some(FORM)),
        ] {
            let mut headers = HeaderMap::new();
            if let Some(value) = authorization {
                headers.insert(
                    header::AUTHORIZATION,
                    HeaderValue::from_bytes(value).unwrap(),
                );
            }
            if let Some(value) = content_type {
                headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(value));
            }
            default_to_json(&mut headers);
            let actual = headers
                .get(header::CONTENT_TYPE)
                .map(|value| value.to_str().unwrap());
            assert_eq!(actual, expected, "{authorization:?} {content_type:?}");
        }
    }
}
