//! The stored formats of group 0: entries of its log and rows of its store, byte for byte.
//!
//! `RINGTAIL_UPDATE=1 cargo test -p ringtail-metadata --test metadata golden` writes the files anew; a change of a
//! line that is there means that old directories can no longer be read.

use std::path::PathBuf;

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, GroupKey, MemoryStore};
use ringtail_metadata::{
    Cleansed, ClusterId, Command, Entry, ErasureId, ErasurePlace, ErasureSubject, FEATURE_LEVEL,
    GoalCondition, GoalId, JoinAttempt, JoinTokenId, KeyId, Limits, NodeAddresses, NodeState,
    OptionsChange, Scope,
};
use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};
use ringtail_raft::EntryBody;

use crate::support::{GROUP, Replica, add_site, domain, entry, hash, rename};

/// Every command once, in an order in which each is carried out.
fn commands() -> Vec<Command> {
    vec![
        Command::InitCluster {
            cluster: ClusterId(0xc1),
            groups: 16,
            // Those of the version that wrote the bytes.
            limits: Limits {
                keys_max: 10_000,
                ..Limits::default()
            },
        },
        Command::SetLimits {
            limits: Limits {
                keys_max: 99,
                ..Limits::default()
            },
        },
        Command::RegisterNode {
            node: NodeId(1),
            addresses: NodeAddresses {
                http: "127.0.0.1:8080".into(),
                grpc: "127.0.0.1:7001".into(),
                peer: String::new(),
            },
        },
        add_site("a.example"),
        rename(1, "b.example"),
        Command::SetAliases {
            site: SiteId(1),
            aliases: vec![domain("www.b.example")],
        },
        Command::PauseSite {
            site: SiteId(1),
            is_paused: true,
        },
        Command::SetSiteOptions {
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
        Command::AddGoal {
            site: SiteId(1),
            name: "Signup".into(),
            condition: GoalCondition::EventName("signup".into()),
        },
        Command::AddGoal {
            site: SiteId(1),
            name: "Thanks".into(),
            condition: GoalCondition::PagePattern("/thanks/**".into()),
        },
        Command::RemoveGoal {
            site: SiteId(1),
            goal: GoalId(1),
        },
        Command::AddKey {
            name: "reports".into(),
            scope: Scope::Read,
            site: Some(SiteId(1)),
            secret_hash: hash(1),
            expires: Some(UnixMillis(9_999)),
        },
        Command::AddKey {
            name: "admin".into(),
            scope: Scope::Admin,
            site: None,
            secret_hash: hash(2),
            expires: None,
        },
        Command::RevokeKey { key: KeyId(1) },
        Command::TouchKeys {
            used: vec![(KeyId(2), UnixMillis(8_888))],
        },
        Command::SettleSites {
            settled: vec![(SiteId(1), 3)],
        },
        Command::DescribeNode {
            node: NodeId(1),
            addresses: addresses(1),
            zone: "a".into(),
            feature_level: 2,
        },
        create_token(1),
        create_token(2),
        create_token(3),
        Command::RevokeJoinToken {
            token: JoinTokenId(3),
        },
        join(1, 2),
        join(2, 3),
        set_state(2, NodeState::Active),
        set_state(3, NodeState::Active),
        Command::RaiseFeatureGate { level: 1 },
        Command::MoveGroup {
            group: GroupId(5),
            target: vec![NodeId(2), NodeId(1), NodeId(3)],
        },
        Command::SettleGroup {
            group: GroupId(5),
            revision: 1,
            voters: vec![NodeId(1), NodeId(2), NodeId(3)],
        },
        Command::SetReplicationFactor { replicas_max: 1 },
        set_state(1, NodeState::Draining),
        describe(2, 2),
        describe(3, 2),
        Command::RaiseFeatureGate { level: 2 },
        reprocess("first"),
        Command::PauseReprocess {
            site: SiteId(1),
            is_paused: true,
        },
        Command::CancelReprocess {
            site: SiteId(1),
            generation: 1,
        },
        reprocess("second"),
        Command::SwitchGeneration {
            site: SiteId(1),
            generation: 2,
        },
        Command::SwitchGeneration {
            site: SiteId(1),
            generation: 0,
        },
        Command::AcceptGeneration {
            site: SiteId(1),
            former: 2,
        },
        reprocess("third"),
        describe(1, 3),
        describe(2, 3),
        describe(3, 3),
        Command::RaiseFeatureGate { level: 3 },
        Command::SetArchiveDays {
            site: SiteId(1),
            archive_days: 400,
        },
        erase(ErasureSubject::User([7; 16])),
        Command::ResolveErasure {
            erasure: ErasureId(1),
            visitors: vec![70, 71],
            until: UnixMillis(60_000),
        },
        Command::BeginErasure {
            site: SiteId(1),
            erasures: vec![ErasureId(1)],
            cleansed: Cleansed {
                serving: 0,
                rules: vec![4, 5],
                next: Some((3, vec![6])),
            },
        },
        Command::EnterErasure {
            site: SiteId(1),
            generation: 4,
        },
        Command::NoteCleared {
            erasure: ErasureId(1),
            node: NodeId(2),
            place: ErasurePlace::Spool,
        },
        erase(ErasureSubject::Visitor(vec![80])),
        Command::RefuseErasure {
            erasure: ErasureId(2),
            reason: "no room".into(),
        },
        add_site("c.example"),
        Command::DeleteSite { site: SiteId(2) },
    ]
}

const fn erase(subject: ErasureSubject) -> Command {
    Command::Erase {
        site: SiteId(1),
        subject,
    }
}

fn describe(node: u64, feature_level: u32) -> Command {
    Command::DescribeNode {
        node: NodeId(node),
        addresses: addresses(node),
        zone: "b".into(),
        feature_level,
    }
}

fn reprocess(label: &str) -> Command {
    Command::Reprocess {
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

fn create_token(number: u8) -> Command {
    Command::CreateJoinToken {
        name: format!("node {number}"),
        secret_hash: hash(number),
        expires: UnixMillis(9_999_999),
    }
}

fn join(token: u8, node: u64) -> Command {
    Command::JoinNode {
        token: JoinTokenId(u64::from(token)),
        secret_hash: hash(token),
        attempt: JoinAttempt([token; 16]),
        addresses: addresses(node),
        zone: "b".into(),
        feature_level: 1,
    }
}

const fn set_state(node: u64, state: NodeState) -> Command {
    Command::SetNodeState {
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
fn entries_of_the_log_keep_their_bytes() {
    let entries: Vec<Entry> = (1..)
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
        assert_eq!(Entry::from_log(&hex::decode(line).unwrap()), Ok(expect));
    }
}

#[test]
fn rows_of_the_store_keep_their_bytes() {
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
    Replica::over(store)
}

#[test]
fn a_site_whose_sales_keep_sources_has_bytes_of_its_own() {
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
    replica.run(Command::RaiseFeatureGate { level }).unwrap();
    let keep = |keeps_source| Command::SetKeepsSource {
        site: SiteId(1),
        keeps_source,
    };
    let command = entry(UnixMillis(47_000), keep(true));
    let golden = "0106746573746572b0de0506612074657374250101";
    assert_eq!(hex::encode(command.to_log()), golden);
    replica.run(keep(true)).unwrap();
    let after = site(&replica);
    assert_eq!((&before[..2], &after[..2]), ("01", "02"));
    // That they do, and who made no goals.
    assert!(after.ends_with("0100") && after.len() == before.len() + 4);
    replica.reopen();
    assert!(replica.directory().site(SiteId(1)).unwrap().keeps_source);
    replica.run(keep(false)).unwrap();
    assert_eq!(site(&replica).len(), before.len());
    replica.reopen();
    assert!(!replica.directory().site(SiteId(1)).unwrap().keeps_source);
}

#[test]
fn the_note_of_a_backup_keeps_its_bytes() {
    let note = Command::NoteBackup {
        name: "2026-12-18-145609-9f3c".into(),
        to: "s3://bucket/backups".into(),
    };
    let note = entry(UnixMillis(46_000), note);
    let golden = "0106746573746572e0ce05066120746573741d16323032362d31322d31382d3134353630392d39663363\
                  1373333a2f2f6275636b65742f6261636b757073";
    assert_eq!(hex::encode(note.to_log()), golden);
    assert_eq!(Entry::from_log(&hex::decode(golden).unwrap()), Ok(note));
}
