//! The command line's HTTP client.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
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
    output::{harmless_csv, harmless_json, remark},
};
use crate::exit::{Exit, ExitError};

/// Who follows what a node does bears it that the node is away for so long: it may be starting again.
const PATIENCE: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// What a data directory tells the commands on its node's machine.
pub struct LocalNode {
    /// The directory that the environment names.
    pub named: Option<PathBuf>,
    /// The directory where none is named.
    pub usual: PathBuf,
    /// Where its node serves HTTP, or did last; none before the first time.
    pub address: fn(&Path) -> Result<Option<String>, ExitError>,
    /// Its admin token; none before the node wrote one.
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
        let body = T::deserialize(&json).map_err(|error| {
            ExitError::failure(format!(
                "cannot read the server's response: {error}; use a ringtail binary of the server's version"
            ))
        })?;
        Ok(Self { json, body })
    }

    /// Returns one field as it arrived.
    pub(super) fn raw(&self, field: &str) -> &Value {
        self.json.get(field).unwrap_or(&Value::Null)
    }
}

/// Talks to one server.
pub(super) struct Client {
    http: reqwest::Client,
    base: String,
    token: Option<String>,
}

impl Client {
    /// Finds the server and the token: flags first, then the data directory. The token in it is shown to another server only
    /// when a flag names both.
    pub(super) fn connect(
        arguments: &ServerArguments,
        local: &LocalNode,
    ) -> Result<Self, ExitError> {
        let is_named = arguments.server.is_some() || arguments.token.is_some();
        let usual = Some(&local.usual).filter(|usual| !is_named && usual.is_dir());
        let named = local.named.as_ref();
        let named = named.filter(|_| arguments.server.is_none());
        let directory = arguments.data_dir.as_ref().or(named).or(usual);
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
        for authority in authorities(arguments.ca.as_deref())? {
            http = http.add_root_certificate(authority);
        }
        let http = http.build().map_err(ExitError::failure)?;
        Ok(Self { http, base, token })
    }

    /// Asks for a document.
    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<Reply<T>, ExitError> {
        self.send(Method::GET, path, None).await
    }

    /// Asks for a document, again and again while the server is away.
    pub(super) async fn get_patiently<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Reply<T>, ExitError> {
        let begun = Instant::now();
        loop {
            let answer = self.exchange(Method::GET, path, None).await;
            let is_away = match &answer {
                Ok((status, _)) => *status == StatusCode::SERVICE_UNAVAILABLE,
                Err(_) => true,
            };
            if !is_away || begun.elapsed() >= PATIENCE {
                return Reply::parse(self.document(answer?)?);
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Sends a document, and reads the answer.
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

    /// Changes a document.
    pub(super) async fn patch<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Reply<T>, ExitError> {
        let body = json_body(body)?;
        self.send(Method::PATCH, path, Some(body)).await
    }

    /// Removes a document.
    pub(super) async fn delete<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<Reply<T>, ExitError> {
        self.send(Method::DELETE, path, None).await
    }

    /// Sends bytes, and reads the answer.
    pub(super) async fn post_bytes<T: DeserializeOwned>(
        &self,
        path: &str,
        body: Vec<u8>,
    ) -> Result<Reply<T>, ExitError> {
        let body = (body, "application/octet-stream");
        self.send(Method::POST, path, Some(body)).await
    }

    /// A request with the caller's token.
    pub(super) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.base));
        match &self.token {
            Some(token) => request.bearer_auth(token),
            None => request,
        }
    }

    /// Writes to stdout the lines of JSON or the table that comes, as it comes. A last line that tells of an error is one.
    pub(super) async fn print(&self, request: RequestBuilder) -> Result<(), ExitError> {
        let sent = request.send().await;
        let mut response = sent.map_err(|error| self.unreachable(&error))?;
        let status = response.status();
        if !status.is_success() {
            let bytes = response.bytes().await;
            let bytes = bytes.map_err(|error| self.unreachable(&error))?;
            return Err(self.refusal(status, &bytes));
        }
        let kind = response.headers().get(CONTENT_TYPE);
        let is_csv = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/csv"));
        let warning = response.headers().get(WARNING);
        let warning = warning.and_then(|warning| warning.to_str().ok()?.split('"').nth(1));
        if let Some(warning) = warning {
            remark(&format!("warning: {warning}"));
        }
        let mut out = std::io::stdout().lock();
        let mut lines = LastLine::default();
        let mut open = Vec::new();
        while let Some(piece) = response
            .chunk()
            .await
            .map_err(|error| self.unreachable(&error))?
        {
            open.extend_from_slice(&piece);
            let ended = open.iter().rposition(|byte| *byte == b'\n');
            let whole: Vec<u8> = open.drain(..ended.map_or(0, |at| at + 1)).collect();
            let text = String::from_utf8_lossy(&whole);
            let shown = match is_csv {
                true => harmless_csv(&text),
                false => harmless_json(&text),
            };
            let written = out.write_all(shown.as_bytes()).and_then(|()| out.flush());
            // Whoever reads has gone.
            if written.is_err() {
                return Ok(());
            }
            lines.take(&piece);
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
        Reply::parse(self.document(self.exchange(method, path, body).await?)?)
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

    fn document(&self, (status, bytes): (StatusCode, Bytes)) -> Result<Value, ExitError> {
        if status.is_success() {
            return serde_json::from_slice(&bytes).map_err(|error| {
                let message = format!("the answer of {} is not JSON: {error}", self.base);
                ExitError::failure(message)
            });
        }
        Err(self.refusal(status, &bytes))
    }

    fn refusal(&self, status: StatusCode, body: &[u8]) -> ExitError {
        let mut refusal = refusal(status, body);
        if status == StatusCode::UNAUTHORIZED && self.token.as_deref().is_none_or(str::is_empty) {
            refusal.message += ". Give one in --token or RINGTAIL_TOKEN: the ring's first node has it in `admin.token` in \
                                its data directory, and commands on that machine find it there";
        }
        refusal
    }

    fn unreachable(&self, error: &reqwest::Error) -> ExitError {
        let reason = if error.is_connect() {
            not_connected(error)
        } else if error.is_body() || error.is_decode() {
            "it broke off, and what came is not all".to_owned()
        } else {
            error.to_string()
        };
        ExitError::new(
            Exit::Unreachable,
            format!("no answer from {}: {reason}", self.base),
        )
    }
}

fn json_body(body: &impl Serialize) -> Result<(Vec<u8>, &'static str), ExitError> {
    let bytes = serde_json::to_vec(body).map_err(ExitError::failure)?;
    Ok((bytes, "application/json"))
}

/// Reads where a server is; one that is named without a scheme does without TLS, as nodes do by default.
pub(super) fn server_address(text: &str) -> Result<String, String> {
    let text = text.trim();
    let address = match text.contains("://") {
        true => text.to_owned(),
        false => format!("http://{text}"),
    };
    let is_one = reqwest::Url::parse(&address)
        .is_ok_and(|url| ["http", "https"].contains(&url.scheme()) && url.has_host());
    match is_one {
        true => Ok(address.trim_end_matches('/').to_owned()),
        false => Err("write https://stats.example.org or http://127.0.0.1:8080".to_owned()),
    }
}

fn authorities(file: Option<&Path>) -> Result<Vec<Certificate>, ExitError> {
    let Some(file) = file else {
        return Ok(Vec::new());
    };
    let unreadable = |error: &dyn std::fmt::Display| {
        ExitError::new(Exit::Input, format!("{}: {error}", file.display()))
    };
    let text = std::fs::read(file).map_err(|error| unreadable(&error))?;
    let found = Certificate::from_pem_bundle(&text).map_err(|error| unreadable(&error))?;
    match found.is_empty() {
        true => Err(unreadable(&"it holds no certificate (PEM)")),
        false => Ok(found),
    }
}

/// Why no connection came about: the innermost cause tells it.
fn not_connected(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    let cause = cause.to_string();
    if cause.contains("certificate") {
        format!("{cause}; `--ca FILE` names an authority to trust")
    } else if cause.contains("corrupt message") {
        "it speaks no TLS: name it with http://".to_owned()
    } else {
        "nothing listens there, or it does not answer".to_owned()
    }
}

/// The last line of what comes piece by piece.
#[derive(Default)]
struct LastLine {
    /// The last one that has ended.
    ended: Vec<u8>,
    open: Vec<u8>,
}

impl LastLine {
    fn take(&mut self, piece: &[u8]) {
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            self.open.extend_from_slice(part);
            if part.ends_with(b"\n") {
                self.ended = std::mem::take(&mut self.open);
            }
        }
    }

    /// What it says has gone wrong.
    fn error(&self) -> Option<String> {
        let line: ErrorBody = serde_json::from_slice(&self.ended).ok()?;
        Some(line.error)
    }
}

/// Makes text safe as one segment of a path or one value of a query.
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
            "no node has served from {} yet",
            directory.display()
        ))),
    }
}

fn refusal(status: StatusCode, body: &[u8]) -> ExitError {
    let message = serde_json::from_slice::<ErrorBody>(body)
        .map(|body| body.error)
        .unwrap_or_else(|_| String::from_utf8_lossy(body).chars().take(300).collect());
    let exit = if status.is_client_error() {
        Exit::Refused
    } else {
        Exit::Failure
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
    fn a_server_is_understood_or_refused_with_an_example() {
        let check = |text: &str, expect: Option<&str>| {
            assert_eq!(server_address(text).ok().as_deref(), expect, "{text}");
        };
        check("127.0.0.1:8080", Some("http://127.0.0.1:8080"));
        check("localhost:8080/", Some("http://localhost:8080"));
        check("https://a.example/", Some("https://a.example"));
        check("[::1]:8080", Some("http://[::1]:8080"));
        for text in ["", "ftp://a.example", "http://", "a b"] {
            check(text, None);
        }
    }

    #[test]
    fn a_stream_has_failed_when_its_last_line_says_so() {
        for (pieces, expect) in [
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
            for piece in pieces {
                lines.take(piece.as_bytes());
            }
            assert_eq!(lines.error().as_deref(), expect, "{pieces:?}");
        }
    }

    #[test]
    fn a_refusal_carries_the_servers_words() {
        let error = refusal(StatusCode::CONFLICT, br#"{"error":"site exists"}"#);
        assert_eq!(error.exit, Exit::Refused);
        assert_eq!(error.message, "site exists (409)");
        let error = refusal(StatusCode::BAD_GATEWAY, b"upstream");
        assert_eq!(error.exit, Exit::Failure);
    }
}
