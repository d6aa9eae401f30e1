//! `cargo install` gives the whole product: what a stranger gets from the repository's address alone does the main job
//! anywhere, with its dashboard and its tracker.

use std::{fs, path::Path};

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::{
    http,
    interrupts::Interrupts,
    node::{Addresses, Node},
    package::emptied,
    run::{cargo, command, read, run},
    workspace::Workspace,
};

const SITE: &str = "installed.example";
const BROWSER: &str =
    "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";

/// Installs what is committed into an empty folder, and uses it there.
pub(crate) fn installed(workspace: &Workspace) -> anyhow::Result<()> {
    let folder = workspace.target.join("installed");
    emptied(&folder)?;
    let repository = format!("file://{}", workspace.root.display());
    // Dependencies are built once for all runs.
    let built = workspace.target.join("installation");
    forget_our_crates(&built)?;
    run(cargo(
        &folder,
        &["install", "--locked", "--debug", "--no-track", "--git"],
    )
    // Without SQL, which has no files of its own: its engine would be compiled once more, for a quarter of the gate.
    .args([&repository, "ringtail", "--no-default-features"])
    .args(["--features", "mirror,forecast", "--root"])
    .arg(&folder)
    .env("CARGO_TARGET_DIR", &built))?;
    check_binary(&folder)
}

/// Copies the development binary into an empty folder and uses it there. This is the smoke test of [`installed`].
pub(crate) fn copied(workspace: &Workspace) -> anyhow::Result<()> {
    let folder = workspace.target.join("copied");
    emptied(&folder)?;
    fs::create_dir(folder.join("bin"))?;
    fs::copy(workspace.binary("debug"), folder.join("bin/ringtail"))?;
    check_binary(&folder)?;
    Ok(fs::remove_dir_all(&folder)?)
}

fn check_binary(folder: &Path) -> anyhow::Result<()> {
    let binary = folder.join("bin/ringtail");
    let mut start = command(folder, &binary, &[]);
    let mut node = Node::spawn(&mut start, &folder.join("data"), &Addresses::any(), &[])?;
    let used = node
        .until_ready(&Interrupts::listen()?)
        .and_then(|()| does_its_job(&binary, folder, &node.addresses()?.http));
    used.and(node.stop())
}

/// Cargo takes what it once built of a git address for up to date, whatever has been committed since.
fn forget_our_crates(built: &Path) -> anyhow::Result<()> {
    let Ok(known) = fs::read_dir(built.join("debug/.fingerprint")) else {
        return Ok(());
    };
    for entry in known {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with("ringtail") {
            fs::remove_dir_all(entry.path()).with_context(|| entry.path().display().to_string())?;
        }
    }
    Ok(())
}

fn does_its_job(binary: &Path, folder: &Path, address: &str) -> anyhow::Result<()> {
    let ask = |arguments: &[&str]| {
        let mut client = command(folder, binary, arguments);
        read(client.args(["--json", "--data-dir", "data"]))
    };
    ask(&["site", "add", SITE])?;
    let beacon = json!({"domain": SITE, "name": "pageview", "url": format!("https://{SITE}/")});
    http::ask(address, "POST /api/event", &[BROWSER], &beacon.to_string())?;
    let query = [
        "query",
        "--site",
        SITE,
        "--range",
        "day",
        "--metrics",
        "visitors,pageviews",
    ];
    let report: Value = serde_json::from_str(&ask(&query)?)?;
    let counted = report.pointer("/results/0/metrics");
    ensure!(
        counted == Some(&json!([1, 1])),
        "one page view is not counted: {report}"
    );

    let page = http::ask(address, &format!("GET /{SITE}"), &[], "")?;
    let named = page.split('"').find(|part| part.ends_with(".js"));
    let script = named.context("the dashboard's page names no script")?;
    let app = http::ask(address, &format!("GET {script}"), &[], "")?;
    ensure!(
        app.contains("/api/v2/query"),
        "the dashboard's script asks for no numbers"
    );
    let tracker = http::ask(address, "GET /js/ringtail.js", &[], "")?;
    ensure!(
        tracker.contains("/api/event"),
        "the tracker sends no beacons"
    );
    Ok(())
}
