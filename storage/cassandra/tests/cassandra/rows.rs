//! Tests of writing rows and reading them back.

use std::{collections::BTreeMap, fs};

use bytes::Bytes;
use futures::TryStreamExt as _;
use rand::{Rng, SeedableRng, rngs::StdRng};
use ringtail_cassandra::MirrorError;
use ringtail_proto::{Generation, GroupId, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};
use scylla::value::{CqlDate, CqlTimestamp};

use crate::server::{Changes, KEYSPACE, Server, rollup, site, value};

const WRITES: usize = 150;
/// More than the number of tombstones per read at which servers log a warning.
const MANY_WRITES: u64 = 1_200;

pub(crate) fn readable(server: &mut Server) {
    let mirror = server.mirror();
    let site = site(1);
    // 2026-11-22 09:00 UTC.
    let hour = HourStart(1_795_338_000_000);
    let changes: Changes = vec![(SiteRow::Rows(hour), value("visits"))];
    server.write(&mirror, site, 77, &changes).unwrap();
    let session = server.session();
    let text = format!(
        "SELECT generation, kind, hour, writetime(value), value FROM {KEYSPACE}.checkpoints \
         WHERE site = 1 AND day = '2026-11-22'"
    );
    let response = server.runtime.block_on(session.query_unpaged(text, ()));
    let response = response.unwrap().into_rows_result().unwrap();
    type Columns = (i32, String, CqlTimestamp, i64, Bytes);
    let rows: Vec<Columns> = response.rows().unwrap().map(Result::unwrap).collect();
    let expect = (
        0,
        "hour".to_owned(),
        CqlTimestamp(hour.0),
        77,
        Bytes::from("visits"),
    );
    assert_eq!(rows, [expect]);
    let text = format!(
        "SELECT day, kind FROM {KEYSPACE}.checkpoints WHERE site = 1 AND day = '1970-01-01'"
    );
    let response = server.runtime.block_on(session.query_unpaged(text, ()));
    let response = response.unwrap().into_rows_result().unwrap();
    let rows: Vec<(CqlDate, String)> = response.rows().unwrap().map(Result::unwrap).collect();
    let kinds: Vec<&str> = rows.iter().map(|(_, kind)| kind.as_str()).collect();
    assert_eq!(kinds, ["day", "site"]);
}

/// Sends writes once, twice (as after a lost response), or followed by an old write (as from a stale leader).
pub(crate) fn random_writes(server: &mut Server) {
    let seed = match std::env::var("RINGTAIL_SEED") {
        Ok(seed) => seed.parse().unwrap(),
        Err(_) => rand::random(),
    };
    println!("seed {seed}; RINGTAIL_SEED={seed} repeats it");
    let random = &mut StdRng::seed_from_u64(seed);
    let (mirror, site) = (server.mirror(), site(2));
    let mut writes: Vec<(u64, Changes)> = Vec::new();
    let mut rows: BTreeMap<SiteRow, Bytes> = BTreeMap::new();
    for _ in 0..WRITES {
        let at = writes.last().map_or(0, |(at, _)| *at) + random.random_range(1..50);
        let changes = random_changes(random, at);
        for (row, value) in &changes {
            match value {
                Some(value) => rows.insert(*row, value.clone()),
                None => rows.remove(row),
            };
        }
        writes.push((at, changes));
        let mut sent = vec![writes.len() - 1];
        if random.random_bool(0.3) {
            sent.push(writes.len() - 1);
        }
        for _ in 0..random.random_range(0..3) {
            sent.push(random.random_range(0..writes.len()));
        }
        for number in sent {
            let (at, changes) = &writes[number];
            server.write(&mirror, site, *at, changes).unwrap();
        }
        if random.random_bool(0.1) {
            let (site_index, found) = server.read_all(&mirror, site);
            assert_eq!(site_index, at, "seed {seed}");
            assert!(found.into_iter().eq(rows.clone()), "seed {seed}, at {at}");
        }
    }
    let written = server.runtime.block_on(mirror.reader().written_index(site));
    let newest = writes.last().map(|(at, _)| LogIndex(*at));
    assert_eq!(written, Ok(newest));
}

fn random_changes(random: &mut StdRng, at: u64) -> Changes {
    let mut changes: Changes = Vec::new();
    for day in 0..8 {
        let row = match day {
            0 => SiteRow::Hot(1),
            _ => rollup(day),
        };
        let value = match random.random_range(0..10) {
            0..4 => continue,
            4 => None,
            5 => Some(Bytes::from(vec![
                at as u8;
                random.random_range(250_000..800_000)
            ])),
            _ => value(format!("{day} at {at}")),
        };
        changes.push((row, value));
    }
    changes
}

pub(crate) fn unfinished(server: &mut Server) {
    let (mirror, site) = (server.mirror(), site(3));
    let put = |at: u64, changes: Changes| {
        let mut write = mirror.writer().begin(site, LogIndex(at)).unwrap();
        server.runtime.block_on(write.put(changes)).unwrap();
        write
    };
    let read = || {
        let read = mirror.reader().site(site).try_collect::<Vec<_>>();
        server.runtime.block_on(read).unwrap()
    };
    let write = put(5, vec![(rollup(1), value("one"))]);
    assert_eq!(read(), []);
    let listed = write.last_day().unwrap();
    let finished = write.finish(Bytes::from("5"));
    server.runtime.block_on(finished).unwrap();
    assert_eq!(server.read_all(&mirror, site).0, 5);
    // Open visits are written with the site row, and removals after it.
    let gone = vec![(SiteRow::Hot(2), value("open")), (rollup(1), None)];
    drop(put(6, gone.clone()));
    assert_eq!(
        server.read_all(&mirror, site),
        (5, vec![(rollup(1), Bytes::from("one"))])
    );
    let finished = put(7, gone).finish(Bytes::from("7"));
    server.runtime.block_on(finished).unwrap();
    assert_eq!(
        server.read_all(&mirror, site),
        (7, vec![(SiteRow::Hot(2), Bytes::from("open"))])
    );
    let slots = server.runtime.block_on(mirror.reader().hot_slots(site));
    assert_eq!(slots.unwrap(), [2].into());
    // Rows are found whether their day was listed by this write or by an earlier one.
    let mut write = put(8, Vec::new());
    write.mark_listed(listed);
    let days = vec![(rollup(1), value("one")), (rollup(2), value("two"))];
    server.runtime.block_on(write.put(days)).unwrap();
    let finished = write.finish(Bytes::from("8"));
    server.runtime.block_on(finished).unwrap();
    assert_eq!(server.read_all(&mirror, site).1.len(), 3);
}

pub(crate) fn removed(server: &mut Server) {
    let mirror = server.mirror();
    let (reader, writer) = (mirror.reader(), mirror.writer());
    let old = site(4);
    let new = SiteGeneration {
        generation: Generation(1),
        ..old
    };
    let changes: Changes = (0..20).map(|day| (rollup(day), value("x"))).collect();
    for site in [old, new] {
        server.write(&mirror, site, 10, &changes).unwrap();
    }
    let generations = || {
        server
            .runtime
            .block_on(reader.generations(SiteId(4)))
            .unwrap()
    };
    assert_eq!(generations(), [Generation(0), Generation(1)].into());
    let removing = writer.remove_site(old, LogIndex(10));
    server.runtime.block_on(removing).unwrap();
    assert_eq!(generations(), [Generation(1)].into());
    // A write from a stale leader does not restore the site.
    server.write(&mirror, old, 9, &changes).unwrap();
    assert_eq!(generations(), [Generation(1)].into());
    let written = server.runtime.block_on(reader.written_index(old));
    assert_eq!(written, Ok(None));
    assert_eq!(server.read_all(&mirror, new).1.len(), 20);
    let session = server.session();
    let text =
        format!("SELECT generation FROM {KEYSPACE}.checkpoints WHERE site = 4 ALLOW FILTERING");
    let response = server.runtime.block_on(session.query_unpaged(text, ()));
    let response = response.unwrap().into_rows_result().unwrap();
    let left: Vec<(i32,)> = response.rows().unwrap().map(Result::unwrap).collect();
    assert!(!left.is_empty() && left.iter().all(|(generation,)| *generation == 1));
}

/// Servers count the tombstones in each read. They warn at 1,000 and fail the read at 100,000.
pub(crate) fn without_tombstones(server: &mut Server) {
    let (mirror, site) = (server.mirror(), site(5));
    for at in 1..=MANY_WRITES {
        let slot = (at % 3) as u8;
        let hour = HourStart((at as i64 / 10) * 3_600_000);
        let changes = vec![
            (SiteRow::Hot(slot), value(at.to_string())),
            (SiteRow::Hot((slot + 1) % 3), None),
            (SiteRow::Ids(hour, LogIndex(at)), value("ids")),
            (
                SiteRow::Ids(
                    HourStart(hour.0 - 3_600_000),
                    LogIndex(at.saturating_sub(10)),
                ),
                None,
            ),
            (SiteRow::IdFilter(HourStart(hour.0 - 3_600_000)), None),
        ];
        server.write(&mirror, site, at, &changes).unwrap();
    }
    let (site_index, rows) = server.read_all(&mirror, site);
    assert_eq!(site_index, MANY_WRITES);
    assert!(rows.len() > 1_000, "{}", rows.len());
    let log = fs::read_to_string(server.cassandra.node(0).log_file()).unwrap();
    let warnings = log.lines().filter(|line| line.contains("tombstone cells"));
    assert_eq!(warnings.collect::<Vec<_>>(), Vec::<&str>::new());
}

pub(crate) fn bad_writes(server: &mut Server) {
    let (mirror, site) = (server.mirror(), site(6));
    let writer = mirror.writer();
    for at in [0, i64::MAX as u64, u64::MAX] {
        let rejected = writer.begin(site, LogIndex(at)).map(drop);
        assert!(
            matches!(rejected, Err(MirrorError::BadWrite { .. })),
            "{at}"
        );
    }
    for row in [
        SiteRow::Site,
        SiteRow::DayRollup(HourStart(0), 1),
        SiteRow::ChangeRecord(LogIndex(1), 0),
    ] {
        let written = server.write_once(&mirror, site, 1, &vec![(row, value("x"))]);
        assert!(
            matches!(written, Err(MirrorError::BadWrite { .. })),
            "{row:?}"
        );
    }
    let (reader, group) = (mirror.reader(), GroupId(6));
    let read = || server.runtime.block_on(reader.group(group)).unwrap();
    assert_eq!(read(), None);
    let large = Bytes::from(vec![7; 900_000]);
    for at in [9, 8] {
        let written = writer.write_group(group, LogIndex(at), large.slice(at as usize..));
        server.runtime.block_on(written).unwrap();
    }
    assert_eq!(read(), Some((LogIndex(9), large.slice(9..))));
}

pub(crate) fn torn_group_state(server: &mut Server) {
    let (mirror, session, group) = (server.mirror(), server.session(), GroupId(0));
    // This is more than one atomic batch can hold.
    let state = |at: u64| Bytes::from(vec![at as u8; 9 << 20]);
    let write = |at: u64, value: Bytes| {
        let writer = mirror.writer();
        server
            .runtime
            .block_on(writer.write_group(group, LogIndex(at), value))
            .unwrap();
    };
    let read = || {
        let found = server.runtime.block_on(mirror.reader().group(group));
        let (at, value) = found.unwrap().unwrap();
        (at.0, value[0], value.len())
    };
    // Writes a state and removes one of its chunks, as if that batch had never arrived.
    let tear = |at: u64| {
        write(at, state(at));
        let rows =
            "site = 0 AND day = '1970-01-01' AND generation = 0 AND kind = 'group' AND hour = 0";
        let text =
            format!("SELECT number, WRITETIME(value) FROM {KEYSPACE}.checkpoints WHERE {rows}");
        let found = server.runtime.block_on(session.query_unpaged(text, ()));
        let found = found.unwrap().into_rows_result().unwrap();
        let mut found = found.rows::<(i64, i64)>().unwrap().map(Result::unwrap);
        let (number, _) = found.find(|(_, written)| *written == at as i64).unwrap();
        let text = format!(
            "DELETE FROM {KEYSPACE}.checkpoints USING TIMESTAMP {at} WHERE {rows} AND number = {number} AND chunk = 33"
        );
        server.run(&session, &text);
    };
    // Released versions wrote every state to the location that small ones still use.
    write(1, Bytes::from_static(&[1]));
    tear(2);
    assert_eq!(read(), (1, 1, 1));
    for complete in [3, 6] {
        write(complete, state(complete));
        for torn in [complete + 1, complete + 2] {
            tear(torn);
            assert_eq!(read(), (complete, complete as u8, 9 << 20));
        }
    }
    write(9, Bytes::from_static(&[9]));
    write(7, state(7));
    assert_eq!(read(), (9, 9, 1));
}
