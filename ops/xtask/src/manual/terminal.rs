//! Runs the examples of one page, in its own directory and against its own node.

use std::{
    env,
    fs::{self, File},
    os::unix::{fs::symlink, process::CommandExt},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use rustix::process::{Pid, Signal, WaitOptions, kill_process_group, waitpgid};

use super::{
    PROGRAMS, Run,
    addresses::AddressMap,
    dates,
    page::{Example, Language, Page},
};
use crate::run::{command, read};

/// The directory in which the examples appear to run.
const SHOWN_FOLDER: &str = "/src/ringtail";
const POSTGRES_PORT: u16 = 5432;
/// The variables that replace the default addresses of `ringtail serve`.
const DEFAULT_PORTS: [(&str, u16); 4] = [
    ("RINGTAIL_HTTP_ADDRESS", 8080),
    ("RINGTAIL_GRPC_ADDRESS", 7001),
    ("RINGTAIL_PEER_ADDRESS", 7000),
    ("RINGTAIL_POSTGRES_ADDRESS", POSTGRES_PORT),
];
/// Restores the variables of earlier blocks. The handler makes a missing program fail the block, even inside a pipeline.
const PROLOGUE: &str = r#"command_not_found_handle() { echo "examples cannot call $1" >&2; kill $$; }
source .variables
set -a"#;
/// Longer than any example takes on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The directory, node and shell variables of one page.
pub(super) struct Terminal<'a> {
    run: &'a Run<'a>,
    folder: PathBuf,
    addresses: AddressMap,
    /// The node with the shop, unless the page starts its own nodes.
    node: Option<Shell>,
    /// The page's `toml` blocks so far.
    settings: String,
    servers: Vec<Shell>,
    shells_started: usize,
}

/// A shell that is killed with its children when it is dropped.
struct Shell(Child);

/// Creates the directory that is the `PATH` of the examples.
pub(super) fn link_programs(run: &Run<'_>) -> anyhow::Result<()> {
    let folder = run.folder.join("bin");
    fs::create_dir(&folder)?;
    symlink(&run.binary, folder.join("ringtail"))?;
    let path = env::var_os("PATH").unwrap_or_default();
    for name in PROGRAMS {
        let mut candidates = env::split_paths(&path).map(|folder| folder.join(name));
        let program = candidates.find(|file| file.is_file());
        let program = program.with_context(|| format!("the manual's examples need {name}"))?;
        symlink(std::path::absolute(program)?, folder.join(name))?;
    }
    Ok(())
}

impl<'a> Terminal<'a> {
    pub(super) fn open(run: &'a Run<'a>, page: &Page) -> anyhow::Result<Self> {
        let folder = run.folder.join(&page.name);
        fs::create_dir_all(&folder)?;
        fs::write(folder.join(".variables"), "")?;
        let mut terminal = Self {
            run,
            folder,
            addresses: AddressMap::default(),
            node: None,
            settings: String::new(),
            servers: Vec::new(),
            shells_started: 0,
        };
        if !page.examples.iter().any(|example| example.marks.is_server) {
            read(
                command(&terminal.folder, "cp", &["-a"])
                    .arg(run.shop())
                    .arg("ringtail-data"),
            )?;
            terminal.restart_node()?;
        }
        Ok(terminal)
    }

    /// Runs an example, and returns its output with the addresses, directory and dates of the manual.
    pub(super) fn run(&mut self, example: &Example) -> anyhow::Result<String> {
        let code = match example.language {
            Language::Shell => example.code.clone(),
            Language::Sql => format!(
                "psql postgres://127.0.0.1:{POSTGRES_PORT}/ringtail -X -v ON_ERROR_STOP=1 <<'SQL'\n{}SQL",
                example.code
            ),
            Language::Settings => {
                self.settings += &self.addresses.rewrite_code(&example.code)?;
                self.restart_node()?;
                return Ok(String::new());
            }
        };
        let code = self.addresses.rewrite_code(&code)?;
        let (shell, printed) = self.run_shell(&code, example.marks.is_server)?;
        if example.marks.is_server {
            self.servers.push(shell);
        }
        let printed = self.addresses.rewrite_output(&printed);
        let printed = printed.replace(&*self.folder.to_string_lossy(), SHOWN_FOLDER);
        let lines: Vec<&str> = printed.lines().map(str::trim_end).collect();
        Ok(dates::shift(&lines.join("\n"), self.run.today))
    }

    fn restart_node(&mut self) -> anyhow::Result<()> {
        self.node = None;
        fs::write(self.folder.join(".settings"), &self.settings)?;
        let (node, _) = self.run_shell("exec ringtail serve --config .settings", true)?;
        self.node = Some(node);
        Ok(())
    }

    /// Waits until the code ends, or until a server has printed its first line. Returns the shell and its output.
    fn run_shell(&mut self, code: &str, is_server: bool) -> anyhow::Result<(Shell, String)> {
        // Running servers keep their files open, so each shell has its own.
        self.shells_started += 1;
        let file = |kind: &str| self.folder.join(format!(".{kind}-{}", self.shells_started));
        let (stdout, stderr) = (file("stdout"), file("stderr"));
        let mut shell = Shell(self.bash(code, &stdout, &stderr)?.spawn()?);
        let started = Instant::now();
        loop {
            let status = shell.0.try_wait()?;
            let printed = fs::read_to_string(&stdout)?;
            match status {
                Some(status) if is_server || !status.success() => {
                    let errors = fs::read_to_string(&stderr)?;
                    bail!("the command ended with {status}:\n{printed}{errors}");
                }
                Some(_) => return Ok((shell, printed)),
                None if is_server && printed.contains('\n') => return Ok((shell, printed)),
                None => ensure!(started.elapsed() < TIMEOUT, "the command did not end"),
            }
            self.run.interrupts.pause(POLL_INTERVAL)?;
        }
    }

    fn bash(&mut self, code: &str, stdout: &Path, stderr: &Path) -> anyhow::Result<Command> {
        let programs = self.run.folder.join("bin");
        let script = format!("{PROLOGUE}\n{code}\nexport -p > .variables");
        let mut bash = command(&self.folder, programs.join("bash"), &["-euc", &script]);
        // The developer's keys, proxies and database settings must not reach the examples.
        let is_kept = |name: &str| name == "LD_PRELOAD" || name.starts_with("FAKETIME");
        let kept = env::vars_os().filter(|(name, _)| is_kept(&name.to_string_lossy()));
        bash.env_clear().envs(kept).env("PATH", programs);
        for (name, port) in DEFAULT_PORTS {
            bash.env(name, self.addresses.actual(port)?);
        }
        bash.stdin(Stdio::null())
            .stdout(File::create(stdout)?)
            .stderr(File::create(stderr)?)
            .process_group(0);
        Ok(bash)
    }
}

impl Drop for Terminal<'_> {
    fn drop(&mut self) {
        self.node = None;
        self.servers.clear();
        // This only frees disk space early. The run's directory is removed in any case.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let group = Pid::from_child(&self.0);
        // The id of a shell that has ended may already belong to another process.
        if matches!(self.0.try_wait(), Ok(None)) {
            let _ = kill_process_group(group, Signal::KILL);
            let _ = self.0.wait();
            // The shell's children are this process's if it adopts orphans.
            while let Ok(Some(_)) = waitpgid(group, WaitOptions::empty()) {}
        }
    }
}
