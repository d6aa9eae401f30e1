//! `ringtail status`: the status of the contacted node, followed by that of the whole ring.

use clap::Args;
use ringtail_api_model::{
    ArchiveHealthDocument, BackfillsDocument, HealthSummaryDocument, IngestProblemsDocument,
    LastBackupDocument, LocalGroupDocument, MirrorDocument, MoveTargetDocument, RebalanceDocument,
    RingDocument, RingGroupDocument, SiteBackfillDocument, StatusDocument,
};

use super::{
    client::{Client, Reply},
    output::{Output, cell, cells, field_rows, field_table, table},
};
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
pub struct StatusArguments {}

pub(super) async fn run(
    _arguments: StatusArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let status = client.get::<StatusDocument>("/api/v1/status").await?;
    let ring = client.get::<RingDocument>("/api/v1/ring").await?;
    let mut both = status.json.clone();
    if let Some(fields) = both.as_object_mut() {
        fields.insert("ring".to_owned(), ring.json);
    }
    output.print(&both, |_| render(&status, &ring.body))?;
    health_exit_code(&status.body.summary).map_or(Ok(()), |exit| Err(ExitError::silent(exit)))
}

/// Returns the exit code for the ring's health, or `None` if the ring is healthy.
fn health_exit_code(summary: &HealthSummaryDocument) -> Option<ExitKind> {
    let mut exits = [ExitKind::Converging, ExitKind::AtRisk, ExitKind::Stopped].into_iter();
    exits.find(|exit| summary.exit_code == *exit as u8)
}

fn render(reply: &Reply<StatusDocument>, ring: &RingDocument) -> String {
    let status = &reply.body;
    let sections = [
        summary(&status.summary),
        this_node(reply),
        untrusted_proxies(&status.collecting),
        ignored_fields(&status.collecting),
        drops_not_stored(status.collecting.drops_not_kept, "this node started"),
        archive(&status.archive),
        last_backup(status.last_backup.as_ref()),
        backfills(&status.renewals),
        field_table!(status.lists; list, published, package, version),
        nodes(ring),
        commits(ring),
        groups(ring),
        local_groups(status),
        mirror(status.mirror.as_ref()),
        plan(&ring.plan),
    ];
    let shown: Vec<&str> = sections
        .iter()
        .map(String::as_str)
        .filter(|section| !section.is_empty())
        .collect();
    shown.join("\n")
}

/// Renders the ring's health and the recommended actions, most severe first.
fn summary(summary: &HealthSummaryDocument) -> String {
    let lines = std::iter::once(&summary.text).chain(&summary.also);
    lines
        .filter(|line| !line.is_empty())
        .map(|line| format!("{line}\n"))
        .collect()
}

fn this_node(status: &Reply<StatusDocument>) -> String {
    let rows = field_rows(status.raw("node"));
    let StatusDocument { state, version, .. } = &status.body;
    table(&["this node", &format!("{state} ({version})")], &rows)
}

/// Renders the untrusted proxies, or an empty string if there are none.
fn untrusted_proxies(ingest: &IngestProblemsDocument) -> String {
    let proxies = ingest.overlooked_proxies.join(", ");
    if proxies.is_empty() {
        String::new()
    } else {
        format!(
            "not in trusted_proxies: {proxies}\nthese addresses send X-Forwarded-For; all visitors behind each of them count as one\n"
        )
    }
}

/// Renders the invalid event fields that were ignored since startup, or an empty string if there are none.
fn ignored_fields(ingest: &IngestProblemsDocument) -> String {
    let parts = ingest.left_out.iter();
    let parts: Vec<Vec<String>> = parts
        .map(|(part, events)| vec![part.clone(), events.to_string()])
        .collect();
    if parts.is_empty() {
        String::new()
    } else {
        table(&["invalid field", "events affected"], &parts)
    }
}

/// Renders the number of dropped events that were not stored, or an empty string if there are none.
pub(super) fn drops_not_stored(events: u64, since: &str) -> String {
    match events {
        0 => String::new(),
        events => format!(
            "{events} dropped events arrived too fast to be stored since {since}; reprocessing cannot count them\n"
        ),
    }
}

fn archive(archive: &ArchiveHealthDocument) -> String {
    let rows = [
        cells!["location", archive.location],
        cells!["is_reached", archive.is_reached],
        cells!["failure", archive.failure],
    ];
    table(&["archive", ""], &rows)
}

fn last_backup(backup: Option<&LastBackupDocument>) -> String {
    let Some(LastBackupDocument {
        name,
        to,
        age_seconds,
    }) = backup
    else {
        return "last backup: none\n".to_owned();
    };
    let (hours, minutes) = (age_seconds / 3_600, age_seconds / 60 % 60);
    format!("last backup: {hours} h {minutes} min old, {name} at {to}\n")
}

/// Renders the commit of each node, or an empty string if all that respond run the same.
fn commits(ring: &RingDocument) -> String {
    let nodes: Vec<_> = ring.nodes.iter().filter(|node| node.heard).collect();
    if nodes
        .iter()
        .zip(nodes.iter().skip(1))
        .all(|(one, other)| one.commit == other.commit)
    {
        return String::new();
    }
    table(
        &["node", "commit"],
        &rows(&nodes, |node| cells![node.id, node.commit]),
    )
}

fn local_groups(status: &StatusDocument) -> String {
    let row = |group: &LocalGroupDocument| {
        cells![
            group.group,
            group.applied,
            group.floor,
            group.sites_active,
            group.sites_dirty
        ]
    };
    let header = ["local group", "applied", "floor", "active", "dirty"];
    table(&header, &rows(&status.groups, row))
}

/// Renders the sites that are being backfilled so that filters cover their whole history, or an empty string if there
/// are none.
fn backfills(backfill_jobs: &BackfillsDocument) -> String {
    let row = |site: &SiteBackfillDocument| {
        let built = site
            .progress
            .map(|built| format!(" {:.0} %", built * 100.0));
        let state = site.state.clone() + &built.unwrap_or_default();
        cells![site.site, state, text_or_empty(&site.reason)]
    };
    let sites = rows(&backfill_jobs.sites, row);
    if sites.is_empty() {
        return String::new();
    }
    let all = backfill_jobs.building + backfill_jobs.waiting + backfill_jobs.refused;
    let table = table(&["backfill", "", ""], &sites);
    match all.saturating_sub(sites.len()) {
        0 => table,
        more => format!("{table}and {more} more\n"),
    }
}

/// Renders the mirror's state and its progress for the groups that the node leads.
fn mirror(mirror: Option<&MirrorDocument>) -> String {
    let Some(mirror) = mirror else {
        return "mirror: none\n".to_owned();
    };
    let MirrorDocument {
        state, keyspace, ..
    } = mirror;
    let error = text_or_empty(&mirror.error);
    let groups = field_table!(mirror.groups; group, through, lag, sites_left, failure);
    let waiting = mirror.groups.iter().map(|group| group.sites_waiting);
    let waiting = match waiting.sum::<usize>() {
        0 => String::new(),
        sites => format!(
            "the lag remains until the next checkpoint of {sites} of the sites, at most ten minutes\n"
        ),
    };
    format!("mirror: {state}, keyspace {keyspace} {error}\n{groups}{waiting}")
}

fn nodes(ring: &RingDocument) -> String {
    let header = [
        "node", "state", "health", "zone", "http", "grpc", "peer", "level", "leads", "replicas",
        "spooled", "clock ms", "",
    ];
    let rows = rows(&ring.nodes, |node| {
        cells![
            node.id,
            node.state,
            node.health,
            node.zone,
            node.http,
            node.grpc,
            node.peer,
            node.feature_level,
            node.leads,
            node.replicas,
            node.spool_files,
            node.clock_offset_ms,
            text_or_empty(&node.silent_because)
        ]
    });
    table(&header, &rows)
}

fn groups(ring: &RingDocument) -> String {
    let header = [
        "group",
        "leader",
        "term",
        "committed",
        "applied",
        "voters",
        "learners",
        "lag",
        "target",
        "",
    ];
    let rows = rows(&ring.groups, |group| {
        cells![
            group.group,
            group.leader,
            group.term,
            group.committed,
            group.applied,
            group.voters,
            group.learners,
            lags(group),
            group.target,
            text_or_empty(&group.unknown)
        ]
    });
    table(&header, &rows)
}

/// Renders the replica moves in progress.
fn plan(plan: &RebalanceDocument) -> String {
    if plan.done {
        return "plan: no groups need to move\n".to_owned();
    }
    let progress = |node: &MoveTargetDocument| {
        let id = node.node;
        if node.voter {
            format!("{id} votes")
        } else {
            format!("{id} has {} %", cell(&node.percent))
        }
    };
    let moves = rows(&plan.moves, |step| {
        cells![
            step.group,
            step.from,
            step.to,
            rows(&step.nodes, progress).join(", ")
        ]
    });
    let moves = table(&["moving", "from", "to", "log"], &moves);
    format!("{moves}\n{}\n", plan.text)
}

fn lags(group: &RingGroupDocument) -> String {
    rows(&group.replicas, |replica| {
        format!("{}:{}", replica.node, cell(&replica.lag))
    })
    .join(" ")
}

/// Returns a text field, or an empty string if it is missing.
fn text_or_empty(text: &Option<String>) -> &str {
    text.as_deref().unwrap_or_default()
}

fn rows<T, R>(items: &[T], row: impl FnMut(&T) -> R) -> Vec<R> {
    items.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn status_shows_unknown_values_with_their_reasons() {
        let status = json!({
        "summary": {"condition": "at_risk", "exit_code": 11, "text": "1 of 3 nodes is not responding", "also": ["full"]},
        "state": "ready", "version": "1", "ingest": "open", "groups": [], "archive": {"is_reached": true},
        "node": {
            "id": 1, "cluster": "c", "sites": 0, "keys": 0,
            "bytes_in_flight": 0, "log_bytes": 0, "kept_log_bytes": 0, "store_bytes": 0,
        },
        "collecting": {
            "overlooked_proxies": ["10.0.0.7"], "left_out": {"revenue": 12}, "drops_not_kept": 1016,
        },
        "mirror": {"state": "up", "nodes": [], "keyspace": "k", "groups": [
            {"group": 1, "through": 5, "lag": 1, "sites_left": 0, "sites_waiting": 2},
                {"group": 2, "through": 5, "lag": 1, "sites_left": 0, "sites_waiting": 1},
        ]},
        "renewals": {"building": 1, "waiting": 5, "refused": 1, "sites": [
            {"site": "a.example", "state": "building", "progress": 0.416, "reason": null},
            {"site": "b.example", "state": "refused", "progress": null, "reason": "no archive"},
        ]},
        });
        let ring = json!({
            "replicas_max": 3, "feature_level": 6, "feature_gate": 6,
            "nodes": [{
                "id": 2, "state": "active", "zone": "", "http": "", "grpc": "", "peer": "", "joined": "0",
                "feature_level": 6, "leads": 0, "leads_metadata": false, "replicas": 2,
                "heard": false, "silent_because": "no response within 1s",
            }],
            "groups": [
                {"group": 4, "leader": 1, "term": 7, "voters": [1, 2, 3], "target": [1, 2, 3], "learners": [],
                 "hosts": [], "settled": false, "replicas": [{"node": 1, "lag": 0}, {"node": 2, "lag": null}]},
                {"group": 5, "leader": null, "unknown": "the group currently has no leader", "voters": [2], "target": [2],
                 "learners": [], "hosts": [], "settled": true, "replicas": []},
            ],
            "plan": {"done": false, "text": "moving: 4", "waiting": 0, "moves": [
                {"group": 4, "from": [1], "to": [1, 2],
                 "nodes": [{"node": 1, "voter": true}, {"node": 2, "voter": false, "percent": 40}]},
            ]},
        });
        let status = Reply::parse(status).unwrap();
        let text = render(&status, &serde_json::from_value(ring).unwrap());
        let first = "1 of 3 nodes is not responding\nfull\n\nthis node        ready (1)\n";
        assert!(text.starts_with(first), "{text}");
        assert_eq!(
            health_exit_code(&status.body.summary),
            Some(ExitKind::AtRisk)
        );
        // An older node does not report an exit code.
        assert_eq!(health_exit_code(&HealthSummaryDocument::default()), None);
        for expected in [
            "not in trusted_proxies: 10.0.0.7",
            "revenue",
            "1016 dropped events",
            "until the next checkpoint of 3 of the sites",
            "a.example  building 42 %",
            "b.example  refused        no archive\nand 5 more",
            "no response within 1s",
            "1:0 2:-",
            "the group currently has no leader",
            "1 votes, 2 has 40 %",
            "moving: 4",
        ] {
            assert!(text.contains(expected), "{expected} is missing in {text}");
        }
    }
}
