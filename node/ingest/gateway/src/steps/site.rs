//! Looks up the site by the event's domain, and checks that it accepts events.

use ringtail_proto::{DropReason, EventRole, UnixMillis};

use crate::{
    SiteRules,
    enricher::{EnrichMode, Enricher, StepContext},
};

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let domain = context.hit.domain;
    let rules = match &context.cache.site {
        // The events of a batch usually belong to one site.
        Some((known, rules)) if **known == *domain => rules.clone(),
        _ => {
            let rules = context
                .enricher
                .site(domain, &context.hit.url)
                .ok_or(DropReason::UnknownSite)?;
            context.cache.site = Some((domain.into(), rules.clone()));
            rules
        }
    };
    let admitted = if rules.is_paused {
        Err(DropReason::Paused)
    } else {
        check_quota(context.enricher, &rules, context.received_at)
    };
    let has_reserve = context.hit.is_trusted
        && rules
            .allowance
            .as_ref()
            .is_some_and(|it| it.has_sales_reserve());
    context.builder.site = Some(rules);
    match admitted {
        // An import would advance past dropped lines, so its chunks are rejected as a whole before they get here.
        Err(DropReason::Suspended | DropReason::OverQuota)
            if !matches!(context.mode, EnrichMode::Live) =>
        {
            Ok(())
        }
        Err(DropReason::OverQuota)
            if has_reserve
                && !matches!(context.hit.role(), EventRole::Plain | EventRole::Identify) =>
        {
            Ok(())
        }
        admitted => admitted,
    }
}

/// Takes one event from the site's quota.
pub(crate) fn check_quota(
    enricher: &Enricher,
    site: &SiteRules,
    now: UnixMillis,
) -> Result<(), DropReason> {
    match &site.allowance {
        _ if site.is_suspended => Err(DropReason::Suspended),
        Some(allowance) if !enricher.count_requests.admit(allowance, now) => {
            Err(DropReason::OverQuota)
        }
        _ => Ok(()),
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
