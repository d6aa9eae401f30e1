//! `cargo xtask check`: the short loop. It lints and tests the changed crates and their dependents, with Rust alone.

use std::collections::BTreeSet;

use anyhow::ensure;

use crate::{
    children,
    compile::{self, FEATURES, Scope},
    run::{command, read},
    steps::Steps,
    test::{self, Selection, Suite},
    verify::{
        self,
        dependencies::{self, Package},
    },
    workspace::Workspace,
};

/// The files outside the crates that affect all of them.
const WORKSPACE_FILES: [&str; 6] = [
    "Cargo.toml",
    "Cargo.lock",
    ".cargo/config.toml",
    ".clippy.toml",
    "cluster/.clippy.toml",
    ".rustfmt.toml",
];

/// The starts of paths that a crate reads from outside its folder, with that crate.
const READERS: [(&str, &str); 5] = [
    ("LICENSE", "ringtail"),
    ("ops/deploy/haproxy/haproxy.cfg", "ringtail-gateway"),
    ("ops/docs/reference/", "ringtail-api-model"),
    ("ops/sample/", "ringtail-e2e"),
    ("storage/testkit/src/tools.rs", "xtask"),
];

/// The options of `cargo xtask check`.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Takes these files or folders as the changes, such as `node/engine/query`.
    paths: Vec<String>,
    /// Takes the changes since this commit. The default is the upstream branch, or else `HEAD`.
    #[arg(long, value_name = "COMMIT", conflicts_with = "paths")]
    since: Option<String>,
}

/// Checks the crates that the changes affect.
pub(crate) fn check(workspace: &Workspace, options: &Options) -> anyhow::Result<()> {
    let changed = changed_paths(workspace, options)?;
    let packages = affected(&dependencies::packages(workspace)?, &changed);
    if packages.is_empty() {
        println!("No crate has changed. Name a folder to check it anyway.");
        return Ok(());
    }
    eprintln!("checking {}", packages.join(", "));
    children::adopt_orphans()?;
    let mut steps = Steps::new("check");
    steps.run("format", || verify::check_format(workspace));
    steps.run("web files", || verify::check_web_files(workspace));
    match compile::step(workspace, &Scope::Packages(&packages), &mut steps) {
        Some(build) => {
            steps.run("lints", || build.check_lints());
            let mut only = vec![Suite::Unit, Suite::Integration, Suite::E2e];
            // The simulations take minutes, so they run only for changes to the layers that they exercise.
            if changed
                .iter()
                .any(|path| path.starts_with("cluster/") || path.starts_with("chaos-tests/sim/"))
            {
                only.push(Suite::Sim);
            }
            let selection = Selection {
                only,
                packages,
                is_in_process_only: true,
                ..Selection::default()
            };
            test::run_tests(workspace, &build, &selection, &mut steps)?;
        }
        None => steps.blocked("lints and tests", "the build failed"),
    }
    steps.finish()
}

/// Returns the changed paths, relative to the root.
fn changed_paths(workspace: &Workspace, options: &Options) -> anyhow::Result<Vec<String>> {
    let git = |arguments: &[&str]| read(&mut command(&workspace.root, "git", arguments));
    let listed = if options.paths.is_empty() {
        let upstream = || git(&["merge-base", "HEAD", "@{upstream}"]).ok();
        let base = options.since.clone().or_else(upstream);
        let base = base.as_deref().map_or("HEAD", str::trim);
        git(&["diff", "-z", "--name-only", "--no-renames", base, "--"])?
            + &git(&["ls-files", "-z", "--others", "--exclude-standard"])?
    } else {
        let mut listed = String::new();
        for path in &options.paths {
            let files = git(&["ls-files", "-z", "--", path])?;
            ensure!(
                !files.is_empty(),
                "{path} is not a path from the root of the repository"
            );
            listed += &files;
        }
        listed
    };
    Ok(listed.split_terminator('\0').map(str::to_owned).collect())
}

/// Returns the names of the crates that contain a changed path or depend on such a crate.
fn affected(packages: &[Package], changed: &[String]) -> Vec<String> {
    let mut rebuilt: BTreeSet<&String> = BTreeSet::new();
    for path in changed {
        let is_reader = |package: &&Package| {
            READERS
                .iter()
                .any(|(start, name)| path.starts_with(start) && package.name == *name)
        };
        rebuilt.extend(
            packages
                .iter()
                .filter(is_reader)
                .map(|package| &package.name),
        );
        let contains_path = |package: &&Package| path.starts_with(&format!("{}/", package.folder));
        if WORKSPACE_FILES.contains(&path.as_str()) {
            rebuilt.extend(packages.iter().map(|package| &package.name));
        } else if let Some(owner) = packages
            .iter()
            .filter(contains_path)
            .max_by_key(|package| package.folder.len())
        {
            rebuilt.insert(&owner.name);
        }
    }
    // A change to a dev-dependency affects a crate's tests, but not the crates that use it.
    while let Some(dependent) = packages.iter().find(|package| {
        !rebuilt.contains(&package.name)
            && package
                .product_dependencies()
                .any(|name| rebuilt.contains(name))
    }) {
        rebuilt.insert(&dependent.name);
    }
    let is_affected = |package: &&Package| {
        let mut names = package.dependencies.iter().chain([&package.name]);
        package.name != FEATURES && names.any(|name| rebuilt.contains(name))
    };
    let affected = packages.iter().filter(is_affected);
    affected.map(|package| package.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn package(folder: &str, dependencies: &[&str], for_tests: &[&str]) -> Package {
        let names = |names: &[&str]| names.iter().map(|&name| name.to_owned()).collect();
        Package {
            name: folder.rsplit('/').next().unwrap().to_owned(),
            folder: folder.to_owned(),
            dependencies: names(&[dependencies, for_tests].concat()),
            dev_dependencies: names(for_tests),
        }
    }

    #[test]
    fn a_change_affects_its_crate_and_the_dependents() {
        let packages = [
            package("server", &["api"], &[]),
            package("node/api", &["query"], &[]),
            package("node/api-model", &[], &[]),
            package("node/query", &[], &["testkit"]),
            package("node/query/zones", &[], &[]),
            package("testkit", &[], &[]),
            package("ringtail-e2e", &[], &[]),
        ];
        let all = "server api api-model query zones testkit ringtail-e2e";
        for (path, expected) in [
            ("node/query/src/lib.rs", "server api query"),
            ("node/api-model/Cargo.toml", "api-model"),
            ("node/query/zones/src/lib.rs", "zones"),
            ("testkit/src/lib.rs", "query testkit"),
            ("README.md", ""),
            ("ops/sample/access.log.gz", "ringtail-e2e"),
            ("Cargo.lock", all),
        ] {
            assert_eq!(
                affected(&packages, &[path.to_owned()]).join(" "),
                expected,
                "{path}"
            );
        }
    }
}
