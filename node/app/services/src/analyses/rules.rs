//! The rules that gave a visit its source and channel.
//!
//! Events do not record their rules. The gateway's rules and the site's are run again on the visit's values, and a rule
//! is named only if it reproduces the stored result.

use std::sync::Arc;

use bytes::Bytes;
use jiff::Timestamp;
use quick_cache::sync::Cache;
use ringtail_analytics::{CompiledRules, RuleSet, RuleSetError};
use ringtail_api_model::{StatsDimension, VisitDocument, VisitsResponse};
use ringtail_gateway::Gateway;
use ringtail_metadata::{MetadataView, Site};
use ringtail_proto::{Acquisition, SiteId, Text, UnixMillis, stored};

/// Compiled rules can take a few megabytes each.
const CACHED_RULES_MAX: usize = 16;

const UNEXPLAINED: &str = "The current rules do not give this value for the stored referrer and campaign. It came from \
    an import or from earlier rules, or the site had too many distinct values to store them all.";
const POSSIBLY_KEPT: &str = " If a sale or goal without a source opened this visit, that describes the visitor's \
    previous visit, whose source the site keeps.";

/// Fills in the rules of visits.
pub(super) struct RuleExplainer {
    gateway: Arc<Gateway>,
    metadata_view: Arc<MetadataView>,
    /// The channel rules by site and generation. They never change within a generation.
    compiled: Cache<(SiteId, u32), Arc<CompiledRules>>,
}

impl RuleExplainer {
    pub(super) fn new(gateway: Arc<Gateway>, metadata_view: Arc<MetadataView>) -> Self {
        Self {
            gateway,
            metadata_view,
            compiled: Cache::new(CACHED_RULES_MAX),
        }
    }

    pub(super) fn explain(
        &self,
        site: &Site,
        response: &mut VisitsResponse,
    ) -> Result<(), RuleSetError> {
        let rules = self.site_rules(site.id, response.meta.generation)?;
        let results = std::iter::once(&mut response.result).chain(&mut response.comparison);
        for visit in results.flat_map(|result| &mut result.visits) {
            let acquisition = acquisition_of(visit);
            let start = UnixMillis(visit.start.parse().map_or(0, Timestamp::as_millisecond));
            // The value stands for many others, so no rule can be found for it.
            let is_capped = acquisition.source.as_str() == "(other)";
            [visit.source_rule, visit.channel_rule] = [
                self.gateway.explain_source(&acquisition),
                self.explain_channel(&acquisition, start, &rules),
            ]
            .map(|rule| {
                rule.filter(|_| !is_capped)
                    .unwrap_or_else(|| UNEXPLAINED.to_owned())
            });
            let first = visit.events.first();
            if site.keeps_source
                && !acquisition.source.is_empty()
                && first.is_some_and(|event| event.name != "pageview" || event.revenue.is_some())
            {
                visit.source_rule += POSSIBLY_KEPT;
            }
        }
        Ok(())
    }

    fn explain_channel(
        &self,
        acquisition: &Acquisition,
        time: UnixMillis,
        rules: &CompiledRules,
    ) -> Option<String> {
        let channel = acquisition.channel.as_str();
        let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
        let mut candidates = self.gateway.possible_channels(acquisition);
        candidates.find_map(|(built_in, description)| {
            let collected = stored::Acquisition {
                source: bytes(&acquisition.source),
                referrer: bytes(&acquisition.referrer),
                utm_medium: bytes(&acquisition.utm_medium),
                utm_campaign: bytes(&acquisition.utm_campaign),
                channel: bytes(built_in),
                ..stored::Acquisition::default()
            };
            match rules.channel_rule(&collected, time) {
                None => (built_in == channel).then_some(description),
                Some((position, assigned)) => (assigned == channel).then(|| {
                    format!(
                        "Rule {} of the site's own channel rules assigns “{channel}”.",
                        position + 1
                    )
                }),
            }
        })
    }

    fn site_rules(
        &self,
        site: SiteId,
        generation: u32,
    ) -> Result<Arc<CompiledRules>, RuleSetError> {
        let generations = self.metadata_view.generation_set(site);
        let mut records = generations.iter().flat_map(|set| set.desired_generations());
        let Some(record) = records.find(|record| record.generation == generation) else {
            return Ok(Arc::default());
        };
        self.compiled.get_or_insert_with(&(site, generation), || {
            let RuleSet { from, channels, .. } = RuleSet::decode_or_default(&record.rules)?;
            CompiledRules::new(&RuleSet {
                from,
                channels,
                ..RuleSet::default()
            })
            .map(Arc::new)
        })
    }
}

fn acquisition_of(visit: &VisitDocument) -> Acquisition {
    let value = |dimension: StatsDimension| match visit
        .dimensions
        .get(dimension.name())
        .map(String::as_str)
    {
        None | Some("Direct / None") => Text::default(),
        Some(value) => Text::from(value),
    };
    Acquisition {
        source: value(StatsDimension::Source),
        channel: value(StatsDimension::Channel),
        referrer: value(StatsDimension::Referrer),
        utm_source: value(StatsDimension::UtmSource),
        utm_medium: value(StatsDimension::UtmMedium),
        utm_campaign: value(StatsDimension::UtmCampaign),
        ..Acquisition::default()
    }
}
