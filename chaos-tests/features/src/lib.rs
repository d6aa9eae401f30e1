//! Gives a build of some crates the same dependency features as a build of the whole workspace.
//!
//! Cargo derives the features of dependencies from the selected packages, so `cargo test -p ringtail-query` compiles
//! hundreds of them again. This package depends on everything and has no tests. Selecting it as well costs nothing, and
//! lets Cargo reuse the workspace's build:
//!
//! ```sh
//! cargo test -p ringtail-features -p ringtail-query --tests
//! ```
//!
//! `cargo xtask` does so, and `cargo xtask verify` checks that the manifest is complete.
