//! Tests of `ringtail source`.

use std::{
    fs::{self, File},
    process::Output,
};

use serde_json::{Value, json};

use super::{ONE, OTHER_SECRET, SECRET, node_with_two_sites, summary};
use crate::support::{Host, TestNode, binary_command};

/// Runs `ringtail source` for the first site with `input` on standard input. `FILE` names a file with the same text.
fn run(node: &TestNode, line: &str, input: &str) -> Output {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, input).unwrap();
    let path = file.path().to_str().unwrap();
    binary_command()
        .arg("source")
        .args(line.split(' ').map(|word| word.replace("FILE", path)))
        .args(["--site", "one.test", "--server", &node.http])
        .env("RINGTAIL_TOKEN", node.token().trim())
        .stdin(File::open(path).unwrap())
        .output()
        .unwrap()
}

fn stdout(node: &TestNode, line: &str, input: &str) -> String {
    let output = run(node, line, input);
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn the_cli_manages_sources_and_prints_instructions() {
    let node = node_with_two_sites(Host::InProcess).await;
    let input = format!("\u{feff}{SECRET}\r\n");
    let added = stdout(&node, "add posthog phc_1 --secret-stdin", &input);
    let expected = format!("posthog.init('phc_1', {{ api_host: '{}' }});", node.http);
    assert!(added.contains(&expected), "{added}");
    assert!(!added.contains(SECRET), "{added}");
    let list: Value = serde_json::from_str(&stdout(&node, "list --json", "")).unwrap();
    let id = &list["sources"][0]["id"];
    assert!(stdout(&node, &format!("show {id}"), "").contains(&expected));
    let shown = stdout(&node, &format!("show {id} --json"), "");
    assert_eq!(shown.parse::<Value>().unwrap(), list["sources"][0]);
    assert!(stdout(&node, "list", "").contains("phc_1"));

    let long = "x".repeat(5_000);
    let taken = format!("add posthog phc_2 --secret {SECRET}");
    for (line, input, message) in [
        (taken.as_str(), "", "already belongs"),
        ("add plausible a", "", "possible values"),
        ("add segment a --secret-stdin", "", "16"),
        ("add segment a --secret-stdin", &long, "4096"),
        ("add segment a --secret-file FILE.none", "", "No such file"),
        (
            "add segment a --secret a --secret-stdin",
            "",
            "cannot be used",
        ),
        (&format!("set {id}"), "", "required"),
        (
            &format!("set {id} --no-secret --secret a"),
            "",
            "cannot be used",
        ),
        ("show 999", "", "source 999"),
        ("remove 999", "", "source 999"),
    ] {
        let output = run(&node, line, input);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && error.contains(message),
            "{line}: {error}"
        );
    }

    stdout(&node, &format!("set {id} --secret-file FILE"), OTHER_SECRET);
    stdout(&node, &taken, "");
    stdout(&node, &format!("set {id} --no-secret"), "");
    let expected = json!([["phc_1", false], ["phc_2", true]]);
    assert_eq!(summary(&node, ONE).await, expected);
    stdout(&node, &format!("remove {id}"), "");
    assert_eq!(summary(&node, ONE).await, json!([["phc_2", true]]));

    let warning = run(&node, "add matomo 1", "").stderr;
    assert!(String::from_utf8_lossy(&warning).contains("--currency"));
    let output = node.cli(&["site", "set", "one.test", "--currency", "EUR"]);
    assert!(output.status.success(), "{output:?}");
    let output = run(&node, "add matomo 2", "");
    assert!(output.status.success() && output.stderr.is_empty());
}
