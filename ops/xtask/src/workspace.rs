//! The paths and metadata of the workspace.

use std::path::{Path, PathBuf};

use anyhow::Context;
use serde_json::Value;

use crate::run::{cargo, read};

/// The repository and its build directory.
pub(crate) struct Workspace {
    /// The directory of the virtual manifest.
    pub(crate) root: PathBuf,
    /// Cargo's target directory. It follows `CARGO_TARGET_DIR`.
    pub(crate) target: PathBuf,
    /// The output of `cargo metadata` for the members and their direct dependencies.
    pub(crate) metadata: Value,
}

/// The two directories with web files.
pub(crate) const FRONT_ENDS: [&str; 2] = ["node/tracker", "node/interface/dashboard"];

/// The file in each front end with the SHA-256 hashes of its sources and outputs, in `sha256sum` format.
pub(crate) const HASHES: &str = "dist.sha256";

/// Returns a string field of cargo's JSON output.
pub(crate) fn text<'a>(document: &'a Value, field: &str) -> anyhow::Result<&'a str> {
    let text = document.get(field).and_then(Value::as_str);
    text.with_context(|| format!("cargo's output has no {field}"))
}

/// Returns the directory of a workspace member.
pub(crate) fn folder_of(package: &Value) -> anyhow::Result<&Path> {
    let manifest = Path::new(text(package, "manifest_path")?);
    manifest
        .parent()
        .context("the manifest has no parent directory")
}

impl Workspace {
    /// Locates the workspace with `cargo metadata`. Works from any directory in the repository.
    pub(crate) fn find() -> anyhow::Result<Self> {
        // Prefer the run-time value to the compile-time one, because two checkouts may share a target directory.
        let crate_dir = std::env::var_os("CARGO_MANIFEST_DIR");
        let crate_dir = crate_dir.unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
        let metadata = ["metadata", "--no-deps", "--format-version", "1"];
        let metadata = read(&mut cargo(Path::new(&crate_dir), &metadata))?;
        let metadata: Value = serde_json::from_str(&metadata)?;
        let folder = |name: &str| {
            let folder = metadata.get(name).and_then(Value::as_str);
            folder
                .map(PathBuf::from)
                .with_context(|| format!("cargo metadata has no {name}"))
        };
        Ok(Self {
            root: folder("workspace_root")?,
            target: folder("target_directory")?,
            metadata,
        })
    }

    /// Returns the members as `cargo metadata` describes them.
    pub(crate) fn packages(&self) -> anyhow::Result<&[Value]> {
        let packages = self.metadata.get("packages").and_then(Value::as_array);
        packages
            .map(Vec::as_slice)
            .context("cargo metadata has no packages")
    }

    /// Returns true if one of these crates is in `chaos-tests`.
    pub(crate) fn has_test_crate(&self, names: &[String]) -> anyhow::Result<bool> {
        for package in self.packages()? {
            let name = text(package, "name")?;
            if names.iter().any(|it| it == name)
                && folder_of(package)?.starts_with(self.root.join("chaos-tests"))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the directory for tools that only xtask commands use.
    pub(crate) fn tools(&self) -> PathBuf {
        self.target.join("tools")
    }

    /// Returns the path of the binary for a profile, whether or not it has been built.
    pub(crate) fn binary(&self, profile: &str) -> PathBuf {
        self.target.join(profile).join("ringtail")
    }
}
