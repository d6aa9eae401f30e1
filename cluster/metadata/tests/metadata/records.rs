//! Records of sites: every change counts once, over the newest state, and replicas hold the same bytes.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_metadata::{
    Alert, Annotation, Command, Entry, FEATURE_LEVEL, GoalCondition, GoalId, LEVEL_5, LEVEL_6,
    Metadata, MetadataError, Muted, NodeAddresses, OpenedLink, Outbox, Outcome, Record as _,
    RecordRow, Recorded, SEGMENT_FILTERS_BYTES_MAX, SEGMENT_FILTERS_DEPTH_MAX, Segment,
    Sending as _, SharedLink,
};
use ringtail_proto::{ErrorKind, NodeId, SiteId, UnixMillis};
use ringtail_raft::Machine as _;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::{
    forward::{admin, three},
    support::{Replica, add_site, entry},
};

const SITE: SiteId = SiteId(1);

fn segment(name: &str) -> Segment {
    Segment {
        name: name.to_owned(),
        filters: vec![json!(["is", "visit:source", ["Google"]])],
    }
}

fn describe(feature_level: u32) -> Command {
    Command::DescribeNode {
        node: NodeId(1),
        addresses: NodeAddresses {
            peer: "10.0.0.1:7000".into(),
            ..NodeAddresses::default()
        },
        zone: String::new(),
        feature_level,
    }
}

/// What makes a ring of one node that knows all, with one site.
pub(crate) fn beginning() -> [Command; 4] {
    let register = Command::RegisterNode {
        node: NodeId(1),
        addresses: NodeAddresses::default(),
    };
    let level = FEATURE_LEVEL;
    let raise = Command::RaiseFeatureGate { level };
    [register, describe(level), raise, add_site("a.example")]
}

async fn put(node: &Metadata, segment: Segment) -> Result<Recorded<Segment>, MetadataError> {
    node.put_record(SITE, None, segment, &admin(), "").await
}

fn names(node: &Metadata) -> Vec<String> {
    let segments = node.directory().records(SITE).all::<Segment>().unwrap();
    let names = segments.into_iter().map(|segment| segment.record.name);
    names.collect()
}

#[tokio::test(start_paused = true)]
async fn changes_at_all_nodes_at_once_are_all_kept() {
    let (ring, _link, nodes) = three().await;
    for command in beginning() {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    let before = ring.len();
    let mut changes = JoinSet::new();
    for number in 0..30 {
        let node = nodes[number % 3].clone();
        changes.spawn(async move { put(&node, segment(&format!("segment {number}"))).await });
    }
    let made = changes.join_all().await;
    let mut made: Vec<u64> = made.into_iter().map(|made| made.unwrap().id).collect();
    made.sort_unstable();
    assert_eq!(made, (1..=30).collect::<Vec<_>>());
    assert!(ring.len() > before + 30, "none came in between another");
    for node in &nodes {
        node.read_barrier().await.unwrap();
        assert_eq!(names(node).len(), 30);
        let audit = node.audit(1_000).unwrap();
        let refused = audit.iter().find(|record| record.refused.is_some());
        assert_eq!(refused, None, "what is decided anew was not refused");
    }
    // Of two with one name one is there.
    let (one, other) = tokio::join!(
        put(&nodes[1], segment("Buyers")),
        put(&nodes[2], segment("Buyers"))
    );
    let refused = [one, other].into_iter().filter_map(Result::err);
    let refused: Vec<_> = refused.map(|error| error.kind()).collect();
    assert_eq!(refused, [ErrorKind::Conflict]);
}

#[tokio::test(start_paused = true)]
async fn a_record_keeps_its_maker_and_its_id_is_used_once() {
    let (_ring, _link, nodes) = three().await;
    for command in beginning() {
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
    let said: Vec<_> = audit.iter().map(|record| record.what.as_str()).collect();
    assert_eq!(
        said,
        [
            "add segment 4 \"Buyers\" of site 1",
            "remove segment 1 \"Visitors\" of site 1",
            "change segment 1 \"Visitors\" of site 1"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn a_site_has_so_many_records_and_no_more() {
    let (_ring, _link, nodes) = three().await;
    for command in beginning() {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    for number in 0..100 {
        put(&nodes[0], segment(&number.to_string())).await.unwrap();
    }
    let error = put(&nodes[0], segment("one more")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::TooLarge, "{error}");
    // One that is there may change, and other kinds have room.
    let who = admin();
    let changed = nodes[0].put_record(SITE, Some(7), segment("another"), &who, "");
    changed.await.unwrap();
    let annotation = Annotation::new("2026-12-21", "Sale".into(), None).unwrap();
    let added = nodes[0].put_record(SITE, None, annotation, &who, "");
    added.await.unwrap();
    let nowhere = nodes[0].put_record(SiteId(9), None, segment("x"), &who, "");
    let unknown = MetadataError::UnknownSite { site: SiteId(9) };
    assert_eq!(nowhere.await, Err(unknown));
}

#[tokio::test(start_paused = true)]
async fn a_ring_with_an_older_node_says_that_it_takes_no_records() {
    let (ring, _link, nodes) = three().await;
    let [register, _, _, site] = beginning();
    let older = Command::RaiseFeatureGate { level: 4 };
    for command in [register, describe(4), older, site] {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    let before = ring.len();
    let not_ready = MetadataError::FeatureNotReady {
        needed: LEVEL_5,
        gate: 4,
    };
    let refused = put(&nodes[1], segment("Buyers")).await;
    assert_eq!(refused, Err(not_ready));
    assert_eq!(ring.len(), before);
}

fn alert() -> Alert {
    let alert = json!({"name": "Quiet", "on": "silence", "mail": ["owner@a.example"]});
    serde_json::from_value(alert).unwrap()
}

#[tokio::test(start_paused = true)]
async fn alerts_wait_for_the_last_node_of_an_upgrade() {
    let (_ring, _link, nodes) = three().await;
    let [register, newer, raise, site] = beginning();
    let older = Command::RaiseFeatureGate { level: LEVEL_5 };
    for command in [register, describe(LEVEL_5), older, site] {
        nodes[0].execute(command, &admin(), "").await.unwrap();
    }
    put(&nodes[1], segment("Buyers")).await.unwrap();
    let who = admin();
    let add = || nodes[1].put_record(SITE, None, alert(), &who, "");
    let not_ready = MetadataError::FeatureNotReady {
        needed: LEVEL_6,
        gate: LEVEL_5,
    };
    assert_eq!(add().await, Err(not_ready));
    for command in [newer, raise] {
        nodes[0].execute(command, &who, "").await.unwrap();
    }
    add().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn one_node_wins_an_outbox_which_goes_with_its_record_and_is_not_audited() {
    let (_ring, _link, nodes) = three().await;
    let who = admin();
    for command in beginning() {
        nodes[0].execute(command, &who, "").await.unwrap();
    }
    let owner = nodes[0].put_record(SITE, None, alert(), &who, "");
    let owner = owner.await.unwrap();
    let audited = nodes[0].audit(100).unwrap().len();
    let empty = Outbox::default();
    let firing = Outbox {
        is_firing: true,
        ..Outbox::default()
    };
    let swap = |node: usize, change| nodes[node].swap_outbox(SITE, &owner, change, &who);
    let (one, other) = tokio::join!(swap(1, (&empty, &firing)), swap(2, (&empty, &firing)));
    assert!(one.is_ok() != other.is_ok(), "{one:?} {other:?}");
    nodes[0].read_barrier().await.unwrap();
    let outbox = || nodes[0].directory().records(SITE).outbox(owner.id);
    assert_eq!(outbox(), Ok(firing.clone()));
    assert_eq!(nodes[0].audit(100).unwrap().len(), audited);

    let changed = Err(MetadataError::RecordsChanged { site: SITE });
    let muted = alert().with_muted(Muted::Is(true));
    let muting = nodes[0].put_record(SITE, Some(owner.id), muted, &who, "");
    muting.await.unwrap();
    assert_eq!(swap(1, (&firing, &empty)).await, changed);
    let removal = nodes[0].remove_record::<Alert>(SITE, owner.id, &who, "");
    removal.await.unwrap();
    assert_eq!(outbox(), Ok(empty.clone()));
    assert_eq!(swap(1, (&empty, &firing)).await, changed);
}

fn write(revision: u64, kind: &str, id: u64, value: Option<&str>) -> Command {
    Command::WriteRecords {
        site: SITE,
        revision,
        rows: vec![RecordRow {
            kind: kind.into(),
            id,
            value: value.map(|value| format!("\u{1}{value}").into_bytes()),
        }],
        what: "write a record".into(),
    }
}

const STORED: &str = r#"{"made_by":"key 3 (deploy)","made_at":5000,"record":{"name":"Buyers","filters":[["is","event:goal",["Purchase"]]]}}"#;

#[tokio::test(start_paused = true)]
async fn the_leader_checks_what_a_peer_has_decided() {
    let (ring, _link, nodes) = three().await;
    for command in beginning() {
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
        let refused = nodes[0].propose_for_peer(entry.to_log()).await;
        assert!(refused.is_err(), "{entry:.300?}");
    }
    assert_eq!(ring.len(), before);
}

fn replica() -> Replica {
    let mut replica = Replica::initialised(ringtail_metadata::Limits::default());
    for command in beginning() {
        replica.run(command).unwrap();
    }
    replica
}

#[test]
fn rows_of_an_old_decision_are_refused() {
    let mut replica = replica();
    let add = write(0, "segment", 1, Some(STORED));
    let remove = |revision| write(revision, "segment", 1, None);
    let changed = MetadataError::RecordsChanged { site: SITE };
    assert_eq!(replica.run(add.clone()), Ok(Outcome::Done));
    assert_eq!(replica.run(add), Err(changed.clone()));
    assert_eq!(replica.run(remove(0)), Err(changed));
    let segments = |replica: &Replica| replica.directory().records(SITE).all::<Segment>();
    assert_eq!(segments(&replica).unwrap().len(), 1);
    assert_eq!(replica.run(remove(1)), Ok(Outcome::Done));
    assert_eq!(segments(&replica), Ok(Vec::new()));
}

#[test]
fn records_keep_their_bytes_and_go_with_their_site() {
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
    assert_eq!(Entry::from_log(&logged).unwrap().command, command);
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

    replica.run(Command::DeleteSite { site: SITE }).unwrap();
    let mut rows = replica.rows();
    rows.retain(|name, _| name.starts_with(b"record/"));
    assert!(rows.is_empty(), "{rows:?}");
}

#[test]
fn a_goal_has_a_maker_once_all_nodes_know_of_it() {
    let goal = |name: &str| Command::AddGoal {
        site: SITE,
        name: name.into(),
        condition: GoalCondition::EventName(name.into()),
    };
    let mut replica = Replica::initialised(ringtail_metadata::Limits::default());
    let [register, describe, raise, site] = beginning();
    for command in [register, site, goal("old"), describe, raise, goal("new")] {
        replica.run(command).unwrap();
    }
    replica.reopen();
    let makers = |replica: &Replica| replica.directory().site(SITE).unwrap().goal_makers.clone();
    assert_eq!(makers(&replica), [(GoalId(2), "tester".to_owned())].into());
    let remove = Command::RemoveGoal {
        site: SITE,
        goal: GoalId(2),
    };
    replica.run(remove).unwrap();
    replica.reopen();
    assert!(makers(&replica).is_empty());
}

#[test]
fn a_link_opens_its_site_until_its_end() {
    let mut replica = replica();
    let (link, random) = SharedLink::new("Ada".into(), Some(UnixMillis(99_000)), [7; 32]);
    let link = Recorded {
        id: 1,
        made_by: "tester".into(),
        made_at: UnixMillis(1),
        record: link,
    };
    let stored = serde_json::to_string(&link).unwrap();
    assert!(!stored.contains(&random));
    replica.run(write(0, "link", 1, Some(&stored))).unwrap();
    let opened = OpenedLink { site: SITE, id: 1 };
    let secret = opened.secret(&random);
    let directory = replica.directory();
    let open = |secret: &str, now| OpenedLink::of(&directory, secret, UnixMillis(now));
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
fn annotations_have_a_time_a_text_and_a_page_of_the_web() {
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
        "an instant has one spelling"
    );
}

/// Returns three nodes of a ring with one site, whose feature gate is at `level`.
pub(crate) async fn ring_at_level(level: u32) -> [Metadata; 3] {
    let (_ring, _link, nodes) = three().await;
    let [register, describe, _, site] = beginning();
    for command in [
        register,
        describe,
        Command::RaiseFeatureGate { level },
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
        let (_, mut source) = node.cut().await.unwrap();
        let mut sink = copy.machine.receive_snapshot().await.unwrap();
        while let Some(mut part) = source.next().await.unwrap() {
            if is_backup {
                let rows = part.rows.into_iter();
                part.rows = rows
                    .filter_map(|row| ringtail_metadata::row_of_new_ring(row).unwrap())
                    .collect();
            }
            sink.put(part).await.unwrap();
        }
        sink.finish().await.unwrap();
        copy.reopen();
    }
    copies
}
