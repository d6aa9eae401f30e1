//! The two redirects of a single sign-on. A cookie ties the provider's response to the browser that started the flow.

use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder, http::header, web};
use ringtail_api_model::{SsoCallbackParameters, SsoStartParameters};
use ringtail_services::{
    ApiError,
    accounts::{AccountService, SsoOutcome},
};

use super::{
    HttpError,
    session::{cookie_name, cookie_value, is_encrypted, origin, replace_session},
};

/// The time that a person has on the provider's pages.
const FLOW_SECONDS_MAX: u32 = 600;
const NEXT_BYTES_MAX: usize = 1_500;
const FAILED: &str = "/-/sign-in?sso=failed";

pub(super) async fn start(
    accounts: web::Data<AccountService>,
    request: HttpRequest,
    parameters: web::Query<SsoStartParameters>,
) -> Result<HttpResponse, HttpError> {
    let Ok((url, secret)) = accounts.start_sso().await else {
        return Ok(redirect(FAILED).finish());
    };
    let next = hex::encode(local_path(parameters.next.as_deref().unwrap_or_default()));
    let cookie = flow_cookie(&request, &format!("{secret}.{next}"), FLOW_SECONDS_MAX)?;
    Ok(redirect(&url)
        .append_header((header::SET_COOKIE, cookie))
        .finish())
}

pub(super) async fn finish(
    accounts: web::Data<AccountService>,
    request: HttpRequest,
    parameters: web::Query<SsoCallbackParameters>,
) -> Result<HttpResponse, HttpError> {
    let flow = cookie_value(&request, &flow_cookie_name(&request)?)
        .and_then(|value| value.split_once('.'));
    let (Some((secret, next)), Some(state), Some(code)) =
        (flow, &parameters.state, &parameters.code)
    else {
        return Ok(redirect(FAILED).finish());
    };
    let next = String::from_utf8(hex::decode(next).unwrap_or_default()).unwrap_or_default();
    let mut response = match accounts
        .finish_sso(secret, state, code, &origin(&request)?)
        .await
    {
        Ok(SsoOutcome::SignedIn(cookie)) => {
            replace_session(redirect(local_path(&next)), &request, &cookie).await?
        }
        Ok(SsoOutcome::NeedsSecondFactor(path)) => redirect(&path),
        Ok(SsoOutcome::NoAccount) => redirect("/-/sign-in?sso=no_account"),
        Err(_) => redirect(FAILED),
    };
    Ok(response
        .append_header((header::SET_COOKIE, flow_cookie(&request, "", 0)?))
        .finish())
}

/// Returns `text` if every browser reads it as a path on this host, and `/` otherwise. Browsers treat a backslash as a
/// slash and ignore tabs and line breaks.
fn local_path(text: &str) -> &str {
    let is_plain = text
        .bytes()
        .all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    let path = text.split(['?', '#']).next().unwrap_or_default();
    if is_plain && path.starts_with('/') && !path.contains("//") && text.len() <= NEXT_BYTES_MAX {
        text
    } else {
        "/"
    }
}

fn redirect(location: &str) -> HttpResponseBuilder {
    let mut response = HttpResponse::SeeOther();
    response
        .insert_header((header::LOCATION, location))
        .insert_header((header::CACHE_CONTROL, "no-store"));
    response
}

fn flow_cookie_name(request: &HttpRequest) -> Result<String, ApiError> {
    Ok(format!("{}-sso", cookie_name(request)?))
}

fn flow_cookie(request: &HttpRequest, value: &str, seconds: u32) -> Result<String, ApiError> {
    let (name, secure) = (
        flow_cookie_name(request)?,
        if is_encrypted(request) {
            "; Secure"
        } else {
            ""
        },
    );
    Ok(format!(
        "{name}={value}; Path=/api/v1/sso; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_path_on_this_host_is_a_redirect_target() {
        let page = "/shop.test?f=is,referrer,https://a.test#top";
        assert_eq!(local_path(page), page);
        for text in [
            "",
            "https://evil.test",
            "//evil.test",
            "/\\evil.test",
            "/\t/evil.test",
            "/.//evil.test",
            "evil.test",
            "javascript:alert(1)",
            "/a\r\nset-cookie: a=b",
            &"/a".repeat(NEXT_BYTES_MAX),
        ] {
            assert_eq!(local_path(text), "/", "{text:?}");
        }
    }
}
