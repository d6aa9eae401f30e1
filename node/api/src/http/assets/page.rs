//! Which requests are answered with the dashboard's page. Clients of other products send beacons by GET and take any
//! page for success: whoever does not look for a page must be told that there is none.

use actix_web::{HttpRequest, http::header};
use ringtail_metadata::Domain;

/// Ends of file names that are no top-level domains.
const FILE_ENDINGS: [&str; 22] = [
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

/// True for `/` and `/{domain}`, asked for by somebody who takes a page.
pub(super) fn is_asked_for(request: &HttpRequest, path: &str) -> bool {
    let accepted = request.headers().get(header::ACCEPT);
    let accepted = accepted.map_or(Some("*/*"), |value| value.to_str().ok());
    let accepts = |kind: &str| accepted.is_some_and(|kinds| kinds.contains(kind));
    let takes_anything = accepts("*/*") && (path.is_empty() || path.contains('.'));
    (path.is_empty() || can_be_site(path)) && (accepts("text/html") || takes_anything)
}

fn can_be_site(path: &str) -> bool {
    let ending = path.rsplit_once('.').map(|(_, ending)| ending);
    let is_file = ending.is_some_and(|ending| FILE_ENDINGS.contains(&ending));
    !is_file && Domain::parse(path).is_ok()
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;

    use super::*;

    #[test]
    fn pages_are_for_people() {
        const BROWSER: &str = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
        let check = |path: &str, accepted: Option<&str>, expect: bool| {
            let mut request = TestRequest::default();
            if let Some(accepted) = accepted {
                request = request.insert_header((header::ACCEPT, accepted));
            }
            let is_page = is_asked_for(&request.to_http_request(), path);
            assert_eq!(is_page, expect, "{path} {accepted:?}");
        };
        for accepted in [None, Some("*/*"), Some(BROWSER)] {
            check("", accepted, true);
            check("example.org", accepted, true);
            check("matomo.php", accepted, false);
            check("script.js", accepted, false);
            check("com.snowplowanalytics.snowplow/tp2", accepted, false);
        }
        // A site may have a name without a dot; so have the beacons of other products.
        for path in ["localhost", "count", "collect", "i"] {
            check(path, None, false);
            check(path, Some("*/*"), false);
            check(path, Some(BROWSER), true);
        }
        check("", Some("application/json"), false);
        check("example.org", Some("image/avif,image/webp"), false);
    }
}
