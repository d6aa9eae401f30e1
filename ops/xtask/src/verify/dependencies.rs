//! Checks that dependencies point one way: proto ← storage ← cluster ← node. `chaos-tests` may import everything, and
//! `ops` only proto.
//!
//! This keeps the pure core testable without a runtime and lets a storage engineer read the storage crates on their
//! own. Each heavy dependency has one owner, which confines its upgrades and compile time.

use std::path::Path;

use anyhow::Context;
use serde_json::Value;

use crate::workspace::{Workspace, folder_of, text};

/// A workspace member and its declared dependencies.
#[derive(Clone, Debug)]
pub(crate) struct Package {
    /// The name of the crate.
    pub(crate) name: String,
    /// The crate's directory relative to the root, such as `cluster/raft`.
    pub(crate) folder: String,
    /// Names of its dependencies of every kind, normal, development, build.
    pub(crate) dependencies: Vec<String>,
    /// The names of the dependencies that only its tests use.
    pub(crate) dev_dependencies: Vec<String>,
}

impl Package {
    /// Returns the names of the dependencies outside the tests. A name that both the crate and its tests declare is among them.
    pub(crate) fn product_dependencies(&self) -> impl Iterator<Item = &String> {
        let count = |names: &[String], name| names.iter().filter(|it| *it == name).count();
        self.dependencies.iter().filter(move |name| {
            count(&self.dependencies, *name) > count(&self.dev_dependencies, *name)
        })
    }
}

/// The layers, lowest first. A crate may use its own layer and lower ones.
const LAYERS: [&str; 4] = ["proto", "storage", "cluster", "node"];

/// The heavy dependencies and the directories that may use them.
const OWNERS: [(&str, &[&str]); 19] = [
    ("openraft", &["cluster/raft"]),
    ("openraft-rt-tokio", &["cluster/raft"]),
    ("actix", &["cluster/partition", "cluster/router"]),
    ("fjall", &["storage/checkpoint"]),
    ("lsm-tree", &["storage/checkpoint"]),
    ("scylla", &["storage/cassandra"]),
    ("parquet", &["storage/archive"]),
    ("object_store", &["storage/archive"]),
    ("datafusion", &["node/engine/sql"]),
    ("arrow-flight", &["node/engine/sql"]),
    ("pgwire", &["node/engine/sql"]),
    (
        "actix-web",
        &["node/ingest/gateway", "node/interface/api", "node/server"],
    ),
    (
        "actix-cors",
        &["node/ingest/gateway", "node/interface/api", "node/server"],
    ),
    ("consistent_hash", &["cluster/ring"]),
    ("augurs", &["node/engine/forecast"]),
    ("instant-acme", &["node/server"]),
    ("lettre", &["node/app/notify"]),
    ("openidconnect", &["node/app/accounts"]),
    ("hickory-resolver", &["node/app/accounts"]),
];

/// The name of the folders whose crates only tests may import.
const TESTKIT: &str = "/testkit";
/// The fixtures that the tests of the pure core may use.
const STORAGE_TESTKIT: &str = "storage/testkit";

/// The crates of the pure core, each with the only workspace crates that it may use. The replicated state in
/// `analytics` therefore cannot depend on scans.
const PURE_CORE: [(&str, &[&str]); 2] = [
    ("node/engine/analytics", &["proto"]),
    ("node/engine/scan", &["proto", "node/engine/analytics"]),
];

/// Third-party crates that the pure core must not use.
const NOT_IN_THE_PURE_CORE: [&str; 6] =
    ["tokio", "actix", "actix-rt", "futures", "reqwest", "tonic"];

/// Reads the members from cargo's metadata.
pub(crate) fn packages(workspace: &Workspace) -> anyhow::Result<Vec<Package>> {
    let members = workspace.packages()?.iter();
    members
        .map(|member| package(&workspace.root, member))
        .collect()
}

fn package(root: &Path, member: &Value) -> anyhow::Result<Package> {
    let folder = folder_of(member)?.strip_prefix(root)?;
    let folder = folder.to_string_lossy().into_owned();
    let declared = member.get("dependencies").and_then(Value::as_array);
    let (mut dependencies, mut dev_dependencies) = (Vec::new(), Vec::new());
    for dependency in declared.context("cargo metadata has no dependencies")? {
        let name = text(dependency, "name")?;
        dependencies.push(name.to_owned());
        if dependency.get("kind").is_some_and(|kind| kind == "dev") {
            dev_dependencies.push(name.to_owned());
        }
    }
    Ok(Package {
        name: text(member, "name")?.to_owned(),
        folder,
        dependencies,
        dev_dependencies,
    })
}

/// Returns a message for each dependency that breaks a rule.
pub(crate) fn violations(packages: &[Package]) -> Vec<String> {
    let mut found = Vec::new();
    for package in packages {
        if package.folder.starts_with("chaos-tests/") {
            continue;
        }
        for dependency in &package.dependencies {
            let target = packages.iter().find(|other| other.name == *dependency);
            let violation = match target {
                Some(target) => check_internal(package, target),
                None => check_external(package, dependency),
            };
            found.extend(violation);
        }
    }
    found
}

fn check_internal(package: &Package, target: &Package) -> Option<String> {
    let (from, to) = (&package.folder, &target.folder);
    let is_for_tests = from.ends_with(TESTKIT) || package.dev_dependencies.contains(&target.name);
    if to.ends_with(TESTKIT) && !is_for_tests {
        return Some(format!("{from} may import {to} only as a dev-dependency"));
    }
    if let Some(allowed) = only_imports(from)
        && !allowed.contains(&to.as_str())
        && (to != STORAGE_TESTKIT || from.starts_with("ops/"))
    {
        let allowed = allowed.join(" and ");
        return Some(format!(
            "{from} may import only {allowed}, but depends on {to}"
        ));
    }
    if from.starts_with("ops/") {
        return None;
    }
    if from == "node/interface/cli" && layer(to) == layer("cluster") {
        return Some(format!(
            "{from} is a client of running nodes and may not import {to}"
        ));
    }
    match (layer(from), layer(to)) {
        (Some(own), Some(other)) if other <= own => None,
        (Some(_), Some(_)) => Some(format!("{from} is below {to} and may not import it")),
        (None, _) => Some(format!("{from} is in no known layer")),
        (_, None) => Some(format!("{from} may not import {to}")),
    }
}

/// Returns the only workspace crates that a folder may import, or `None` if its layer decides.
fn only_imports(folder: &str) -> Option<&'static [&'static str]> {
    if folder.starts_with("ops/") {
        return Some(&["proto"]);
    }
    let (_, allowed) = PURE_CORE.iter().find(|(pure, _)| *pure == folder)?;
    Some(allowed)
}

fn check_external(package: &Package, dependency: &str) -> Option<String> {
    let from = package.folder.as_str();
    let is_pure = PURE_CORE.iter().any(|(pure, _)| *pure == from);
    if is_pure && NOT_IN_THE_PURE_CORE.contains(&dependency) {
        return Some(format!("{from} is pure and may not import {dependency}"));
    }
    let (_, owners) = OWNERS.iter().find(|(name, _)| *name == dependency)?;
    if owners.contains(&from) {
        return None;
    }
    Some(format!(
        "{from} imports {dependency}, which is reserved for {}",
        owners.join(" and ")
    ))
}

fn layer(folder: &str) -> Option<usize> {
    let top = folder.split('/').next()?;
    LAYERS.iter().position(|layer| *layer == top)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn package(folder: &str, dependencies: &[&str]) -> Package {
        Package {
            name: folder.replace('/', "-"),
            folder: folder.to_owned(),
            dependencies: dependencies.iter().map(|&name| name.to_owned()).collect(),
            dev_dependencies: Vec::new(),
        }
    }

    /// Checks a small valid workspace plus one crate with the given dependency.
    fn check(folder: &str, dependency: &str, expected: &[&str]) {
        let packages = [
            package("proto", &[]),
            package("storage/log", &["proto"]),
            package("cluster/raft", &["proto", "storage-log", "openraft"]),
            package("node/server", &["cluster-raft", "proto", "actix-web"]),
            package("chaos-tests/e2e", &["node-server", "actix-web"]),
            package(folder, &[dependency]),
        ];
        assert_eq!(violations(&packages), expected, "{folder} → {dependency}");
    }

    #[test]
    fn dependencies_that_point_down_are_fine() {
        check("node/engine/query", "cluster-raft", &[]);
        check("node/engine/query", "node-server", &[]);
        check("cluster/router", "actix", &[]);
        check("ops/xtask", "proto", &[]);
        check("node/engine/analytics", "proto", &[]);
    }

    #[test]
    fn upward_dependency_is_found() {
        check(
            "storage/checkpoint",
            "cluster-raft",
            &["storage/checkpoint is below cluster/raft and may not import it"],
        );
        check(
            "cluster/ring",
            "node-server",
            &["cluster/ring is below node/server and may not import it"],
        );
        check(
            "node/engine/query",
            "chaos-tests-e2e",
            &["node/engine/query may not import chaos-tests/e2e"],
        );
        check(
            "extra/thing",
            "proto",
            &["extra/thing is in no known layer"],
        );
    }

    #[test]
    fn ops_and_the_pure_core_import_only_proto() {
        check(
            "ops/xtask",
            "storage-log",
            &["ops/xtask may import only proto, but depends on storage/log"],
        );
        check(
            "node/engine/analytics",
            "storage-log",
            &["node/engine/analytics may import only proto, but depends on storage/log"],
        );
        check(
            "node/engine/analytics",
            "tokio",
            &["node/engine/analytics is pure and may not import tokio"],
        );
    }

    #[test]
    fn scans_depend_on_the_replicated_state_and_not_the_reverse() {
        let packages = [
            package("node/engine/analytics", &["node-engine-scan"]),
            package("node/engine/scan", &["node-engine-analytics", "tokio"]),
        ];
        assert_eq!(
            violations(&packages),
            [
                "node/engine/analytics may import only proto, but depends on node/engine/scan",
                "node/engine/scan is pure and may not import tokio",
            ]
        );
    }

    #[test]
    fn cli_may_not_import_cluster_code() {
        check("node/interface/cli", "storage-log", &[]);
        check(
            "node/interface/cli",
            "cluster-raft",
            &["node/interface/cli is a client of running nodes and may not import cluster/raft"],
        );
    }

    #[test]
    fn a_heavy_dependency_has_one_owner() {
        check(
            "node/engine/query",
            "openraft",
            &["node/engine/query imports openraft, which is reserved for cluster/raft"],
        );
        check(
            "node/engine/query",
            "actix-web",
            &[
                "node/engine/query imports actix-web, which is reserved for node/ingest/gateway and node/interface/api and node/server",
            ],
        );
    }

    #[test]
    fn only_tests_import_a_testkit() {
        let mut packages = [
            package("storage/testkit", &[]),
            package("storage/log", &["storage-testkit"]),
        ];
        assert_eq!(
            violations(&packages),
            ["storage/log may import storage/testkit only as a dev-dependency"]
        );
        packages[1].dev_dependencies = packages[1].dependencies.clone();
        assert!(violations(&packages).is_empty());
    }

    #[test]
    fn this_workspace_is_read_from_cargo() {
        let workspace = Workspace::find().expect("the repository has a manifest");
        let packages = packages(&workspace).expect("cargo describes its members");
        let proto = packages.iter().find(|package| package.folder == "proto");
        assert_eq!(
            proto.map(|package| package.name.as_str()),
            Some("ringtail-proto")
        );
    }
}
