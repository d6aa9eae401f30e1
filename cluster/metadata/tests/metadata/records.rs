//! Tests of site records: each change is applied once to the latest state, and all replicas store the same bytes.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_metadata::{
    Alert, Annotation, CommandOutcome, FEATURE_LEVEL, GoalCondition, GoalId, Metadata,
    MetadataCommand, MetadataEntry, MetadataError, Muted, NodeAddresses, Notifier as _, Outbox,
    Record as _, RecordRow, SEGMENT_FILTERS_BYTES_MAX, SEGMENT_FILTERS_DEPTH_MAX, Segment,
    SharedLink, SharedLinkRef, Stored,
};
use ringtail_proto::{ErrorKind, NodeId, SiteId, UnixMillis};
use ringtail_raft::Machine as _;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::{
    forward::{admin, three_nodes},
    support::{Replica, add_site, entry},
};

const SITE: SiteId = SiteId(1);

fn segment(name: &str) -> Segment {
    Segment {
        name: name.to_owned(),
        filters: vec![json!(["is", "visit:source", ["Google"]])],
    }
}

fn describe(feature_level: u32) -> MetadataCommand {
    MetadataCommand::DescribeNode {
        node: NodeId(1),
        addresses: NodeAddresses {
            peer: "10.0.0.1:7000".into(),
            ..NodeAddresses::default()
        },
        zone: String::new(),
        feature_level,
    }
}

/// Returns the commands that set up a single-node ring at the latest feature level with one site.
pub(crate) fn setup_commands() -> [MetadataCommand; 4] {
    let register = MetadataCommand::RegisterNode {
        node: NodeId(1),
        addresses: NodeAddresses::default(),
    };
    let level = FEATURE_LEVEL;
    let raise = MetadataCommand::RaiseFeatureGate { level };
    [register, describe(level), raise, add_site("a.example")]
}

async fn put(node: &Metadata, segment: Segment) -> Result<Stored<Segment>, MetadataError> {
    node.put_record(SITE, None, segment, &admin(), "").await
}

fn names(node: &Metadata) -> Vec<String> {
    let segments = node.view().records(SITE).all::<Segment>().unwrap();
    let names = segments.into_iter().map(|segment| segment.record.name);
    names.collect()
}

#[tokio::test(start_paused = true)]
async fn concurrent_changes_from_all_nodes_are_all_kept() {
    let (ring, _link, nodes) = three_nodes().await;
    for command in setup_commands() {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    let before = ring.len();
    let mut changes = JoinSet::new();
    for number in 0..30 {
        let node = nodes[number % 3].clone();
        changes.spawn(async move { put(&node, segment(&format!("segment {number}"))).await });
    }
    let created = changes.join_all().await;
    let mut created: Vec<u64> = created
        .into_iter()
        .map(|created| created.unwrap().id)
        .collect();
    created.sort_unstable();
    assert_eq!(created, (1..=30).collect::<Vec<_>>());
    assert!(
        ring.len() > before + 30,
        "no change conflicted with another"
    );
    for node in &nodes {
        node.read_barrier().await.unwrap();
        assert_eq!(names(node).len(), 30);
        let audit = node.audit(1_000).unwrap();
        let rejected = audit.iter().find(|record| record.refused.is_some());
        assert_eq!(
            rejected, None,
            "a retried change must not be audited as rejected"
        );
    }
    // Of two concurrent records with the same name, only one is added.
    let (one, other) = tokio::join!(
        put(&nodes[1], segment("Buyers")),
        put(&nodes[2], segment("Buyers"))
    );
    let rejected = [one, other].into_iter().filter_map(Result::err);
    let rejected: Vec<_> = rejected.map(|error| error.kind()).collect();
    assert_eq!(rejected, [ErrorKind::Conflict]);
}

#[tokio::test(start_paused = true)]
async fn record_keeps_its_creator_and_ids_are_not_reused() {
    let (_ring, _link, nodes) = three_nodes().await;
    for command in setup_commands() {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    let node = &nodes[1];
    let first = put(node, segment("Buyers")).await.unwrap();
    let other = ringtail_metadata::Actor::new("another one");
    let changed = node.put_record(SITE, Some(first.id), segment("Visitors"), &other, "");
    let changed = changed.await.unwrap();
    assert_eq!(changed.made_by, admin().who);
    assert_eq!((changed.id, changed.made_at), (first.id, first.made_at));
    let remove = |id| node.remove_record::<Segment>(SITE, id, &other, "");
    remove(first.id).await.unwrap();
    let gone = MetadataError::UnknownRecord {
        kind: "segment".into(),
        id: first.id,
    };
    assert_eq!(remove(first.id).await, Err(gone.clone()));
    let changed = node.put_record(SITE, Some(first.id), segment("Visitors"), &other, "");
    assert_eq!(changed.await, Err(gone));
    assert!(put(node, segment("Buyers")).await.unwrap().id > first.id);
    let audit = node.audit(3).unwrap();
    let summaries: Vec<_> = audit.iter().map(|record| record.what.as_str()).collect();
    assert_eq!(
        summaries,
        [
            "add segment 4 \"Buyers\" of site 1",
            "remove segment 1 \"Visitors\" of site 1",
            "change segment 1 \"Visitors\" of site 1"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn number_of_records_per_site_is_limited() {
    let (_ring, _link, nodes) = three_nodes().await;
    for command in setup_commands() {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    for number in 0..100 {
        put(&nodes[0], segment(&number.to_string())).await.unwrap();
    }
    let error = put(&nodes[0], segment("one more")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::TooLarge, "{error}");
    // An existing record can still be changed, and other kinds have their own limit.
    let actor = admin();
    let changed = nodes[0].put_record(SITE, Some(7), segment("another"), &actor, "");
    changed.await.unwrap();
    let annotation = Annotation::new("2026-12-21", "Sale".into(), None).unwrap();
    let added = nodes[0].put_record(SITE, None, annotation, &actor, "");
    added.await.unwrap();
    let on_unknown_site = nodes[0].put_record(SiteId(9), None, segment("x"), &actor, "");
    let unknown = MetadataError::UnknownSite { site: SiteId(9) };
    assert_eq!(on_unknown_site.await, Err(unknown));
}

#[tokio::test(start_paused = true)]
async fn records_are_rejected_below_their_feature_level() {
    let (ring, _link, nodes) = three_nodes().await;
    let [register, _, _, site] = setup_commands();
    let older = MetadataCommand::RaiseFeatureGate { level: 4 };
    for command in [register, describe(4), older, site] {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    let before = ring.len();
    let not_ready = MetadataError::FeatureNotReady { needed: 5, gate: 4 };
    let rejected = put(&nodes[1], segment("Buyers")).await;
    assert_eq!(rejected, Err(not_ready));
    assert_eq!(ring.len(), before);
}

fn alert() -> Alert {
    let alert = json!({"name": "Quiet", "on": "silence", "mail": ["owner@a.example"]});
    serde_json::from_value(alert).unwrap()
}

#[tokio::test(start_paused = true)]
async fn alerts_are_rejected_until_all_nodes_are_upgraded() {
    let (_ring, _link, nodes) = three_nodes().await;
    let [register, newer, raise, site] = setup_commands();
    let older = MetadataCommand::RaiseFeatureGate { level: 5 };
    for command in [register, describe(5), older, site] {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    put(&nodes[1], segment("Buyers")).await.unwrap();
    let actor = admin();
    let add = || nodes[1].put_record(SITE, None, alert(), &actor, "");
    let not_ready = MetadataError::FeatureNotReady { needed: 6, gate: 5 };
    assert_eq!(add().await, Err(not_ready));
    for command in [newer, raise] {
        nodes[0].execute(command, &actor, "").await.unwrap();
    }
    add().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn outbox_swap_is_atomic_and_unaudited_and_the_outbox_is_removed_with_its_record() {
    let (_ring, _link, nodes) = three_nodes().await;
    let actor = admin();
    for command in setup_commands() {
        nodes[0].execute(command, &actor, "").await.unwrap();
    }
    let owner = nodes[0].put_record(SITE, None, alert(), &actor, "");
    let owner = owner.await.unwrap();
    let audited = nodes[0].audit(100).unwrap().len();
    let empty = Outbox::default();
    let firing = Outbox {
        is_firing: true,
        ..Outbox::default()
    };
    let swap = |node: usize, change| nodes[node].swap_outbox(SITE, &owner, change, &actor);
    let (one, other) = tokio::join!(swap(1, (&empty, &firing)), swap(2, (&empty, &firing)));
    assert!(one.is_ok() != other.is_ok(), "{one:?} {other:?}");
    nodes[0].read_barrier().await.unwrap();
    let outbox = || nodes[0].view().records(SITE).outbox(owner.id);
    assert_eq!(outbox(), Ok(firing.clone()));
    assert_eq!(nodes[0].audit(100).unwrap().len(), audited);

    let changed = Err(MetadataError::RecordsChanged { site: SITE });
    let muted = alert().with_muted(Muted::Is(true));
    let muting = nodes[0].put_record(SITE, Some(owner.id), muted, &actor, "");
    muting.await.unwrap();
    assert_eq!(swap(1, (&firing, &empty)).await, changed);
    let removal = nodes[0].remove_record::<Alert>(SITE, owner.id, &actor, "");
    removal.await.unwrap();
    assert_eq!(outbox(), Ok(empty.clone()));
    assert_eq!(swap(1, (&empty, &firing)).await, changed);
}

fn write(revision: u64, kind: &str, id: u64, value: Option<&str>) -> MetadataCommand {
    MetadataCommand::WriteRecords {
        site: SITE,
        revision,
        rows: vec![RecordRow {
            kind: kind.into(),
            id,
            value: value.map(|value| format!("\u{1}{value}").into_bytes()),
        }],
        summary: "write a record".into(),
    }
}

const STORED: &str = r#"{"made_by":"key 3 (deploy)","made_at":5000,"record":{"name":"Buyers","filters":[["is","event:goal",["Purchase"]]]}}"#;

#[tokio::test(start_paused = true)]
async fn leader_validates_records_from_a_peer() {
    let (ring, _link, nodes) = three_nodes().await;
    for command in setup_commands() {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    let before = ring.len();
    let without_filters = STORED.replace(r#"["is","event:goal",["Purchase"]]"#, "");
    let large = "x".repeat(ringtail_metadata::RECORD_BYTES_MAX);
    for command in [
        write(0, "segment", 1, Some(&without_filters)),
        write(0, "segment", 1, Some("{}")),
        write(0, "secret", 1, Some(STORED)),
        write(0, &"x".repeat(33), 1, None),
        write(7, "segment", 1, Some(&large)),
    ] {
        let entry = entry(UnixMillis(1), command);
        let rejected = nodes[0].propose_for_peer(entry.to_log()).await;
        assert!(rejected.is_err(), "{entry:.300?}");
    }
    assert_eq!(ring.len(), before);
}

fn replica() -> Replica {
    let mut replica = Replica::initialised(ringtail_metadata::Limits::default());
    for command in setup_commands() {
        replica.run(command).unwrap();
    }
    replica
}

#[test]
fn rows_computed_from_an_old_revision_are_rejected() {
    let mut replica = replica();
    let add = write(0, "segment", 1, Some(STORED));
    let remove = |revision| write(revision, "segment", 1, None);
    let changed = MetadataError::RecordsChanged { site: SITE };
    assert_eq!(replica.run(add.clone()), Ok(CommandOutcome::Done));
    assert_eq!(replica.run(add), Err(changed.clone()));
    assert_eq!(replica.run(remove(0)), Err(changed));
    let segments = |replica: &Replica| replica.view().records(SITE).all::<Segment>();
    assert_eq!(segments(&replica).unwrap().len(), 1);
    assert_eq!(replica.run(remove(1)), Ok(CommandOutcome::Done));
    assert_eq!(segments(&replica), Ok(Vec::new()));
}

#[test]
fn records_match_the_golden_bytes_and_are_deleted_with_their_site() {
    let mut replica = replica();
    let command = write(0, "segment", 1, Some(STORED));
    let logged = entry(UnixMillis(47_000), command.clone()).to_log();
    let golden = format!(
        "{}26010001077365676d656e740101{}{}0e77726974652061207265636f7264",
        "0106746573746572b0de0506612074657374",
        "7401",
        hex::encode(STORED)
    );
    assert_eq!(hex::encode(&logged), golden);
    assert_eq!(MetadataEntry::from_log(&logged).unwrap().command, command);
    replica.run(command).unwrap();
    let mut rows = replica.rows();
    rows.retain(|name, _| name.starts_with(b"record/"));
    let site = 1_u64.to_be_bytes();
    let name = [&b"record/"[..], &site, b"segment/", &site].concat();
    let expect = [
        ([&b"record/"[..], &site].concat(), vec![1, 1]),
        (name, [&b"\x01"[..], STORED.as_bytes()].concat()),
    ];
    let expect = expect.map(|(name, value)| (Bytes::from(name), Bytes::from(value)));
    assert_eq!(rows, BTreeMap::from(expect));

    let visible = replica.visible();
    assert!(visible.contains("Purchase"), "{visible}");
    replica.crash(usize::MAX);
    assert_eq!(replica.visible(), visible);
    let mut other = Replica::new();
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    runtime.unwrap().block_on(async {
        let (_, mut source) = replica.machine.snapshot().await.unwrap();
        let mut sink = other.machine.receive_snapshot().await.unwrap();
        while let Some(part) = source.next().await.unwrap() {
            sink.put(part).await.unwrap();
        }
        sink.finish().await.unwrap();
    });
    assert_eq!(other.visible(), visible);
    other.reopen();

    replica
        .run(MetadataCommand::DeleteSite { site: SITE })
        .unwrap();
    let mut rows = replica.rows();
    rows.retain(|name, _| name.starts_with(b"record/"));
    assert!(rows.is_empty(), "{rows:?}");
}

#[test]
fn goal_creator_is_recorded_once_all_nodes_support_it() {
    let goal = |name: &str| MetadataCommand::AddGoal {
        site: SITE,
        name: name.into(),
        condition: GoalCondition::EventName(name.into()),
    };
    let mut replica = Replica::initialised(ringtail_metadata::Limits::default());
    let [register, describe, raise, site] = setup_commands();
    for command in [register, site, goal("old"), describe, raise, goal("new")] {
        replica.run(command).unwrap();
    }
    replica.reopen();
    let creators = |replica: &Replica| replica.view().site(SITE).unwrap().goal_creators.clone();
    assert_eq!(
        creators(&replica),
        [(GoalId(2), "tester".to_owned())].into()
    );
    let remove = MetadataCommand::RemoveGoal {
        site: SITE,
        goal: GoalId(2),
    };
    replica.run(remove).unwrap();
    replica.reopen();
    assert!(creators(&replica).is_empty());
}

#[test]
fn link_grants_access_to_its_site_until_it_expires() {
    let mut replica = replica();
    let (link, random) = SharedLink::new("Ada".into(), Some(UnixMillis(99_000)), [7; 32]);
    let link = Stored {
        id: 1,
        made_by: "tester".into(),
        made_at: UnixMillis(1),
        record: link,
    };
    let stored = serde_json::to_string(&link).unwrap();
    assert!(!stored.contains(&random));
    replica.run(write(0, "link", 1, Some(&stored))).unwrap();
    let opened = SharedLinkRef { site: SITE, id: 1 };
    let secret = opened.secret(&random);
    let view = replica.view();
    let open = |secret: &str, now| SharedLinkRef::from_secret(&view, secret, UnixMillis(now));
    assert_eq!(open(&secret, 98_999), Some(Ok(opened)));
    assert!(matches!(open(&secret, 99_000), Some(Err(_))));
    for wrong in [
        secret.replace("_1_1_", "_1_2_"),
        secret.replace("_1_1_", "_2_1_"),
        secret.replace('7', "8"),
        format!("{secret}0"),
        "rt_link_1_1_".to_owned(),
    ] {
        assert!(matches!(open(&wrong, 1), Some(Err(_))), "{wrong}");
    }
    for none in ["", "rt_link_", "rt_link_1", "rt_link_x_1_y", "rt_read_1_1_"] {
        assert_eq!(open(none, 1), None, "{none}");
    }
}

#[test]
fn filters_are_bounded() {
    let check = |name: &str, filter: Value, expect: bool| {
        let segment = Segment {
            name: name.to_owned(),
            filters: vec![filter],
        };
        assert_eq!(segment.check(&[]).is_ok(), expect, "{name:?}");
    };
    let nested = |depth: usize| {
        let inner = Value::from("x");
        (1..depth).fold(inner, |inner, _| Value::Array(vec![inner]))
    };
    let long = |bytes: usize| Value::from("x".repeat(bytes));
    check("Buyers", nested(2), true);
    check("", nested(2), false);
    check("two\nlines", nested(2), false);
    check("deep", nested(SEGMENT_FILTERS_DEPTH_MAX), true);
    check("deeper", nested(SEGMENT_FILTERS_DEPTH_MAX + 1), false);
    check("long", long(SEGMENT_FILTERS_BYTES_MAX - 4), true);
    check("longer", long(SEGMENT_FILTERS_BYTES_MAX - 3), false);
    let empty = Segment {
        name: "Buyers".into(),
        filters: Vec::new(),
    };
    assert!(empty.check(&[]).is_err());
}

#[test]
fn annotation_time_text_and_link_are_validated() {
    let check = |at: &str, text: &str, link: Option<&str>, expect: bool| {
        let json = json!({"at": at, "text": text, "link": link});
        let read = serde_json::from_value::<Annotation>(json.clone());
        let is_ok = read.is_ok_and(|annotation| annotation.check(&[]).is_ok());
        assert_eq!(is_ok, expect, "{json}");
    };
    for (at, expect) in [
        ("2026-12-21", true),
        ("2026-12-21T09:30:00Z", true),
        ("2026-12-21T09:30:00+01:00", true),
        ("2026-02-30", false),
        ("2026-12-21T09:30:00", false),
        ("today", false),
        ("", false),
    ] {
        check(at, "Sale", None, expect);
    }
    for (text, expect) in [
        ("<b>1 < 2 & 3</b>", true),
        (&*"x".repeat(300), true),
        (&*"x".repeat(301), false),
        (" ", false),
        ("two\nlines", false),
    ] {
        check("2026-12-21", text, None, expect);
    }
    for (link, expect) in [
        ("https://shop.example/sale", true),
        ("", false),
        ("javascript:alert(1)", false),
        ("//shop.example", false),
        ("https://a b", false),
    ] {
        check("2026-12-21", "Sale", Some(link), expect);
    }
    let json = json!({"at": "2026-12-21T10:30:00+01:00[Europe/Berlin]", "text": "Sale"});
    let read: Annotation = serde_json::from_value(json).unwrap();
    assert_eq!(
        read.at, "2026-12-21T09:30:00Z",
        "an instant is stored in canonical form"
    );
}

/// Returns three nodes of a ring with one site, whose feature gate is at `level`.
pub(crate) async fn ring_at_level(level: u32) -> [Metadata; 3] {
    let (_ring, _link, nodes) = three_nodes().await;
    let [register, describe, _, site] = setup_commands();
    for command in [
        register,
        describe,
        MetadataCommand::RaiseFeatureGate { level },
        site,
    ] {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    for node in &nodes {
        node.read_barrier().await.unwrap();
    }
    nodes
}

/// Returns two copies of a node's metadata: one received as a Raft snapshot, and one restored from the rows that backups
/// and the mirror keep.
pub(crate) async fn copies_of(node: &Metadata) -> [Replica; 2] {
    let mut copies = [Replica::new(), Replica::new()];
    for (copy, is_backup) in copies.iter_mut().zip([false, true]) {
        let (_, mut source) = node.consistent_snapshot().await.unwrap();
        let mut sink = copy.machine.receive_snapshot().await.unwrap();
        while let Some(mut part) = source.next().await.unwrap() {
            if is_backup {
                let rows = part.rows.into_iter();
                part.rows = rows
                    .filter_map(|row| ringtail_metadata::row_for_new_ring(row).unwrap())
                    .collect();
            }
            sink.put(part).await.unwrap();
        }
        sink.finish().await.unwrap();
        copy.reopen();
    }
    copies
}
