//! Checks that the OpenAPI document, the dashboard's API types and the references in `ops/docs/reference` are current.
//!
//! Each generator is a unit test whose name starts with `generated_`. With `RINGTAIL_UPDATE=1` it rewrites its files.

use std::path::Path;

use crate::run::{cargo, run};

pub(crate) fn check(root: &Path) -> anyhow::Result<()> {
    // The `openapi` feature is kept out of the workspace build, because utoipa would change the features of `indexmap`
    // and make the whole dependency tree differ from a normal build.
    run(&mut cargo(
        root,
        &[
            "test",
            "--quiet",
            "--package",
            "ringtail-api-model",
            "--features",
            "openapi",
            "--lib",
        ],
    ))?;
    // These need the server's definitions. `cargo xtask test` reuses the build, so the gate as a whole takes no longer.
    run(&mut cargo(
        root,
        &["test", "--quiet", "--workspace", "--lib", "::generated_"],
    ))
}
