//! Reduces the page URL to the parts that may be stored; see [`crate::page`].

use ringtail_proto::DropReason;

use crate::enricher::StepContext;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    context.page().map(drop)
}

#[cfg(test)]
mod tests {
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn event_has_the_reduced_url() {
        let fixture = StepFixture::new();
        let check = |url: &str, expected: Option<(&str, &str)>| {
            let hit = Hit {
                user_agent: fixture.browser(),
                ..Hit::new("example.com", url)
            };
            let event = fixture.enrich(&hit).ok();
            let found = event
                .as_ref()
                .map(|event| (event.hostname.as_str(), event.page.as_str()));
            assert_eq!(found, expected, "{url}");
        };
        check(
            "https://Example.com/a?token=1&q=shoes#x",
            Some(("example.com", "/a?q=shoes")),
        );
        check("https://example.com", Some(("example.com", "/")));
        check(
            "https://example.com/jane@example.com",
            Some(("example.com", "/[email]")),
        );
        check("/blog", Some(("(none)", "/blog")));
        check("about:blank", None);
    }
}
