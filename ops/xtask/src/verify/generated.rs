//! Checks that the OpenAPI document, the dashboard's API types and the references in `ops/docs/reference` are current.
//!
//! Each generator is a unit test whose name starts with `generated_`. With `RINGTAIL_UPDATE=1` it rewrites its files.

use std::path::Path;

use crate::run::{cargo, run};

pub(crate) fn check(root: &Path) -> anyhow::Result<()> {
    // These need the server's definitions. `cargo xtask test` reuses the build, so the gate as a whole takes no longer.
    run(&mut cargo(
        root,
        &["test", "--quiet", "--workspace", "--lib", "::generated_"],
    ))
}
