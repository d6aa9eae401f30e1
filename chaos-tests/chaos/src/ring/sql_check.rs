//! Compares a node's SQL tables, which read the archive and the log, with the clients' ledger.

use std::collections::BTreeSet;

use anyhow::Context as _;
use parking_lot::Mutex;
use ringtail_harness::{
    checkers::Violation,
    process::WorkloadNode,
    workload::{EventLedger, PlannedEvent, WorkloadSite},
};
use tokio_postgres::{Config, NoTls};

/// The names of the columns of [`TOTALS`].
const COLUMNS: &str = "SQL events, event ids, orders, order amounts and users";
const TOTALS: &str = "SELECT * FROM \
    (SELECT count(*) AS events, count(DISTINCT id) AS ids FROM events WHERE site = $1) e, \
    (SELECT count(*) AS orders, coalesce(sum(amount), 0)::bigint AS amounts, count(DISTINCT user_id) AS users \
    FROM orders WHERE site = $1) o";

/// Checks that the tables have exactly the events and orders of the batches in `present`.
pub(super) async fn check(
    node: &WorkloadNode,
    token: &str,
    sites: &[WorkloadSite],
    ledger: &Mutex<EventLedger>,
    present: &BTreeSet<u64>,
) -> anyhow::Result<Vec<Violation>> {
    let address = node.postgres.as_ref().context("the node serves no SQL")?;
    let mut config: Config = format!("postgresql://chaos@{address}/ringtail").parse()?;
    let (client, connection) = config.password(token).connect(NoTls).await?;
    tokio::spawn(connection);
    let mut violations = Vec::new();
    for site in sites {
        let row = client.query_one(TOTALS, &[&site.domain]).await?;
        let counted = (0..row.len()).map(|column| row.try_get(column));
        let counted = counted.collect::<Result<Vec<i64>, _>>()?;
        let predicted = predict_totals(site, &ledger.lock(), present);
        if counted != predicted {
            violations.push(Violation::WrongCounts {
                domain: site.domain.clone(),
                of: COLUMNS.to_owned(),
                predicted: format!("{predicted:?}"),
                counted: format!("{counted:?}"),
            });
        }
    }
    Ok(violations)
}

fn predict_totals(site: &WorkloadSite, ledger: &EventLedger, present: &BTreeSet<u64>) -> [i64; 5] {
    let batches = ledger.entries().map(|entry| &entry.batch);
    let batches = batches.filter(|it| it.domain == site.domain && present.contains(&it.number));
    let events = Vec::from_iter(batches.flat_map(|batch| &batch.events));
    let orders = Vec::from_iter(events.iter().copied().filter_map(PlannedEvent::order));
    let amounts = orders.iter().map(|order| i64::from(order.amount)).sum();
    let users = BTreeSet::from_iter(orders.iter().map(|order| &order.user));
    let [events, orders, users] = [events.len(), orders.len(), users.len()].map(|it| it as i64);
    [events, events, orders, amounts, users]
}
