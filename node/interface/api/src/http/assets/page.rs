//! Detection of requests for the dashboard's page. Clients of other products send beacons with GET and treat any page
//! as success, so requests that do not expect a page must get status 404.

use actix_web::{HttpRequest, http::header};
use ringtail_metadata::Domain;
use ringtail_services::access::AccessControl;

use crate::http::service;

/// File extensions that are not top-level domains.
const FILE_EXTENSIONS: [&str; 22] = [
    "asp",
    "aspx",
    "avif",
    "cgi",
    "css",
    "gif",
    "htm",
    "html",
    "ico",
    "jpeg",
    "jpg",
    "js",
    "json",
    "jsp",
    "map",
    "php",
    "png",
    "svg",
    "txt",
    "webmanifest",
    "webp",
    "xml",
];

/// Returns `true` if the path is `/`, `/{domain}`, or below `/-/` or `/{domain}/-/`, and the client accepts a page.
pub(super) fn is_page_request(request: &HttpRequest, path: &str) -> bool {
    let accepted = request.headers().get(header::ACCEPT);
    let accepted = accepted.map_or(Some("*/*"), |value| value.to_str().ok());
    let accepts = |kind: &str| accepted.is_some_and(|kinds| kinds.contains(kind));
    if path.starts_with("-/")
        || path
            .split_once("/-/")
            .is_some_and(|(site, _)| can_be_site(site))
    {
        return accepts("text/html") || accepts("*/*");
    }
    let accepts_anything = accepts("*/*") && (path.is_empty() || path.contains('.'));
    (path.is_empty() || can_be_site(path)) && (accepts("text/html") || accepts_anything)
}

/// Returns the origins that may show the page in a frame. The page is read-only and uses no cookie if its query has
/// `embed`, so no other URL may be framed.
pub(super) fn frame_ancestors(request: &HttpRequest, path: &str) -> Option<String> {
    let mut names = request
        .query_string()
        .split('&')
        .map(|pair| pair.split('=').next());
    names.find(|name| *name == Some("embed"))?;
    let site = service::<AccessControl>(request)
        .ok()?
        .metadata_view
        .site_by_domain(path)?;
    Some(site.config.embed_origins.join(" ")).filter(|origins| !origins.is_empty())
}

fn can_be_site(path: &str) -> bool {
    let extension = path.rsplit_once('.').map(|(_, extension)| extension);
    let is_file = extension.is_some_and(|extension| FILE_EXTENSIONS.contains(&extension));
    !is_file && Domain::parse(path).is_ok()
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;

    use super::*;

    #[test]
    fn page_is_served_to_browsers_but_not_to_beacons() {
        const BROWSER: &str = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
        let check = |path: &str, accepted: Option<&str>, expected: bool| {
            let mut request = TestRequest::default();
            if let Some(accepted) = accepted {
                request = request.insert_header((header::ACCEPT, accepted));
            }
            let is_page = is_page_request(&request.to_http_request(), path);
            assert_eq!(is_page, expected, "{path} {accepted:?}");
        };
        for accepted in [None, Some("*/*"), Some(BROWSER)] {
            check("", accepted, true);
            check("example.org", accepted, true);
            check("-/sign-in", accepted, true);
            check("example.org/-/settings/goals", accepted, true);
            check("a/b/-/settings", accepted, false);
            check("matomo.php", accepted, false);
            check("script.js", accepted, false);
            check("com.snowplowanalytics.snowplow/tp2", accepted, false);
        }
        // Both site names and the beacon paths of other products can lack a dot.
        for path in ["localhost", "count", "collect", "i"] {
            check(path, None, false);
            check(path, Some("*/*"), false);
            check(path, Some(BROWSER), true);
        }
        check("", Some("application/json"), false);
        check("example.org", Some("image/avif,image/webp"), false);
    }
}
