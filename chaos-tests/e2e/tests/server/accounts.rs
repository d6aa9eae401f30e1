//! Tests of accounts, sessions, teams and sharing with real nodes.

mod address;
mod claims;
mod credentials;
mod guessing;
mod guests;
mod holdings;
mod links;
mod matrix;
mod quotas;
mod recipients;
mod replication;
mod sharing;
mod sites;
mod sources;
mod sso;
mod teams;

use std::{
    io::Write as _,
    process::{Output, Stdio},
    sync::Mutex,
};

use hmac::{Hmac, KeyInit as _, Mac as _};
use reqwest::{Method, StatusCode, header::SET_COOKIE};
use ringtail_harness::client::USER_AGENT;
use serde_json::{Value, json};
use sha1::Sha1;

use crate::support::{TestNode, binary_command, http_client_builder, with_fields};

const PASSWORD: &str = "plum orbit lantern";
const OTHER_PASSWORD: &str = "walnut harbor static";
const SESSION: &str = "/api/v1/session";
const SIGN_IN: &str = "/api/v1/sign-in";
const SITES: &str = "/api/v1/sites";
const USE_LINK: &str = "/api/v1/account-links/use";
const INSPECT_LINK: &str = "/api/v1/account-links/inspect";
const ACCEPT: &str = "/api/v1/account/invitations";
/// Lets a test choose its client address.
const BEHIND_PROXY: (&str, &str) = ("RINGTAIL_TRUSTED_PROXIES", "[127.0.0.1/32]");

/// A response.
#[derive(Debug)]
struct Reply {
    status: u16,
    headers: reqwest::header::HeaderMap,
    body: Value,
}

impl Reply {
    /// Returns the body, and panics unless the request succeeded.
    #[track_caller]
    fn ok(self) -> Value {
        assert!((200..300).contains(&self.status), "{self:?}");
        self.body
    }

    #[track_caller]
    fn assert_error(&self, status: u16, code: &str) {
        assert_eq!(
            (self.status, self.body["code"].as_str().unwrap_or_default()),
            (status, code),
            "{self:?}"
        );
    }
}

/// A client that keeps its cookie and sends the headers of the node's own page.
struct Browser {
    client: reqwest::Client,
    base: String,
    cookie: Mutex<String>,
    headers: Vec<(&'static str, String)>,
}

impl Browser {
    fn new(node: &TestNode) -> Self {
        let client = http_client_builder()
            .pool_max_idle_per_host(0)
            .redirect(reqwest::redirect::Policy::none());
        Self {
            client: client.build().unwrap(),
            base: node.http.clone(),
            cookie: Mutex::default(),
            headers: vec![("sec-fetch-site", "same-origin".to_owned())],
        }
    }

    fn with_key(node: &TestNode, key: &str) -> Self {
        Self::new(node).with_headers(&[("authorization", &format!("Bearer {}", key.trim()))])
    }

    /// Replaces all headers except the cookie.
    fn with_headers(self, headers: &[(&'static str, &str)]) -> Self {
        let headers = headers
            .iter()
            .map(|(name, value)| (*name, (*value).to_owned()))
            .collect();
        Self { headers, ..self }
    }

    /// Returns a client for a node that has a copy of this cookie.
    fn at(&self, node: &TestNode) -> Self {
        Self {
            cookie: self.cookie().into(),
            ..Self::new(node)
        }
    }

    fn cookie(&self) -> String {
        self.cookie.lock().unwrap().clone()
    }

    /// Sends a request. The body of a successful stream is not read.
    async fn send(&self, method: Method, path: &str, body: Value) -> Reply {
        let mut request = self
            .client
            .request(method, format!("{}{path}", self.base))
            .header("cookie", self.cookie());
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }
        let response = if body.is_null() {
            request
        } else {
            request.json(&body)
        }
        .send()
        .await
        .unwrap();
        let (status, headers) = (response.status(), response.headers().clone());
        if let Some(cookie) = headers.get(SET_COOKIE) {
            cookie
                .to_str()
                .unwrap()
                .split(';')
                .next()
                .unwrap()
                .clone_into(&mut self.cookie.lock().unwrap());
        }
        let is_stream = status == StatusCode::OK && response.content_length().is_none();
        let text = if is_stream {
            String::new()
        } else {
            response.text().await.unwrap()
        };
        let body = serde_json::from_str(&text).unwrap_or(Value::String(text));
        Reply {
            status: status.as_u16(),
            headers,
            body,
        }
    }

    async fn get(&self, path: &str) -> Reply {
        self.send(Method::GET, path, Value::Null).await
    }

    async fn post(&self, path: &str, body: Value) -> Reply {
        self.send(Method::POST, path, body).await
    }

    async fn patch(&self, path: &str, body: Value) -> Reply {
        self.send(Method::PATCH, path, body).await
    }

    async fn delete(&self, path: &str) -> Reply {
        self.send(Method::DELETE, path, Value::Null).await
    }

    async fn sign_in(&self, email: &str, password: &str) -> Reply {
        self.post(SIGN_IN, json!({"email": email, "password": password}))
            .await
    }

    /// Returns the status of the session, without renewing the cookie.
    async fn status(&self) -> u16 {
        self.get(SITES).await.status
    }

    async fn user_id(&self) -> u64 {
        self.get(SESSION).await.ok()["user"]["id"].as_u64().unwrap()
    }

    /// Adds a site, and returns the path of its team.
    async fn add_site(&self, domain: &str) -> String {
        let site = self.post(SITES, json!({"domain": domain})).await.ok();
        format!("/api/v1/teams/{}", site["team"]["id"])
    }

    /// Creates a team, and returns its path.
    async fn add_team(&self) -> String {
        let team = self
            .post("/api/v1/teams", json!({"name": "Second"}))
            .await
            .ok();
        format!("/api/v1/teams/{}", team["id"])
    }

    /// Creates a key for a site, and returns its secret.
    async fn add_key(&self, site: &str, scope: &str) -> String {
        let key = json!({"site": site, "scope": scope, "name": scope});
        self.post("/api/v1/keys", key).await.ok()["secret"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    /// Creates a shared link to `shop.test`, and returns a client that uses it.
    async fn add_link(&self, node: &TestNode, link: Value) -> Self {
        let link = self.post("/api/v1/sites/shop.test/links", link).await.ok();
        Self::with_key(
            node,
            link["url"]
                .as_str()
                .unwrap()
                .split_once("token=")
                .unwrap()
                .1,
        )
    }

    /// Creates an invitation for the team or site at this path, and returns its token.
    async fn invite(&self, path: &str, invitation: Value) -> String {
        token_in(
            self.post(&format!("{path}/invitations"), invitation)
                .await
                .ok()["url"]
                .as_str()
                .unwrap(),
        )
    }
}

fn operator(node: &TestNode) -> Browser {
    Browser::with_key(node, &node.token())
}

/// Creates an account and signs it in.
async fn new_user(node: &TestNode, email: &str) -> Browser {
    operator(node)
        .post(
            "/api/v1/users",
            json!({"email": email, "password": PASSWORD}),
        )
        .await
        .ok();
    signed_in(node, email).await
}

async fn signed_in(node: &TestNode, email: &str) -> Browser {
    let browser = Browser::new(node);
    browser.sign_in(email, PASSWORD).await.ok();
    browser
}

/// Gives a user a role in the team or site at this path.
async fn grant(node: &TestNode, path: &str, email: &str, role: &str) {
    operator(node)
        .post(
            &format!("{path}/members"),
            json!({"email": email, "role": role}),
        )
        .await
        .ok();
}

/// Sends events with the operator's key, and returns how many were accepted. An event is a page view unless it has a name.
async fn send_events(node: &TestNode, site: &str, events: impl IntoIterator<Item = Value>) -> u64 {
    let view = json!({"name": "pageview", "url": format!("https://{site}/"), "visitor": "a", "user_agent": USER_AGENT});
    let events = Vec::from_iter(
        events
            .into_iter()
            .map(|fields| with_fields(view.clone(), fields)),
    );
    let receipt = operator(node)
        .post("/api/v1/events", json!({"site": site, "events": events}))
        .await;
    receipt.body["accepted"].as_u64().unwrap_or_default()
}

/// Returns the id at the end of a team's path.
fn team_id(path: &str) -> u64 {
    path.rsplit('/').next().unwrap().parse().unwrap()
}

/// Returns the token of the link in a text.
fn token_in(text: &str) -> String {
    let (_, rest) = text
        .split_once("/-/link#")
        .unwrap_or_else(|| panic!("no link in {text}"));
    rest.split_whitespace().next().unwrap().to_owned()
}

/// Returns one field of each entry of a list.
fn column(list: &Value, field: &str) -> Value {
    list.as_array()
        .unwrap()
        .iter()
        .map(|entry| entry[field].clone())
        .collect()
}

/// Runs a command with this standard input.
fn cli_with_input(node: &TestNode, arguments: &[&str], input: &str) -> Output {
    let mut command = binary_command();
    command
        .args(arguments)
        .arg("--data-dir")
        .arg(node.data.path());
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child
        .stdin
        .take()
        .unwrap()
        .write_all(input.as_bytes())
        .unwrap();
    child.wait_with_output().unwrap()
}

/// Computes the TOTP code of a time step (RFC 6238), independently of the node's library.
fn totp(secret: &Value, step: i64) -> String {
    let alphabet = base32::Alphabet::Rfc4648 { padding: false };
    let key = base32::decode(alphabet, secret.as_str().unwrap()).unwrap();
    let mac = Hmac::<Sha1>::new_from_slice(&key).unwrap();
    let digest = mac.chain_update(step.to_be_bytes()).finalize().into_bytes();
    let offset = usize::from(digest[19] & 15);
    let number = u32::from_be_bytes(digest[offset..offset + 4].try_into().unwrap());
    format!("{:06}", (number & 0x7fff_ffff) % 1_000_000)
}

/// A second factor that a test has enabled.
struct EnabledFactor {
    secret: Value,
    /// The step that enabling has used up.
    step: i64,
    recovery_codes: Value,
}

async fn enable_totp(browser: &Browser) -> EnabledFactor {
    let secret = browser
        .post("/api/v1/account/totp", json!({"password": PASSWORD}))
        .await
        .ok()["secret"]
        .take();
    let step = jiff::Timestamp::now().as_second() / 30;
    let mut enabled = browser
        .post(
            "/api/v1/account/totp/enable",
            json!({"totp": totp(&secret, step)}),
        )
        .await
        .ok();
    EnabledFactor {
        secret,
        step,
        recovery_codes: enabled["recovery_codes"].take(),
    }
}
