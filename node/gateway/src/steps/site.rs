//! Looks up the site by the event's domain.

use ringtail_proto::DropReason;

use crate::enricher::StepContext;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let domain = context.hit.domain;
    let rules = match &context.cache.site {
        // The events of a batch usually belong to one site.
        Some((known, rules)) if **known == *domain => rules.clone(),
        _ => {
            let rules = context
                .enricher
                .sites
                .rules(domain)
                .ok_or(DropReason::UnknownSite)?;
            context.cache.site = Some((domain.into(), rules.clone()));
            rules
        }
    };
    let is_paused = rules.is_paused;
    context.builder.site = Some(rules);
    if is_paused {
        Err(DropReason::Paused)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn a_site_is_found_by_any_of_its_domains_unless_paused() {
        let fixture = StepFixture::new();
        let check = |domain: &str, expected: Result<(), DropReason>| {
            let hit = Hit::new(domain, "https://example.com/");
            assert_eq!(fixture.run(run, &hit).0, expected, "{domain}");
        };
        check("example.com", Ok(()));
        check("EXAMPLE.com", Ok(()));
        check("paused.example", Err(DropReason::Paused));
        check("nobody.example", Err(DropReason::UnknownSite));
        check("", Err(DropReason::UnknownSite));
    }
}
