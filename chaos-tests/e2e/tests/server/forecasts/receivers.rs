//! Loopback servers that receive a node's webhooks and email.

use std::{
    io::{BufRead as _, BufReader},
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicU16, Ordering},
    },
};

use ringtail_testkit::{require, tools::PYTHON};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::mpsc::{UnboundedReceiver, unbounded_channel},
    time::timeout,
};

use crate::{support::ring::TIMEOUT, tls::issue};

/// The messages that a server received, in order.
pub(crate) struct Inbox(UnboundedReceiver<Value>);

impl Inbox {
    pub(crate) async fn next(&mut self) -> Value {
        timeout(TIMEOUT, self.0.recv()).await.unwrap().unwrap()
    }

    /// Returns all messages received but not yet read.
    pub(super) fn drain(&mut self) -> Vec<Value> {
        std::iter::from_fn(|| self.0.try_recv().ok()).collect()
    }
}

/// An HTTP server that records each request body, adding the request's `path` and the response status (`answered`).
/// For the path `/signed`, it also adds the `raw` body and the `headers`. A 429 has `Retry-After`.
pub(crate) struct WebhookServer {
    pub(super) port: u16,
    pub(crate) inbox: Inbox,
    status: Arc<AtomicU16>,
}

impl WebhookServer {
    pub(crate) async fn start(status: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, status) = (
            listener.local_addr().unwrap().port(),
            Arc::new(AtomicU16::new(status)),
        );
        let ((posts, inbox), shared_status) = (unbounded_channel(), Arc::clone(&status));
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let Some(mut body) = read_post(&mut stream).await else {
                    continue;
                };
                let status = shared_status.load(Ordering::SeqCst);
                body["answered"] = status.into();
                drop(posts.send(body));
                let retry_after = if status == 429 {
                    "retry-after: 3600\r\n"
                } else {
                    ""
                };
                let response = format!(
                    "HTTP/1.1 {status} X\r\n{retry_after}location: /elsewhere\r\ncontent-length: 6\r\n\r\nsecret"
                );
                drop(stream.write_all(response.as_bytes()).await);
            }
        });
        Self {
            port,
            inbox: Inbox(inbox),
            status,
        }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}/hook", self.port)
    }

    pub(super) fn respond_with(&self, status: u16) {
        self.status.store(status, Ordering::SeqCst);
    }
}

/// Starts an OAuth token endpoint that sends these statuses and bodies in order, and then stops. Returns its URL and the
/// forms that it receives.
pub(super) async fn start_token_server(responses: Vec<(u16, Value)>) -> (String, Inbox) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/token", listener.local_addr().unwrap());
    let (forms, inbox) = unbounded_channel();
    tokio::spawn(async move {
        for (status, body) in responses {
            let (mut stream, _) = listener.accept().await.unwrap();
            let (_, form) = read_request(&mut stream).await.unwrap();
            drop(forms.send(Value::from(form)));
            let response = format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    });
    (url, Inbox(inbox))
}

/// Reads the head and the body of one request. Returns `None` if the sender has disconnected.
async fn read_request(stream: &mut TcpStream) -> Option<(String, String)> {
    let (mut reader, mut head) = (tokio::io::BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") {
        reader
            .read_line(&mut head)
            .await
            .ok()
            .filter(|read| *read > 0)?;
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.unwrap().parse().unwrap()];
    reader.read_exact(&mut body).await.ok()?;
    Some((head, String::from_utf8(body).unwrap()))
}

/// Reads one webhook.
async fn read_post(stream: &mut TcpStream) -> Option<Value> {
    let (head, raw) = read_request(stream).await?;
    let mut body: Value = serde_json::from_str(&raw).unwrap();
    body["path"] = head.split(' ').nth(1).into();
    if body["path"] == "/signed" {
        body["raw"] = raw.into();
        body["headers"] = head
            .lines()
            .filter_map(|line| line.split_once(": "))
            .collect();
    }
    Some(body)
}

/// See `smtp_server.py`.
pub(crate) struct SmtpServer {
    pub(crate) inbox: Inbox,
    /// The environment that makes a node use this server.
    settings: Vec<(&'static str, String)>,
    child: Child,
    pub(super) folder: tempfile::TempDir,
}

impl SmtpServer {
    pub(crate) fn start(security: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [certificate, key, password] =
            ["chain.pem", "key.pem", "password"].map(|name| folder.path().join(name));
        issue(&certificate, &key);
        std::fs::write(&password, "open sesame\n").unwrap();
        let script = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/server/forecasts/smtp_server.py"
        );
        let mut child = Command::new(require(PYTHON))
            .args([
                script,
                concat!(env!("CARGO_TARGET_TMPDIR"), "/aiosmtpd"),
                security,
            ])
            .args([&certificate, &key])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap())
            .lines()
            .map_while(Result::ok);
        let (port, (mails, inbox)) = (lines.next().unwrap(), unbounded_channel());
        std::thread::spawn(move || {
            lines.try_for_each(|line| mails.send(serde_json::from_str(&line).unwrap()))
        });
        let settings = vec![
            ("RINGTAIL_SMTP_SERVER", format!("127.0.0.1:{port}")),
            ("RINGTAIL_SMTP_SECURITY", security.to_owned()),
            ("RINGTAIL_SMTP_USER", "stats".to_owned()),
            (
                "RINGTAIL_SMTP_PASSWORD_FILE",
                password.display().to_string(),
            ),
            ("RINGTAIL_SMTP_CA_FILE", certificate.display().to_string()),
            ("RINGTAIL_MAIL_FROM", "Stats <stats@stats.test>".to_owned()),
            ("RINGTAIL_PUBLIC_URL", "https://stats.test/".to_owned()),
        ];
        Self {
            inbox: Inbox(inbox),
            settings,
            child,
            folder,
        }
    }

    /// Returns the environment of a node that checks alerts frequently and sends email to this server.
    pub(crate) fn environment(&self) -> Vec<(&str, &str)> {
        let settings = self
            .settings
            .iter()
            .map(|(name, value)| (*name, value.as_str()));
        settings.chain(super::FAST_ALERTS).collect()
    }
}

impl Drop for SmtpServer {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
