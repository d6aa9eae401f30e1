//! A bucket that all nodes share and that can be made to reject requests: a real in-process S3 server backed by a
//! folder.

use std::{fs, path::Path, sync::Arc};

use async_trait::async_trait;
use hyper_util::{
    rt::{TokioExecutor, TokioIo},
    server::conn::auto::Builder,
};
use parking_lot::Mutex;
use s3s::{
    S3ErrorCode, S3Result,
    access::{S3Access, S3AccessContext},
    auth::SimpleAuth,
    service::S3ServiceBuilder,
};
use tokio::{net::TcpListener, task::JoinSet};

const BUCKET: &str = "archive";
const KEY: &str = "key";
const SECRET: &str = "secret";

/// An S3 server that serves on loopback until it is dropped.
#[derive(Debug)]
pub(super) struct TestBucket {
    port: u16,
    /// The number of the prefix that the ring archives to.
    prefix: u32,
    rejection: Arc<Mutex<Option<S3ErrorCode>>>,
    _tasks: JoinSet<()>,
}

struct RejectingAccess(Arc<Mutex<Option<S3ErrorCode>>>);

#[async_trait]
impl S3Access for RejectingAccess {
    async fn check(&self, _request: &mut S3AccessContext<'_>) -> S3Result<()> {
        match self.0.lock().clone() {
            Some(rejection) => Err(rejection.into()),
            None => Ok(()),
        }
    }
}

impl TestBucket {
    /// Starts the server with an empty bucket in this folder.
    pub(super) async fn start(folder: &Path) -> anyhow::Result<Self> {
        let root = folder.join("buckets");
        fs::create_dir_all(root.join(BUCKET))?;
        let files = s3s_fs::FileSystem::new(&root)
            .map_err(|error| anyhow::anyhow!("no bucket in {}: {error:?}", root.display()))?;
        let rejection = Arc::default();
        let mut service = S3ServiceBuilder::new(files);
        service.set_auth(SimpleAuth::from_single(KEY, SECRET));
        service.set_access(RejectingAccess(Arc::clone(&rejection)));
        let service = service.build();
        let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
        let port = listener.local_addr()?.port();
        let mut tasks = JoinSet::new();
        tasks.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((socket, _)) = listener.accept().await {
                let service = service.clone();
                connections.spawn(async move {
                    let server = Builder::new(TokioExecutor::new());
                    // Disconnects by nodes are expected.
                    let _ = server.serve_connection(TokioIo::new(socket), service).await;
                });
                while connections.try_join_next().is_some() {}
            }
        });
        Ok(Self {
            port,
            prefix: 1,
            rejection,
            _tasks: tasks,
        })
    }

    /// Makes every request fail with this error, or serves requests again if it is `None`.
    pub(super) fn set_rejection(&self, rejection: Option<S3ErrorCode>) {
        *self.rejection.lock() = rejection;
    }

    /// Returns the location of the ring's archive.
    pub(super) fn archive_url(&self) -> String {
        let (prefix, port) = (self.prefix, self.port);
        let endpoint = format!("endpoint=http://127.0.0.1:{port}");
        format!("s3://{BUCKET}/ring{prefix}?{endpoint}&region=us-east-1&allow_http=true")
    }

    /// Switches to an empty archive location, for a new ring.
    pub(super) fn use_new_prefix(&mut self) {
        self.prefix += 1;
    }

    /// Returns the environment that makes a node archive to this bucket.
    pub(super) fn environment(&self) -> [(String, String); 3] {
        let archive = self.archive_url();
        [
            ("RINGTAIL_ARCHIVE", archive.as_str()),
            ("AWS_ACCESS_KEY_ID", KEY),
            ("AWS_SECRET_ACCESS_KEY", SECRET),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
    }
}
