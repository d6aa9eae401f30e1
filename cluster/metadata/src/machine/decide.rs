//! The rules of group 0: pure functions that compute a command's changes from the current state. The state machine
//! applies the changes.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_proto::{Feature, SiteId};
use ringtail_ring::SlotTable;

use crate::{
    access::key::Key,
    domain::Domain,
    error::MetadataError,
    ids::{ClusterId, GoalId, KeyId},
    machine::{
        command::{CommandOutcome, MetadataCommand},
        decide_ring::NodeJoinRequest,
        decision::{Change, CommandRules, Decision, is_at_limit},
        rows::Head,
    },
    records::record::RecordRow,
    ring::{
        cluster::{Cluster, Limits},
        node::NodeInfo,
    },
    site::{
        GoalCondition, Site, SiteGoal, SiteOptions, generation_set::SiteGenerationSet,
        site_retention::SiteRetention,
    },
    view::MetadataView,
};

/// Computes the effect of one command. New ids are allocated from `head`, and only if the command succeeds.
pub(crate) fn decide(
    view: &MetadataView,
    head: &mut Head,
    actor: &str,
    command: MetadataCommand,
) -> Result<Decision, MetadataError> {
    let rules = CommandRules { view, at: head.at };
    rules.check_feature(&command)?;
    match command {
        MetadataCommand::InitCluster {
            cluster,
            groups,
            limits,
        } => rules.init(cluster, groups, limits),
        MetadataCommand::SetLimits { limits } => rules.set_limits(limits),
        MetadataCommand::RegisterNode { node, addresses } => rules.register_node(node, addresses),
        MetadataCommand::AddSite {
            domain,
            timezone,
            sketch_key,
        } => rules.add_site(head, domain, timezone, sketch_key),
        MetadataCommand::RenameSite { site, domain } => rules.rename_site(site, domain),
        MetadataCommand::SetAliases { site, aliases } => rules.set_aliases(site, aliases),
        MetadataCommand::PauseSite { site, is_paused } => {
            let mut site = rules.site(site)?;
            site.is_paused = is_paused;
            Decision::site(site)
        }
        MetadataCommand::SetSiteOptions { site, change } => {
            let mut site = rules.site(site)?;
            change.apply_to(&mut site.settings);
            site.settings.revision += 1;
            Decision::site(site)
        }
        MetadataCommand::AddGoal {
            site,
            name,
            condition,
        } => rules.add_goal(head, actor, site, name, condition),
        MetadataCommand::RemoveGoal { site, goal } => rules.remove_goal(site, goal),
        MetadataCommand::AddKey {
            name,
            scope,
            site,
            secret_hash,
            expires,
        } => rules.add_key(
            head,
            actor,
            Key {
                id: KeyId(0),
                name,
                scope,
                site,
                secret_hash,
                created: rules.at,
                expires,
                last_used: None,
                is_revoked: false,
                parent: None,
            },
        ),
        MetadataCommand::RevokeKey { key } => rules.revoke_key(key),
        MetadataCommand::TouchKeys { used } => rules.touch_keys(&used),
        MetadataCommand::ConfirmSettingsDelivered { delivered } => {
            rules.confirm_settings_delivered(&delivered)
        }
        MetadataCommand::CreateJoinToken {
            name,
            secret_hash,
            expires,
        } => rules.create_join_token(name, secret_hash, expires),
        MetadataCommand::RevokeJoinToken { token } => rules.revoke_join_token(token),
        MetadataCommand::JoinNode {
            token,
            secret_hash,
            attempt,
            addresses,
            zone,
            feature_level,
        } => rules.join_node(NodeJoinRequest {
            token,
            secret_hash,
            attempt,
            node_info: NodeInfo {
                addresses,
                zone,
                feature_level,
            },
        }),
        MetadataCommand::DescribeNode {
            node,
            addresses,
            zone,
            feature_level,
        } => rules.describe_node(
            node,
            NodeInfo {
                addresses,
                zone,
                feature_level,
            },
        ),
        MetadataCommand::SetNodeState {
            node,
            state,
            is_forced,
        } => rules.set_node_state(node, state, is_forced),
        MetadataCommand::SetReplicationFactor { replicas_max } => {
            rules.set_replication_factor(replicas_max)
        }
        MetadataCommand::RaiseFeatureGate { level } => rules.raise_feature_gate(level),
        MetadataCommand::MoveGroup { group, target } => rules.move_group(group, target),
        MetadataCommand::ConfirmGroupConverged {
            group,
            revision,
            voters,
        } => rules.confirm_group_converged(group, revision, &voters),
        MetadataCommand::Reprocess {
            site,
            rules: bytes,
            label,
        } => rules.reprocess(site, bytes, label),
        MetadataCommand::PauseReprocess { site, is_paused } => {
            rules.change_generation_set(site, |generations| generations.pause(is_paused))
        }
        MetadataCommand::CancelReprocess { site, generation } => {
            rules.change_generation_set(site, |generations| generations.cancel(generation))
        }
        MetadataCommand::SwitchGeneration { site, generation } => {
            rules.check_no_visible_erasure(site)?;
            rules.change_generation_set(site, |generations| generations.switch(generation))
        }
        MetadataCommand::AcceptGeneration { site, former } => {
            rules.change_generation_set(site, |generations| generations.accept(former))
        }
        MetadataCommand::SetArchiveDays { site, archive_days } => {
            let site = rules.site(site)?.id;
            let retention = SiteRetention {
                site,
                archive_days,
                keeps_visits: view.keeps_visits(site),
            };
            Decision::change(CommandOutcome::Site(site), Change::Retention(retention))
        }
        MetadataCommand::ExpireVisits { site } => rules.expire_visits(site),
        MetadataCommand::DeleteSiteRestorably { site, placeholder } => {
            rules.delete_site_restorably(site, placeholder)
        }
        MetadataCommand::RestoreSite { site } => rules.restore_site(site),
        MetadataCommand::ResetTime { to } => {
            head.at = head.at.min(to);
            Decision::unchanged(CommandOutcome::Done)
        }
        MetadataCommand::PurgeDeletedSite { site, deleted_at } => {
            rules.purge_deleted_site(site, deleted_at)
        }
        MetadataCommand::SetKeepsSource { site, keeps_source } => {
            let mut site = rules.site(site)?;
            site.keeps_source = keeps_source;
            site.settings.revision += 1;
            Decision::site(site)
        }
        MetadataCommand::SetTimezone {
            site,
            timezone,
            is_counted,
        } => {
            let mut site = rules.site(site)?;
            site.timezone = timezone;
            site.settings.revision += u64::from(!is_counted);
            Decision::site(site)
        }
        MetadataCommand::WriteRecords {
            site,
            revision,
            rows,
            ..
        } => rules.write_records(site, revision, rows),
        MetadataCommand::WriteClusterRecord { kind, write, .. } => {
            rules.write_cluster_record(&kind, write)
        }
        MetadataCommand::RecordBackup { .. } => Decision::unchanged(CommandOutcome::Done),
        MetadataCommand::Erase { site, subject } => rules.erase(site, subject),
        MetadataCommand::DeleteSite { site } => rules.delete_site(site),
        MetadataCommand::ResolveErasure {
            erasure,
            visitors,
            until,
        } => rules.resolve_erasure(erasure, visitors, Vec::new(), Vec::new(), until),
        MetadataCommand::ResolveSharedErasure {
            erasure,
            visitors,
            shared_devices,
            other_user_ids,
            until,
        } => rules.resolve_erasure(erasure, visitors, shared_devices, other_user_ids, until),
        MetadataCommand::RejectErasure { erasure, reason } => rules.reject_erasure(erasure, reason),
        MetadataCommand::BeginErasure {
            site,
            erasures,
            redacted_rules,
        } => rules.begin_erasure(site, &erasures, redacted_rules),
        MetadataCommand::RecordErasedInPlace {
            site,
            erasures,
            rules: redacted_rules,
            change,
        } => rules.record_erased_in_place(site, &erasures, redacted_rules, &change),
        MetadataCommand::ConfirmErasedInPlace { erasure } => rules.confirm_erased_in_place(erasure),
        MetadataCommand::ActivateErasure { site, generation } => {
            rules.activate_erasure(site, generation)
        }
        MetadataCommand::RecordCleared {
            erasure,
            node,
            location,
        } => rules.record_cleared(erasure, node, location),
        MetadataCommand::RetireExclusions {
            site,
            before,
            after,
        } => rules.retire_exclusions(site, &before, after),
        MetadataCommand::ChangeGrowth(change) => rules.change_growth(change),
        MetadataCommand::RecordAllCleared {
            erasures,
            node,
            location,
        } => Ok(rules.record_all_cleared(&erasures, node, location)),
    }
}

impl CommandRules<'_> {
    /// Fails unless all nodes support the command. This is also checked before the command enters the log, because an
    /// older binary could not even decode it in order to reject it.
    pub(crate) fn check_feature(&self, command: &MetadataCommand) -> Result<(), MetadataError> {
        if self.view.cluster().is_none() {
            return Ok(());
        }
        command
            .feature()
            .map_or(Ok(()), |feature| self.view.check_feature(feature))
    }

    fn init(&self, id: ClusterId, groups: u32, limits: Limits) -> Result<Decision, MetadataError> {
        if let Some(cluster) = self.view.cluster() {
            // The first node may retry because it does not know whether its first attempt succeeded.
            return if cluster.id == id {
                Decision::unchanged(CommandOutcome::Done)
            } else {
                Err(MetadataError::AlreadyInitialised {
                    cluster: cluster.id,
                })
            };
        }
        let slots = SlotTable::even(groups)
            .map_err(|error| MetadataError::invalid("groups", error.to_string()))?;
        let cluster = Cluster {
            id,
            created: self.at,
            groups,
            slots,
            limits,
            growth: crate::Growth::default(),
        };
        Decision::change(CommandOutcome::Done, Change::Cluster(Arc::new(cluster)))
    }

    fn set_limits(&self, limits: Limits) -> Result<Decision, MetadataError> {
        let cluster = Cluster {
            limits,
            ..Cluster::clone(&*self.cluster()?)
        };
        Decision::change(CommandOutcome::Done, Change::Cluster(Arc::new(cluster)))
    }

    fn add_site(
        &self,
        head: &mut Head,
        domain: Domain,
        timezone: Arc<str>,
        sketch_key: u64,
    ) -> Result<Decision, MetadataError> {
        let max = self.limits()?.sites_max;
        self.check_domain_available(&domain, None)?;
        if is_at_limit(self.view.site_count(), max) {
            return Err(MetadataError::TooManySites { max });
        }
        head.last_site += 1;
        Decision::site(Site {
            id: SiteId(head.last_site),
            domain,
            aliases: Vec::new(),
            timezone,
            is_paused: false,
            created: self.at,
            settings: SiteOptions::new(sketch_key),
            delivered_revision: 0,
            keeps_source: false,
            goal_creators: BTreeMap::new(),
            config: crate::site::default_config(),
        })
    }

    fn rename_site(&self, id: SiteId, domain: Domain) -> Result<Decision, MetadataError> {
        let mut site = self.site(id)?;
        self.check_domain_available(&domain, Some(id))?;
        if site.domain == domain {
            return Decision::unchanged(CommandOutcome::Site(id));
        }
        // Deployed pages keep sending the previous domain for a while.
        let former = std::mem::replace(&mut site.domain, domain);
        site.aliases.retain(|alias| *alias != site.domain);
        site.aliases.push(former);
        self.check_alias_count(&site)?;
        Decision::site(site)
    }

    fn set_aliases(&self, id: SiteId, aliases: Vec<Domain>) -> Result<Decision, MetadataError> {
        let mut site = self.site(id)?;
        for alias in &aliases {
            self.check_domain_available(alias, Some(id))?;
        }
        site.aliases.clear();
        for alias in aliases {
            if alias != site.domain && !site.aliases.contains(&alias) {
                site.aliases.push(alias);
            }
        }
        self.check_alias_count(&site)?;
        Decision::site(site)
    }

    fn add_goal(
        &self,
        head: &mut Head,
        actor: &str,
        site: SiteId,
        name: String,
        condition: GoalCondition,
    ) -> Result<Decision, MetadataError> {
        let max = self.limits()?.goals_per_site_max;
        let mut site = self.site(site)?;
        let goals = &mut site.settings.goals;
        let is_same = |goal: &&SiteGoal| goal.name == name || goal.condition == condition;
        if let Some(goal) = goals.iter().find(is_same) {
            return Err(MetadataError::GoalExists { goal: goal.id });
        }
        if is_at_limit(goals.len(), max) {
            return Err(MetadataError::TooManyGoals { site: site.id, max });
        }
        head.last_goal += 1;
        let id = GoalId(head.last_goal);
        goals.push(SiteGoal {
            id,
            name,
            since: self.at,
            condition,
        });
        site.settings.revision += 1;
        if self.view.has_feature(Feature::GoalCreators) {
            site.goal_creators.insert(id, actor.to_owned());
        }
        Decision::change(CommandOutcome::Goal(id), Change::Site(Arc::new(site)))
    }

    fn remove_goal(&self, site: SiteId, goal: GoalId) -> Result<Decision, MetadataError> {
        let mut site = self.site(site)?;
        let before = site.settings.goals.len();
        site.settings.goals.retain(|other| other.id != goal);
        if site.settings.goals.len() == before {
            return Err(MetadataError::UnknownGoal {
                site: site.id,
                goal,
            });
        }
        site.goal_creators.remove(&goal);
        site.settings.revision += 1;
        Decision::site(site)
    }

    fn expire_visits(&self, site: SiteId) -> Result<Decision, MetadataError> {
        let outcome = CommandOutcome::Site(self.site(site)?.id);
        let Some(mut retention) = self.view.own_retention(site) else {
            return Decision::unchanged(outcome);
        };
        retention.keeps_visits = false;
        Decision::change(outcome, Change::Retention(retention))
    }

    /// Checks only that the records are unchanged. The proposer has already validated the rows.
    fn write_records(
        &self,
        site: SiteId,
        revision: u64,
        rows: Vec<RecordRow>,
    ) -> Result<Decision, MetadataError> {
        let site = self.site(site)?.id;
        if self.view.records(site).revision != revision {
            return Err(MetadataError::RecordsChanged { site });
        }
        Decision::change(CommandOutcome::Done, Change::Records(site, rows))
    }

    fn confirm_settings_delivered(
        &self,
        delivered: &[(SiteId, u64)],
    ) -> Result<Decision, MetadataError> {
        let mut changes = Vec::with_capacity(delivered.len());
        for (id, revision) in max_by_id(delivered) {
            // The site may have been deleted since its settings were sent to the partition.
            let Ok(mut site) = self.site(id) else {
                continue;
            };
            // A partition cannot hold a revision that does not exist yet.
            let revision = revision.min(site.settings.revision);
            if site.delivered_revision < revision {
                site.delivered_revision = revision;
                changes.push(Change::Site(Arc::new(site)));
            }
        }
        Ok(Decision {
            outcome: CommandOutcome::Done,
            changes,
        })
    }

    fn reprocess(
        &self,
        site: SiteId,
        rules: Vec<u8>,
        label: String,
    ) -> Result<Decision, MetadataError> {
        self.check_no_visible_erasure(site)?;
        let mut generations = self.generation_set(site)?;
        let generation = generations.begin(rules, label, self.at)?;
        Decision::change(
            CommandOutcome::Generation(generation),
            Change::GenerationSet(Arc::new(generations)),
        )
    }

    fn change_generation_set(
        &self,
        site: SiteId,
        change: impl FnOnce(&mut SiteGenerationSet) -> Result<(), MetadataError>,
    ) -> Result<Decision, MetadataError> {
        let mut generations = self.generation_set(site)?;
        change(&mut generations)?;
        Decision::change(
            CommandOutcome::Site(site),
            Change::GenerationSet(Arc::new(generations)),
        )
    }

    pub(crate) fn generation_set(&self, site: SiteId) -> Result<SiteGenerationSet, MetadataError> {
        let created = self.site(site)?.created;
        let generations = self.view.generation_set(site);
        Ok(generations.map_or_else(
            || SiteGenerationSet::initial(site, created),
            |generations| SiteGenerationSet::clone(&generations),
        ))
    }

    pub(crate) fn cluster(&self) -> Result<Arc<Cluster>, MetadataError> {
        self.view.cluster().ok_or(MetadataError::NotInitialised)
    }

    pub(crate) fn limits(&self) -> Result<Limits, MetadataError> {
        Ok(self.cluster()?.limits)
    }

    pub(crate) fn site(&self, site: SiteId) -> Result<Site, MetadataError> {
        match self.view.site(site) {
            Some(site) => Ok(Site::clone(&site)),
            None => Err(MetadataError::UnknownSite { site }),
        }
    }

    /// Fails if events for the domain already reach another site. A site keeps the names that it has, because older
    /// versions allowed two sites whose names differ only in `www.`.
    pub(crate) fn check_domain_available(
        &self,
        domain: &Domain,
        owner: Option<SiteId>,
    ) -> Result<(), MetadataError> {
        let site = if self.view.has_feature(Feature::UniqueWwwNames) {
            self.view.site_by_domain(domain.as_str())
        } else {
            self.view.site_by_exact_domain(domain)
        };
        match site {
            Some(site) if Some(site.id) != owner => Err(MetadataError::SiteExists {
                domain: domain.clone(),
                site: site.id,
            }),
            _ => Ok(()),
        }
    }

    fn check_alias_count(&self, site: &Site) -> Result<(), MetadataError> {
        let max = self.limits()?.aliases_per_site_max;
        if site.aliases.len() > max as usize {
            return Err(MetadataError::TooManyAliases { site: site.id, max });
        }
        Ok(())
    }
}

/// Returns the greatest value for each id, ordered by id.
pub(crate) fn max_by_id<K: Ord + Copy, V: Ord + Copy>(values: &[(K, V)]) -> BTreeMap<K, V> {
    let mut newest = BTreeMap::new();
    for (id, value) in values {
        let greatest = newest.entry(*id).or_insert(*value);
        *greatest = (*greatest).max(*value);
    }
    newest
}
