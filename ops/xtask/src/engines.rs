//! `cargo xtask engines`: other engines read the archive of real nodes. No gate runs it, as its downloads are large.

use crate::{
    build, children,
    run::{command, run},
    steps::Steps,
    workspace::Workspace,
};

/// Runs the test; with planted faults, each of which must be found, when asked for.
pub(crate) fn engines(workspace: &Workspace, is_planted: bool) -> anyhow::Result<()> {
    children::adopt_orphans()?;
    let binary = build::small_binary(workspace)?;
    let script = workspace.root.join("ops/engines/test/run");
    let mut test = command(&workspace.root, script, &["--tools"]);
    test.arg(workspace.tools()).arg(binary);
    test.args(is_planted.then_some("--planted"));
    let mut steps = Steps::new("engines");
    steps.run("recipes", || run(&mut test));
    steps.finish()
}
