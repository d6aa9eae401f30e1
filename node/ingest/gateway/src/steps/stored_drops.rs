//! Limits the rate at which dropped events are stored, so that bots cannot fill a site's log. Imports are exempt: they
//! run once, and all their bot events must be available if a later rule reclassifies them as people.

use ringtail_proto::DropReason;

use crate::enricher::{EnrichMode, StepContext};

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let Some(reason) = context.builder.dropped else {
        return Ok(());
    };
    if !matches!(context.mode, EnrichMode::Live) {
        return Ok(());
    }
    let site = context.site()?;
    let rate = context.enricher.settings.stored_drops_rate;
    site.stored_drops
        .take(rate, &*context.enricher.clock, 1)
        .map_err(|_| {
            context.enricher.counters.stored_drop_shed(site.id());
            reason
        })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use ringtail_proto::SiteId;

    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    #[test]
    fn dropped_events_are_stored_within_the_budget() {
        let fixture = StepFixture::new();
        let robot = Hit {
            user_agent: "curl/8.5.0".into(),
            ..Hit::new("example.com", "https://example.com/")
        };
        let budget = fixture.enricher.settings.stored_drops_rate.burst_events;
        for _ in 0..budget {
            assert_eq!(
                fixture.enrich(&robot).unwrap().dropped,
                Some(DropReason::Bot)
            );
        }
        assert_eq!(fixture.enrich(&robot).unwrap_err(), DropReason::Bot);
        let shed = fixture.enricher.counters.drops_not_stored();
        assert_eq!(shed, BTreeMap::from([(SiteId(1), 1)]));
        let person = Hit {
            user_agent: fixture.browser(),
            ..robot
        };
        assert_eq!(fixture.enrich(&person).unwrap().dropped, None);
    }
}
