//! Tests restoring a ring that was lost right after a site was reprocessed, or during an erasure.

use std::{fs, slice};

use anyhow::ensure;
use reqwest::Method;
use ringtail_proto::{GroupId, LogIndex, SiteId};
use ringtail_ring::SlotTable;
use serde_json::{Value, json};

use crate::{
    erased::{JANES_PAGE, run_until_done, send_janes_visit},
    evicted::run_query,
    fixture::{MirrorFixture, assert_success, start, store_init},
    load::Load,
    restored::{restore, restore_until},
    support::{
        PARTITIONS, TestNode, block_for, data_search::DataSearch, ring::wait_for_latest_features,
    },
};

/// Rules that rewrite all pages of the load to one page.
const RULES: &str = "[[pages]]\nreplace = '/page/\\d+'\nwith = \"/page\"\n";

/// Starts a node that mirrors to `keyspace`, and waits until events of `sites` sites are mirrored.
fn start_mirrored_node(fixture: &MirrorFixture, keyspace: &str, sites: u64) -> (TestNode, Load) {
    let environment = fixture.environment(keyspace);
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    fixture.runtime.block_on(wait_for_latest_features(&node));
    let mut load = Load::new(fixture, &node, sites);
    load.send(fixture, &node, 400 * sites);
    load.wait_until_mirrored(fixture, slice::from_ref(&node), keyspace);
    restore_until(fixture, keyspace, |restored| restored.sites == sites);
    (node, load)
}

/// Returns a site's page views by page.
fn pages(fixture: &MirrorFixture, node: &TestNode, site: &str) -> Value {
    let query = json!({
        "site_id": site, "metrics": ["pageviews"], "dimensions": ["event:page"], "date_range": "all",
    });
    let (status, response) = run_query(fixture, node, &query);
    assert!(status.is_success(), "{status} {response}");
    response["results"].clone()
}

/// Waits until the mirror has all metadata changes made so far.
fn wait_until_metadata_is_mirrored(fixture: &MirrorFixture, node: &TestNode, keyspace: &str) {
    let mirror = fixture.mirror(node, keyspace);
    let mirrored_index = || -> Option<LogIndex> {
        let found = fixture.runtime.block_on(mirror.reader().group(GroupId(0)));
        found.unwrap().map(|(index, _)| index)
    };
    let before = mirrored_index();
    let site = json!({"domain": "later.test"});
    let added = node.admin(Method::POST, "/api/v1/sites", site);
    fixture.runtime.block_on(added);
    block_for(|| {
        ensure!(
            mirrored_index() != before,
            "the metadata change was not mirrored"
        );
        Ok(())
    });
}

/// Pins the mirrored row of a group: Cassandra treats all later writes to it as older.
fn pin_group_row(fixture: &MirrorFixture, keyspace: &str, group: GroupId) {
    let place = format!(
        "site = 0 AND day = '1970-01-01' AND generation = {group} AND kind = 'group' AND hour = 0 AND number = 0 AND chunk = 0"
    );
    let found = format!("SELECT value, chunks FROM {keyspace}.checkpoints WHERE {place}");
    let found = fixture.execute_cql(&found).into_rows_result().unwrap();
    let (value, chunks) = found.single_row::<(Vec<u8>, i32)>().unwrap();
    let value = hex::encode(value);
    fixture.execute_cql(&format!(
        "UPDATE {keyspace}.checkpoints SET value = 0x{value}, chunks = {chunks} WHERE {place}"
    ));
}

pub(crate) fn after_a_reprocessing(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "reprocessed";
    let (node, _) = start_mirrored_node(fixture, KEYSPACE, 3);
    let before = pages(fixture, &node, "site0.test");
    assert_eq!(before.as_array().unwrap().len(), 17);
    pin_group_row(
        fixture,
        KEYSPACE,
        SlotTable::even(PARTITIONS).unwrap().group_of(SiteId(1)),
    );
    // Cassandra has also lost rows of one site.
    fixture.execute_cql(&format!(
        "DELETE FROM {KEYSPACE}.checkpoints WHERE site = 3 AND day = '1970-01-01'"
    ));

    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.toml");
    fs::write(&rules, RULES).unwrap();
    let (rules, both) = (rules.to_str().unwrap(), "site0.test,site1.test");
    assert_success(&node.cli(&["reprocess", "--site", both, "--rules", rules]));
    assert_success(&node.cli(&["reprocess", "switch", "--site", both]));
    let after = pages(fixture, &node, "site1.test");
    assert_eq!(after.as_array().unwrap().len(), 1, "{after}");
    wait_until_metadata_is_mirrored(fixture, &node, KEYSPACE);

    let data = restore_until(fixture, KEYSPACE, |restored| {
        let printed = &restored.stderr;
        let warns = |site: &str, subject: &str| {
            printed
                .lines()
                .any(|line| line.contains(site) && line.contains(subject))
        };
        assert!(warns("site 3 ", "rows"), "{printed}");
        assert!(warns("site0.test", "reprocessed"), "{printed}");
        !warns("site1.test", "reprocessed")
    });
    drop(node.kill());

    let node = TestNode::start_in(data, &[]);
    assert_eq!(pages(fixture, &node, "site0.test"), before);
    assert_eq!(pages(fixture, &node, "site1.test"), after);
    assert_eq!(pages(fixture, &node, "site2.test"), json!([]));
}

pub(crate) fn during_and_after_an_erasure(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "erasing";
    let (node, load) = start_mirrored_node(fixture, KEYSPACE, 2);
    let token = node.token();
    let jane = DataSearch::new(&[JANES_PAGE], &[send_janes_visit(fixture, &node, &token)]);
    load.wait_until_mirrored(fixture, slice::from_ref(&node), KEYSPACE);
    let erase = ["erase", "--site", "site0.test", "--visitor", "jane"];
    assert_success(&node.cli(&[&erase[..], &["--detach"]].concat()));
    wait_until_metadata_is_mirrored(fixture, &node, KEYSPACE);

    // The erasure has had no effect yet and cannot finish without the site's history. The restore must report that.
    let restored = restore(fixture, KEYSPACE).unwrap();
    let printed = restored.stderr;
    let names_the_erasure = |line: &str| line.contains("site0.test") && line.contains("erasure 1");
    assert!(printed.lines().any(names_the_erasure), "{printed}");
    let other = TestNode::start_in(restored.data, &[]);
    let status = other.cli(&["erase", "status", "1"]);
    assert_success(&status);
    let status = String::from_utf8(status.stdout).unwrap();
    assert!(
        status.contains("refused") && status.contains("still counted them"),
        "{status}"
    );
    assert!(!status.contains("are erased"), "{status}");
    assert!(
        pages(fixture, &other, "site0.test")
            .to_string()
            .contains(JANES_PAGE)
    );
    drop(other);

    run_until_done(&node, &erase);
    run_until_done(&node, &["site", "delete", "--site", "site1.test", "--yes"]);
    let expected = pages(fixture, &node, "site0.test");
    drop(node.kill());
    let restored = restore(fixture, KEYSPACE).unwrap();
    assert!(
        !restored.stderr.contains("site0.test"),
        "{}",
        restored.stderr
    );
    assert!(jane.find(restored.data.path()).is_empty());
    let node = TestNode::start_in(restored.data, &[]);
    assert_eq!(pages(fixture, &node, "site0.test"), expected);
    assert!(!expected.to_string().contains(JANES_PAGE), "{expected}");
    let sites = fixture
        .runtime
        .block_on(node.admin(Method::GET, "/api/v1/sites", json!({})));
    assert!(!sites.to_string().contains("site1.test"), "{sites}");
    // The new ring's node has nothing left to purge and reports the erasures as done.
    block_for(|| {
        let status = node.cli(&["erase", "status", "--json"]);
        let status: Value = serde_json::from_slice(&status.stdout).unwrap();
        let erasures = status["erasures"].as_array().unwrap();
        assert_eq!(erasures.len(), 2, "{status:#}");
        ensure!(
            erasures
                .iter()
                .all(|erasure| erasure["state"] == json!("done")),
            "{status:#}"
        );
        Ok(())
    });
    assert!(jane.find(node.data.path()).is_empty());
}

pub(crate) fn around_a_split(fixture: &mut MirrorFixture) {
    const SITES: u64 = 4;
    let parent = SlotTable::even(PARTITIONS).unwrap().group_of(SiteId(1));
    for (keyspace, outdated) in [
        ("split", None),
        ("split_metadata", Some(GroupId(0))),
        ("split_parent", Some(parent)),
    ] {
        let (node, mut load) = start_mirrored_node(fixture, keyspace, SITES);
        if let Some(group) = outdated {
            pin_group_row(fixture, keyspace, group);
        }
        assert_success(&node.cli(&["partitions", "--isolate", "site0.test"]));
        load.send(fixture, &node, 100 * SITES);
        load.wait_until_mirrored(fixture, slice::from_ref(&node), keyspace);
        let all_pages = |node: &TestNode| {
            Vec::from_iter((0..SITES).map(|it| pages(fixture, node, &format!("site{it}.test"))))
        };
        let expected = all_pages(&node);
        drop(node.kill());
        if outdated == Some(parent) {
            let child = PARTITIONS + 1;
            fixture.execute_cql(&format!("DELETE FROM {keyspace}.checkpoints WHERE site = 0 AND day = '1970-01-01' AND generation = {child}"));
        }
        let restored = restore(fixture, keyspace).unwrap();
        assert_eq!(restored.sites, SITES, "{keyspace}");
        let node = TestNode::start_in(restored.data, &[]);
        assert_success(&node.cli(&["partitions", "6"]));
        assert_eq!(all_pages(&node), expected, "{keyspace}");
    }
}
