//! `cargo xtask setup`: lists the tools of the optional suites and installs the missing ones. No other command changes the
//! system.

use std::process::Command;

use anyhow::{bail, ensure};

use crate::{
    prerequisites::{self, runs},
    run::run,
    tools::{FOR_DEFAULT_RUNS, FOR_FULL_RUNS, NGINX, POSTGRES, Tool},
    workspace::Workspace,
};

const HELM_PACKAGE: &str = "kubernetes-helm=4.2.0";
const HELM_MODULE: &str = "helm.sh/helm/v4/cmd/helm@v4.3.2";

/// The options of `cargo xtask setup`.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Only lists the tools.
    #[arg(long)]
    list: bool,
    /// Includes the tools of `test --full`.
    #[arg(long)]
    full: bool,
}

/// Lists the tools, and installs the missing ones with apt-get.
pub(crate) fn setup(workspace: &Workspace, options: &Options) -> anyhow::Result<()> {
    let further = if options.full { FOR_FULL_RUNS } else { &[] };
    let mut missing = Vec::new();
    print_row(["TOOL", "STATE", "DEBIAN PACKAGE", "USED BY"]);
    for tool in FOR_DEFAULT_RUNS.iter().chain(further) {
        let is_found = tool.find().is_some();
        print_row([tool.name, state(is_found), tool.package, tool.used_by]);
        if !is_found {
            missing.push(*tool);
        }
    }
    let has_helm = prerequisites::helm(&workspace.tools()).is_ok();
    print_row(["helm", state(has_helm), "none", "verify, ops"]);
    if missing.contains(&POSTGRES) {
        println!(
            "\nDebian's postgresql starts a server on port 5432, which is also a node's default. The tests do not need it to run."
        );
    }
    if options.list {
        return Ok(());
    }
    if !missing.is_empty() {
        install(&missing)?;
    }
    if !has_helm {
        install_helm(workspace)?;
    }
    Ok(())
}

fn state(is_found: bool) -> &'static str {
    if is_found { "found" } else { "missing" }
}

fn print_row([name, state, package, used_by]: [&str; 4]) {
    println!("{name:24} {state:8} {package:24} {used_by}");
}

fn install(tools: &[Tool]) -> anyhow::Result<()> {
    ensure!(
        runs("apt-get", "--version"),
        "this system has no apt-get; install the missing tools with its package manager"
    );
    let apt_get = |arguments: &[&str]| {
        let mut command = as_root();
        command.args(["DEBIAN_FRONTEND=noninteractive", "apt-get", "--quiet"]);
        command.args(arguments);
        command
    };
    run(&mut apt_get(&["update"]))?;
    run(apt_get(&["install", "--yes", "--no-install-recommends"])
        .args(tools.iter().map(|tool| tool.package)))?;
    if tools.contains(&NGINX) {
        // The package starts a public server on port 80, but the tests start their own.
        run(as_root().args(["invoke-rc.d", "nginx", "stop"]))?;
        run(as_root().args(["update-rc.d", "nginx", "disable"]))?;
    }
    if let Some(tool) = tools.iter().find(|tool| tool.find().is_none()) {
        bail!(
            "the package {} does not provide {}; install it from another source",
            tool.package,
            tool.name
        );
    }
    Ok(())
}

/// Returns a command that runs its arguments as root.
fn as_root() -> Command {
    let is_root = rustix::process::geteuid().is_root();
    Command::new(if is_root { "env" } else { "sudo" })
}

/// Installs Helm into the target directory. The download takes seconds, and the build with Go takes minutes.
fn install_helm(workspace: &Workspace) -> anyhow::Result<()> {
    let folder = workspace.tools().join("helm");
    if folder.is_file() {
        std::fs::remove_file(&folder)?;
    }
    if runs("micromamba", "--version") {
        let mut create = Command::new("micromamba");
        create.args([
            "create",
            "--yes",
            "--quiet",
            "--channel",
            "conda-forge",
            "--prefix",
        ]);
        run(create.arg(folder).arg(HELM_PACKAGE))
    } else if runs("go", "version") {
        prerequisites::go_install(HELM_MODULE, &folder.join("bin"))
    } else {
        bail!(
            "cannot install Helm without micromamba or Go; see https://helm.sh/docs/intro/install"
        )
    }
}
