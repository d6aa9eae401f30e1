//! An OpenID provider that sends whatever claims a test gives it. The browser suite uses a complete provider.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use hmac::{Hmac, KeyInit as _, Mac as _};
use reqwest::Url;
use serde_json::{Value, json};
use sha2::Sha256;
use tempfile::NamedTempFile;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy, sink},
    net::TcpListener,
};

use crate::{accounts::Browser, support::with_fields};

const SECRET: &str = "client secret";

pub(super) struct Provider {
    issuer: String,
    secret_file: NamedTempFile,
    /// The response for each path.
    responses: Arc<Mutex<HashMap<&'static str, Value>>>,
}

impl Provider {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let provider = Self {
            issuer: format!("http://{}", listener.local_addr().unwrap()),
            secret_file: NamedTempFile::new().unwrap(),
            responses: Arc::default(),
        };
        std::fs::write(&provider.secret_file, SECRET).unwrap();
        provider.respond("/keys", json!({"keys": []}));
        provider.announce_algorithm("HS256");
        let responses = Arc::clone(&provider.responses);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (mut stream, mut line) = (BufReader::new(stream), String::new());
                stream.read_line(&mut line).await.unwrap();
                let body = responses.lock().unwrap()[line.split(' ').nth(1).unwrap()].to_string();
                let head = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: application/json";
                stream
                    .write_all(format!("{head}\r\n\r\n{body}").as_bytes())
                    .await
                    .unwrap();
                stream.shutdown().await.unwrap();
                drop(copy(&mut stream, &mut sink()).await);
            }
        });
        provider
    }

    pub(super) fn environment(&self) -> Vec<(&str, &str)> {
        vec![
            ("RINGTAIL_OIDC_ISSUER", &self.issuer),
            ("RINGTAIL_OIDC_CLIENT_ID", "ringtail"),
            (
                "RINGTAIL_OIDC_CLIENT_SECRET_FILE",
                self.secret_file.path().to_str().unwrap(),
            ),
            ("RINGTAIL_PUBLIC_URL", "https://stats.test"),
        ]
    }

    pub(super) fn announce_algorithm(&self, algorithm: &str) {
        let at = |path| format!("{}{path}", self.issuer);
        let discovery = json!({"issuer": at(""), "authorization_endpoint": at("/authorize"), "token_endpoint": at("/token"),
            "jwks_uri": at("/keys"), "userinfo_endpoint": at("/userinfo"), "response_types_supported": ["code"],
            "subject_types_supported": ["public"], "id_token_signing_alg_values_supported": [algorithm]});
        self.respond("/.well-known/openid-configuration", discovery);
    }

    /// Completes the sign-on that began at `url`, and returns the page to which the node sends the browser. The field
    /// `userinfo` of `claims` holds what the UserInfo response adds.
    pub(super) async fn finish(&self, browser: &Browser, url: &str, claims: Value) -> String {
        let query: HashMap<_, _> = Url::parse(url)
            .unwrap()
            .query_pairs()
            .into_owned()
            .collect();
        let now = jiff::Timestamp::now().as_second();
        let usual = json!({"iss": self.issuer, "aud": "ringtail", "iat": now, "exp": now + 600, "nonce": query["nonce"],
            "sub": claims["email"], "userinfo": {}});
        let claims = with_fields(usual, claims);
        let signed = [&json!({"alg": "HS256"}), &claims]
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let mac = Hmac::<Sha256>::new_from_slice(SECRET.as_bytes())
            .unwrap()
            .chain_update(&signed);
        let token = format!(
            "{signed}.{}",
            URL_SAFE_NO_PAD.encode(mac.finalize().into_bytes())
        );
        self.respond(
            "/token",
            json!({"access_token": "a", "token_type": "Bearer", "id_token": token}),
        );
        self.respond(
            "/userinfo",
            with_fields(
                json!({"sub": claims["sub"], "email": claims["email"]}),
                claims["userinfo"].clone(),
            ),
        );
        let reply = browser
            .get(&format!(
                "/api/v1/sso/callback?code=c&state={}",
                query["state"]
            ))
            .await;
        // The request has neither the host nor the scheme of `public_url`, as behind a bare `proxy_pass`.
        for cookie in reply.headers.get_all("set-cookie") {
            assert!(cookie.to_str().unwrap().ends_with("; Secure"), "{cookie:?}");
        }
        reply.headers["location"].to_str().unwrap().to_owned()
    }

    fn respond(&self, path: &'static str, body: Value) {
        self.responses.lock().unwrap().insert(path, body);
    }
}
