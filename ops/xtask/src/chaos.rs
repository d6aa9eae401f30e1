//! `cargo xtask chaos`: the long-running chaos tests.

use std::ffi::OsString;

use crate::{
    prerequisites,
    run::{cargo, command, run},
    tools,
    workspace::Workspace,
};

/// Makes a release build and runs the chaos driver. Options are passed through unchanged, so the replay commands that
/// the driver prints also work here.
pub(crate) fn chaos(workspace: &Workspace, options: &[OsString]) -> anyhow::Result<()> {
    // The run goes on without these tools, and its report lists the faults that it skipped.
    if let Err(error) = prerequisites::require(&[tools::IP, tools::MKFS, tools::FAKETIME]) {
        eprintln!("warning: the full set of faults {error}; run `cargo xtask setup`");
    }
    // Build both in one command, so that they share dependency features and nothing is compiled twice.
    run(&mut cargo(
        &workspace.root,
        &[
            "build",
            "--release",
            "--package",
            "ringtail",
            "--package",
            "ringtail-chaos",
        ],
    ))?;
    let driver = workspace.target.join("release/ringtail-chaos");
    let mut chaos = command(&workspace.root, driver, &[]);
    chaos.env("RINGTAIL_BIN", workspace.binary("release"));
    chaos.args(options);
    run(&mut chaos)
}
