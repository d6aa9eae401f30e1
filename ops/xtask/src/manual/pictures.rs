//! Renews the manual's pictures from the dashboard of the demo's shop.

use anyhow::Context;
use serde_json::Value;

use super::{FOLDER, Run};
use crate::{
    build,
    demo::{calendar, shop},
    run::{self, command},
};

/// Lists the pictures and takes them.
const SCRIPT: &str = "ops/xtask/src/manual/pictures.mjs";
/// The front end whose packages include the browser driver.
const DASHBOARD: &str = "node/interface/dashboard";

pub(super) fn renew(run: &Run<'_>) -> anyhow::Result<()> {
    let root = &run.workspace.root;
    build::install_npm_packages(&root.join(DASHBOARD))?;
    let node = run.start_shop(calendar::now()?)?;
    let link = run
        .client(&node)
        .run_cli(&["dashboard", "--site", shop::DOMAIN])?;
    let link = link.get("url").and_then(Value::as_str);
    let link = link.context("the dashboard link has no URL")?;
    let pictures = format!("{FOLDER}/pictures");
    run::run(&mut command(root, "node", &[SCRIPT, link, &pictures]))?;
    node.stop()
}
