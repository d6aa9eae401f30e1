//! Servers on loopback that take what a node sends.

use std::{
    io::{BufRead as _, BufReader},
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicU16, Ordering},
    },
};

use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::mpsc::{UnboundedReceiver, unbounded_channel},
    time::timeout,
};

use crate::{support::ring::PATIENCE, tls::issue};

/// What a server got, in order.
pub(super) struct Inbox(UnboundedReceiver<Value>);

impl Inbox {
    pub(super) async fn next(&mut self) -> Value {
        timeout(PATIENCE, self.0.recv()).await.unwrap().unwrap()
    }

    /// All that has come and was not taken yet.
    pub(super) fn rest(&mut self) -> Vec<Value> {
        std::iter::from_fn(|| self.0.try_recv().ok()).collect()
    }
}

/// An HTTP server. To each body that it gets it adds the `path` and the status that it `answered`.
pub(super) struct Hook {
    pub(super) port: u16,
    pub(super) inbox: Inbox,
    status: Arc<AtomicU16>,
}

impl Hook {
    pub(super) async fn start(status: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (port, status) = (
            listener.local_addr().unwrap().port(),
            Arc::new(AtomicU16::new(status)),
        );
        let ((posts, inbox), shared) = (unbounded_channel(), Arc::clone(&status));
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let Some(mut body) = read_post(&mut stream).await else {
                    continue;
                };
                let status = shared.load(Ordering::SeqCst);
                body["answered"] = status.into();
                drop(posts.send(body));
                let answer = format!(
                    "HTTP/1.1 {status} X\r\nlocation: /elsewhere\r\ncontent-length: 6\r\n\r\nsecret"
                );
                drop(stream.write_all(answer.as_bytes()).await);
            }
        });
        Self {
            port,
            inbox: Inbox(inbox),
            status,
        }
    }

    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}/hook", self.port)
    }

    pub(super) fn answer(&self, status: u16) {
        self.status.store(status, Ordering::SeqCst);
    }
}

/// None when the sender has died meanwhile.
async fn read_post(stream: &mut TcpStream) -> Option<Value> {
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
    let mut body: Value = serde_json::from_slice(&body).unwrap();
    body["path"] = head.split(' ').nth(1).into();
    Some(body)
}

/// See `smtp_server.py`.
pub(super) struct Smtp {
    pub(super) inbox: Inbox,
    /// What a node has to be told to use it.
    settings: Vec<(&'static str, String)>,
    child: Child,
    pub(super) folder: tempfile::TempDir,
}

impl Smtp {
    pub(super) fn start(security: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [certificate, key, password] =
            ["chain.pem", "key.pem", "password"].map(|name| folder.path().join(name));
        issue(&certificate, &key);
        std::fs::write(&password, "open sesame\n").unwrap();
        let script = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/server/forecasts/smtp_server.py"
        );
        let mut child = Command::new("python3")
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

    /// The environment of an eager node that mails here.
    pub(super) fn environment(&self) -> Vec<(&str, &str)> {
        let settings = self
            .settings
            .iter()
            .map(|(name, value)| (*name, value.as_str()));
        settings.chain(super::EAGER).collect()
    }
}

impl Drop for Smtp {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
