//! `cargo xtask verify`: what can be said about the sources without running them. It writes nothing but build results.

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

/// All checks; goes on after a failure, so that one run tells all.
pub(crate) fn verify(workspace: &Workspace) -> anyhow::Result<()> {
    let root = &workspace.root;
    let files = tracked::files(root)?;
    let mut steps = Steps::new("verify");
    steps.run("format", || {
        run(&mut cargo(root, &["fmt", "--all", "--check"]))
    });
    steps.run("layout", || none(layout::violations(&files)));
    steps.run("dependency direction", || {
        none(dependencies::violations(&dependencies::packages(
            workspace,
        )?))
    });
    steps.run("lock files", || {
        none(tracked::lock_file_violations(root, &files)?)
    });
    steps.run("machine names", || {
        none(tracked::machine_names(root, &files)?)
    });
    steps.run("web files", || none(web_files::violations(root)?));
    steps.run("links", || none(links::broken(root, &files)?));
    steps.run("vocabulary", || {
        none(vocabulary::violations(&tracked::sources(root, &files)?))
    });
    steps.run("public type names", || {
        none(public_types::duplicates(&tracked::sources(root, &files)?))
    });
    steps.run("length of the manual", || {
        manual::check_length(&tracked::sources(root, &files)?)
    });
    steps.run("web lints", || lints::web(workspace, false));
    steps.run("shell lints", || lints::shell(root, &files));
    steps.run("python lints", || lints::python(workspace, &files));
    steps.run("chart", || {
        let helm = prerequisites::helm_if_there(&workspace.tools());
        let helm = helm.ok_or(Skipped("helm is missing; `cargo xtask ops` builds it"))?;
        package::check_chart(workspace, &helm, false)
    });
    let clippy = |of: &[&str]| {
        let mut clippy = cargo(root, &["clippy", "--quiet"]);
        run(clippy.args(of).args(["--", "--deny", "warnings"]))
    };
    steps.run("lints", || clippy(&["--workspace", "--all-targets"]));
    steps.run("lints of the demo's node", || {
        clippy(&["--package", "ringtail", "--no-default-features"])
    });
    steps.run("documentation", || {
        run(cargo(root, &["doc", "--workspace", "--no-deps", "--quiet"])
            .env("RUSTDOCFLAGS", "--deny warnings"))
    });
    steps.run("generated files", || generated::check(root));
    steps.finish()
}

/// What may be repaired by machine.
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

fn none(violations: Vec<String>) -> anyhow::Result<()> {
    if violations.is_empty() {
        return Ok(());
    }
    bail!("{}", violations.join("\n"))
}
