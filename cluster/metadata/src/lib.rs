//! The ring's metadata (Raft group 0): its sites, goals, keys and nodes, and an audit log of all changes.
//!
//! This crate is outside the event flow. The *collect* and *enrich* stages look up sites and keys in the
//! [`MetadataView`], and *route* looks up groups. Administration goes through [`Metadata::execute`], which writes one
//! Raft log entry per change. Timestamps and random values are part of the command, so applying it is deterministic.
//!
//! Every node has a replica, and [`Metadata::execute`] works on any node. A follower forwards the command to the leader
//! in one hop ([`MetadataLeaderLink`]) and returns once its own replica has applied it. Nodes join with a
//! [`JoinToken`]. A [`GroupPlacement`] holds a group's current and target nodes, and [`reconcile`] moves the group to
//! its target.
//!
//! User data that belongs to a site, other than its settings, is stored as a [`Record`]. The log carries plain rows, so
//! a new kind of record needs no new command. The same holds for a new site setting ([`Metadata::patch_site_config`])
//! and for a [`ClusterRecord`], which belongs to the whole ring and has a unique name.
//!
//! Modules, from the bottom up; each imports only from those before it:
//!
//! | Module | Contents |
//! |---|---|
//! | `ids`, `domain`, `error`, `fields` | identifiers, the error type, and validation of single fields |
//! | `ring`, `access`, `site`, `records` | the replicated data |
//! | `view` | the in-memory view of that data |
//! | `machine` | commands, the rules that decide them, stored rows and snapshots |
//! | `handle` | [`Metadata`], which proposes commands and forwards them to the leader |
//! | [`reconcile`] | moves groups to their nodes |
//!
//! This crate does not depend on partitions. Settings that affect how events are applied are exposed as a
//! [`SettingsPush`]. The caller writes it to the partition's log and then calls
//! [`Metadata::confirm_settings_delivered`].

mod access;
mod domain;
mod error;
mod fields;
mod handle;
mod ids;
mod machine;
mod node_state;
pub mod reconcile;
mod records;
mod ring;
mod site;
mod versioned;
mod view;

pub use access::{
    audit::AuditRecord,
    join_token::{JoinAttempt, JoinSecret, JoinToken, JoinTokenUse},
    key::{Key, KeyRejection, Scope, Secret, SecretHash},
};
pub use domain::{DOMAIN_BYTES_MAX, Domain};
pub use error::MetadataError;
pub use fields::{NAME_BYTES_MAX, check_name, check_text};
pub use handle::{
    consensus::{AppliedMetadataEntry, Consensus},
    leader_link::{MetadataLeaderLink, MetadataLinkError},
    membership::NewNode,
    metadata::{Actor, DEADLINE, ENTRY_BYTES_MAX, Metadata, MetadataDeps, NewKey},
    new_ring::{MetadataSnapshotView, NewRing, begin_new_ring, row_for_new_ring},
    recovered_ring::{reserve_node_ids, skip_lost_entries},
    restored_generations::{restore_exclusions, restrict_to_restored_generations},
    ring_link::RingLink,
};
pub use ids::{ClusterId, ErasureId, GoalId, JoinTokenId, KeyId};
pub use machine::{
    MetadataMachine,
    command::{CommandOutcome, MetadataCommand, MetadataEntry},
    decide_ring::{JOIN_TOKEN_MS_MAX, JOIN_TOKENS_MAX, LEFT_NODES_MAX},
    validate::{
        ADDRESS_BYTES_MAX, ALLOWED_ORIGINS_MAX, ALLOWED_QUERY_PARAMETERS_MAX,
        BACKUP_LOCATION_BYTES_MAX, CONDITION_BYTES_MAX, GROUPS_MAX, HOUSEKEEPING_ROWS_MAX,
        PROPERTY_KEYS_MAX, REASON_BYTES_MAX, REPLICAS_MAX, VISIT_TIMEOUT_MINUTES_MAX,
        ZONE_BYTES_MAX,
    },
};
pub use node_state::NodeState;
pub use records::{
    alert::{Alert, Interval, Trigger, WebhookFormat},
    annotation::Annotation,
    cluster_record::{
        CLUSTER_RECORD_NAME_BYTES_MAX, ClusterRecord, ClusterRecordKey, ClusterRecordWrite,
    },
    former_usage::{EventCounts, FormerUsage},
    funnel::SavedFunnel,
    import::{ImportKind, ImportRecord},
    mailed_report::{MailedReport, Period},
    operations::{AuthorityRotation, LastBackup, PartitionWeights},
    outbox::{Delivery, DeliveryState, Notice, Outbox},
    quota::QuotaLevel,
    rate_month::{RateChanges, RateMonth},
    recipients::{Muted, Notifier},
    record::{RECORD_BYTES_MAX, Record, RecordRow, SiteRecords, Stored},
    segment::{SEGMENT_FILTERS_BYTES_MAX, SEGMENT_FILTERS_DEPTH_MAX, Segment},
    shared_link::SharedLink,
    source::{SourceSecret, VendorSource},
    team::{Team, TeamSite},
};
pub use ring::{
    cluster::{Cluster, Limits},
    group_placement::{GroupPlacement, METADATA_GROUP},
    growth::{Growth, GrowthChange, Split, SplitStage},
    node::{Node, NodeAddresses, NodeInfo, PeerReachability},
    placement_map::PlacementMap,
};
pub use ringtail_proto::FEATURE_LEVEL;
pub use ringtail_raft::Channels;
pub use site::{
    GoalCondition, OptionsChange, Site, SiteGoal, SiteOptions,
    deleted_site::DeletedSite,
    erasure::{
        DeviceSpan, ERASED_HOURS_MAX, ERASED_VISITORS_MAX, ERASURES_MAX, Erasure, ErasureLocation,
        ErasureStage, ErasureSubject, InPlaceChange,
    },
    generation_set::{
        GenerationRecord, NextGeneration, REPROCESS_LABEL_BYTES_MAX, RULES_BYTES_MAX,
        RedactedRules, SiteGenerationSet,
    },
    settings::{SettingsPush, settings_of},
    site_retention::SiteRetention,
    zone,
};
pub use versioned::FORMAT_VERSION;
pub use view::{
    MetadataView, cluster_records::ClusterRecords, exchange_rates::ExchangeRates,
    opened_link::SharedLinkRef, site_schedule::SiteSchedule,
};
