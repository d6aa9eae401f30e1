//! The two redirects of a single sign-on. A cookie ties the provider's response to the browser that started the flow.

use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder, http::header, web};
use ringtail_api_model::{
    AccountLinkToken, Reauthentication, SsoCallbackParameters, SsoRedirect, SsoStartParameters,
};
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::ApiCaller,
    accounts::{AccountService, SsoFlow, SsoOutcome},
};

use super::{
    HttpError,
    session::{
        base_path, cookie_name, cookie_value, cookies, is_encrypted, origin, replace_session,
    },
};

/// The time that a person has on the provider's pages.
const FLOW_SECONDS_MAX: u32 = 600;
const NEXT_BYTES_MAX: usize = 1_500;
const FAILED: &str = "/-/sign-in?sso=failed";
const LINKED: &str = "/-/account?sso=linked";
/// The number of unfinished flows in one browser. Each has a cookie, and proxies limit the size of all cookies together.
const FLOWS_MAX: usize = 3;
/// The number of characters of the provider's error that are logged.
const ERROR_CHARS_MAX: usize = 300;

type Accounts = web::Data<AccountService>;
type Response = Result<HttpResponse, HttpError>;

pub(super) async fn start(
    accounts: Accounts,
    request: HttpRequest,
    parameters: web::Query<SsoStartParameters>,
) -> Response {
    let Ok((url, flow)) = accounts.start_sso().await else {
        return Ok(redirect_to_page(&request, FAILED).finish());
    };
    let next = local_path(parameters.next.as_deref().unwrap_or_default());
    Ok(with_flow(redirect(&url), &request, &flow, next)?.finish())
}

pub(super) async fn start_invited(
    accounts: Accounts,
    request: HttpRequest,
    body: web::Json<AccountLinkToken>,
) -> Response {
    let (url, flow) = accounts
        .start_invited_sso(&body.token, &origin(&request)?)
        .await?;
    Ok(with_flow(HttpResponse::Ok(), &request, &flow, "/")?.json(SsoRedirect { url }))
}

pub(super) async fn start_linking(
    accounts: Accounts,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    body: web::Json<Reauthentication>,
) -> Response {
    let (url, flow) = accounts
        .start_linking_sso(&caller, &body, &origin(&request)?)
        .await?;
    Ok(with_flow(HttpResponse::Ok(), &request, &flow, LINKED)?.json(SsoRedirect { url }))
}

pub(super) async fn finish(
    accounts: Accounts,
    request: HttpRequest,
    parameters: web::Query<SsoCallbackParameters>,
) -> Response {
    let state = parameters.state.as_deref().unwrap_or_default();
    let name = flow_cookie_name(&request, state)?;
    let Some((flow, next)) = cookie_value(&request, &name).and_then(parse_flow) else {
        let reason = "the browser has no cookie of this sign-on; it has expired, or began at another address than public_url";
        tracing::warn!(reason, "single sign-on failed");
        return Ok(redirect_to_page(&request, FAILED).finish());
    };
    let outcome = match &parameters.code {
        Some(code) => {
            accounts
                .finish_sso(&flow, state, code, &origin(&request)?)
                .await
        }
        None => Err(provider_error(&parameters)),
    };
    let page = |path: &str| redirect_to_page(&request, path);
    let mut response = match outcome
        .inspect_err(|error| tracing::warn!(reason = error.message, "single sign-on failed"))
    {
        Ok(SsoOutcome::SignedIn(cookie)) => {
            replace_session(page(local_path(&next)), &request, &cookie).await?
        }
        Ok(SsoOutcome::NeedsSecondFactor(path)) => page(&path),
        Ok(SsoOutcome::Linked) => page(LINKED),
        Err(_) if next == LINKED => page("/-/account?sso=failed"),
        Err(error) if error.kind == ErrorKind::Forbidden => page("/-/sign-in?sso=no_account"),
        Err(_) => page(FAILED),
    };
    Ok(response
        .append_header(flow_cookie(&request, &name, "", 0))
        .finish())
}

fn provider_error(parameters: &SsoCallbackParameters) -> ApiError {
    let [error, description] = [&parameters.error, &parameters.error_description].map(|text| {
        String::from_iter(
            text.as_deref()
                .unwrap_or_default()
                .chars()
                .take(ERROR_CHARS_MAX),
        )
    });
    ApiError::invalid(format!(
        "the provider sent no code, but the error {error:?}: {description:?}"
    ))
}

/// Adds the cookie of a new flow, and removes those of the oldest ones. Browsers send the oldest cookie first.
fn with_flow(
    mut response: HttpResponseBuilder,
    request: &HttpRequest,
    flow: &SsoFlow,
    next: &str,
) -> Result<HttpResponseBuilder, ApiError> {
    let value = format!("{}.{}.{}", flow.secret, flow.token, hex::encode(next));
    response.append_header(flow_cookie(
        request,
        &flow_cookie_name(request, &flow.state())?,
        &value,
        FLOW_SECONDS_MAX,
    ));
    let prefix = flow_cookie_name(request, "")?;
    let earlier = Vec::from_iter(cookies(request).filter(|(name, _)| name.starts_with(&prefix)));
    for (name, _) in earlier.iter().rev().skip(FLOWS_MAX - 1) {
        response.append_header(flow_cookie(request, name, "", 0));
    }
    Ok(response)
}

fn parse_flow(cookie: &str) -> Option<(SsoFlow, String)> {
    let mut parts = cookie.split('.').map(str::to_owned);
    let flow = SsoFlow {
        secret: parts.next()?,
        token: parts.next()?,
    };
    Some((
        flow,
        String::from_utf8(hex::decode(parts.next()?).ok()?).ok()?,
    ))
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

fn redirect_to_page(request: &HttpRequest, path: &str) -> HttpResponseBuilder {
    redirect(&format!("{}{path}", base_path(request)))
}

/// Returns a name that includes the start of the state, so that several tabs can sign on at the same time.
fn flow_cookie_name(request: &HttpRequest, state: &str) -> Result<String, ApiError> {
    Ok(format!(
        "{}-sso-{}",
        cookie_name(request)?,
        state.get(..8).unwrap_or_default()
    ))
}

fn flow_cookie(
    request: &HttpRequest,
    name: &str,
    value: &str,
    seconds: u32,
) -> (header::HeaderName, String) {
    let (base, secure) = (
        base_path(request),
        if is_encrypted(request) {
            "; Secure"
        } else {
            ""
        },
    );
    (
        header::SET_COOKIE,
        format!(
            "{name}={value}; Path={base}/api/v1/sso; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}"
        ),
    )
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
