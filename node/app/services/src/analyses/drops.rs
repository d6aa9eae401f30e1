//! The dropped events that a list of visits mentions.
//!
//! Only the archive could count them for a period, and reading it is too slow for the live view. The counts therefore
//! come from the site's state and from the gateways, and each explanation says which time it covers.

use std::time::Duration;

use quick_cache::sync::Cache;
use ringtail_analytics::SiteView;
use ringtail_api_model::{LeftOutCount, VisitsResult};
use ringtail_proto::{DropReason, SiteId};
use tokio::time::Instant;

use crate::setup_check::SetupCheckService;

/// How long the gateways' counts are reused. Fetching them calls every node.
const CACHE_AGE_MAX: Duration = Duration::from_secs(15);
const CACHED_SITES_MAX: usize = 256;

const WHOLE_HISTORY: &str = "The count covers the site's whole history, regardless of the period.";
const LATEST_SERIES: &str =
    "The count ignores the period, and resets after a restart or an hour without such events.";

/// Adds the dropped events that reached the site's log.
pub(crate) fn add_stored_drops(result: &mut VisitsResult, view: &SiteView) {
    let drops = view.dropped().filter(|(_, events)| *events > 0);
    result
        .left_out
        .extend(drops.map(|(reason, events)| describe(reason, events, WHOLE_HISTORY)));
}

/// The events that the gateways dropped without storing them.
pub(super) struct GatewayDrops {
    checks: SetupCheckService,
    cache: Cache<SiteId, (Instant, Vec<LeftOutCount>)>,
}

impl GatewayDrops {
    pub(super) fn new(checks: SetupCheckService) -> Self {
        Self {
            checks,
            cache: Cache::new(CACHED_SITES_MAX),
        }
    }

    pub(super) async fn of_site(&self, site: SiteId) -> Vec<LeftOutCount> {
        if let Some((fetched, counts)) = self.cache.get(&site)
            && fetched.elapsed() < CACHE_AGE_MAX
        {
            return counts;
        }
        let ignored = self.checks.ignored(site).await;
        let reasons = DropReason::ALL.iter().filter(|reason| !reason.is_stored());
        let counts = reasons.filter_map(|reason| {
            let found = ignored.iter().find(|it| it.reason == reason.name())?;
            Some(describe(*reason, found.events, LATEST_SERIES))
        });
        let counts: Vec<_> = counts.collect();
        self.cache.insert(site, (Instant::now(), counts.clone()));
        counts
    }
}

fn describe(reason: DropReason, count: u64, coverage: &str) -> LeftOutCount {
    let cause = match reason {
        DropReason::UnknownSite => "They named a site that does not exist",
        DropReason::Paused => "The site was paused",
        DropReason::Origin => "They came from pages outside the site's domains",
        DropReason::Consent => "The visitor did not consent",
        DropReason::DoNotTrack => "The browser asked not to be tracked",
        DropReason::Bot => "They came from bots",
        DropReason::RateLimited => "They exceeded a rate limit",
        DropReason::Malformed => "They were malformed",
        DropReason::TooLong => "They had a field that was too long",
        DropReason::TooLate => "They arrived too late",
        DropReason::Poisoned => "They could not be processed",
        DropReason::NotAPageview => "They were log lines other than page views",
        DropReason::AbsurdTime => "Their time was implausible",
        DropReason::Erased => "They were erased on request",
        DropReason::SpamReferrer => "Their referrer is known for spam",
        DropReason::ExcludedPath => "The site excludes their page",
        DropReason::Suspended => "The site was suspended",
        DropReason::OverQuota => "The site had reached its monthly limit",
        DropReason::ExcludedAddress => "The site excludes their network",
        DropReason::ExcludedCountry => "The site excludes their country",
        DropReason::ExcludedHost => "The site excludes their host",
        DropReason::UpgradePending => "A node was too old to count them",
        DropReason::WrongSecret => "Their secret was not accepted",
        DropReason::KeyRequired => "The site accepts sales only with a key",
    };
    LeftOutCount {
        reason: reason.name().to_owned(),
        count,
        is_events: true,
        explanation: format!("{cause}. {coverage}"),
    }
}
