//! The tests that are neither Rust nor browser tests: scripts and installations.

use std::process::Command;

use super::{
    case::Case,
    selection::{Candidate, Suite},
};
use crate::{
    build, install, manual, package, prerequisites,
    run::{command, run},
    tools::{HAPROXY, KEEPALIVED, PROMTOOL, PYTHON},
    workspace::Workspace,
};

/// The runs that include a check.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tier {
    /// Every run.
    Smoke,
    /// Full runs.
    Slow,
    /// Full runs. The check injects faults into a configuration, and its script must detect each one.
    InjectedFaults,
}

/// One test.
pub(super) struct Check {
    pub(super) suite: Suite,
    pub(super) tier: Tier,
    name: &'static str,
    pub(super) run: CheckFn,
}

type CheckFn = fn(&Workspace) -> anyhow::Result<()>;

impl Check {
    /// Describes the check for the selection.
    pub(super) fn candidate(&self) -> Candidate {
        let suffix = match self.tier {
            Tier::InjectedFaults => " with injected faults",
            Tier::Smoke | Tier::Slow => "",
        };
        Candidate {
            suite: self.suite,
            name: format!("{}: {}{suffix}", self.suite, self.name),
            is_slow: self.tier != Tier::Smoke,
        }
    }

    /// Returns a process that runs the check. Slow checks run alone, because they build or depend on timing.
    pub(super) fn case(&self, workspace: &Workspace) -> Case {
        // The build has replaced the file of the running program, so `current_exe` no longer names one.
        let xtask = workspace.target.join("debug/xtask");
        let Candidate {
            suite,
            name,
            is_slow,
        } = self.candidate();
        Case {
            suite,
            package: "checks".to_owned(),
            is_alone: is_slow,
            command: command(&workspace.root, xtask, &["run-check", &name]),
            rerun_command: format!("cargo xtask test '{name}'"),
            name,
        }
    }
}

const fn check(suite: Suite, tier: Tier, name: &'static str, run: CheckFn) -> Check {
    Check {
        suite,
        tier,
        name,
        run,
    }
}

/// The check that rebuilds the web files. It runs before the build, because the binary embeds them.
pub(super) const WEB_FILES: Check = check(
    Suite::Web,
    Tier::Smoke,
    "built files",
    build::check_front_ends,
);

/// The checks that run beside the Rust tests. They may use the development binary.
#[rustfmt::skip]
pub(super) const CHECKS: &[Check] = {
    use {Suite::{Engines, Install, Manual, Ops, Package, Sdk, Web}, Tier::{InjectedFaults, Slow, Smoke}};
    &[
        check(Web, Smoke, "tracker", |workspace| npm_test(workspace, "node/tracker")),
        check(Web, Smoke, "dashboard", |workspace| npm_test(workspace, "node/interface/dashboard")),
        check(Manual, Smoke, "examples", manual::check),
        check(Package, Smoke, "service file", package::check_service),
        check(Package, Slow, "installation with dpkg", package::check_installation),
        check(Package, Slow, "containers", package::check_containers),
        check(Install, Smoke, "copied binary", install::copied),
        check(Install, Slow, "cargo install", install::check_installation),
        check(Ops, Smoke, "metric names", metric_names),
        check(Ops, Slow, "haproxy", |workspace| haproxy(workspace, &[])),
        check(Ops, Slow, "keepalived", |workspace| keepalived(workspace, &[])),
        check(Ops, Slow, "prometheus", |workspace| prometheus(workspace, &[])),
        check(Ops, Slow, "chart", |workspace| chart(workspace, false)),
        check(Ops, InjectedFaults, "haproxy", |workspace| haproxy(workspace, INJECT)),
        check(Ops, InjectedFaults, "keepalived", |workspace| keepalived(workspace, INJECT)),
        check(Ops, InjectedFaults, "prometheus", |workspace| prometheus(workspace, INJECT)),
        check(Ops, InjectedFaults, "chart", |workspace| chart(workspace, true)),
        check(Engines, Smoke, "generated views", generated_views),
        check(Engines, Slow, "queries", |workspace| engines(workspace, &[])),
        check(Engines, InjectedFaults, "queries", |workspace| engines(workspace, INJECT)),
        check(Sdk, Smoke, "python example", |workspace| example(workspace, "python")),
        check(Sdk, Slow, "go example", |workspace| example(workspace, "go")),
        check(Sdk, Slow, "java example", |workspace| example(workspace, "java")),
        check(Sdk, Slow, "vendor sdks", vendor_sdks),
    ]
};

/// The option that makes a script inject its faults.
const INJECT: &[&str] = &["--planted"];
const PROMETHEUS_CHECK: &str = "ops/monitoring/prometheus/check";

fn npm_test(workspace: &Workspace, front_end: &str) -> anyhow::Result<()> {
    let folder = workspace.root.join(front_end);
    build::install_npm_packages(&folder)?;
    run(&mut command(&folder, "npm", &["run", "test"]))
}

fn haproxy(workspace: &Workspace, options: &[&str]) -> anyhow::Result<()> {
    prerequisites::require(&[PYTHON, HAPROXY])?;
    run(script(workspace, "ops/deploy/haproxy/test", options).arg(workspace.binary("debug")))
}

fn keepalived(workspace: &Workspace, options: &[&str]) -> anyhow::Result<()> {
    prerequisites::for_namespaces()?;
    prerequisites::require(&[PYTHON, HAPROXY, KEEPALIVED])?;
    run(&mut script(
        workspace,
        "ops/deploy/keepalived/test",
        options,
    ))
}

fn metric_names(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::require(&[PYTHON])?;
    run(&mut script(
        workspace,
        PROMETHEUS_CHECK,
        &["--without-promtool"],
    ))
}

fn prometheus(workspace: &Workspace, options: &[&str]) -> anyhow::Result<()> {
    prerequisites::require(&[PYTHON, PROMTOOL])?;
    run(&mut script(workspace, PROMETHEUS_CHECK, options))
}

fn chart(workspace: &Workspace, injects_faults: bool) -> anyhow::Result<()> {
    let helm = prerequisites::helm(&workspace.tools())?;
    package::check_chart(workspace, &helm, injects_faults)
}

fn generated_views(workspace: &Workspace) -> anyhow::Result<()> {
    prerequisites::require(&[PYTHON])?;
    run(&mut script(workspace, "ops/engines/test/smoke", &[]))
}

fn engines(workspace: &Workspace, options: &[&str]) -> anyhow::Result<()> {
    prerequisites::for_engines()?;
    let mut test = script(workspace, "ops/engines/test/run", options);
    run(test
        .arg("--tools")
        .arg(workspace.tools())
        .arg(workspace.binary("debug")))
}

fn example(workspace: &Workspace, language: &str) -> anyhow::Result<()> {
    prerequisites::for_example(language)?;
    let mut test = script(workspace, "proto/examples/test", &[language]);
    run(test.arg(workspace.binary("debug")).arg(workspace.tools()))
}

fn vendor_sdks(workspace: &Workspace) -> anyhow::Result<()> {
    let python = prerequisites::for_vendor_sdks(workspace)?;
    run(script(workspace, "chaos-tests/sdks/test", &[])
        .env("RINGTAIL_BIN", workspace.binary("debug"))
        .env("GA4MP_PYTHON", python))
}

fn script(workspace: &Workspace, path: &str, options: &[&str]) -> Command {
    command(&workspace.root, workspace.root.join(path), options)
}
