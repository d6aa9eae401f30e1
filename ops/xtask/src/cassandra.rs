//! `cargo xtask cassandra`: a real Cassandra on loopback, for development.

use std::{ffi::OsString, os::unix::process::CommandExt, path::Path};

use anyhow::Context;

use crate::{
    prerequisites,
    run::{cargo, command, run},
    tools,
    workspace::Workspace,
};

/// Builds the launcher and replaces this process with it. The tests start Cassandra with the same launcher.
pub(crate) fn cassandra(
    workspace: &Workspace,
    nodes: usize,
    folder: Option<&Path>,
) -> anyhow::Result<()> {
    prerequisites::require(&[tools::JAVAC, tools::MAVEN])?;
    run(&mut cargo(
        &workspace.root,
        &["build", "--package", "ringtail-testkit"],
    ))?;
    let program = workspace.target.join("debug/local-cassandra");
    let mut arguments = vec![OsString::from("--nodes"), nodes.to_string().into()];
    if let Some(folder) = folder {
        arguments.extend(["--dir".into(), std::path::absolute(folder)?.into()]);
    }
    let mut server = command(&workspace.root, program, &[]);
    // Use `exec` so that ctrl-C and other signals reach the launcher.
    Err(server.args(arguments).exec()).context("cannot start local-cassandra")
}
