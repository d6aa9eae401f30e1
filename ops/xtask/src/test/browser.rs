//! The browser tests. Each file is one case, with its own node and browser.

use std::fs;

use super::{
    case::Case,
    selection::{Candidate, Suite},
};
use crate::{
    prerequisites,
    run::command,
    tools::{CHROMIUM, DNSMASQ, NGINX, NODE, NPM, SKIPPED_MARKER},
    workspace::Workspace,
};

const DASHBOARD: &str = "node/interface/dashboard";
const TESTS: &str = "tests/browser";

/// Returns the description and the process of each test file.
pub(super) fn cases(workspace: &Workspace) -> anyhow::Result<Vec<(Candidate, Case)>> {
    let folder = workspace.root.join(DASHBOARD);
    let missing = prerequisites::require(&[NODE, NPM, CHROMIUM, DNSMASQ, NGINX]).err();
    let chromium = CHROMIUM.find();
    let mut cases = Vec::new();
    for entry in fs::read_dir(folder.join(TESTS))? {
        let file = entry?.file_name().to_string_lossy().into_owned();
        let Some(stem) = file.strip_suffix(".test.mjs") else {
            continue;
        };
        let mut process = match &missing {
            Some(reason) => command(&folder, "echo", &[&format!("{SKIPPED_MARKER}{reason}")]),
            None => command(&folder, "node", &["--test", &format!("{TESTS}/{file}")]),
        };
        process.envs(chromium.iter().map(|path| ("CHROMIUM", path)));
        process.envs(DNSMASQ.find().map(|path| ("DNSMASQ", path)));
        process.envs(NGINX.find().map(|path| ("NGINX_BIN", path)));
        let candidate = Candidate {
            suite: Suite::Browser,
            name: format!("browser {file}"),
            is_slow: stem.ends_with(".slow"),
        };
        let case = Case {
            suite: Suite::Browser,
            package: "browser".to_owned(),
            is_alone: false,
            command: process,
            rerun_command: format!("cargo xtask test '{}'", candidate.name),
            name: file,
        };
        cases.push((candidate, case));
    }
    Ok(cases)
}
