//! The programs besides Rust and a C compiler that tests and development commands use.
//!
//! `cargo xtask` compiles this file too, so it may use only the standard library.

use std::{
    env, fs,
    path::PathBuf,
    process::{Command, Stdio},
};

/// A test prints this and a reason if it passes without having run.
pub const SKIPPED_MARKER: &str = "TEST SKIPPED: ";
/// A test prints this and a reason if it stops because something is missing. It has not failed then.
pub const STOPPED_MARKER: &str = "TEST STOPPED: ";
/// If this variable is set, a test stops when it asks for a tool or for a node in a process of its own.
pub const IN_PROCESS_ONLY: &str = "TESTS_IN_PROCESS_ONLY";
/// If this variable is set, expensive tests run at their full size.
pub const FULL_SIZE: &str = "TESTS_FULL_SIZE";

/// A program or library from outside the workspace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tool {
    /// The name in messages, with the required version.
    pub name: &'static str,
    /// The Debian package that provides it.
    pub package: &'static str,
    /// The suites and commands that use it.
    pub used_by: &'static str,
    /// The possible file names, best first.
    files: &'static [&'static str],
    /// Arguments with which only a suitable version succeeds.
    probe: &'static [&'static str],
}

impl Tool {
    const fn new(
        files: &'static [&'static str],
        package: &'static str,
        used_by: &'static str,
    ) -> Self {
        Self {
            name: files.first().expect("a tool has a file name"),
            package,
            used_by,
            files,
            probe: &[],
        }
    }

    const fn probed(self, name: &'static str, probe: &'static [&'static str]) -> Self {
        Self {
            name,
            probe,
            ..self
        }
    }

    /// Returns the tool's path, or `None` if no suitable version is installed.
    pub fn find(self) -> Option<PathBuf> {
        let folders = folders();
        let paths = self.files.iter().flat_map(|file| {
            let in_folder = move |folder: &PathBuf| folder.join(file);
            folders.iter().map(in_folder)
        });
        let path = paths.into_iter().find(|path| path.is_file())?;
        let passes_probe = || {
            let mut probe = Command::new(&path);
            probe.args(self.probe).stdin(Stdio::null());
            probe.output().is_ok_and(|output| output.status.success())
        };
        (self.probe.is_empty() || passes_probe()).then_some(path)
    }
}

/// Returns `PATH`, followed by the folders in which distributions keep servers and libfaketime.
fn folders() -> Vec<PathBuf> {
    let mut folders: Vec<PathBuf> =
        env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect();
    folders.extend(
        [
            "/usr/sbin",
            "/sbin",
            "/usr/lib/faketime",
            "/usr/lib64/faketime",
        ]
        .map(PathBuf::from),
    );
    folders.push(format!("/usr/lib/{}-linux-gnu/faketime", env::consts::ARCH).into());
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten();
    let mut servers: Vec<PathBuf> = versions.flatten().map(|it| it.path().join("bin")).collect();
    servers.sort();
    folders.extend(servers);
    folders
}

const NODE_PROBE: &str = "const [major, minor] = process.versions.node.split('.').map(Number);\
                          process.exitCode = major * 1000 + minor >= 20019 ? 0 : 1";
const PYTHON_PROBE: &str = "import ensurepip, sys; sys.exit(sys.version_info < (3, 11))";

pub const NODE: Tool = Tool::new(&["node"], "nodejs", "verify, web, browser")
    .probed("Node.js 20.19", &["-e", NODE_PROBE]);
pub const NPM: Tool = Tool::new(&["npm"], "npm", "verify, web, browser");
pub const PYTHON: Tool = Tool::new(
    &["python3"],
    "python3-venv",
    "verify, integration, e2e, chaos, ops, engines, sdk",
)
.probed("Python 3.11 with venv", &["-c", PYTHON_PROBE]);
/// The headless shell needs much less CPU time than the full browser.
pub const CHROMIUM: Tool = Tool::new(
    &[
        "chromium-headless-shell",
        "chromium",
        "chromium-browser",
        "google-chrome",
    ],
    "chromium-headless-shell",
    "browser",
);
pub const JAVAC: Tool = Tool::new(&["javac"], "openjdk-17-jdk-headless", "e2e, cassandra, sdk");
pub const MAVEN: Tool = Tool::new(&["mvn"], "maven", "e2e, cassandra, sdk");
pub const PSQL: Tool = Tool::new(&["psql"], "postgresql-client", "e2e, manual");
pub const POSTGRES: Tool = Tool::new(&["postgres"], "postgresql", "e2e");
pub const CURL: Tool = Tool::new(&["curl"], "curl", "manual");
pub const JQ: Tool = Tool::new(&["jq"], "jq", "manual");
pub const DNSMASQ: Tool = Tool::new(&["dnsmasq"], "dnsmasq-base", "e2e, browser");
pub const FAKETIME: Tool = Tool::new(&["libfaketimeMT.so.1"], "faketime", "e2e, chaos");
pub const IP: Tool = Tool::new(&["ip"], "iproute2", "chaos, package, ops, sdk");
pub const MKFS: Tool = Tool::new(&["mkfs.ext4"], "e2fsprogs", "chaos");
pub const DPKG: Tool = Tool::new(&["dpkg-shlibdeps"], "dpkg-dev", "package");
pub const SYSTEMD: Tool = Tool::new(&["systemd-analyze"], "systemd", "package");
pub const SHELLCHECK: Tool = Tool::new(&["shellcheck"], "shellcheck", "verify");
pub const HAPROXY: Tool = Tool::new(&["haproxy"], "haproxy", "ops");
pub const KEEPALIVED: Tool = Tool::new(&["keepalived"], "keepalived", "ops");
pub const PROMTOOL: Tool = Tool::new(&["promtool"], "prometheus", "ops");
pub const NGINX: Tool = Tool::new(&["nginx"], "nginx-light", "browser, bench");
pub const PEBBLE: Tool = Tool::new(&["pebble"], "pebble", "e2e");
pub const PEBBLE_DNS: Tool = Tool::new(&["pebble-challtestsrv"], "pebble", "e2e");

/// The tools of `cargo xtask verify` and `cargo xtask test`.
pub const FOR_DEFAULT_RUNS: &[Tool] = &[
    NODE, NPM, PYTHON, CHROMIUM, JAVAC, MAVEN, PSQL, POSTGRES, CURL, JQ, DNSMASQ, FAKETIME, IP,
    MKFS, DPKG, SYSTEMD, SHELLCHECK, NGINX, PEBBLE, PEBBLE_DNS,
];
/// The further tools of `cargo xtask test --full`.
pub const FOR_FULL_RUNS: &[Tool] = &[HAPROXY, KEEPALIVED, PROMTOOL];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tool_is_found_by_any_of_its_names_if_it_passes_its_probe() {
        let shell = Tool::new(&["no-such-shell", "sh"], "dash", "");
        assert!(shell.find().is_some_and(|path| path.ends_with("sh")));
        assert!(shell.probed("sh", &["-c", "exit 0"]).find().is_some());
        assert_eq!(shell.probed("sh", &["-c", "exit 1"]).find(), None);
        assert_eq!(Tool::new(&["no-such-shell"], "dash", "").find(), None);
    }
}
