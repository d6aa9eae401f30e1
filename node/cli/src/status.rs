//! `ringtail status`: the node that is asked, then the ring as all nodes see it.

use clap::Args;
use serde_json::{Value, json};

use super::{
    client::Client,
    output::{Output, field, listing, table},
};
use crate::exit::{Exit, ExitError};

#[derive(Args)]
pub struct Arguments {}

pub(super) async fn run(
    _arguments: Arguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let mut status = client.get("/api/v1/status").await?;
    let ring = client.get("/api/v1/ring").await?;
    if let Some(fields) = status.as_object_mut() {
        fields.insert("ring".to_owned(), ring);
    }
    output.print(&status, render)?;
    exit(&status).map_or(Ok(()), |exit| Err(ExitError::silent(exit)))
}

/// What scripts are told; nothing when all is well.
fn exit(status: &Value) -> Option<Exit> {
    let code = status.pointer("/summary/exit_code")?;
    let mut exits = [Exit::Settling, Exit::AtRisk, Exit::Stopped].into_iter();
    exits.find(|exit| *code == json!(*exit as u8))
}

fn render(status: &Value) -> String {
    let nothing = json!({});
    let ring = status.get("ring").unwrap_or(&nothing);
    let sections = [
        summary(&status["summary"]),
        this_node(status),
        overlooked_proxies(&status["collecting"]),
        left_out(&status["collecting"]),
        drops_not_kept(&status["collecting"], "this node was started"),
        archive(status),
        renewals(&status["renewals"]),
        listing(
            status,
            "lists",
            &["list", "published", "package", "version"],
        ),
        nodes(ring),
        groups(ring),
        groups_here(status),
        mirror(status),
        plan(ring),
    ];
    let shown: Vec<&str> = sections
        .iter()
        .map(String::as_str)
        .filter(|section| !section.is_empty())
        .collect();
    shown.join("\n")
}

/// What a node shows of its own replicas.
const LOCAL_COLUMNS: [&str; 5] = ["group", "applied", "floor", "sites_active", "sites_dirty"];

/// What a node shows of the mirror of groups that it leads.
const MIRROR_COLUMNS: [&str; 5] = ["group", "through", "lag", "sites_left", "failure"];

/// How the ring is and what to do, the worst first.
fn summary(summary: &Value) -> String {
    let text = |line: &Value| line.as_str().unwrap_or_default().to_owned();
    let mut lines: Vec<String> = summary.get("text").map(text).into_iter().collect();
    lines.extend(rows(summary, "also", text));
    lines.iter().map(|line| format!("{line}\n")).collect()
}

fn this_node(status: &Value) -> String {
    let fields = status.get("node").and_then(Value::as_object);
    let rows: Vec<Vec<String>> = fields
        .into_iter()
        .flatten()
        .map(|(name, _)| vec![name.clone(), field(&status["node"], name)])
        .collect();
    let (state, version) = (field(status, "state"), field(status, "version"));
    table(&["this node", &format!("{state} ({version})")], &rows)
}

/// Proxies that hide their visitors; nothing when there are none.
fn overlooked_proxies(collecting: &Value) -> String {
    let address = |proxy: &Value| proxy.as_str().unwrap_or_default().to_owned();
    let proxies = rows(collecting, "overlooked_proxies", address).join(", ");
    match proxies.is_empty() {
        true => String::new(),
        false => format!(
            "not in trusted_proxies: {proxies}\nX-Forwarded-For comes from there; everybody behind it counts as one visitor\n"
        ),
    }
}

/// Parts of events that were not understood since the start; nothing when there are none.
fn left_out(collecting: &Value) -> String {
    let parts = collecting["left_out"].as_object().into_iter().flatten();
    let parts: Vec<Vec<String>> = parts
        .map(|(part, events)| vec![part.clone(), events.to_string()])
        .collect();
    match parts.is_empty() {
        true => String::new(),
        false => table(&["not understood", "events without it"], &parts),
    }
}

/// Drops that no rule brings back; nothing when there are none.
pub(super) fn drops_not_kept(document: &Value, since: &str) -> String {
    match document["drops_not_kept"].as_u64() {
        None | Some(0) => String::new(),
        Some(events) => format!(
            "{events} dropped events came too fast to be kept since {since}: reprocessing cannot count them\n"
        ),
    }
}

fn archive(status: &Value) -> String {
    let archive = &status["archive"];
    let rows: Vec<Vec<String>> = ["location", "is_reached", "failure"]
        .iter()
        .map(|name| vec![(*name).to_owned(), field(archive, name)])
        .collect();
    table(&["archive", ""], &rows)
}

fn groups_here(status: &Value) -> String {
    let row = |group: &Value| LOCAL_COLUMNS.map(|column| field(group, column)).to_vec();
    let header = ["group here", "applied", "floor", "active", "dirty"];
    table(&header, &rows(status, "groups", row))
}

/// Sites that are derived anew so that filters see all of their past; nothing when there are none.
fn renewals(renewals: &Value) -> String {
    let row = |site: &Value| {
        let built = site["progress"].as_f64();
        let built = built.map(|built| format!("{:.0} %", built * 100.0));
        let state = [field(site, "state"), built.unwrap_or_default()].join(" ");
        vec![
            field(site, "site"),
            state.trim_end().to_owned(),
            reason(site, "reason"),
        ]
    };
    let sites = rows(renewals, "sites", row);
    if sites.is_empty() {
        return String::new();
    }
    let counts = ["building", "waiting", "refused"].map(|state| renewals[state].as_u64());
    let all: u64 = counts.iter().flatten().sum();
    let table = table(&["derived anew", "", ""], &sites);
    match all.saturating_sub(sites.len() as u64) {
        0 => table,
        more => format!("{table}and {more} more\n"),
    }
}

/// How the mirror is, and how far it is with the groups that the node leads.
fn mirror(status: &Value) -> String {
    let mirror = &status["mirror"];
    if mirror.is_null() {
        return "mirror: none\n".to_owned();
    }
    let (state, keyspace) = (field(mirror, "state"), field(mirror, "keyspace"));
    let said = reason(mirror, "error");
    let groups = listing(mirror, "groups", &MIRROR_COLUMNS);
    let waiting = rows(mirror, "groups", |group| group["sites_waiting"].as_u64());
    let waiting = match waiting.into_iter().flatten().sum::<u64>() {
        0 => String::new(),
        sites => format!(
            "the lag waits for the next checkpoint of {sites} of the sites, ten minutes at most\n"
        ),
    };
    format!("mirror: {state}, keyspace {keyspace} {said}\n{groups}{waiting}")
}

fn nodes(ring: &Value) -> String {
    let header = [
        "node", "state", "health", "zone", "http", "grpc", "peer", "level", "leads", "replicas",
        "spooled", "clock ms", "",
    ];
    let row = |node: &Value| {
        let mut row: Vec<String> = [
            "id",
            "state",
            "health",
            "zone",
            "http",
            "grpc",
            "peer",
            "feature_level",
            "leads",
            "replicas",
            "spool_files",
            "clock_offset_ms",
        ]
        .iter()
        .map(|name| field(node, name))
        .collect();
        row.push(reason(node, "silent_because"));
        row
    };
    table(&header, &rows(ring, "nodes", row))
}

fn groups(ring: &Value) -> String {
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
    let row = |group: &Value| {
        vec![
            field(group, "group"),
            field(group, "leader"),
            field(group, "term"),
            field(group, "committed"),
            field(group, "applied"),
            numbers(group, "voters"),
            numbers(group, "learners"),
            lags(group),
            numbers(group, "target"),
            reason(group, "unknown"),
        ]
    };
    table(&header, &rows(ring, "groups", row))
}

/// What is on its way, and how far it has come.
fn plan(ring: &Value) -> String {
    let nothing = json!({});
    let plan = ring.get("plan").unwrap_or(&nothing);
    if plan.get("done") == Some(&json!(true)) {
        return "plan: every group is where it should be\n".to_owned();
    }
    let progress = |node: &Value| {
        let (id, voter) = (field(node, "node"), node.get("voter") == Some(&json!(true)));
        match voter {
            true => format!("{id} votes"),
            false => format!("{id} has {} %", field(node, "percent")),
        }
    };
    let row = |step: &Value| {
        vec![
            field(step, "group"),
            numbers(step, "from"),
            numbers(step, "to"),
            rows(step, "nodes", progress).join(", "),
        ]
    };
    let moves = table(&["moving", "from", "to", "log"], &rows(plan, "moves", row));
    format!("{moves}\n{}\n", field(plan, "text"))
}

fn lags(group: &Value) -> String {
    let replica = |replica: &Value| format!("{}:{}", field(replica, "node"), field(replica, "lag"));
    rows(group, "replicas", replica).join(" ")
}

fn numbers(document: &Value, list: &str) -> String {
    let numbers = rows(document, list, ToString::to_string);
    match numbers.is_empty() {
        true => "-".to_owned(),
        false => numbers.join(","),
    }
}

/// Nothing to say is said with nothing.
fn reason(document: &Value, name: &str) -> String {
    let text = document.get(name).and_then(Value::as_str);
    text.unwrap_or_default().to_owned()
}

fn rows<T>(document: &Value, list: &str, row: impl FnMut(&Value) -> T) -> Vec<T> {
    let items = document.get(list).and_then(Value::as_array);
    items.into_iter().flatten().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ring_is_shown_with_what_is_unknown_and_why() {
        let status = json!({
            "summary": {"exit_code": 11, "text": "1 of 3 nodes does not answer", "also": ["full"]},
            "state": "ready", "version": "1", "node": {"id": 1}, "groups": [],
            "collecting": {
                "overlooked_proxies": ["10.0.0.7"], "left_out": {"revenue": 12}, "drops_not_kept": 1016,
            },
            "mirror": {"state": "up", "groups": [{"sites_waiting": 2}, {"sites_waiting": 1}]},
            "renewals": {"building": 1, "waiting": 5, "refused": 1, "sites": [
                {"site": "a.example", "state": "building", "progress": 0.416, "reason": null},
                {"site": "b.example", "state": "refused", "progress": null, "reason": "no archive"},
            ]},
            "ring": {
                "nodes": [{"id": 2, "state": "active", "silent_because": "no answer within 1s"}],
                "groups": [
                    {"group": 4, "leader": 1, "term": 7, "voters": [1, 2, 3], "target": [1, 2, 3],
                     "replicas": [{"node": 1, "lag": 0}, {"node": 2, "lag": null}]},
                    {"group": 5, "leader": null, "unknown": "it has no leader now", "voters": [2]},
                ],
                "plan": {"done": false, "text": "on their way: 4", "moves": [
                    {"group": 4, "from": [1], "to": [1, 2],
                     "nodes": [{"node": 1, "voter": true}, {"node": 2, "percent": 40}]},
                ]},
            },
        });
        let text = render(&status);
        let first = "1 of 3 nodes does not answer\nfull\n\nthis node  ready (1)\n";
        assert!(text.starts_with(first), "{text}");
        assert_eq!(exit(&status), Some(Exit::AtRisk));
        // An earlier version says nothing of it.
        assert_eq!(exit(&Value::Null), None);
        for expect in [
            "not in trusted_proxies: 10.0.0.7",
            "revenue",
            "1016 dropped events",
            "waits for the next checkpoint of 3 of the sites",
            "a.example     building 42 %",
            "b.example     refused        no archive\nand 5 more",
            "no answer within 1s",
            "1:0 2:-",
            "it has no leader now",
            "1 votes, 2 has 40 %",
            "on their way: 4",
        ] {
            assert!(text.contains(expect), "{expect} is missing in {text}");
        }
    }
}
