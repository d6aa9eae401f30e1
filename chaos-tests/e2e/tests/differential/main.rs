//! Runs generated statements on a node and on a PostgreSQL server that has the same rows. A statement must give
//! PostgreSQL's answer or a clear error.
//!
//! Set `RINGTAIL_SEED` to repeat a run.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stderr)]

mod comparison;
mod generator;
mod postgres;
mod shop;
mod tables;

use std::env;

use rand::SeedableRng as _;
use rand_chacha::ChaCha8Rng;

use comparison::{Verdict, compare};
use generator::Grammar;
use postgres::PostgresServer;

/// The time zones of the connections. Their rules have not changed lately, so the age of a time zone database does not
/// matter.
const ZONES: [&str; 5] = [
    "UTC",
    "Europe/Berlin",
    "America/New_York",
    "Asia/Kolkata",
    "Australia/Adelaide",
];
/// The share of the statements that the node may refuse although PostgreSQL answers them.
const REFUSED_PERCENT_MAX: usize = 3;
/// The share of the statements that must return a value other than NULL on both servers.
const ANSWERED_PERCENT_MIN: usize = 70;

#[tokio::test]
async fn a_sample_of_statements_matches_postgres() {
    check_statements(1, 60).await;
}

#[tokio::test]
#[ignore = "slow: runs thousands of statements"]
async fn generated_statements_match_postgres() {
    // The default seed is fixed so that a failure points to a change. `RINGTAIL_SEED` tries other statements.
    check_statements(922_340_931_685_840_736, 600).await;
}

async fn check_statements(default_seed: u64, statements_per_zone: usize) {
    let seed = env::var("RINGTAIL_SEED").map_or(default_seed, |text| text.parse().unwrap());
    eprintln!("RINGTAIL_SEED={seed}");
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let server = PostgresServer::start();
    let (node, ringtail) = shop::start(&mut random).await;
    let postgres = server.connect().await;
    let tables = tables::copy(&ringtail, &postgres).await;
    let grammar = Grammar::load();

    let (mut failures, mut refusals, mut answered) = (Vec::new(), Vec::new(), 0);
    for zone in ZONES {
        let set_zone = format!("SET TIME ZONE '{zone}'");
        ringtail.batch_execute(&set_zone).await.unwrap();
        postgres.batch_execute(&set_zone).await.unwrap();
        for _ in 0..statements_per_zone {
            let statement = grammar.statement(&tables, &mut random);
            let report = |detail| format!("{}; -- {zone}\n    {detail}", statement.sql);
            match compare(&statement, &ringtail, &postgres).await {
                Verdict::SameValues => answered += 1,
                Verdict::NoValues => {}
                Verdict::Refused(error) => refusals.push(report(error)),
                Verdict::Failed(difference) => failures.push(report(difference)),
            }
        }
    }

    // A killed node would leave the shared memory of libfaketime behind.
    node.terminate().await;

    print_shortest_first("REFUSED", &mut refusals);
    print_shortest_first("FAILED", &mut failures);
    let (failed, refused) = (failures.len(), refusals.len());
    let total = ZONES.len() * statements_per_zone;
    eprintln!(
        "{total} statements: {answered} with equal values, {refused} refused, {failed} failed"
    );
    assert_eq!(failed, 0, "RINGTAIL_SEED={seed}");
    assert!(refused * 100 <= total * REFUSED_PERCENT_MAX);
    assert!(answered * 100 >= total * ANSWERED_PERCENT_MIN);
}

fn print_shortest_first(label: &str, reports: &mut [String]) {
    reports.sort_by_key(|report| report.find('\n'));
    for report in reports {
        eprintln!("{label} {report}");
    }
}
