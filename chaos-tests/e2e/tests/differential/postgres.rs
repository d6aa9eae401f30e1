//! A temporary PostgreSQL server.

use std::{
    os::unix::{fs::chown, process::CommandExt as _},
    path::Path,
    process::{Child, Command},
};

use ringtail_e2e::wait_for;
use ringtail_testkit::{require, tools::POSTGRES};
use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;
use tokio_postgres::{Client, Config, NoTls};

/// The id of the unprivileged user and group. PostgreSQL refuses to run as root.
const UNPRIVILEGED_ID: u32 = 65_534;

/// A server that listens only on a socket in its own folder. It is stopped on drop.
pub(crate) struct PostgresServer {
    process: Child,
    folder: TempDir,
}

impl PostgresServer {
    pub(crate) fn start() -> Self {
        // Another user may be unable to enter `TMPDIR`, and the path of a socket must be short.
        let folder = tempfile::tempdir_in("/tmp").unwrap();
        if geteuid().is_root() {
            chown(folder.path(), Some(UNPRIVILEGED_ID), Some(UNPRIVILEGED_ID)).unwrap();
        }
        // Like a node, this locale sorts by code point and knows the case of all letters.
        let created = command("initdb", folder.path())
            .args(["--no-sync", "--auth=trust", "--username=postgres"])
            .args(["--encoding=UTF8", "--locale=C.UTF-8"])
            .output()
            .unwrap();
        assert!(created.status.success(), "{created:?}");
        let process = command("postgres", folder.path())
            .args(["--listen_addresses=", "--fsync=off", "--jit=off"])
            .args(["--log_min_messages=panic", "-k"])
            .arg(folder.path())
            .spawn()
            .unwrap();
        Self { process, folder }
    }

    /// Waits until the server accepts a connection.
    pub(crate) async fn connect(&self) -> Client {
        let mut config = Config::new();
        config.user("postgres").host_path(self.folder.path());
        let (client, connection) = wait_for(async || Ok(config.connect(NoTls).await?)).await;
        tokio::spawn(connection);
        client
    }
}

impl Drop for PostgresServer {
    fn drop(&mut self) {
        // Unlike SIGKILL, this signal lets the server end its child processes and free its shared memory.
        let _ = kill_process(Pid::from_child(&self.process), Signal::INT);
        let _ = self.process.wait();
    }
}

fn command(program: &str, folder: &Path) -> Command {
    let mut command = Command::new(require(POSTGRES).with_file_name(program));
    command.current_dir(folder).env_clear();
    command.env("PGDATA", folder.join("data"));
    if geteuid().is_root() {
        command.uid(UNPRIVILEGED_ID).gid(UNPRIVILEGED_ID);
    }
    command
}
