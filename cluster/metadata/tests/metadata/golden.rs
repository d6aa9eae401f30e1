//! Golden tests of the stored formats of group 0: its log entries and its rows, byte for byte.
//!
//! `RINGTAIL_UPDATE=1 cargo test -p ringtail-metadata --test metadata golden` regenerates the files. A change to an
//! existing line means that old data directories can no longer be read.

use std::path::PathBuf;

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, GroupKey, MemoryStore};
use ringtail_metadata::{
    ClusterId, ErasureId, ErasureLocation, ErasureSubject, FEATURE_LEVEL, GoalCondition, GoalId,
    JoinAttempt, JoinTokenId, KeyId, Limits, MetadataCommand, MetadataEntry, NodeAddresses,
    NodeState, OptionsChange, RedactedRules, Scope,
};
use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};
use ringtail_raft::EntryBody;

use crate::support::{GROUP, Replica, add_site, domain, entry, hash, rename};

/// Returns the commands of the golden files, in an order in which all succeed. Newer commands have their own tests.
fn commands() -> Vec<MetadataCommand> {
    vec![
        MetadataCommand::InitCluster {
            cluster: ClusterId(0xc1),
            groups: 16,
            // The limits of the version that wrote the golden files.
            limits: Limits {
                keys_max: 10_000,
                ..Limits::default()
            },
        },
        MetadataCommand::SetLimits {
            limits: Limits {
                keys_max: 99,
                ..Limits::default()
            },
        },
        MetadataCommand::RegisterNode {
            node: NodeId(1),
            addresses: NodeAddresses {
                http: "127.0.0.1:8080".into(),
                grpc: "127.0.0.1:7001".into(),
                peer: String::new(),
            },
        },
        add_site("a.example"),
        rename(1, "b.example"),
        MetadataCommand::SetAliases {
            site: SiteId(1),
            aliases: vec![domain("www.b.example")],
        },
        MetadataCommand::PauseSite {
            site: SiteId(1),
            is_paused: true,
        },
        MetadataCommand::SetSiteOptions {
            site: SiteId(1),
            change: OptionsChange {
                visit_timeout_minutes: Some(45),
                property_keys: Some(vec!["plan".into()]),
                allowed_query_parameters: Some(vec!["q".into()]),
                allowed_origins: Some(vec![domain("shop.example")]),
                check_origin: Some(true),
                require_consent: Some(true),
                obey_do_not_track: Some(true),
            },
        },
        MetadataCommand::AddGoal {
            site: SiteId(1),
            name: "Signup".into(),
            condition: GoalCondition::EventName("signup".into()),
        },
        MetadataCommand::AddGoal {
            site: SiteId(1),
            name: "Thanks".into(),
            condition: GoalCondition::PagePattern("/thanks/**".into()),
        },
        MetadataCommand::RemoveGoal {
            site: SiteId(1),
            goal: GoalId(1),
        },
        MetadataCommand::AddKey {
            name: "reports".into(),
            scope: Scope::Read,
            site: Some(SiteId(1)),
            secret_hash: hash(1),
            expires: Some(UnixMillis(9_999)),
        },
        MetadataCommand::AddKey {
            name: "admin".into(),
            scope: Scope::Admin,
            site: None,
            secret_hash: hash(2),
            expires: None,
        },
        MetadataCommand::RevokeKey { key: KeyId(1) },
        MetadataCommand::TouchKeys {
            used: vec![(KeyId(2), UnixMillis(8_888))],
        },
        MetadataCommand::ConfirmSettingsDelivered {
            delivered: vec![(SiteId(1), 3)],
        },
        MetadataCommand::DescribeNode {
            node: NodeId(1),
            addresses: addresses(1),
            zone: "a".into(),
            feature_level: 2,
        },
        create_token(1),
        create_token(2),
        create_token(3),
        MetadataCommand::RevokeJoinToken {
            token: JoinTokenId(3),
        },
        join(1, 2),
        join(2, 3),
        set_state(2, NodeState::Active),
        set_state(3, NodeState::Active),
        MetadataCommand::RaiseFeatureGate { level: 1 },
        MetadataCommand::MoveGroup {
            group: GroupId(5),
            target: vec![NodeId(2), NodeId(1), NodeId(3)],
        },
        MetadataCommand::ConfirmGroupConverged {
            group: GroupId(5),
            revision: 1,
            voters: vec![NodeId(1), NodeId(2), NodeId(3)],
        },
        MetadataCommand::SetReplicationFactor { replicas_max: 1 },
        set_state(1, NodeState::Draining),
        describe(2, 2),
        describe(3, 2),
        MetadataCommand::RaiseFeatureGate { level: 2 },
        reprocess("first"),
        MetadataCommand::PauseReprocess {
            site: SiteId(1),
            is_paused: true,
        },
        MetadataCommand::CancelReprocess {
            site: SiteId(1),
            generation: 1,
        },
        reprocess("second"),
        MetadataCommand::SwitchGeneration {
            site: SiteId(1),
            generation: 2,
        },
        MetadataCommand::SwitchGeneration {
            site: SiteId(1),
            generation: 0,
        },
        MetadataCommand::AcceptGeneration {
            site: SiteId(1),
            former: 2,
        },
        reprocess("third"),
        describe(1, 3),
        describe(2, 3),
        describe(3, 3),
        MetadataCommand::RaiseFeatureGate { level: 3 },
        MetadataCommand::SetArchiveDays {
            site: SiteId(1),
            archive_days: 400,
        },
        erase(ErasureSubject::User([7; 16])),
        MetadataCommand::ResolveErasure {
            erasure: ErasureId(1),
            visitors: vec![70, 71],
            until: UnixMillis(60_000),
        },
        MetadataCommand::BeginErasure {
            site: SiteId(1),
            erasures: vec![ErasureId(1)],
            redacted_rules: RedactedRules {
                serving: 0,
                rules: vec![4, 5],
                next: Some((3, vec![6])),
            },
        },
        MetadataCommand::ActivateErasure {
            site: SiteId(1),
            generation: 4,
        },
        MetadataCommand::RecordCleared {
            erasure: ErasureId(1),
            node: NodeId(2),
            location: ErasureLocation::Spool,
        },
        erase(ErasureSubject::Visitor(vec![80])),
        MetadataCommand::RejectErasure {
            erasure: ErasureId(2),
            reason: "no room".into(),
        },
        add_site("c.example"),
        MetadataCommand::DeleteSite { site: SiteId(2) },
    ]
}

const fn erase(subject: ErasureSubject) -> MetadataCommand {
    MetadataCommand::Erase {
        site: SiteId(1),
        subject,
    }
}

fn describe(node: u64, feature_level: u32) -> MetadataCommand {
    MetadataCommand::DescribeNode {
        node: NodeId(node),
        addresses: addresses(node),
        zone: "b".into(),
        feature_level,
    }
}

fn reprocess(label: &str) -> MetadataCommand {
    MetadataCommand::Reprocess {
        site: SiteId(1),
        rules: vec![1, 2, 3],
        label: label.into(),
    }
}

fn addresses(node: u64) -> NodeAddresses {
    NodeAddresses {
        http: format!("10.0.0.{node}:8080"),
        grpc: format!("10.0.0.{node}:7001"),
        peer: format!("10.0.0.{node}:7000"),
    }
}

fn create_token(number: u8) -> MetadataCommand {
    MetadataCommand::CreateJoinToken {
        name: format!("node {number}"),
        secret_hash: hash(number),
        expires: UnixMillis(9_999_999),
    }
}

fn join(token: u8, node: u64) -> MetadataCommand {
    MetadataCommand::JoinNode {
        token: JoinTokenId(u64::from(token)),
        secret_hash: hash(token),
        attempt: JoinAttempt([token; 16]),
        addresses: addresses(node),
        zone: "b".into(),
        feature_level: 1,
    }
}

const fn set_state(node: u64, state: NodeState) -> MetadataCommand {
    MetadataCommand::SetNodeState {
        node: NodeId(node),
        state,
        is_forced: false,
    }
}

fn golden(name: &str, content: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("tests/golden")
        .join(name);
    if std::env::var("RINGTAIL_UPDATE").is_ok_and(|value| value == "1") {
        std::fs::write(&path, content).unwrap();
    }
    std::fs::read_to_string(&path).unwrap()
}

#[test]
fn log_entries_match_the_golden_bytes() {
    let entries: Vec<MetadataEntry> = (1..)
        .zip(commands())
        .map(|(number, command)| entry(UnixMillis(number * 1_000), command))
        .collect();
    let lines: String = entries
        .iter()
        .map(|entry| format!("{}\n", hex::encode(entry.to_log())))
        .collect();
    let golden = golden("entries.hex", &lines);
    assert_eq!(golden, lines);
    for (line, expect) in golden.lines().zip(entries) {
        assert_eq!(
            MetadataEntry::from_log(&hex::decode(line).unwrap()),
            Ok(expect)
        );
    }
}

#[test]
fn store_rows_match_the_golden_bytes() {
    let mut replica = Replica::new();
    replica.apply(vec![
        EntryBody::Blank,
        EntryBody::Membership(Bytes::from_static(b"members")),
    ]);
    for command in commands() {
        replica
            .run(command.clone())
            .unwrap_or_else(|error| panic!("{command}: {error}"));
    }
    replica.run(add_site("b.example")).unwrap_err();
    let rows = replica.rows();
    let lines: String = rows
        .iter()
        .map(|(name, value)| format!("{} {}\n", hex::encode(name), hex::encode(value)))
        .collect();
    let golden = golden("rows.hex", &lines);
    assert_eq!(golden, lines);

    assert_eq!(replica_of(&golden).visible(), replica.visible());
}

fn replica_of(rows: &str) -> Replica {
    let store = MemoryStore::new();
    let mut batch = GroupBatch::new();
    for line in rows.lines() {
        let (name, value) = line.split_once(' ').unwrap();
        let name = GroupKey::Group(Bytes::from(hex::decode(name).unwrap()));
        batch.put(&name, Bytes::from(hex::decode(value).unwrap()));
    }
    store.group(GROUP).unwrap().commit(batch).unwrap();
    Replica::with_store(store)
}

#[test]
fn site_that_keeps_sources_uses_row_version_2() {
    let mut replica = Replica::new();
    for command in commands().into_iter().take(4) {
        replica.run(command).unwrap();
    }
    let site = |replica: &Replica| {
        let rows = replica.rows();
        let row = rows.iter().find(|(name, _)| name.starts_with(b"site/"));
        hex::encode(row.unwrap().1.clone())
    };
    let before = site(&replica);
    replica.run(describe(1, FEATURE_LEVEL)).unwrap();
    let level = FEATURE_LEVEL;
    replica
        .run(MetadataCommand::RaiseFeatureGate { level })
        .unwrap();
    let keep = |keeps_source| MetadataCommand::SetKeepsSource {
        site: SiteId(1),
        keeps_source,
    };
    let command = entry(UnixMillis(47_000), keep(true));
    let golden = "0106746573746572b0de0506612074657374250101";
    assert_eq!(hex::encode(command.to_log()), golden);
    replica.run(keep(true)).unwrap();
    let after = site(&replica);
    assert_eq!((&before[..2], &after[..2]), ("01", "02"));
    // The two extra bytes are `keeps_source` and the empty map of goal creators.
    assert!(after.ends_with("0100") && after.len() == before.len() + 4);
    replica.reopen();
    assert!(replica.view().site(SiteId(1)).unwrap().keeps_source);
    replica.run(keep(false)).unwrap();
    assert_eq!(site(&replica).len(), before.len());
    replica.reopen();
    assert!(!replica.view().site(SiteId(1)).unwrap().keeps_source);
}

#[test]
fn record_backup_command_matches_the_golden_bytes() {
    let backup = MetadataCommand::RecordBackup {
        name: "2026-12-18-145609-9f3c".into(),
        to: "s3://bucket/backups".into(),
    };
    let backup = entry(UnixMillis(46_000), backup);
    let golden = "0106746573746572e0ce05066120746573741d16323032362d31322d31382d3134353630392d39663363\
                  1373333a2f2f6275636b65742f6261636b757073";
    assert_eq!(hex::encode(backup.to_log()), golden);
    assert_eq!(
        MetadataEntry::from_log(&hex::decode(golden).unwrap()),
        Ok(backup)
    );
}

#[test]
fn commands_and_rows_of_level_8_match_the_golden_bytes() {
    let (mut replica, site) = (Replica::new(), SiteId(1));
    for command in commands().into_iter().take(4) {
        replica.run(command).unwrap();
    }
    let raise = |level| MetadataCommand::RaiseFeatureGate { level };
    let (archive_days, placeholder) = (30, domain("x.invalid"));
    let delete = MetadataCommand::DeleteSiteRestorably { site, placeholder };
    for command in [
        describe(1, 8),
        raise(6),
        MetadataCommand::SetArchiveDays { site, archive_days },
        raise(8),
        delete.clone(),
    ] {
        replica.run(command).unwrap();
    }
    let deleted_at = UnixMillis(9_000);
    let entries = [
        MetadataCommand::ExpireVisits { site },
        delete,
        MetadataCommand::RestoreSite { site },
        MetadataCommand::PurgeDeletedSite { site, deleted_at },
    ]
    .map(|command| entry(UnixMillis(1_000), command).to_log());
    let mut rows = replica.rows();
    rows.retain(|name, _| name.starts_with(b"retention/") || name.starts_with(b"deleted/"));
    assert_eq!(rows.len(), 2);
    let values = entries.into_iter().chain(rows.into_values());
    let lines: String = values.map(|value| hex::encode(value) + "\n").collect();
    assert_eq!(golden("level_8.hex", &lines), lines);
}
