//! Lints for web files, shell scripts and Python. [`crate::prerequisites`] provides the linters.

use std::{io::Read, path::Path, process::Command};

use crate::{
    prerequisites,
    run::{command, run},
    tools,
    workspace::Workspace,
};

/// The folders that have a `biome.jsonc`.
const BIOME_FOLDERS: [&str; 2] = ["node", "chaos-tests/sdks"];

/// Checks the format and lints of the web files and the SDK tests. With `is_fixing`, applies the automatic fixes.
pub(crate) fn web(workspace: &Workspace, is_fixing: bool) -> anyhow::Result<()> {
    let biome = prerequisites::biome(workspace)?;
    let mode = if is_fixing {
        "--write"
    } else {
        "--error-on-warnings"
    };
    for folder in BIOME_FOLDERS {
        let folder = workspace.root.join(folder);
        run(&mut command(&folder, &biome, &["check", mode]))?;
    }
    Ok(())
}

/// Runs `shellcheck` on every shell script.
pub(crate) fn shell(root: &Path, files: &[String]) -> anyhow::Result<()> {
    prerequisites::require(&[tools::SHELLCHECK])?;
    run(command(root, "shellcheck", &[]).args(scripts(root, files, &["sh", "bash"], ".sh")?))
}

/// Runs `ruff` on every Python file.
pub(crate) fn python(workspace: &Workspace, files: &[String]) -> anyhow::Result<()> {
    let ruff = prerequisites::ruff(&workspace.tools())?;
    let mut check: Command = command(
        &workspace.root,
        ruff,
        &["check", "--isolated", "--no-cache"],
    );
    // Some files are not executable because tests run them with a specific interpreter.
    check.args(["--quiet", "--ignore", "EXE001"]);
    run(check.args(scripts(&workspace.root, files, &["python3"], ".py")?))
}

/// Returns the files with this extension or with a shebang for one of these interpreters.
fn scripts<'a>(
    root: &Path,
    files: &'a [String],
    interpreters: &[&str],
    extension: &str,
) -> anyhow::Result<Vec<&'a String>> {
    let mut found = Vec::new();
    for file in files {
        if file.ends_with(extension) || interpreters.contains(&&*interpreter(&root.join(file))?) {
            found.push(file);
        }
    }
    anyhow::ensure!(
        !found.is_empty(),
        "no {extension} files found, so this check would have no effect"
    );
    Ok(found)
}

/// Returns the interpreter of a shebang, such as `sh` for `#!/bin/sh` or `python3` for `#!/usr/bin/env python3`.
/// Returns an empty string if there is none.
fn interpreter(file: &Path) -> std::io::Result<String> {
    let mut head = Vec::new();
    std::fs::File::open(file)?.take(64).read_to_end(&mut head)?;
    let head = String::from_utf8_lossy(&head);
    let line = head.lines().next().and_then(|line| line.strip_prefix("#!"));
    let name = line.and_then(|line| line.split(['/', ' ']).next_back());
    Ok(name.unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_found_by_extension_or_shebang() {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, text) in [
            ("a.sh", ""),
            ("b", "#!/bin/sh\n"),
            ("c", "#!/usr/bin/env python3\n"),
            ("d.rs", "#![allow(missing_docs)]\n"),
            ("e", ""),
        ] {
            std::fs::write(folder.path().join(name), text).expect("a file");
        }
        let files = ["a.sh", "b", "c", "d.rs", "e"].map(str::to_owned);
        let found = |interpreters: &[&str], extension| {
            scripts(folder.path(), &files, interpreters, extension)
        };
        assert_eq!(found(&["sh"], ".sh").expect("two"), ["a.sh", "b"]);
        assert_eq!(found(&["python3"], ".py").expect("one"), ["c"]);
        assert!(found(&["perl"], ".pl").is_err());
    }
}
