//! `cargo xtask verify`: static checks of the sources. It writes nothing except build output.

pub(crate) mod dependencies;
mod features;
mod layout;
mod links;
mod lints;
mod manual;
mod tracked;
mod web_files;

use anyhow::bail;

use crate::{
    compile::{self, Scope},
    package, prerequisites,
    run::{cargo, run},
    steps::Steps,
    test,
    workspace::Workspace,
};

/// The options of `cargo xtask verify`.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Also builds the API documentation and lints the binary without default features. Each needs its own pass over the
    /// dependencies.
    #[arg(long)]
    full: bool,
    /// Fails if a check is skipped because a tool is missing.
    #[arg(long)]
    deny_skips: bool,
}

/// Runs all checks. Continues after failures, so that one run reports all of them.
pub(crate) fn verify(workspace: &Workspace, options: &Options) -> anyhow::Result<()> {
    let root = &workspace.root;
    let files = tracked::files(root)?;
    let mut steps = Steps::new("verify").deny_skips(options.deny_skips);
    steps.run("format", || check_format(workspace));
    steps.run("layout", || ensure_none(layout::violations(&files)));
    steps.run("dependency direction", || {
        ensure_none(dependencies::violations(&dependencies::packages(
            workspace,
        )?))
    });
    steps.run("dependency features", || {
        ensure_none(features::violations(root)?)
    });
    steps.run("lock files", || {
        ensure_none(tracked::lock_file_violations(root, &files)?)
    });
    steps.run("machine names", || {
        ensure_none(tracked::machine_names(root, &files)?)
    });
    steps.run("web files", || check_web_files(workspace));
    steps.run("links", || ensure_none(links::broken(root, &files)?));
    steps.run("tests cited by the manual", || {
        manual::check_cited_tests(&tracked::sources(root, &files)?)
    });
    steps.run("web lints", || lints::web(workspace, false));
    steps.run("shell lints", || lints::shell(root, &files));
    steps.run("python lints", || lints::python(workspace, &files));
    steps.run("chart", || {
        package::check_chart(workspace, &prerequisites::helm(&workspace.tools())?, false)
    });
    match compile::step(workspace, &Scope::Workspace, &mut steps) {
        Some(build) => {
            steps.run("lints", || build.check_lints());
            steps.run("generated files", || {
                test::generated_files(workspace, &build)
            });
        }
        None => steps.blocked("lints and generated files", "the build failed"),
    }
    if options.full {
        steps.run("lints without default features", || {
            let mut clippy = cargo(root, &["clippy", "--quiet", "--package", "ringtail"]);
            run(clippy.args(["--no-default-features", "--", "--deny", "warnings"]))
        });
        steps.run("documentation", || {
            run(cargo(root, &["doc", "--workspace", "--no-deps", "--quiet"])
                .env("RUSTDOCFLAGS", "--deny warnings"))
        });
    }
    steps.finish()
}

/// Fails unless the Rust code is formatted.
pub(crate) fn check_format(workspace: &Workspace) -> anyhow::Result<()> {
    run(&mut cargo(&workspace.root, &["fmt", "--all", "--check"]))
}

/// Fails if the committed web files are older than their sources.
pub(crate) fn check_web_files(workspace: &Workspace) -> anyhow::Result<()> {
    ensure_none(web_files::violations(&workspace.root)?)
}

/// Applies all automatic fixes.
pub(crate) fn fix(workspace: &Workspace) -> anyhow::Result<()> {
    let root = &workspace.root;
    run(&mut cargo(
        root,
        &[
            "clippy",
            "--workspace",
            "--all-targets",
            "--fix",
            "--allow-dirty",
            "--allow-staged",
        ],
    ))?;
    run(&mut cargo(root, &["fmt", "--all"]))?;
    lints::web(workspace, true)
}

fn ensure_none(violations: Vec<String>) -> anyhow::Result<()> {
    if violations.is_empty() {
        return Ok(());
    }
    bail!("{}", violations.join("\n"))
}
