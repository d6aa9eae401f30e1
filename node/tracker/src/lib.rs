//! The tracker: the script that a site's pages load to send beacons, embedded in the binary.
//!
//! It runs in the visitor's browser. It is served as `/js/ringtail.js`, next to its optional modules, and compatible
//! variants are served under the script names of Plausible, Matomo and Umami. All post to `/api/event`. This crate does
//! not depend on a web framework or routes.
//!
//! The TypeScript source is in `web/`, where tests enforce a size budget. The output of esbuild is checked in under
//! `dist/`, so building the server does not require Node.js. The build script compresses the files.

#![allow(
    missing_docs,
    reason = "the derive macro generates undocumented functions"
)]

include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// The `Content-Type` of the scripts.
pub const CONTENT_TYPE: &str = "text/javascript; charset=utf-8";

/// The file name of the tracker script.
pub const SCRIPT: &str = "ringtail.js";

/// Returns true if the name has the form of the tracker script or one of its modules, such as `ringtail.cookie.js`.
#[must_use]
pub fn is_tracker_file(name: &str) -> bool {
    name.starts_with("ringtail.") && name.rsplit('.').next() == Some("js")
}

/// The file name of the Plausible-compatible script.
pub const PLAUSIBLE_SCRIPT: &str = "plausible.js";

/// The placeholder for the options of `plausible.init`. It occurs once in the Plausible-compatible script, and the
/// server may replace it with a JSON object.
pub const PLAUSIBLE_OPTIONS: &str = r#"JSON.parse("{}")"#;

/// The file name of the Matomo-compatible script.
pub const MATOMO_SCRIPT: &str = "matomo.js";

/// The file name of the Umami-compatible script.
pub const UMAMI_SCRIPT: &str = "umami.js";
