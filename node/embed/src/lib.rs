//! Prepares the web files of the dashboard and the tracker for embedding. Only their build scripts use this crate.
//!
//! The repository holds each front end's build output in `dist/`, uncompressed and under stable names, so that a small
//! change to the source is a small change to the output. Compressed variants and versioned paths are derived here,
//! without Node.js. This crate does not know how the files are served.

mod compression;

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::{Path, PathBuf},
};

use sha2::{Digest as _, Sha256};

use compression::Effort;

/// The folder of a crate that holds its web files.
const DIST: &str = "dist";
/// The folder whose files get a version.
const ASSETS: &str = "assets/";
/// The number of hash bytes in a version.
const VERSION_BYTES: usize = 8;

/// The contents of web files, by their path relative to `dist/`.
#[derive(Debug, Default)]
pub struct WebFiles(BTreeMap<String, Vec<u8>>);

impl WebFiles {
    /// Reads `dist/` of the crate that is being built, and makes Cargo run the build script again when it changes.
    pub fn read() -> io::Result<Self> {
        #[expect(clippy::print_stdout, reason = "Cargo reads instructions there")]
        {
            println!("cargo::rerun-if-changed={DIST}");
        }
        let mut files = Self::default();
        files.read_folder(Path::new(DIST), "")?;
        Ok(files)
    }

    fn read_folder(&mut self, folder: &Path, prefix: &str) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
            if entry.file_type()?.is_dir() {
                self.read_folder(&entry.path(), &format!("{path}/"))?;
            } else {
                self.0.insert(path, fs::read(entry.path())?);
            }
        }
        Ok(())
    }

    /// Moves `assets/NAME` to `assets/VERSION/NAME`, and makes the links in HTML pages point there. Assets must refer
    /// to each other by relative URLs.
    ///
    /// The version is a hash of all files. A path therefore never has two contents, so it can be cached forever, and a
    /// node of another version responds with status 404 instead of an incompatible file.
    #[must_use]
    pub fn with_versioned_assets(self) -> Self {
        let prefix = format!("{ASSETS}{}/", self.version());
        let files = self.0.into_iter().map(|(path, bytes)| {
            if let Some(name) = path.strip_prefix(ASSETS) {
                return (format!("{prefix}{name}"), bytes);
            }
            if !path.ends_with(".html") {
                return (path, bytes);
            }
            // The links become absolute, because the page is served at paths of any depth.
            let page = String::from_utf8_lossy(&bytes);
            let page = page.replace(&format!("\"./{ASSETS}"), &format!("\"/{prefix}"));
            (path, page.into_bytes())
        });
        Self(files.collect())
    }

    fn version(&self) -> String {
        let mut hasher = Sha256::new();
        for (path, bytes) in &self.0 {
            hasher.update(format!("{path}\0{}\0", bytes.len()));
            hasher.update(bytes);
        }
        let hash = hasher.finalize();
        let bytes = hash.iter().take(VERSION_BYTES);
        bytes.map(|byte| format!("{byte:02x}")).collect()
    }

    /// Writes the files and their compressed variants to `OUT_DIR`, together with `embedded.rs`, which declares a
    /// `RustEmbed` type with the given name for them.
    pub fn embed_as(&self, type_name: &str) -> io::Result<()> {
        let output = PathBuf::from(env::var("OUT_DIR").map_err(io::Error::other)?);
        let effort = Effort::for_opt_level(&env::var("OPT_LEVEL").map_err(io::Error::other)?);
        let folder = output.join(DIST);
        // Files of an earlier build would otherwise be embedded too.
        if folder.exists() {
            fs::remove_dir_all(&folder)?;
        }
        for (path, bytes) in &self.0 {
            let file = folder.join(path);
            fs::create_dir_all(file.parent().unwrap_or(&folder))?;
            fs::write(file, bytes)?;
            for (suffix, variant) in compression::variants(bytes, effort)? {
                fs::write(folder.join(format!("{path}{suffix}")), variant)?;
            }
        }
        // The `folder` attribute only takes a literal, so the declaration cannot be in the crate's source.
        let declaration = format!(
            "/// The embedded files by their path without a leading slash, and their compressed variants with the\n\
             /// suffixes `.br` and `.gz`.\n\
             #[derive(rust_embed::RustEmbed)]\n\
             #[folder = {folder:?}]\n\
             pub struct {type_name};\n"
        );
        fs::write(output.join("embedded.rs"), declaration)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(entries: &[(&str, &str)]) -> WebFiles {
        let entries = entries.iter();
        let entries = entries.map(|&(path, text)| (path.to_owned(), text.as_bytes().to_vec()));
        WebFiles(entries.collect())
    }

    #[test]
    fn assets_and_their_links_get_the_version() {
        let built = files(&[
            ("index.html", r#"<script src="./assets/index.js">"#),
            ("assets/index.js", r#"import "./home.js""#),
            ("licenses.md", r#""./assets/""#),
        ]);
        let script = format!("assets/{}/index.js", built.version());
        let expected = files(&[
            ("index.html", &format!(r#"<script src="/{script}">"#)),
            (&script, r#"import "./home.js""#),
            ("licenses.md", r#""./assets/""#),
        ]);
        assert_eq!(built.with_versioned_assets().0, expected.0);
    }

    #[test]
    fn any_change_gives_another_version() {
        let original = [("assets/a.js", "12"), ("assets/b.js", "3")];
        assert_eq!(files(&original).version(), files(&original).version());
        for changed in [
            &[("assets/a.js", "12"), ("assets/b.js", "4")][..],
            &[("assets/a.js", "12"), ("assets/c.js", "3")],
            &[("assets/a.js", "1"), ("assets/b.js", "23")],
            &[("assets/a.js", "12")],
        ] {
            let version = files(changed).version();
            assert_ne!(version, files(&original).version(), "{changed:?}");
        }
    }
}
