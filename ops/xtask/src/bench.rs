//! `cargo xtask bench`: makes a release build and runs `ringtail-bench`.

use crate::{
    prerequisites,
    run::{cargo, run},
    workspace::Workspace,
};

/// Runs the named benchmarks, or all of them if none is named.
pub(crate) fn bench(workspace: &Workspace, figures: &[String]) -> anyhow::Result<()> {
    let is_nats = figures.iter().any(|figure| figure.starts_with("nats"));
    let nats = is_nats.then(|| prerequisites::nats_server(&workspace.tools()));
    let nats = nats.transpose()?;
    if figures.iter().any(|figure| figure == "mirror") {
        prerequisites::for_cassandra()?;
    }
    if figures.is_empty() || figures.iter().any(|figure| figure.starts_with("beacons")) {
        prerequisites::for_nginx()?;
    }
    if figures.iter().any(|figure| figure == "beacons_steady") {
        prerequisites::for_shifted_clocks()?;
    }
    let is_peers = figures.iter().any(|figure| figure == "peers");
    let kafka = is_peers.then(|| prerequisites::kafka_jars(workspace));
    let kafka = kafka.transpose()?;
    // Two commands: the features that the benchmarks need must not reach the binary that is measured.
    for package in ["ringtail", "ringtail-bench"] {
        let build = ["build", "--release", "--package", package];
        run(&mut cargo(&workspace.root, &build))?;
    }
    let generator = workspace.target.join("release/ringtail-bench");
    run(crate::run::command(&workspace.root, generator, &[])
        .args(figures)
        .envs(nats.map(|program| ("RINGTAIL_NATS_SERVER", program)))
        .envs(kafka.map(|jars| ("KAFKA_JARS", jars)))
        .env("RINGTAIL_BIN", workspace.binary("release")))
}
