//! `cargo xtask verify`: static checks of the sources. It writes nothing except build output.

mod dependencies;
mod generated;
mod layout;
mod links;
mod lints;
mod manual;
mod public_types;
mod tokens;
mod tracked;
mod vocabulary;
mod web_files;

use anyhow::bail;

use crate::{
    package, prerequisites,
    run::{cargo, run},
    steps::{Skipped, Steps},
    workspace::Workspace,
};

/// Runs all checks. Continues after failures, so that one run reports all of them.
pub(crate) fn verify(workspace: &Workspace) -> anyhow::Result<()> {
    let root = &workspace.root;
    let files = tracked::files(root)?;
    let mut steps = Steps::new("verify");
    steps.run("format", || {
        run(&mut cargo(root, &["fmt", "--all", "--check"]))
    });
    steps.run("layout", || ensure_none(layout::violations(&files)));
    steps.run("dependency direction", || {
        ensure_none(dependencies::violations(&dependencies::packages(
            workspace,
        )?))
    });
    steps.run("lock files", || {
        ensure_none(tracked::lock_file_violations(root, &files)?)
    });
    steps.run("machine names", || {
        ensure_none(tracked::machine_names(root, &files)?)
    });
    steps.run("web files", || ensure_none(web_files::violations(root)?));
    steps.run("links", || ensure_none(links::broken(root, &files)?));
    steps.run("vocabulary", || {
        ensure_none(vocabulary::violations(&tracked::sources(root, &files)?))
    });
    steps.run("public type names", || {
        ensure_none(public_types::duplicates(&tracked::sources(root, &files)?))
    });
    steps.run("length of the manual", || {
        manual::check_length(&tracked::sources(root, &files)?)
    });
    steps.run("tests cited by the manual", || {
        manual::check_cited_tests(&tracked::sources(root, &files)?)
    });
    steps.run("web lints", || lints::web(workspace, false));
    steps.run("shell lints", || lints::shell(root, &files));
    steps.run("python lints", || lints::python(workspace, &files));
    steps.run("chart", || {
        let helm = prerequisites::find_helm(&workspace.tools());
        let helm = helm.ok_or(Skipped("helm is missing; `cargo xtask ops` builds it"))?;
        package::check_chart(workspace, &helm, false)
    });
    let clippy = |arguments: &[&str]| {
        let mut clippy = cargo(root, &["clippy", "--quiet"]);
        run(clippy.args(arguments).args(["--", "--deny", "warnings"]))
    };
    steps.run("lints", || clippy(&["--workspace", "--all-targets"]));
    steps.run("lints without default features", || {
        clippy(&["--package", "ringtail", "--no-default-features"])
    });
    steps.run("documentation", || {
        run(cargo(root, &["doc", "--workspace", "--no-deps", "--quiet"])
            .env("RUSTDOCFLAGS", "--deny warnings"))
    });
    steps.run("generated files", || generated::check(root));
    steps.finish()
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
