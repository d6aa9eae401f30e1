//! Changes of a site's time zone.
//!
//! Stored hours and days depend on the zone, so a site with events changes it through a new generation. The site's own
//! zone, which the dashboard, salts, forecasts and SQL use, follows that of its serving generation.

use parking_lot::Mutex;
use ringtail_api_model::{DateRangeSpec, Metric, StatsRequest, StatsResponse};
use ringtail_metadata::{Actor, MetadataCommand, Site, SiteGenerationSet, SiteSchedule, zone};
use ringtail_proto::{ErrorKind, Feature, SiteId};

use super::{ReprocessService, new_rules};
use crate::{
    access::ApiCaller,
    admin::{AUDIT_REASON, SettingsPusher},
    error::ApiError,
};

/// The label of a generation that only changes the time zone. Such a generation is switched to and accepted
/// automatically.
const LABEL: &str = "change of time zone";

fn has_events(total: &StatsResponse) -> bool {
    total.meta.pending_late > 0 || total.results.iter().any(|row| row.count(0) > 0)
}

impl ReprocessService {
    /// Changes a site's time zone: at once if the site has no events, and otherwise by starting a new generation.
    pub(crate) async fn change_timezone(
        &self,
        caller: &ApiCaller,
        site: &Site,
        name: &str,
        settings: &SettingsPusher,
    ) -> Result<(), ApiError> {
        let (name, actor) = (zone::canonical_name(name)?, caller.actor());
        self.metadata
            .view()
            .check_feature(Feature::TimezoneChanges)?;
        // The latest request replaces a change that is still being built.
        self.metadata.read_barrier().await?;
        let generations = self.metadata.view().generation_set(site.id);
        let next = generations.as_ref().and_then(|set| set.next.as_ref());
        if let Some(next) = next.filter(|next| next.record.label == LABEL) {
            let (site, generation) = (site.id, next.record.generation);
            self.execute(
                caller,
                MetadataCommand::CancelReprocess { site, generation },
            )
            .await?;
        }
        let mut total = self.event_total(site, "all").await?;
        if !has_events(&total) {
            self.set_timezone(site.id, &name, false, &actor).await?;
            settings.push(site.id).await?;
            // The partition keeps its zone if the first event has arrived in the meantime.
            total = self.event_total(site, "all").await?;
            if !has_events(&total) {
                return Ok(());
            }
        }
        self.adopt_counted_timezone(site.id, &actor).await?;
        if total.meta.timezone == name {
            return Ok(());
        }
        let view = self.metadata.view();
        let mut rules = new_rules::with_timezone(name, site, &view)?;
        self.fix_timezone(site, [&mut rules]).await?;
        self.check_history_available(site).await?;
        let command = MetadataCommand::Reprocess {
            site: site.id,
            rules,
            label: LABEL.to_owned(),
        };
        self.execute(caller, command).await
    }

    /// If any of the site's days have expired, fixes the time zone of new generations to the one in which their totals
    /// were counted. Fails with a conflict if the rules set another zone.
    pub(crate) async fn fix_timezone(
        &self,
        site: &Site,
        rules: impl IntoIterator<Item = &mut Vec<u8>>,
    ) -> Result<(), ApiError> {
        if !self.metadata.view().has_feature(Feature::TimezoneChanges) {
            return Ok(());
        }
        let meta = self.event_total(site, "day").await?.meta;
        if meta.expired_before.is_some() {
            for rules in rules {
                *rules = new_rules::with_fixed_timezone(rules, &meta.timezone)?;
            }
        }
        Ok(())
    }

    /// Sets the site's time zone to that of its serving generation.
    pub(super) async fn adopt_counted_timezone(
        &self,
        site: SiteId,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        let view = self.metadata.view();
        let Some(site) = view
            .site(site)
            .filter(|_| view.has_feature(Feature::TimezoneChanges))
        else {
            return Ok(());
        };
        let counted = self.event_total(&site, "day").await?.meta.timezone;
        if *site.timezone == *counted {
            Ok(())
        } else {
            self.set_timezone(site.id, &counted, true, actor).await
        }
    }

    /// Advances all changes of time zone by one step, if this node leads the metadata group.
    pub(crate) async fn advance_timezone_changes(
        &self,
        schedule: &Mutex<SiteSchedule>,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        let view = self.metadata.view();
        let has_several_generations = |site| {
            view.generation_set(site)
                .is_some_and(|set| set.next.is_some() || set.former.is_some())
        };
        let sites = schedule.lock().unfinished(
            self.metadata.partitions_if_leader(),
            has_several_generations,
        );
        let mut outcome = Ok(());
        for generations in sites
            .into_iter()
            .filter_map(|site| view.generation_set(site))
        {
            outcome = outcome.and(self.advance_timezone_change(&generations, actor).await);
        }
        outcome
    }

    async fn advance_timezone_change(
        &self,
        generations: &SiteGenerationSet,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        let SiteGenerationSet {
            site,
            serving,
            former,
            next,
            ..
        } = generations;
        let site = *site;
        let command = match (next, former) {
            (Some(next), _) if next.record.label == LABEL && !next.is_paused => {
                let Some(known) = self.metadata.view().site(site) else {
                    return Ok(());
                };
                let generation = next.record.generation;
                match self.check_complete(&known, generation).await {
                    Err(error) if error.kind == ErrorKind::Conflict => return Ok(()),
                    checked => checked?,
                }
                new_rules::check_exclusions(&serving.rules, &next.record.rules)?;
                MetadataCommand::SwitchGeneration { site, generation }
            }
            // A newer former generation results from an undo, which is left to the administrator.
            (_, Some(former))
                if serving.label == LABEL && former.generation < serving.generation =>
            {
                self.adopt_counted_timezone(site, actor).await?;
                let former = former.generation;
                MetadataCommand::AcceptGeneration { site, former }
            }
            _ => return Ok(()),
        };
        self.metadata.execute(command, actor, LABEL).await?;
        self.adopt_counted_timezone(site, actor).await
    }

    async fn set_timezone(
        &self,
        site: SiteId,
        name: &str,
        is_counted: bool,
        actor: &Actor,
    ) -> Result<(), ApiError> {
        let command = MetadataCommand::SetTimezone {
            site,
            timezone: name.into(),
            is_counted,
        };
        self.metadata.execute(command, actor, AUDIT_REASON).await?;
        Ok(())
    }

    async fn event_total(&self, site: &Site, range: &str) -> Result<StatsResponse, ApiError> {
        let query = StatsRequest::new(
            site.domain.as_str(),
            &[Metric::Events],
            DateRangeSpec::named(range),
        );
        self.reports
            .query_internal(site, query.without_imports())
            .await
    }
}
