//! The commands of group 0, in the form in which its log stores them.

use std::{collections::BTreeSet, fmt, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{Feature, GroupId, NodeId, SiteId, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    access::{
        join_token::JoinAttempt,
        key::{Scope, SecretHash},
    },
    domain::Domain,
    error::MetadataError,
    ids::{ClusterId, ErasureId, GoalId, JoinTokenId, KeyId},
    node_state::NodeState,
    records::{cluster_record::ClusterRecordWrite, record::RecordRow},
    ring::{
        cluster::Limits,
        growth::GrowthChange,
        node::{self, NodeAddresses},
    },
    site::{
        GoalCondition, OptionsChange,
        erasure::{DeviceSpan, ErasureLocation, ErasureSubject, InPlaceChange},
        generation_set::RedactedRules,
    },
    versioned::{decode, encode},
};

/// One entry of the metadata log: a command with its actor, time and reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct MetadataEntry {
    /// The actor that requested the command.
    pub who: String,
    /// The proposing node's clock.
    pub at: UnixMillis,
    /// The reason given, or empty.
    pub why: String,
    pub command: MetadataCommand,
}

impl MetadataEntry {
    /// Encodes the entry for the log as a version byte followed by postcard.
    #[must_use]
    pub fn to_log(&self) -> Bytes {
        encode(self)
    }

    /// Decodes the output of [`Self::to_log`].
    ///
    /// # Errors
    /// Fails with [`MetadataError::Unreadable`] if the bytes are empty, have a newer version than this binary supports,
    /// or are malformed.
    pub fn from_log(bytes: &[u8]) -> Result<Self, MetadataError> {
        decode("metadata entry", bytes)
    }
}

/// A change to the metadata. The order of the variants and their fields is the stored format: only append variants, and
/// use a new version to change one. The proposer generates any random values in advance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub enum MetadataCommand {
    /// Bootstraps the ring. This is the first command of a new ring.
    InitCluster {
        /// Random id.
        cluster: ClusterId,
        /// Number of partition groups.
        groups: u32,
        limits: Limits,
    },
    /// Changes the limits. Existing data above a new limit is kept but cannot grow.
    SetLimits { limits: Limits },
    /// Adds the first node of a ring, or changes its HTTP and gRPC addresses.
    RegisterNode {
        node: NodeId,
        /// The node's addresses. The peer address is not stored.
        #[serde(with = "node::without_peer")]
        addresses: NodeAddresses,
    },
    /// Adds a site.
    AddSite {
        domain: Domain,
        /// The IANA name of the site's time zone.
        timezone: Arc<str>,
        /// The random key of the site's unique-visitor hashes.
        sketch_key: u64,
    },
    /// Renames a site. The previous domain becomes an alias.
    RenameSite {
        site: SiteId,
        /// The new domain.
        domain: Domain,
    },
    /// Replaces a site's aliases.
    SetAliases {
        site: SiteId,
        /// The complete new list of aliases.
        aliases: Vec<Domain>,
    },
    /// Pauses or resumes a site.
    PauseSite {
        site: SiteId,
        /// True to pause, false to resume.
        is_paused: bool,
    },
    /// Changes options of a site.
    SetSiteOptions { site: SiteId, change: OptionsChange },
    /// Adds a goal.
    AddGoal {
        site: SiteId,
        /// The display name.
        name: String,
        /// The condition that completes the goal.
        condition: GoalCondition,
    },
    /// Removes a goal.
    RemoveGoal { site: SiteId, goal: GoalId },
    /// Adds a key.
    AddKey {
        /// The display name.
        name: String,
        scope: Scope,
        /// The site that the key is restricted to, or `None` for all sites.
        site: Option<SiteId>,
        /// The BLAKE3 hash of the secret.
        secret_hash: SecretHash,
        /// The expiry time, if any.
        expires: Option<UnixMillis>,
    },
    /// Revokes a key.
    RevokeKey { key: KeyId },
    /// Records when keys were last used.
    TouchKeys {
        /// Keys and times.
        used: Vec<(KeyId, UnixMillis)>,
    },
    /// Records which revisions of the settings were delivered to the partitions' logs.
    ConfirmSettingsDelivered {
        /// The sites, each with the revision that is in its partition's log.
        delivered: Vec<(SiteId, u64)>,
    },
    /// Creates a token that lets one node join.
    CreateJoinToken {
        /// A description of the token's purpose.
        name: String,
        /// The BLAKE3 hash of the secret.
        secret_hash: SecretHash,
        /// The expiry time.
        expires: UnixMillis,
    },
    /// Deletes a join token.
    RevokeJoinToken { token: JoinTokenId },
    /// Consumes a join token and adds a node.
    JoinNode {
        token: JoinTokenId,
        /// The BLAKE3 hash of the secret that the node presented.
        secret_hash: SecretHash,
        /// The idempotency key that the node chose.
        attempt: JoinAttempt,
        addresses: NodeAddresses,
        /// The node's failure zone.
        zone: String,
        /// The highest feature level that the node's binary supports.
        feature_level: u32,
    },
    /// Updates a node's addresses, zone and feature level. Each node sends this at startup.
    DescribeNode {
        node: NodeId,
        addresses: NodeAddresses,
        /// The node's failure zone.
        zone: String,
        /// The highest feature level that the node's binary supports.
        feature_level: u32,
    },
    /// Activates, drains or removes a node.
    SetNodeState {
        node: NodeId,
        /// The new state.
        state: NodeState,
        /// Removes the node even if it holds replicas, provided that its groups keep a quorum.
        is_forced: bool,
    },
    /// Sets the maximum number of replicas per group.
    SetReplicationFactor {
        /// 1, 3 or 5.
        replicas_max: u8,
    },
    /// Raises the feature level that every binary in the ring must support.
    RaiseFeatureGate {
        /// At most the feature level of the ring's oldest binary.
        level: u32,
    },
    /// Starts moving a group to other nodes.
    MoveGroup {
        group: GroupId,
        /// The target voters, with the preferred leader first.
        target: Vec<NodeId>,
    },
    /// Records that a group has converged on its target.
    ConfirmGroupConverged {
        group: GroupId,
        /// The revision of the completed move.
        revision: u64,
        /// The group's current voters.
        voters: Vec<NodeId>,
    },
    /// Starts building a new generation of a site from its archive.
    Reprocess {
        site: SiteId,
        /// The rules, encoded as in the partition's log.
        rules: Vec<u8>,
        /// A human-readable name for the rules.
        label: String,
    },
    /// Pauses or resumes the build of a site's next generation.
    PauseReprocess {
        site: SiteId,
        /// True to pause, false to resume.
        is_paused: bool,
    },
    /// Discards a site's next generation.
    CancelReprocess {
        site: SiteId,
        /// The next generation's number.
        generation: u32,
    },
    /// Switches queries to a site's next or former generation. The serving generation becomes the former one.
    SwitchGeneration {
        site: SiteId,
        /// The number of the generation to switch to.
        generation: u32,
    },
    /// Discards a site's former generation.
    AcceptGeneration {
        site: SiteId,
        /// The former generation's number.
        former: u32,
    },
    /// Sets a site's archive retention.
    SetArchiveDays {
        site: SiteId,
        /// Older events and visits are deleted. 0 keeps them forever.
        archive_days: u32,
    },
    /// Records a backup in the audit log and has no other effect.
    RecordBackup {
        name: String,
        /// The destination of the backup.
        to: String,
    },
    /// Starts erasing a person from a site.
    Erase {
        site: SiteId,
        subject: ErasureSubject,
    },
    /// Deletes a site and all its data.
    DeleteSite { site: SiteId },
    /// Records the visitors that an erasure covers, before any of their data is deleted.
    ResolveErasure {
        erasure: ErasureId,
        /// Hashes of visitors.
        visitors: Vec<u64>,
        /// Events after this time are kept.
        until: UnixMillis,
    },
    /// Abandons an erasure that cannot be completed.
    RejectErasure { erasure: ErasureId, reason: String },
    /// Rebuilds a site's generations without the erasures' subjects. With no erasures, this is a backfill that stores
    /// all events individually.
    BeginErasure {
        site: SiteId,
        /// The erasures that the rules implement.
        erasures: Vec<ErasureId>,
        redacted_rules: RedactedRules,
    },
    /// Switches queries to the rebuilt generation. This cannot be undone.
    ActivateErasure {
        site: SiteId,
        /// The number of the generation to switch to.
        generation: u32,
    },
    /// Records that a node has removed all data of an erasure's subject from one location.
    RecordCleared {
        erasure: ErasureId,
        node: NodeId,
        location: ErasureLocation,
    },
    /// Sets whether a site's sales keep the source of the previous visit.
    SetKeepsSource {
        site: SiteId,
        /// See [`crate::Site::keeps_source`].
        keeps_source: bool,
    },
    /// Writes precomputed rows to a site's records.
    WriteRecords {
        site: SiteId,
        /// The revision of the records from which the rows were computed. The command is rejected if the revision has
        /// changed.
        revision: u64,
        rows: Vec<RecordRow>,
        /// The description for the audit log, or empty for internal housekeeping.
        summary: String,
    },
    /// Writes a [`ClusterRecord`](crate::ClusterRecord) of any kind.
    WriteClusterRecord {
        /// The name of the kind.
        kind: String,
        /// The insert, update or removal.
        write: ClusterRecordWrite,
        /// Whether the write appears in the audit log.
        is_audited: bool,
    },
    /// Sets the time zone of a site.
    SetTimezone {
        site: SiteId,
        /// The canonical IANA name.
        timezone: Arc<str>,
        /// True if the site's partition already counts in this zone, so that no new settings are sent to it.
        is_counted: bool,
    },
    /// Records that the erasures' subjects were removed from a site's serving generation.
    RecordErasedInPlace {
        site: SiteId,
        erasures: Vec<ErasureId>,
        /// The serving generation's rules, with the exclusions added.
        rules: Vec<u8>,
        change: InPlaceChange,
    },
    /// Confirms that a restored site does not count an erasure's subject.
    ConfirmErasedInPlace { erasure: ErasureId },
    /// Lets a site's retention delete its old visits too. See [`crate::SiteRetention::keeps_visits`].
    ExpireVisits { site: SiteId },
    /// Deletes a site but keeps its data, so that it can be restored.
    DeleteSiteRestorably {
        site: SiteId,
        /// A random name that the site has until then.
        placeholder: Domain,
    },
    /// Undoes [`Self::DeleteSiteRestorably`].
    RestoreSite { site: SiteId },
    /// Deletes all data of a restorable site.
    PurgeDeletedSite {
        site: SiteId,
        /// The time of the deletion. The command is rejected if the site has been restored since.
        deleted_at: UnixMillis,
    },
    /// Sets the metadata's time back, after a wrong clock has moved it into the future.
    ResetTime { to: UnixMillis },
    /// Like [`Self::ResolveErasure`], for a user who shares devices with others or has several ids.
    ResolveSharedErasure {
        erasure: ErasureId,
        visitors: Vec<u64>,
        shared_devices: Vec<DeviceSpan>,
        other_user_ids: Vec<[u8; 16]>,
        until: UnixMillis,
    },
    /// Like [`Self::RecordCleared`], for several erasures. Unknown ones are skipped.
    RecordAllCleared {
        erasures: BTreeSet<ErasureId>,
        node: NodeId,
        location: ErasureLocation,
    },
    /// Removes exclusions from the rules of a site's serving generation, after its partition has stored them as rows.
    RetireExclusions {
        site: SiteId,
        /// The command is rejected unless these are the current rules.
        before: Vec<u8>,
        after: Vec<u8>,
    },
    /// Requests or advances the splits of partitions.
    ChangeGrowth(GrowthChange),
}

impl MetadataCommand {
    /// Returns true if the command is internal housekeeping, which is not audited.
    #[must_use]
    pub const fn is_housekeeping(&self) -> bool {
        if let Self::WriteRecords { summary, .. } = self {
            return summary.is_empty();
        }
        matches!(
            self,
            Self::TouchKeys { .. }
                | Self::WriteClusterRecord {
                    is_audited: false,
                    ..
                }
                | Self::ConfirmSettingsDelivered { .. }
                | Self::ConfirmGroupConverged { .. }
                | Self::ResolveSharedErasure { .. }
                | Self::ResolveErasure { .. }
                | Self::BeginErasure { .. }
                | Self::ActivateErasure { .. }
                | Self::RecordCleared { .. }
                | Self::RecordAllCleared { .. }
                | Self::RecordErasedInPlace { .. }
                | Self::ConfirmErasedInPlace { .. }
                | Self::RetireExclusions { .. }
                | Self::ChangeGrowth(
                    GrowthChange::Begin
                        | GrowthChange::RecordPrepared(..)
                        | GrowthChange::RecordUnprepared(_)
                        | GrowthChange::EndStage(..)
                )
        )
    }

    /// Returns the feature that every binary in the ring must support before the command enters the log; an older
    /// binary would stop at the command. A new variant needs a feature of a new level. Every node checks these levels
    /// during apply, so they must never change.
    #[must_use]
    pub const fn feature(&self) -> Option<Feature> {
        Some(match self {
            Self::SetReplicationFactor { .. } => Feature::Replication,
            Self::Reprocess { .. }
            | Self::PauseReprocess { .. }
            | Self::CancelReprocess { .. }
            | Self::SwitchGeneration { .. }
            | Self::AcceptGeneration { .. } => Feature::Generations,
            Self::SetArchiveDays { .. } => Feature::ArchiveRetention,
            Self::RecordBackup { .. } => Feature::BackupRecords,
            Self::Erase {
                subject: ErasureSubject::Imports(_),
                ..
            } => Feature::ImportRecords,
            Self::Erase { .. }
            | Self::DeleteSite { .. }
            | Self::ResolveErasure { .. }
            | Self::RejectErasure { .. }
            | Self::BeginErasure { .. }
            | Self::ActivateErasure { .. }
            | Self::RecordCleared { .. } => Feature::Erasures,
            Self::SetKeepsSource { .. } => Feature::KeptSources,
            Self::WriteRecords { .. } => Feature::SiteRecords,
            Self::WriteClusterRecord { .. } => Feature::ClusterRecords,
            Self::SetTimezone { .. } => Feature::TimezoneChanges,
            Self::RecordErasedInPlace { .. } | Self::ConfirmErasedInPlace { .. } => {
                Feature::ErasureInPlace
            }
            Self::ExpireVisits { .. } => Feature::KeptVisits,
            Self::DeleteSiteRestorably { .. }
            | Self::RestoreSite { .. }
            | Self::PurgeDeletedSite { .. } => Feature::RestorableSites,
            Self::ResetTime { .. } => Feature::TimeReset,
            Self::ResolveSharedErasure { .. } => Feature::SharedDeviceErasure,
            Self::RecordAllCleared { .. } => Feature::BatchedPurges,
            Self::RetireExclusions { .. } => Feature::ExclusionRows,
            Self::ChangeGrowth(_) => Feature::Splits,
            _ => return None,
        })
    }

    /// Returns true if the command is idempotent, so that it can be resent after an unknown outcome.
    #[must_use]
    pub const fn is_idempotent(&self) -> bool {
        match self {
            Self::InitCluster { .. }
            | Self::SetLimits { .. }
            | Self::RegisterNode { .. }
            | Self::SetAliases { .. }
            | Self::PauseSite { .. }
            | Self::RevokeKey { .. }
            | Self::TouchKeys { .. }
            | Self::ConfirmSettingsDelivered { .. }
            | Self::JoinNode { .. }
            | Self::DescribeNode { .. }
            | Self::SetNodeState { .. }
            | Self::SetReplicationFactor { .. }
            | Self::RaiseFeatureGate { .. }
            | Self::PauseReprocess { .. }
            | Self::CancelReprocess { .. }
            | Self::SwitchGeneration { .. }
            | Self::AcceptGeneration { .. }
            | Self::SetArchiveDays { .. }
            | Self::RecordBackup { .. }
            | Self::Erase { .. }
            | Self::DeleteSite { .. }
            | Self::ResolveSharedErasure { .. }
            | Self::ResolveErasure { .. }
            | Self::RejectErasure { .. }
            | Self::ActivateErasure { .. }
            | Self::RecordCleared { .. }
            | Self::RecordAllCleared { .. }
            | Self::ConfirmErasedInPlace { .. }
            | Self::ExpireVisits { .. }
            | Self::ChangeGrowth(_)
            | Self::DeleteSiteRestorably { .. }
            | Self::RestoreSite { .. }
            | Self::ResetTime { .. }
            | Self::ConfirmGroupConverged { .. } => true,
            Self::AddSite { .. }
            | Self::PurgeDeletedSite { .. }
            | Self::RenameSite { .. }
            | Self::SetSiteOptions { .. }
            | Self::SetKeepsSource { .. }
            | Self::SetTimezone { .. }
            | Self::WriteRecords { .. }
            | Self::WriteClusterRecord { .. }
            | Self::AddGoal { .. }
            | Self::RemoveGoal { .. }
            | Self::AddKey { .. }
            | Self::CreateJoinToken { .. }
            | Self::RevokeJoinToken { .. }
            | Self::Reprocess { .. }
            | Self::BeginErasure { .. }
            | Self::RecordErasedInPlace { .. }
            | Self::RetireExclusions { .. }
            | Self::MoveGroup { .. } => false,
        }
    }
}

/// Formats the command for the audit log. The text is stored, so it is part of the row format.
impl fmt::Display for MetadataCommand {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::InitCluster {
                cluster, groups, ..
            } => {
                write!(formatter, "init cluster {cluster} with {groups} groups")
            }
            Self::SetLimits { limits } => write!(formatter, "set limits to {limits:?}"),
            Self::RegisterNode { node, addresses } => write!(
                formatter,
                "register node {node} at http {} and grpc {}",
                addresses.http, addresses.grpc
            ),
            Self::AddSite {
                domain, timezone, ..
            } => {
                write!(formatter, "add site {domain} in {timezone}")
            }
            Self::RenameSite { site, domain } => {
                write!(formatter, "rename site {site} to {domain}")
            }
            Self::SetAliases { site, aliases } => {
                write!(formatter, "set aliases of site {site} to {aliases:?}")
            }
            Self::PauseSite {
                site,
                is_paused: true,
            } => write!(formatter, "pause site {site}"),
            Self::PauseSite {
                site,
                is_paused: false,
            } => write!(formatter, "resume site {site}"),
            Self::SetSiteOptions { site, change } => {
                write!(formatter, "set options of site {site}: {change:?}")
            }
            Self::AddGoal {
                site,
                name,
                condition,
            } => {
                write!(formatter, "add goal {name:?} to site {site}: {condition:?}")
            }
            Self::RemoveGoal { site, goal } => {
                write!(formatter, "remove goal {goal} of site {site}")
            }
            Self::AddKey {
                name,
                scope,
                site: Some(site),
                ..
            } => {
                write!(formatter, "add {scope} key {name:?} for site {site}")
            }
            Self::AddKey {
                name,
                scope,
                site: None,
                ..
            } => {
                write!(formatter, "add {scope} key {name:?} for all sites")
            }
            Self::RevokeKey { key } => write!(formatter, "revoke key {key}"),
            Self::TouchKeys { used } => {
                write!(formatter, "record the last use of {} keys", used.len())
            }
            Self::ConfirmSettingsDelivered { delivered } => {
                write!(
                    formatter,
                    "confirm the settings of {} sites as delivered",
                    delivered.len()
                )
            }
            Self::CreateJoinToken { name, expires, .. } => {
                write!(formatter, "create join token {name:?} until {expires}")
            }
            Self::RevokeJoinToken { token } => write!(formatter, "revoke join token {token}"),
            Self::JoinNode {
                token,
                addresses,
                zone,
                ..
            } => write!(
                formatter,
                "join a node at {} in zone {zone:?} with token {token}",
                addresses.peer
            ),
            Self::DescribeNode {
                node,
                addresses,
                zone,
                feature_level,
            } => write!(
                formatter,
                "node {node} is at http {}, grpc {} and peer {} in zone {zone:?} with features up to {feature_level}",
                addresses.http, addresses.grpc, addresses.peer
            ),
            Self::SetNodeState {
                node,
                state,
                is_forced,
            } => {
                let forced = if *is_forced { ", forced" } else { "" };
                write!(formatter, "set node {node} {state}{forced}")
            }
            Self::SetReplicationFactor { replicas_max } => {
                write!(formatter, "keep up to {replicas_max} replicas of a group")
            }
            Self::RaiseFeatureGate { level } => {
                write!(formatter, "raise the feature gate to {level}")
            }
            Self::MoveGroup { group, target } => {
                write!(formatter, "move group {group} to nodes {}", list(target))
            }
            Self::ConfirmGroupConverged { group, voters, .. } => {
                write!(formatter, "group {group} is at nodes {}", list(voters))
            }
            Self::Reprocess { site, label, .. } => {
                write!(formatter, "reprocess site {site} under {label:?}")
            }
            Self::PauseReprocess {
                site,
                is_paused: true,
            } => write!(formatter, "pause the reprocessing of site {site}"),
            Self::PauseReprocess {
                site,
                is_paused: false,
            } => write!(formatter, "resume the reprocessing of site {site}"),
            Self::CancelReprocess { site, generation } => {
                write!(formatter, "give up generation {generation} of site {site}")
            }
            Self::SwitchGeneration { site, generation } => {
                write!(formatter, "switch site {site} to generation {generation}")
            }
            Self::AcceptGeneration { site, former } => {
                write!(
                    formatter,
                    "give up the former generation {former} of site {site}"
                )
            }
            Self::SetArchiveDays {
                site,
                archive_days: 0,
            } => write!(formatter, "keep the archive of site {site} for ever"),
            Self::SetArchiveDays { site, archive_days } => {
                write!(
                    formatter,
                    "keep the archive of site {site} for {archive_days} days"
                )
            }
            Self::SetKeepsSource { site, keeps_source } => {
                let source_description = if *keeps_source {
                    "of the visit before"
                } else {
                    "they come with"
                };
                write!(
                    formatter,
                    "let sales of site {site} have the source {source_description}"
                )
            }
            Self::SetTimezone { site, timezone, .. } => {
                write!(formatter, "set the time zone of site {site} to {timezone}")
            }
            Self::WriteRecords { summary, .. } => formatter.write_str(summary),
            Self::WriteClusterRecord { kind, write, .. } => write.describe(kind, formatter),
            Self::RecordBackup { name, to } => {
                write!(formatter, "back up the ring to {to} as {name}")
            }
            Self::Erase { site, subject } => match subject {
                ErasureSubject::Visitor(_) => write!(formatter, "erase a visitor of site {site}"),
                ErasureSubject::User(_) => write!(formatter, "erase a user of site {site}"),
                ErasureSubject::Imports(_) => write!(formatter, "undo an import of site {site}"),
                ErasureSubject::Site => write!(formatter, "erase site {site}"),
            },
            Self::DeleteSite { site } => write!(formatter, "delete site {site}"),
            Self::DeleteSiteRestorably { site, .. } => {
                write!(formatter, "delete site {site} restorably")
            }
            Self::ResetTime { .. } => formatter.write_str("set the time back"),
            Self::RestoreSite { site } => write!(formatter, "restore site {site}"),
            Self::PurgeDeletedSite { site, .. } => write!(formatter, "purge deleted site {site}"),
            Self::ExpireVisits { site } => {
                write!(formatter, "let the retention of site {site} delete visits")
            }
            Self::ResolveErasure {
                erasure, visitors, ..
            }
            | Self::ResolveSharedErasure {
                erasure, visitors, ..
            } => write!(
                formatter,
                "erasure {erasure} covers {} visitors",
                visitors.len()
            ),
            Self::RejectErasure { erasure, reason } => {
                write!(formatter, "give up erasure {erasure}: {reason}")
            }
            Self::BeginErasure { site, .. } => {
                write!(formatter, "rebuild site {site} without the erased subjects")
            }
            Self::RecordErasedInPlace { site, .. } => {
                write!(formatter, "remove the erased subjects from site {site}")
            }
            Self::ConfirmErasedInPlace { erasure } => {
                write!(formatter, "confirm erasure {erasure}")
            }
            Self::ActivateErasure { site, generation } => write!(
                formatter,
                "permanently switch site {site} to generation {generation}"
            ),
            Self::RetireExclusions { site, .. } => {
                write!(formatter, "retire exclusions of site {site}")
            }
            Self::ChangeGrowth(change) => write!(formatter, "{change}"),
            Self::RecordAllCleared {
                erasures,
                node,
                location,
            } => write!(
                formatter,
                "node {node} has cleared its {} for {} erasures",
                location.name(),
                erasures.len()
            ),
            Self::RecordCleared {
                erasure,
                node,
                location,
            } => write!(
                formatter,
                "node {node} has cleared its {} for erasure {erasure}",
                location.name()
            ),
        }
    }
}

fn list(nodes: &[NodeId]) -> String {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    nodes.join(",")
}

/// The result of a successful command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandOutcome {
    /// The command created nothing with an id.
    Done,
    /// A site was added or changed.
    Site(SiteId),
    /// A goal was added.
    Goal(GoalId),
    /// A key was added or revoked.
    Key(KeyId),
    /// A join token was created.
    JoinToken(JoinTokenId),
    /// A node joined, or had already joined with the same attempt.
    Node(NodeId),
    /// A new generation of a site was started.
    Generation(u32),
    /// An erasure was started or was already in progress.
    Erasure(ErasureId),
    /// The cluster record with this id was written.
    ClusterRecord(u64),
}

impl CommandOutcome {
    /// Decodes the state machine's reply to an entry.
    ///
    /// # Errors
    /// Returns the reason why the command was rejected, or [`MetadataError::Unreadable`] if the reply is malformed.
    pub fn from_reply(reply: &[u8]) -> Result<Self, MetadataError> {
        decode::<Result<Self, MetadataError>>("metadata reply", reply)?
    }
}
