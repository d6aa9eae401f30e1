//! `cargo xtask bench`: makes a release build and runs `ringtail-bench`.

use std::path::PathBuf;

use crate::{
    package::recreate_dir,
    prerequisites,
    run::{cargo, command, run},
    tools,
    workspace::Workspace,
};

/// The commit from which `ring_upgrade` starts. Change it with each release.
const RELEASED_COMMIT: &str = "7d3af69";

/// Runs the named benchmarks, or all of them if none is named.
pub(crate) fn bench(workspace: &Workspace, figures: &[String]) -> anyhow::Result<()> {
    let is_nats = figures.iter().any(|figure| figure.starts_with("nats"));
    let nats = is_nats.then(|| prerequisites::nats_server(&workspace.tools()));
    let nats = nats.transpose()?;
    if figures.iter().any(|figure| figure == "mirror") {
        prerequisites::require(&[tools::JAVAC, tools::MAVEN])?;
    }
    if figures.is_empty() || figures.iter().any(|figure| figure.starts_with("beacons")) {
        prerequisites::require(&[tools::NGINX])?;
    }
    if figures.iter().any(|figure| figure == "beacons_steady") {
        prerequisites::require(&[tools::FAKETIME])?;
    }
    let is_peers = figures.iter().any(|figure| figure == "peers");
    let kafka = is_peers.then(|| prerequisites::kafka_jars(workspace));
    let kafka = kafka.transpose()?;
    let is_upgrade = figures.iter().any(|figure| figure == "ring_upgrade");
    let released = is_upgrade.then(|| build_released(workspace)).transpose()?;
    // Two commands: the features that the benchmarks need must not reach the binary that is measured.
    for package in ["ringtail", "ringtail-bench"] {
        let build = ["build", "--release", "--package", package];
        run(&mut cargo(&workspace.root, &build))?;
    }
    let generator = workspace.target.join("release/ringtail-bench");
    run(command(&workspace.root, generator, &[])
        .args(figures)
        .envs(nats.map(|program| ("RINGTAIL_NATS_SERVER", program)))
        .envs(kafka.map(|jars| ("KAFKA_JARS", jars)))
        .envs(released.map(|program| ("RINGTAIL_RELEASED_BIN", program)))
        .env("RINGTAIL_BIN", workspace.binary("release")))
}

/// Makes a development build of the latest release from the Git history, and returns its path.
fn build_released(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    let folder = workspace.tools().join(RELEASED_COMMIT);
    let binary = folder.join("target/debug/ringtail");
    if !binary.exists() {
        recreate_dir(&folder)?;
        let export = ["archive", RELEASED_COMMIT, "--output"];
        run(command(&workspace.root, "git", &export).arg(folder.join("source.tar")))?;
        run(&mut command(&folder, "tar", &["-xf", "source.tar"]))?;
        let build = ["build", "--package", "ringtail", "--no-default-features"];
        run(cargo(&folder, &build).args(["--target-dir", "target"]))?;
    }
    Ok(binary)
}
