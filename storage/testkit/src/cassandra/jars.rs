//! Cassandra's jars, fetched once by Maven and cached outside the repository.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{self, Command, Stdio},
};

use anyhow::{Context, ensure};

use super::VERSION;
use crate::{require, require_processes, stop, tools::MAVEN};

/// The Maven plugin that fetches the jars, pinned for reproducibility.
const PLUGIN: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies";

/// Returns the folder with all jars, fetching them first if necessary.
///
/// # Errors
/// Fails if the packages cannot be fetched. Without Java 17 or Maven, it stops the test.
pub(crate) fn folder() -> anyhow::Result<PathBuf> {
    require_processes();
    check_java();
    let home = env::var_os("HOME").context("cannot locate the jar cache: HOME is not set")?;
    let cache = PathBuf::from(home).join(".cache/ringtail/cassandra");
    let folder = cache.join(VERSION);
    if !has_jars(&folder) {
        fetch(&cache, &folder)?;
    }
    Ok(folder)
}

fn has_jars(folder: &Path) -> bool {
    folder
        .join(format!("cassandra-all-{VERSION}.jar"))
        .is_file()
}

/// Fetches into a temporary folder and renames it, so that interrupted or concurrent fetches never leave a partial
/// folder.
fn fetch(cache: &Path, folder: &Path) -> anyhow::Result<()> {
    let partial = cache.join(format!("{VERSION}.{}", process::id()));
    fs::create_dir_all(&partial).with_context(|| partial.display().to_string())?;
    let fetched = run_maven(&partial);
    let renamed = fetched.and_then(|()| match fs::rename(partial.join("jars"), folder) {
        Err(error) if !has_jars(folder) => Err(error).with_context(|| folder.display().to_string()),
        _ => Ok(()),
    });
    // Remove the temporary folder even after a failure.
    let removed = fs::remove_dir_all(&partial).context("cannot remove the unfinished fetch");
    renamed.and(removed)
}

fn run_maven(partial: &Path) -> anyhow::Result<()> {
    let project = partial.join("pom.xml");
    fs::write(&project, project_text()).with_context(|| project.display().to_string())?;
    let output = Command::new(require(MAVEN))
        .args(["--quiet", "--batch-mode", PLUGIN, "-DincludeScope=runtime"])
        .arg(format!(
            "-DoutputDirectory={}",
            partial.join("jars").display()
        ))
        .current_dir(partial)
        .stdin(Stdio::null())
        .output()
        .context("cannot start Maven")?;
    ensure!(
        output.status.success() && has_jars(&partial.join("jars")),
        "Maven cannot fetch Cassandra {VERSION}: {}",
        String::from_utf8_lossy(&output.stdout).trim()
    );
    Ok(())
}

fn project_text() -> String {
    format!(
        "<project xmlns=\"http://maven.apache.org/POM/4.0.0\">\
         <modelVersion>4.0.0</modelVersion>\
         <groupId>ringtail</groupId><artifactId>cassandra</artifactId><version>1</version>\
         <packaging>pom</packaging>\
         <dependencies><dependency><groupId>org.apache.cassandra</groupId>\
         <artifactId>cassandra-all</artifactId><version>{VERSION}</version></dependency></dependencies>\
         </project>\n"
    )
}

/// Cassandra 5.0 runs on Java 11 and 17; the flags here are those of 17.
fn check_java() {
    let output = Command::new("java")
        .arg("-version")
        .stdin(Stdio::null())
        .output();
    if !output.is_ok_and(|output| is_java_17(&String::from_utf8_lossy(&output.stderr))) {
        stop("needs Java 17 as the default `java`");
    }
}

fn is_java_17(version_output: &str) -> bool {
    version_output.contains("version \"17.") || version_output.contains("version \"17\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_java_17_is_accepted() {
        let check = |version_output, expect| {
            assert_eq!(is_java_17(version_output), expect, "{version_output}")
        };
        check("openjdk version \"17.0.15\" 2025-04-15", true);
        check("openjdk version \"17\" 2021-09-14", true);
        check("openjdk version \"21.0.1\" 2023-10-17", false);
        check("java version \"1.8.0_17\"", false);
    }
}
