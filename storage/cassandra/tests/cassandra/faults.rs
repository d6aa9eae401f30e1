//! Tests with servers that are killed, frozen or down.

use std::time::Duration;

use bytes::Bytes;
use ringtail_cassandra::{CassandraOptions, Mirror, MirrorState};
use ringtail_proto::{LogIndex, SiteGeneration, SiteRow};

use crate::server::{CLUSTER, Changes, Server, rollup, site, value, wait_until};

fn changes(at: u64) -> Changes {
    vec![(rollup(at as i64 % 10), value(format!("at {at}")))]
}

/// Returns the rows that a reader must find after writes at indexes 1 to `last`.
fn expected(last: u64) -> Vec<(SiteRow, Bytes)> {
    let mut rows: Vec<(SiteRow, Bytes)> = (last.saturating_sub(9).max(1)..=last)
        .filter_map(|at| {
            let (row, value) = changes(at).swap_remove(0);
            Some((row, value?))
        })
        .collect();
    rows.sort();
    rows
}

fn check(server: &Server, mirror: &Mirror, site: SiteGeneration, last: u64) {
    assert_eq!(server.read_all(mirror, site), (last, expected(last)));
}

/// Kills the server between writes. The writer continues with the same session.
pub(crate) fn killed(server: &mut Server) {
    let (site, last) = (site(90), 200);
    let mirror = server.mirror();
    for at in 1..=last {
        server.write(&mirror, site, at, &changes(at)).unwrap();
    }
    server.cassandra.node(0).kill();
    let error = server.write_once(&mirror, site, last + 1, &changes(last + 1));
    assert!(
        error.as_ref().is_err_and(|error| error.is_outage()),
        "{error:?}"
    );
    server.cassandra.node(0).start().unwrap();
    // A new session sees only the data that the server persisted.
    check(server, &server.mirror(), site, last);
    server
        .write(&mirror, site, last + 1, &changes(last + 1))
        .unwrap();
    check(server, &mirror, site, last + 1);
}

pub(crate) fn frozen(server: &mut Server) {
    let site = site(91);
    let options = CassandraOptions {
        request_timeout: Duration::from_secs(3),
        attempts_max: 1,
        ..server.options()
    };
    let mut mirror = None;
    wait_until("a mirror with a short timeout opens", || {
        let opening = Mirror::open(options.clone(), CLUSTER);
        mirror = server.runtime.block_on(opening).ok();
        mirror.is_some()
    });
    let mirror = mirror.unwrap();
    for at in 1..=10 {
        server.write(&mirror, site, at, &changes(at)).unwrap();
    }
    server.cassandra.node(0).freeze().unwrap();
    // A ping detects the outage without other traffic.
    wait_until("the breaker opens", || {
        let pinged = server.runtime.block_on(mirror.ping());
        assert!(pinged.is_err_and(|error| error.is_outage()));
        matches!(mirror.state(), MirrorState::Paused { .. })
    });
    server.cassandra.node(0).thaw().unwrap();
    for at in 11..40 {
        server.write(&mirror, site, at, &changes(at)).unwrap();
    }
    assert_eq!(mirror.state(), MirrorState::Up);
    check(server, &mirror, site, 39);
}

pub(crate) fn started_down(server: &mut Server) {
    let site = site(93);
    server.cassandra.node(0).kill();
    let mirror = Mirror::start(server.options(), CLUSTER, server.runtime.handle());
    wait_until("an attempt failed", || {
        matches!(
            mirror.state(),
            MirrorState::Connecting {
                last_error: Some(_)
            }
        )
    });
    let written = server.write_once(&mirror, site, 1, &changes(1));
    assert!(written.is_err_and(|error| error.is_outage()));
    server.cassandra.node(0).start().unwrap();
    wait_until("the mirror is up", || mirror.state() == MirrorState::Up);
    server.write(&mirror, site, 1, &changes(1)).unwrap();
    check(server, &mirror, site, 1);
}

/// Kills and restarts one of three servers during writes and reads, none of which may fail.
pub(crate) fn one_of_three(server: &mut Server) {
    let site = site(94);
    let mirror = server.mirror();
    for at in 1..=300 {
        match at {
            100 => server.cassandra.node(2).kill(),
            200 => server.cassandra.node(2).start().unwrap(),
            _ => {}
        }
        let written = server.write_once(&mirror, site, at, &changes(at));
        assert_eq!(written, Ok(()), "as of {at}");
        if at % 10 == 0 {
            check(server, &mirror, site, at);
        }
    }
}

/// Checks that acknowledged writes are readable from any two of three servers.
pub(crate) fn two_of_three(server: &mut Server) {
    let site = site(95);
    let mirror = server.mirror();
    for at in 1..=20 {
        server.write(&mirror, site, at, &changes(at)).unwrap();
    }
    server.cassandra.node(1).kill();
    server.cassandra.node(2).kill();
    let written = server.write_once(&mirror, site, 21, &changes(21));
    assert!(
        written.as_ref().is_err_and(|error| error.is_outage()),
        "{written:?}"
    );
    server.cassandra.node(1).start().unwrap();
    // The two remaining servers need not be those that received the first writes.
    server.write(&mirror, site, 21, &changes(21)).unwrap();
    server.cassandra.node(2).start().unwrap();
    server.cassandra.node(0).kill();
    let another = || {
        server
            .runtime
            .block_on(Mirror::open(server.options(), CLUSTER))
    };
    wait_until("another session reads it from the other two", || {
        let Ok(mirror) = another() else {
            return false;
        };
        let written = server.runtime.block_on(mirror.reader().written_index(site));
        written == Ok(Some(LogIndex(21)))
    });
    check(server, &another().unwrap(), site, 21);
    server.cassandra.node(0).start().unwrap();
}
