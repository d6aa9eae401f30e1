//! A real S3 server in the process of the test, over a temporary directory.

use std::sync::Arc;

use hyper_util::{
    rt::{TokioExecutor, TokioIo},
    server::conn::auto::Builder,
};
use ringtail_archive::{StoreCredentials, StoreLocation};
use s3s::{
    S3Result,
    access::{S3Access, S3AccessContext},
    auth::SimpleAuth,
    s3_error,
    service::S3ServiceBuilder,
};
use tempfile::TempDir;
use tokio::{net::TcpListener, task::JoinSet};

/// The bucket that the server has.
pub const BUCKET: &str = "archive";
/// The secret of its one key.
pub const SECRET: &str = "secret";

/// An S3 server that runs until it is dropped.
pub struct S3Server {
    pub port: u16,
    pub directory: Arc<TempDir>,
    tasks: JoinSet<()>,
}

/// Responds with 501 to `If-None-Match`, as Backblaze B2 does.
struct NoConditions;

#[async_trait::async_trait]
impl S3Access for NoConditions {
    async fn check(&self, request: &mut S3AccessContext<'_>) -> S3Result<()> {
        if request.headers().contains_key("if-none-match") {
            Err(s3_error!(NotImplemented))
        } else {
            Ok(())
        }
    }
}

impl S3Server {
    pub async fn start() -> Self {
        Self::start_with(None).await
    }

    /// Starts a server that does not support conditional writes.
    pub async fn start_without_conditions() -> Self {
        Self::start_with(Some(NoConditions)).await
    }

    async fn start_with(access: Option<NoConditions>) -> Self {
        let directory = Arc::new(tempfile::tempdir().unwrap());
        std::fs::create_dir(directory.path().join(BUCKET)).unwrap();
        let files = s3s_fs::FileSystem::new(directory.path()).unwrap();
        let mut service = S3ServiceBuilder::new(files);
        service.set_auth(SimpleAuth::from_single("key", SECRET));
        if let Some(access) = access {
            service.set_access(access);
        }
        let service = service.build();
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((socket, _)) = listener.accept().await {
                let service = service.clone();
                connections.spawn(async move {
                    let server = Builder::new(TokioExecutor::new());
                    // Ignore client disconnects.
                    let _ = server.serve_connection(TokioIo::new(socket), service).await;
                });
            }
        });
        Self {
            port,
            directory,
            tasks,
        }
    }

    pub fn location(&self, prefix: &str, secret: &str) -> StoreLocation {
        Self::location_at(self.port, prefix, secret)
    }

    /// Returns the location of the bucket as reached through another port.
    pub fn location_at(port: u16, prefix: &str, secret: &str) -> StoreLocation {
        StoreLocation::S3 {
            bucket: BUCKET.to_owned(),
            prefix: prefix.to_owned(),
            endpoint: Some(format!("http://127.0.0.1:{port}")),
            region: Some("us-east-1".to_owned()),
            keys: StoreCredentials::Explicit {
                access_key_id: "key".to_owned(),
                secret_access_key: secret.to_owned(),
            },
        }
    }

    pub fn stop(&mut self) {
        self.tasks.abort_all();
    }
}
