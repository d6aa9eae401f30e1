//! Checks that `cargo install` from the repository URL yields a complete product that counts events anywhere and serves
//! its dashboard and tracker.

use std::{fs, path::Path};

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::{
    http,
    interrupts::Interrupts,
    node::{Addresses, Node},
    package::recreate_dir,
    run::{cargo, command, read, run},
    workspace::Workspace,
};

const SITE: &str = "installed.example";
const BROWSER: &str =
    "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

/// Installs the committed sources into an empty directory and tests the result there.
pub(crate) fn check_installation(workspace: &Workspace) -> anyhow::Result<()> {
    let folder = workspace.target.join("installed");
    recreate_dir(&folder)?;
    let repository = format!("file://{}", workspace.root.display());
    // Dependencies are built once for all runs.
    let build_dir = workspace.target.join("installation");
    invalidate_own_crates(&build_dir)?;
    run(cargo(
        &folder,
        &["install", "--locked", "--debug", "--no-track", "--git"],
    )
    // Leave out SQL. It embeds no files, and compiling its engine again would take a quarter of the gate's time.
    .args([&repository, "ringtail", "--no-default-features"])
    .args(["--features", "mirror,forecast", "--root"])
    .arg(&folder)
    .env("CARGO_TARGET_DIR", &build_dir))?;
    check_binary(&folder)
}

/// Copies the development binary into an empty folder and uses it there. This is the smoke test of [`check_installation`].
pub(crate) fn copied(workspace: &Workspace) -> anyhow::Result<()> {
    let folder = workspace.target.join("copied");
    recreate_dir(&folder)?;
    fs::create_dir(folder.join("bin"))?;
    fs::copy(workspace.binary("debug"), folder.join("bin/ringtail"))?;
    check_binary(&folder)?;
    Ok(fs::remove_dir_all(&folder)?)
}

fn check_binary(folder: &Path) -> anyhow::Result<()> {
    let binary = folder.join("bin/ringtail");
    let mut start = command(folder, &binary, &[]);
    let mut node = Node::spawn(&mut start, &folder.join("data"), &Addresses::any(), &[])?;
    let outcome = node
        .wait_until_ready(&Interrupts::listen()?)
        .and_then(|()| smoke_test(&binary, folder, &node.addresses()?.http));
    outcome.and(node.stop())
}

/// Removes the fingerprints of Ringtail's crates, because cargo considers a build from a git URL up to date even after
/// new commits.
fn invalidate_own_crates(build_dir: &Path) -> anyhow::Result<()> {
    let Ok(fingerprints) = fs::read_dir(build_dir.join("debug/.fingerprint")) else {
        return Ok(());
    };
    for entry in fingerprints {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with("ringtail") {
            fs::remove_dir_all(entry.path()).with_context(|| entry.path().display().to_string())?;
        }
    }
    Ok(())
}

fn smoke_test(binary: &Path, folder: &Path, address: &str) -> anyhow::Result<()> {
    let run_cli = |arguments: &[&str]| {
        let mut client = command(folder, binary, arguments);
        read(client.args(["--json", "--data-dir", "data"]))
    };
    run_cli(&["site", "add", SITE])?;
    let beacon = json!({"domain": SITE, "name": "pageview", "url": format!("https://{SITE}/")});
    http::send(address, "POST /api/event", &[BROWSER], &beacon.to_string())?;
    let query = [
        "query",
        "--site",
        SITE,
        "--range",
        "day",
        "--metrics",
        "visitors,pageviews",
    ];
    let report: Value = serde_json::from_str(&run_cli(&query)?)?;
    let counted = report.pointer("/results/0/metrics");
    ensure!(
        counted == Some(&json!([1, 1])),
        "the page view was not counted: {report}"
    );

    let page = http::send(address, &format!("GET /{SITE}"), &[], "")?;
    let assets = page.split('"').filter(|part| part.starts_with("/assets/"));
    let assets: Vec<&str> = assets.collect();
    ensure!(
        assets.iter().any(|path| path.ends_with(".js")),
        "the dashboard page refers to no script: {page}"
    );
    for path in assets.into_iter().chain(["/js/ringtail.js"]) {
        let content = http::send(address, &format!("GET {path}"), &[], "")?;
        ensure!(!content.is_empty(), "{path} is empty");
    }
    Ok(())
}
