//! Stateless validation of commands. It runs before a command enters the log, never during apply.
//!
//! These rules can differ between versions, for example when a time zone is added or a limit changes. Apply must be
//! identical in all versions.

use std::collections::BTreeSet;

use ringtail_proto::{NodeId, Quota};

use crate::{
    domain::Domain,
    error::MetadataError,
    fields::{NAME_BYTES_MAX, check_list_length, check_name, check_text},
    machine::{command::MetadataCommand, validate_records::validate_cluster_write},
    records::import::IMPORTS_MAX,
    ring::{cluster::Limits, node::NodeAddresses},
    site::{
        GoalCondition, OptionsChange,
        erasure::{ERASED_HOURS_MAX, ERASED_VISITORS_MAX, ERASURES_MAX, ErasureSubject},
        generation_set::{REPROCESS_LABEL_BYTES_MAX, RULES_BYTES_MAX},
        zone,
    },
};

/// The maximum number of a site's property keys that have cells.
pub const PROPERTY_KEYS_MAX: usize = 16;
/// The maximum number of query parameters that a site keeps in addition to the default ones.
pub const ALLOWED_QUERY_PARAMETERS_MAX: usize = 64;
/// The maximum number of hosts, in addition to its domains, from which a site accepts events.
pub const ALLOWED_ORIGINS_MAX: usize = 64;
/// The maximum length in bytes of an event name or a page pattern.
pub const CONDITION_BYTES_MAX: usize = 2_000;
/// The maximum length in bytes of a command's reason and of its actor's name.
pub const REASON_BYTES_MAX: usize = 500;
/// The maximum length in bytes of a backup destination.
pub const BACKUP_LOCATION_BYTES_MAX: usize = 1_000;
/// The maximum number of rows that one housekeeping command changes.
pub const HOUSEKEEPING_ROWS_MAX: usize = 4_096;
/// The maximum visit timeout in minutes.
pub const VISIT_TIMEOUT_MINUTES_MAX: u16 = 240;
/// The maximum number of partition groups in a ring.
pub const GROUPS_MAX: u32 = 1_024;
/// The maximum length in bytes of a node's address.
pub const ADDRESS_BYTES_MAX: usize = 300;
/// The maximum length in bytes of a node's zone.
pub const ZONE_BYTES_MAX: usize = 100;
/// The maximum number of replicas per group.
pub const REPLICAS_MAX: u8 = 5;

/// Runs all checks that do not depend on the state.
pub(crate) fn validate(command: &MetadataCommand) -> Result<(), MetadataError> {
    match command {
        MetadataCommand::InitCluster { groups, limits, .. } => {
            if *groups == 0 || *groups > GROUPS_MAX {
                let reason = format!("{groups} is not between 1 and {GROUPS_MAX}");
                return Err(MetadataError::invalid("groups", reason));
            }
            check_limits(limits)
        }
        MetadataCommand::SetLimits { limits } => check_limits(limits),
        MetadataCommand::RegisterNode { addresses, .. } => {
            check_text("http address", &addresses.http, ADDRESS_BYTES_MAX)?;
            check_text("grpc address", &addresses.grpc, ADDRESS_BYTES_MAX)
        }
        MetadataCommand::AddSite { timezone, .. } | MetadataCommand::SetTimezone { timezone, .. } => {
            let canonical = zone::canonical_name(timezone)?;
            if *canonical == **timezone {
                return Ok(());
            }
            let reason = format!("write it as {canonical:?}");
            Err(MetadataError::invalid("timezone", reason))
        }
        MetadataCommand::SetAliases { aliases, .. } => check_distinct("aliases", aliases.iter()),
        MetadataCommand::SetSiteOptions { change, .. } => check_options(change),
        MetadataCommand::AddGoal {
            name, condition, ..
        } => {
            check_name("goal name", name)?;
            check_goal_condition(condition)
        }
        MetadataCommand::AddKey { name, .. } => check_text("key name", name, NAME_BYTES_MAX),
        MetadataCommand::TouchKeys { used } => check_housekeeping_size("used", used.len()),
        MetadataCommand::ConfirmSettingsDelivered { delivered } => check_housekeeping_size("settled", delivered.len()),
        MetadataCommand::CreateJoinToken { name, .. } => check_text("token name", name, NAME_BYTES_MAX),
        MetadataCommand::JoinNode {
            addresses, zone, ..
        }
        | MetadataCommand::DescribeNode {
            addresses, zone, ..
        } => check_node_info(addresses, zone),
        MetadataCommand::SetReplicationFactor { replicas_max } => check_replication_factor("replicas", *replicas_max),
        MetadataCommand::MoveGroup { target, .. } => check_replica_set("target", target),
        MetadataCommand::ConfirmGroupConverged { voters, .. } => check_replica_set("voters", voters),
        MetadataCommand::Reprocess { rules, label, .. } => {
            check_text("label", label, REPROCESS_LABEL_BYTES_MAX)?;
            check_rules_size(rules)
        }
        MetadataCommand::Erase {
            subject: ErasureSubject::Visitor(visitors),
            ..
        }
        | MetadataCommand::ResolveErasure { visitors, .. } => {
            check_list_length("visitors", visitors.len(), ERASED_VISITORS_MAX)
        }
        MetadataCommand::ResolveSharedErasure {
            visitors,
            shared_devices,
            other_user_ids,
            ..
        } => {
            let entries = visitors.len() + shared_devices.len() + other_user_ids.len();
            check_list_length("visitors", entries, ERASED_VISITORS_MAX)
        }
        MetadataCommand::Erase {
            subject: ErasureSubject::Imports(sources),
            ..
        } => check_list_length("imports", sources.len(), IMPORTS_MAX),
        MetadataCommand::RetireExclusions { before, after, .. } => check_rules_size(before).and(check_rules_size(after)),
        MetadataCommand::ChangeGrowth(_) => Ok(()),
        MetadataCommand::RecordAllCleared { erasures, .. } => {
            check_list_length("erasures", erasures.len(), ERASURES_MAX)
        }
        MetadataCommand::RejectErasure { reason, .. } => check_text("reason", reason, REASON_BYTES_MAX),
        MetadataCommand::BeginErasure { redacted_rules, .. } => {
            check_rules_size(&redacted_rules.rules)?;
            let next = redacted_rules.next.as_ref();
            next.map_or(Ok(()), |(_, rules)| check_rules_size(rules))
        }
        MetadataCommand::RecordErasedInPlace { rules, change, .. } => {
            check_rules_size(rules)?;
            check_list_length("hours", change.hours.len(), ERASED_HOURS_MAX)
        }
        MetadataCommand::SetArchiveDays { archive_days, .. } => match *archive_days {
            0..=Quota::RETENTION_DAYS_MAX => Ok(()),
            days => {
                let reason = format!("{days} exceeds the maximum of {}", Quota::RETENTION_DAYS_MAX);
                Err(MetadataError::invalid("archive days", reason))
            }
        },
        MetadataCommand::WriteClusterRecord { kind, write, .. } => validate_cluster_write(kind, write),
        MetadataCommand::RecordBackup { name, to } => {
            check_text("backup name", name, NAME_BYTES_MAX)?;
            check_text("place", to, BACKUP_LOCATION_BYTES_MAX)
        }
        MetadataCommand::RevokeJoinToken { .. }
        | MetadataCommand::SetNodeState { .. }
        | MetadataCommand::RaiseFeatureGate { .. }
        | MetadataCommand::RenameSite { .. }
        | MetadataCommand::PauseSite { .. }
        | MetadataCommand::SetKeepsSource { .. }
        // Validated against the existing records in `record::check`.
        | MetadataCommand::WriteRecords { .. }
        | MetadataCommand::RemoveGoal { .. }
        | MetadataCommand::PauseReprocess { .. }
        | MetadataCommand::CancelReprocess { .. }
        | MetadataCommand::SwitchGeneration { .. }
        | MetadataCommand::AcceptGeneration { .. }
        | MetadataCommand::Erase { .. }
        | MetadataCommand::DeleteSite { .. }
        | MetadataCommand::DeleteSiteRestorably { .. }
        | MetadataCommand::RestoreSite { .. }
| MetadataCommand::ResetTime { .. }
        | MetadataCommand::PurgeDeletedSite { .. }
        | MetadataCommand::ExpireVisits { .. }
        | MetadataCommand::ActivateErasure { .. }
        | MetadataCommand::ConfirmErasedInPlace { .. }
        | MetadataCommand::RecordCleared { .. }
        | MetadataCommand::RevokeKey { .. } => Ok(()),
    }
}

fn check_rules_size(rules: &[u8]) -> Result<(), MetadataError> {
    if rules.len() > RULES_BYTES_MAX {
        let found = rules.len();
        let reason = format!("they have {found} bytes; the maximum is {RULES_BYTES_MAX}");
        return Err(MetadataError::invalid("rules", reason));
    }
    Ok(())
}

/// Checks the actor's name and the reason.
pub(crate) fn validate_reason(who: &str, why: &str) -> Result<(), MetadataError> {
    if who.is_empty() {
        return Err(MetadataError::invalid("who", "it is empty"));
    }
    check_text("who", who, REASON_BYTES_MAX)?;
    check_text("why", why, REASON_BYTES_MAX)
}

fn check_options(change: &OptionsChange) -> Result<(), MetadataError> {
    if let Some(minutes) = change.visit_timeout_minutes
        && !(1..=VISIT_TIMEOUT_MINUTES_MAX).contains(&minutes)
    {
        let reason = format!("{minutes} is not between 1 and {VISIT_TIMEOUT_MINUTES_MAX}");
        return Err(MetadataError::invalid("visit timeout minutes", reason));
    }
    if let Some(keys) = &change.property_keys {
        check_names("property keys", keys, PROPERTY_KEYS_MAX)?;
    }
    if let Some(parameters) = &change.allowed_query_parameters {
        check_names(
            "allowed query parameters",
            parameters,
            ALLOWED_QUERY_PARAMETERS_MAX,
        )?;
    }
    if let Some(origins) = &change.allowed_origins {
        check_list_length("allowed origins", origins.len(), ALLOWED_ORIGINS_MAX)?;
        check_distinct::<Domain>("allowed origins", origins.iter())?;
    }
    Ok(())
}

fn check_node_info(addresses: &NodeAddresses, zone: &str) -> Result<(), MetadataError> {
    check_text("zone", zone, ZONE_BYTES_MAX)?;
    for (field, address) in addresses.named() {
        check_text(field, address, ADDRESS_BYTES_MAX)?;
        let is_needed = field == "peer address";
        if (is_needed || !address.is_empty()) && !is_host_and_port(address) {
            let reason = format!("{address:?} is not `host:port`");
            return Err(MetadataError::invalid(field, reason));
        }
    }
    Ok(())
}

fn is_host_and_port(address: &str) -> bool {
    let Some((host, port)) = address.rsplit_once(':') else {
        return false;
    };
    let is_host = !host.is_empty() && !host.contains(|c: char| c.is_whitespace() || c == '/');
    is_host && port.parse::<u16>().is_ok_and(|port| port != 0)
}

/// Checks a set of replicas. An even number is allowed, because it occurs while a node is unreachable and when two of
/// three nodes remain.
fn check_replica_set(field: &str, nodes: &[NodeId]) -> Result<(), MetadataError> {
    if nodes.is_empty() || nodes.len() > usize::from(REPLICAS_MAX) {
        let reason = format!(
            "it has {} nodes, but must have 1 to {REPLICAS_MAX}",
            nodes.len()
        );
        return Err(MetadataError::invalid(field, reason));
    }
    check_distinct(field, nodes.iter())
}

/// Checks a replication factor. It must be odd, because an even number tolerates no more failures than the odd number
/// below it.
fn check_replication_factor(field: &str, count: u8) -> Result<(), MetadataError> {
    if count > REPLICAS_MAX || count.is_multiple_of(2) {
        let reason = format!("{count} is not 1, 3 or {REPLICAS_MAX}");
        return Err(MetadataError::invalid(field, reason));
    }
    Ok(())
}

fn check_goal_condition(condition: &GoalCondition) -> Result<(), MetadataError> {
    let (field, is_page) = match condition {
        GoalCondition::EventName(_) => ("event name", false),
        GoalCondition::PagePattern(_) => ("page pattern", true),
    };
    let text = condition.text();
    if text.is_empty() {
        return Err(MetadataError::invalid(field, "it is empty"));
    }
    check_text(field, text, CONDITION_BYTES_MAX)?;
    if is_page && !text.starts_with(['/', '*']) {
        return Err(MetadataError::invalid(field, "it must start with / or *"));
    }
    Ok(())
}

fn check_limits(limits: &Limits) -> Result<(), MetadataError> {
    let each = [
        ("sites_max", limits.sites_max),
        ("keys_max", limits.keys_max),
        ("nodes_max", limits.nodes_max),
        ("audit_records_max", limits.audit_records_max),
    ];
    match each.iter().find(|(_, limit)| *limit == 0) {
        Some((name, _)) => Err(MetadataError::invalid(name, "it must be greater than 0")),
        None => Ok(()),
    }
}

fn check_names(field: &str, names: &[String], max: usize) -> Result<(), MetadataError> {
    check_list_length(field, names.len(), max)?;
    for name in names {
        check_name(field, name)?;
    }
    check_distinct(field, names.iter())
}

fn check_housekeeping_size(field: &str, length: usize) -> Result<(), MetadataError> {
    check_list_length(field, length, HOUSEKEEPING_ROWS_MAX)
}

fn check_distinct<'a, T: Ord + 'a>(
    field: &str,
    mut items: impl Iterator<Item = &'a T>,
) -> Result<(), MetadataError> {
    let mut seen = BTreeSet::new();
    if items.all(|item| seen.insert(item)) {
        Ok(())
    } else {
        Err(MetadataError::invalid(field, "an item is listed twice"))
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::SiteId;

    use super::*;

    #[test]
    fn out_of_range_options_are_rejected() {
        let check = |change: OptionsChange, expect: bool| {
            let command = MetadataCommand::SetSiteOptions {
                site: SiteId(1),
                change: change.clone(),
            };
            assert_eq!(validate(&command).is_ok(), expect, "{change:?}");
        };
        let minutes = |minutes| OptionsChange {
            visit_timeout_minutes: Some(minutes),
            ..OptionsChange::default()
        };
        check(OptionsChange::default(), true);
        check(minutes(0), false);
        check(minutes(1), true);
        check(minutes(240), true);
        check(minutes(241), false);
        let keys = |keys: Vec<String>| OptionsChange {
            property_keys: Some(keys),
            ..OptionsChange::default()
        };
        check(
            keys((0..16).map(|key| format!("key {key}")).collect()),
            true,
        );
        check(
            keys((0..17).map(|key| format!("key {key}")).collect()),
            false,
        );
        check(keys(vec!["plan".into(), "plan".into()]), false);
        check(keys(vec![" ".into()]), false);
        check(keys(vec!["x".repeat(NAME_BYTES_MAX + 1)]), false);
        check(keys(vec!["line\nbreak".into()]), false);
    }

    #[test]
    fn node_addresses_and_zone_are_validated() {
        let check = |http: &str, peer: &str, zone: &str, expect: bool| {
            let command = MetadataCommand::DescribeNode {
                node: NodeId(1),
                addresses: NodeAddresses {
                    http: http.to_owned(),
                    grpc: String::new(),
                    peer: peer.to_owned(),
                },
                zone: zone.to_owned(),
                feature_level: 1,
            };
            let is_ok = validate(&command).is_ok();
            assert_eq!(is_ok, expect, "{http:?} {peer:?} {zone:?}");
        };
        check("", "10.0.0.1:7000", "", true);
        check("node-1:8080", "node-1.example:7000", "rack 7", true);
        check("", "[::1]:7000", "", true);
        check("", "", "", false);
        check("", "10.0.0.1", "", false);
        check("", ":7000", "", false);
        check("", "10.0.0.1:0", "", false);
        check("", "10.0.0.1:70000", "", false);
        check("", "http://10.0.0.1:7000", "", false);
        check("", "10.0.0.1 :7000", "", false);
        check("http", "10.0.0.1:7000", "", false);
        check(
            "",
            &format!("{}:1", "x".repeat(ADDRESS_BYTES_MAX)),
            "",
            false,
        );
        check("", "10.0.0.1:7000", "a\nb", false);
        check("", "10.0.0.1:7000", &"z".repeat(ZONE_BYTES_MAX + 1), false);
    }

    #[test]
    fn replica_sets_have_up_to_five_distinct_nodes_and_the_factor_is_odd() {
        let check = |nodes: &[u64], expect: bool| {
            let nodes: Vec<NodeId> = nodes.iter().copied().map(NodeId).collect();
            let group = ringtail_proto::GroupId(1);
            let confirm = MetadataCommand::ConfirmGroupConverged {
                group,
                revision: 1,
                voters: nodes.clone(),
            };
            assert_eq!(validate(&confirm).is_ok(), expect, "{nodes:?}");
            let target = nodes;
            let command = MetadataCommand::MoveGroup { group, target };
            assert_eq!(validate(&command).is_ok(), expect, "{command}");
        };
        check(&[1], true);
        check(&[3, 1, 2], true);
        check(&[1, 2, 3, 4, 5], true);
        check(&[], false);
        check(&[1, 2], true);
        check(&[1, 1], false);
        check(&[1, 1, 2], false);
        check(&[1, 2, 3, 4, 5, 6, 7], false);
        check(&[1; 300], false);
        for replicas_max in 0..=u8::MAX {
            let command = MetadataCommand::SetReplicationFactor { replicas_max };
            let is_possible = [1, 3, 5].contains(&replicas_max);
            assert_eq!(validate(&command).is_ok(), is_possible, "{replicas_max}");
        }
    }

    #[test]
    fn rules_and_their_label_are_bounded() {
        let check = |rules: usize, label: usize, expect: bool| {
            let command = MetadataCommand::Reprocess {
                site: SiteId(1),
                rules: vec![7; rules],
                label: "x".repeat(label),
            };
            assert_eq!(validate(&command).is_ok(), expect, "{rules} {label}");
        };
        check(RULES_BYTES_MAX, REPROCESS_LABEL_BYTES_MAX, true);
        check(RULES_BYTES_MAX + 1, 0, false);
        check(0, REPROCESS_LABEL_BYTES_MAX + 1, false);
    }

    #[test]
    fn goals_need_a_name_and_a_condition() {
        let check = |name: &str, condition: GoalCondition, expect: bool| {
            let command = MetadataCommand::AddGoal {
                site: SiteId(1),
                name: name.to_owned(),
                condition: condition.clone(),
            };
            assert_eq!(validate(&command).is_ok(), expect, "{name:?} {condition:?}");
        };
        let event = |name: &str| GoalCondition::EventName(name.to_owned());
        let page = |pattern: &str| GoalCondition::PagePattern(pattern.to_owned());
        check("Signup", event("signup"), true);
        check("", event("signup"), false);
        check("Signup", event(""), false);
        check("Signup", event(&"x".repeat(CONDITION_BYTES_MAX + 1)), false);
        check("Thanks", page("/thanks/*"), true);
        check("Thanks", page("**/thanks"), true);
        check("Thanks", page("thanks"), false);
    }

    #[test]
    fn time_zone_names_must_be_canonical() {
        let check = |timezone: &str, expect: bool| {
            let command = MetadataCommand::AddSite {
                domain: Domain::parse("example.com").unwrap(),
                timezone: timezone.into(),
                sketch_key: 1,
            };
            assert_eq!(validate(&command).is_ok(), expect, "{timezone}");
        };
        check("Asia/Kolkata", true);
        check("asia/kolkata", false);
        check("Mars/Olympus", false);
    }
}
