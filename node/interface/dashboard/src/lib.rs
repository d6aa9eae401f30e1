//! The dashboard: a web page that shows a site's reports, embedded in the binary.
//!
//! The page uses the public HTTP API (`/api/v1/sites`, `/api/v2/query`, `/api/v1/realtime`). This crate only embeds and
//! describes its files, so that the server can serve them. It does not depend on a web framework, routes or reports.
//!
//! The source of the web app is in `web/`. The output of Vite is checked in under `dist/`, so building the server does
//! not require Node.js. The build script compresses the files and moves the assets to `assets/VERSION/`.

#![allow(
    missing_docs,
    reason = "the derive macro generates undocumented functions"
)]

include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// The `Content-Security-Policy` for the page. It allows only the page's own files and API, and no inline scripts.
pub const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
     img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// The file name of the page. It is served for both `/` and `/{domain}`; the browser selects the site.
pub const INDEX: &str = "index.html";

/// Returns the `Content-Type` of a file, or `None` if the app does not use its extension, as with compressed variants.
pub fn content_type(path: &str) -> Option<&'static str> {
    let (_, extension) = path.rsplit_once('.')?;
    match extension {
        "html" => Some("text/html; charset=utf-8"),
        "js" => Some("text/javascript; charset=utf-8"),
        "css" => Some("text/css; charset=utf-8"),
        "md" => Some("text/markdown; charset=utf-8"),
        "svg" => Some("image/svg+xml"),
        _ => None,
    }
}

/// Returns `true` if the file can be cached forever. The paths under `assets/`, and only those, contain the
/// version of the files.
pub fn is_immutable(path: &str) -> bool {
    path.starts_with("assets/")
}
