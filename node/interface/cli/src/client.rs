//! The command line's HTTP client.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use reqwest::{
    Certificate, Method, RequestBuilder, StatusCode,
    header::{CONTENT_TYPE, WARNING},
};
use ringtail_api_model::ErrorBody;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{
    command::ServerArguments,
    output::{escape_csv, escape_json, print_note},
};
use crate::exit::{ExitError, ExitKind};

/// How long polling tolerates an unavailable node, which may be restarting.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The means by which commands find a node on the same machine through its data directory.
pub struct LocalNode {
    /// The data directory set in the environment.
    pub configured_directory: Option<PathBuf>,
    /// The default data directory.
    pub default_directory: PathBuf,
    /// Reads the node's current or last HTTP address. Returns `None` if the node has never served.
    pub address: fn(&Path) -> Result<Option<String>, ExitError>,
    /// Reads the node's admin token. Returns `None` if the node has not written one yet.
    pub token: fn(&Path) -> Result<Option<String>, ExitError>,
}

/// A successful response.
pub(super) struct Reply<T> {
    /// The response as it arrived. `--json` prints this, so that fields of newer servers are not lost.
    pub(super) json: Value,
    pub(super) body: T,
}

impl<T: DeserializeOwned> Reply<T> {
    pub(super) fn parse(json: Value) -> Result<Self, ExitError> {
        let body = T::deserialize(&json).map_err(unreadable_response)?;
        Ok(Self { json, body })
    }

    /// Returns one field as it arrived.
    pub(super) fn raw(&self, field: &str) -> &Value {
        self.json.get(field).unwrap_or(&Value::Null)
    }
}

/// Explains a response that does not have the expected type.
pub(super) fn unreadable_response(error: impl std::fmt::Display) -> ExitError {
    ExitError::failure(format!(
        "cannot read the server's response: {error}; use a ringtail binary of the server's version"
    ))
}

/// A request that did not succeed.
pub(super) struct FailedRequest {
    /// The status of the response, or `None` if there was no complete response.
    pub(super) status: Option<StatusCode>,
    pub(super) error: ExitError,
}

/// An HTTP client for one server.
#[derive(Clone)]
pub(super) struct Client {
    http: reqwest::Client,
    base: String,
    /// The user and password for a proxy's Basic authentication.
    proxy_login: Option<(String, String)>,
    token: Option<String>,
}

impl Client {
    /// Finds the server and the token, from the flags first and then from the data directory. The directory's token is
    /// sent to another server only if flags specify both.
    pub(super) fn connect(
        arguments: &ServerArguments,
        local: &LocalNode,
    ) -> Result<Self, ExitError> {
        let is_explicit = arguments.server.is_some() || arguments.token.is_some();
        let default_directory = Some(&local.default_directory)
            .filter(|default_directory| !is_explicit && default_directory.is_dir());
        let configured = local.configured_directory.as_ref();
        let configured = configured.filter(|_| arguments.server.is_none());
        let directory = arguments
            .data_dir
            .as_ref()
            .or(configured)
            .or(default_directory);
        let base = match (&arguments.server, directory) {
            (Some(server), _) => server.clone(),
            (None, Some(directory)) => address_of(directory, local)?,
            (None, None) => "http://127.0.0.1:8080".to_owned(),
        };
        let token = match (&arguments.token, directory) {
            (Some(token), _) => Some(token.clone()),
            (None, Some(directory)) => (local.token)(directory)?,
            (None, None) => None,
        };
        let mut http = reqwest::Client::builder().no_proxy();
        let (base, proxy_login) = split_login(&base);
        if proxy_login.is_some() {
            // Unlike `Authorization`, the key header would follow a redirect to another host.
            http = http.redirect(reqwest::redirect::Policy::none());
        }
        for authority in load_ca_certificates(arguments.ca.as_deref())? {
            http = http.add_root_certificate(authority);
        }
        let http = http.build().map_err(ExitError::failure)?;
        Ok(Self {
            http,
            base,
            proxy_login,
            token,
        })
    }

    /// Returns a client with the same key for another node of the ring.
    pub(super) fn at(&self, address: &str) -> Self {
        Self {
            base: address.to_owned(),
            proxy_login: self.proxy_login.clone().filter(|_| address == self.base),
            ..self.clone()
        }
    }

    pub(super) fn address(&self) -> &str {
        &self.base
    }

    /// Fetches a JSON document.
    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<Reply<T>, ExitError> {
        self.send(Method::GET, path, None).await
    }

    /// Fetches all pages of a list and joins their entries, which are in `field`. `path` must have a query string.
    pub(super) async fn get_all_pages<T: DeserializeOwned>(
        &self,
        path: &str,
        field: &str,
    ) -> Result<Reply<T>, ExitError> {
        let (mut entries, mut after) = (Vec::new(), String::new());
        loop {
            let mut page = self.get::<Value>(&format!("{path}{after}")).await?.body;
            if let Some(Value::Array(more)) = page.get_mut(field).map(Value::take) {
                entries.extend(more);
            }
            match page.get("next").and_then(Value::as_str) {
                Some(next) => after = format!("&after={}", encoded(next)),
                None => return Reply::parse(serde_json::json!({field: entries})),
            }
        }
    }

    /// Fetches a JSON document, retrying while the server is unavailable.
    pub(super) async fn get_with_retries<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Reply<T>, ExitError> {
        let started = Instant::now();
        loop {
            let response = self.exchange(Method::GET, path, None).await;
            let is_unavailable = match &response {
                Ok((status, _)) => *status == StatusCode::SERVICE_UNAVAILABLE,
                Err(_) => true,
            };
            if !is_unavailable || started.elapsed() >= RETRY_TIMEOUT {
                return Reply::parse(self.parse_response(response?)?);
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Posts a JSON document and returns the response.
    pub(super) async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Reply<T>, ExitError> {
        let body = json_body(body)?;
        self.send(Method::POST, path, Some(body)).await
    }

    /// Calls a route that takes no body.
    pub(super) async fn post_empty<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Reply<T>, ExitError> {
        self.send(Method::POST, path, None).await
    }

    /// Patches a resource and returns the response.
    pub(super) async fn patch<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Reply<T>, ExitError> {
        let body = json_body(body)?;
        self.send(Method::PATCH, path, Some(body)).await
    }

    /// Deletes a resource and returns the response.
    pub(super) async fn delete<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Reply<T>, ExitError> {
        self.send(Method::DELETE, path, None).await
    }

    /// Posts a body of the given content type. An error includes the response's status, so that the caller can decide
    /// whether to retry.
    pub(super) async fn try_post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: (Vec<u8>, &str),
    ) -> Result<Reply<T>, FailedRequest> {
        let response = self.exchange(Method::POST, path, Some(body)).await;
        let status = response.as_ref().ok().map(|(status, _)| *status);
        let reply = response.and_then(|response| Reply::parse(self.parse_response(response)?));
        reply.map_err(|error| FailedRequest { status, error })
    }

    /// Builds a request with the caller's token.
    pub(super) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let mut request = self.http.request(method, format!("{}{path}", self.base));
        if let Some((user, password)) = &self.proxy_login {
            request = request.basic_auth(user, Some(password));
        }
        match &self.token {
            Some(token) if self.proxy_login.is_some() => {
                request.header("x-ringtail-key", token.as_str())
            }
            Some(token) => request.bearer_auth(token),
            None => request,
        }
    }

    /// Streams a JSON Lines or CSV response to stdout. Fails if the last line is an error object.
    pub(super) async fn print(&self, request: RequestBuilder) -> Result<(), ExitError> {
        self.print_after("", request).await
    }

    /// Like [`Self::print`], but starts with a byte order mark.
    pub(super) async fn print_with_bom(&self, request: RequestBuilder) -> Result<(), ExitError> {
        self.print_after("\u{feff}", request).await
    }

    async fn print_after(&self, prefix: &str, request: RequestBuilder) -> Result<(), ExitError> {
        let sent = request.send().await;
        let mut response = sent.map_err(|error| self.unreachable(&error))?;
        let status = response.status();
        if !status.is_success() {
            let bytes = response.bytes().await;
            let bytes = bytes.map_err(|error| self.unreachable(&error))?;
            return Err(self.rejection(status, &bytes));
        }
        let kind = response.headers().get(CONTENT_TYPE);
        let is_csv = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/csv"));
        let warning = response.headers().get(WARNING);
        let warning = warning.and_then(|warning| warning.to_str().ok()?.split('"').nth(1));
        if let Some(warning) = warning {
            print_note(&format!("warning: {warning}"));
        }
        let mut out = std::io::stdout().lock();
        // The reader has closed stdout.
        if out.write_all(prefix.as_bytes()).is_err() {
            return Ok(());
        }
        let mut lines = LastLine::default();
        let mut open = Vec::new();
        while let Some(chunk) = response
            .chunk()
            .await
            .map_err(|error| self.unreachable(&error))?
        {
            open.extend_from_slice(&chunk);
            let last_newline = open.iter().rposition(|byte| *byte == b'\n');
            let complete_lines: Vec<u8> =
                open.drain(..last_newline.map_or(0, |at| at + 1)).collect();
            let text = String::from_utf8_lossy(&complete_lines);
            let shown = if is_csv {
                escape_csv(&text)
            } else {
                escape_json(&text)
            };
            let written = out.write_all(shown.as_bytes()).and_then(|()| out.flush());
            // The reader has closed stdout.
            if written.is_err() {
                return Ok(());
            }
            lines.push(&chunk);
        }
        lines
            .error()
            .map_or(Ok(()), |message| Err(ExitError::failure(message)))
    }

    async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<(Vec<u8>, &str)>,
    ) -> Result<Reply<T>, ExitError> {
        Reply::parse(self.parse_response(self.exchange(method, path, body).await?)?)
    }

    async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: Option<(Vec<u8>, &str)>,
    ) -> Result<(StatusCode, Bytes), ExitError> {
        let mut request = self.request(method, path);
        if let Some((bytes, content_type)) = body {
            request = request.header("content-type", content_type).body(bytes);
        }
        let response = request
            .send()
            .await
            .map_err(|error| self.unreachable(&error))?;
        let status = response.status();
        let bytes = response
            .bytes()
            .await
            .map_err(|error| self.unreachable(&error))?;
        Ok((status, bytes))
    }

    fn parse_response(&self, (status, bytes): (StatusCode, Bytes)) -> Result<Value, ExitError> {
        if status.is_success() {
            return serde_json::from_slice(&bytes).map_err(|error| {
                let message = format!("the response from {} is not JSON: {error}", self.base);
                ExitError::failure(message)
            });
        }
        Err(self.rejection(status, &bytes))
    }

    fn rejection(&self, status: StatusCode, body: &[u8]) -> ExitError {
        let mut rejection = rejection(status, body);
        if status == StatusCode::UNAUTHORIZED && self.token.as_deref().is_none_or(str::is_empty) {
            rejection.message += ". Pass a key or the admin token with --key or RINGTAIL_TOKEN. The admin token is in \
                 `admin.token` in the data directory of the ring's first node, where commands on that machine \
                 find it automatically";
        }
        rejection
    }

    fn unreachable(&self, error: &reqwest::Error) -> ExitError {
        let reason = if error.is_connect() {
            describe_connect_error(error)
        } else if error.is_body() || error.is_decode() {
            "the connection was lost and the output is incomplete".to_owned()
        } else {
            error.to_string()
        };
        ExitError::new(
            ExitKind::Unreachable,
            format!("no response from {}: {reason}", self.base),
        )
    }
}

pub(super) fn json_body(body: &impl Serialize) -> Result<(Vec<u8>, &'static str), ExitError> {
    let bytes = serde_json::to_vec(body).map_err(ExitError::failure)?;
    Ok((bytes, "application/json"))
}

/// Parses a server address. An address without a scheme uses plain HTTP, as nodes do by default.
pub(super) fn server_address(text: &str) -> Result<String, String> {
    let text = text.trim();
    let address = if text.contains("://") {
        text.to_owned()
    } else {
        format!("http://{text}")
    };
    let is_valid = reqwest::Url::parse(&address)
        .is_ok_and(|url| ["http", "https"].contains(&url.scheme()) && url.has_host());
    if is_valid && !address.contains(['?', '#']) {
        Ok(address.trim_end_matches('/').to_owned())
    } else {
        Err(
            "expected an address like https://stats.example.org or http://127.0.0.1:8080"
                .to_owned(),
        )
    }
}

/// Separates the user and password from an address, so that messages do not show them.
fn split_login(address: &str) -> (String, Option<(String, String)>) {
    let url = reqwest::Url::parse(address).ok();
    let Some(url) = url.filter(|url| !url.username().is_empty()) else {
        return (address.to_owned(), None);
    };
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let password = decoded(url.password().unwrap_or_default());
    let (origin, path) = (
        url.origin().ascii_serialization(),
        url.path().trim_end_matches('/'),
    );
    (
        format!("{origin}{path}"),
        Some((decoded(url.username()), password)),
    )
}

fn load_ca_certificates(file: Option<&Path>) -> Result<Vec<Certificate>, ExitError> {
    let Some(file) = file else {
        return Ok(Vec::new());
    };
    let unreadable = |error: &dyn std::fmt::Display| {
        ExitError::new(ExitKind::Input, format!("{}: {error}", file.display()))
    };
    let text = std::fs::read(file).map_err(|error| unreadable(&error))?;
    let found = Certificate::from_pem_bundle(&text).map_err(|error| unreadable(&error))?;
    if found.is_empty() {
        Err(unreadable(&"the file contains no PEM certificate"))
    } else {
        Ok(found)
    }
}

/// Describes a connection failure by its innermost cause.
fn describe_connect_error(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    let cause = cause.to_string();
    if cause.contains("certificate") {
        format!("{cause}; use `--ca FILE` to trust a certificate authority")
    } else if cause.contains("corrupt message") {
        "the server does not use TLS; use an http:// address".to_owned()
    } else {
        "the connection was refused or timed out".to_owned()
    }
}

/// Tracks the last line of a chunked response.
#[derive(Default)]
struct LastLine {
    /// The last complete line.
    complete: Vec<u8>,
    partial: Vec<u8>,
}

impl LastLine {
    fn push(&mut self, chunk: &[u8]) {
        for part in chunk.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(part);
            if part.ends_with(b"\n") {
                self.complete = std::mem::take(&mut self.partial);
            }
        }
    }

    /// Returns the error message in the last line, if it has one.
    fn error(&self) -> Option<String> {
        let line: ErrorBody = serde_json::from_slice(&self.complete).ok()?;
        Some(line.error)
    }
}

/// Percent-encodes text for use as a path segment or a query value.
pub(super) fn encoded(text: &str) -> String {
    /// Everything but the unreserved characters of RFC 3986.
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

fn address_of(directory: &Path, local: &LocalNode) -> Result<String, ExitError> {
    match (local.address)(directory)? {
        Some(address) => Ok(format!("http://{address}")),
        None => Err(ExitError::damaged(format!(
            "no node has been started with the data directory {} yet",
            directory.display()
        ))),
    }
}

fn rejection(status: StatusCode, body: &[u8]) -> ExitError {
    let message = serde_json::from_slice::<ErrorBody>(body)
        .map(|body| body.error)
        .unwrap_or_else(|_| String::from_utf8_lossy(body).chars().take(300).collect());
    let exit = if status.is_client_error() {
        ExitKind::Rejected
    } else {
        ExitKind::Failure
    };
    ExitError::new(exit, format!("{message} ({})", status.as_u16()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_keeps_unknown_fields_and_reports_missing_ones() {
        use ringtail_api_model::RemovedRecord;

        let json = serde_json::json!({"id": 7, "added_later": true});
        let reply = Reply::<RemovedRecord>::parse(json.clone()).unwrap();
        assert_eq!((reply.body.id, reply.json), (7, json));
        let error = Reply::<RemovedRecord>::parse(serde_json::json!({}))
            .err()
            .unwrap();
        assert!(error.message.contains("missing field `id`"), "{error}");
    }

    #[test]
    fn everything_but_plain_letters_is_encoded() {
        assert_eq!(encoded("a b/ü.com?"), "a%20b%2F%C3%BC.com%3F");
    }

    #[test]
    fn server_address_is_parsed_or_rejected() {
        let check = |text: &str, expected: Option<&str>| {
            assert_eq!(server_address(text).ok().as_deref(), expected, "{text}");
        };
        check("127.0.0.1:8080", Some("http://127.0.0.1:8080"));
        check("localhost:8080/", Some("http://localhost:8080"));
        check("https://a.example/", Some("https://a.example"));
        check("[::1]:8080", Some("http://[::1]:8080"));
        check("a.example/stats/", Some("http://a.example/stats"));
        for text in ["", "ftp://a.example", "http://", "a b", "a.example/?b"] {
            check(text, None);
        }
    }

    #[test]
    fn proxy_login_is_decoded_and_removed_from_the_address() {
        let (base, login) = split_login("https://office:a%40b@a.example:8443/stats");
        assert_eq!(base, "https://a.example:8443/stats");
        assert_eq!(login, Some(("office".to_owned(), "a@b".to_owned())));
    }

    #[test]
    fn stream_fails_if_its_last_line_is_an_error() {
        for (chunks, expected) in [
            (&["{\"cursor\":\"00\"}\n"][..], None),
            (&["{\"error\":\"early\"}\n{\"cursor\":\"00\"}\n"], None),
            (
                &["{\"name\":\"a\"}\n{\"err", "or\":\"gone\"}", "\n"],
                Some("gone"),
            ),
            (&["{\"error\":\"cut"], None),
            (&[], None),
        ] {
            let mut lines = LastLine::default();
            for chunk in chunks {
                lines.push(chunk.as_bytes());
            }
            assert_eq!(lines.error().as_deref(), expected, "{chunks:?}");
        }
    }

    #[test]
    fn rejection_includes_the_server_message() {
        let error = rejection(StatusCode::CONFLICT, br#"{"error":"site exists"}"#);
        assert_eq!(error.exit, ExitKind::Rejected);
        assert_eq!(error.message, "site exists (409)");
        let error = rejection(StatusCode::BAD_GATEWAY, b"upstream");
        assert_eq!(error.exit, ExitKind::Failure);
    }
}
