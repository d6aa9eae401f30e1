//! Checks that the page belongs to the site, if the site has the origin check enabled.

use ringtail_proto::DropReason;

use crate::enricher::StepContext;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let site = context.site()?;
    if !site.checks_origin {
        return Ok(());
    }
    let page = context.page()?;
    // Local files and sandboxed frames send the origin `null`, and their URL is not on the site's hosts either.
    let is_foreign = |host: &str| !site.owns_host(host);
    let origin = context.hit.origin;
    let is_page_allowed = if context.hit.url.is_empty() {
        // Without a URL, a browser is judged by its origin, a server by its key or source and an app by the site's setting.
        !origin.is_empty() || context.hit.may_name_visitor() || site.accepts_client_ids()
    } else {
        !is_foreign(&page.hostname)
    };
    if !is_page_allowed || (!origin.is_empty() && is_foreign(&host_of_origin(origin))) {
        return Err(DropReason::Origin);
    }
    Ok(())
}

/// Returns the host of an origin: `example.com` for `https://example.com:8443`.
fn host_of_origin(origin: &str) -> String {
    let rest = origin.split_once("://").map_or(origin, |(_, rest)| rest);
    let host = match rest.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|digit| digit.is_ascii_digit()) => host,
        _ => rest,
    };
    host.to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn foreign_pages_are_dropped_if_the_site_checks_origins() {
        let fixture = StepFixture::new();
        let check =
            |domain: &str, url: &str, origin: &'static str, expected: Result<(), DropReason>| {
                let hit = Hit {
                    origin,
                    ..Hit::new(domain, url)
                };
                assert_eq!(
                    fixture.run(run, &hit).0,
                    expected,
                    "{domain} {url} {origin}"
                );
            };
        let foreign = Err(DropReason::Origin);
        check("strict.example", "https://strict.example/", "", Ok(()));
        check(
            "strict.example",
            "https://strict.example/",
            "https://strict.example",
            Ok(()),
        );
        check(
            "strict.example",
            "https://strict.example/",
            "https://WWW.strict.example:8443",
            Ok(()),
        );
        check("strict.example", "https://shop.strict.example/", "", Ok(()));
        check(
            "strict.example",
            "https://allowed.example/",
            "https://allowed.example",
            Ok(()),
        );
        check("strict.example", "https://evil.example/", "", foreign);
        check(
            "strict.example",
            "https://strict.example/",
            "https://evil.example",
            foreign,
        );
        check("strict.example", "https://strict.example/", "null", foreign);
        check(
            "strict.example",
            "https://strict.example.evil.example/",
            "",
            foreign,
        );
        check(
            "example.com",
            "https://evil.example/",
            "https://evil.example",
            Ok(()),
        );
    }
}
