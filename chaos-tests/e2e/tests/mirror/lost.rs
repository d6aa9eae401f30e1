//! Rings that are lost at a bad moment: right after a site was derived anew, or while somebody is being erased.

use std::{fs, slice, thread, time::Instant};

use reqwest::Method;
use ringtail_proto::{GroupId, LogIndex, SiteId};
use ringtail_ring::SlotTable;
use serde_json::{Value, json};

use crate::{
    erased::{JANES_PAGE, done, jane_comes},
    evicted::ask,
    load::Load,
    restored::{restore, until_restored},
    shared::{LOOK, PATIENCE, Shared, assert_success, start, store_init},
    support::{PARTITIONS, TestNode, ring::until_all_is_used, traces::Traces},
};

/// All pages of the load become one.
const RULES: &str = "[[pages]]\nreplace = '/page/\\d+'\nwith = \"/page\"\n";

/// A node that mirrors in a keyspace, with some events of so many sites that the mirror has.
fn mirrored(shared: &Shared, keyspace: &str, sites: u64) -> (TestNode, Load) {
    let environment = shared.environment(keyspace);
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    shared.runtime.block_on(until_all_is_used(&node));
    let mut load = Load::new(shared, &node, sites);
    load.send(shared, &node, 400 * sites);
    load.until_equal(shared, slice::from_ref(&node), keyspace);
    until_restored(shared, keyspace, |restored| restored.sites == sites);
    (node, load)
}

/// Page views of a site by page.
fn pages(shared: &Shared, node: &TestNode, site: &str) -> Value {
    let query = json!({
        "site_id": site, "metrics": ["pageviews"], "dimensions": ["event:page"], "date_range": "all",
    });
    let (status, answer) = ask(shared, node, &query);
    assert!(status.is_success(), "{status} {answer}");
    answer["results"].clone()
}

/// Waits until the mirror knows all that was decided in the ring so far.
fn until_decisions_are_mirrored(shared: &Shared, node: &TestNode, keyspace: &str) {
    let mirror = shared.mirror(node, keyspace);
    let known = || -> Option<LogIndex> {
        let found = shared.runtime.block_on(mirror.reader().group(GroupId(0)));
        found.unwrap().map(|(index, _)| index)
    };
    let before = known();
    let site = json!({"domain": "later.test"});
    let added = node.admin(Method::POST, "/api/v1/sites", site);
    shared.runtime.block_on(added);
    let begin = Instant::now();
    while known() == before {
        assert!(begin.elapsed() < PATIENCE, "nothing of it is mirrored");
        thread::sleep(LOOK);
    }
}

/// Holds back what the group of a site says of itself: to the servers all that comes later is older.
fn hold_back(shared: &Shared, keyspace: &str, site: SiteId) {
    let group = SlotTable::even(PARTITIONS).unwrap().group_of(site);
    let place = format!(
        "site = 0 AND day = '1970-01-01' AND generation = {group} AND kind = 'group' AND hour = 0 AND number = 0 AND chunk = 0"
    );
    let found = format!("SELECT value, chunks FROM {keyspace}.checkpoints WHERE {place}");
    let found = shared.run(&found).into_rows_result().unwrap();
    let (value, chunks) = found.single_row::<(Vec<u8>, i32)>().unwrap();
    let value = hex::encode(value);
    shared.run(&format!(
        "UPDATE {keyspace}.checkpoints SET value = 0x{value}, chunks = {chunks} WHERE {place}"
    ));
}

pub(crate) fn after_a_reprocessing(shared: &mut Shared) {
    const KEYSPACE: &str = "reprocessed";
    let (node, _) = mirrored(shared, KEYSPACE, 3);
    let before = pages(shared, &node, "site0.test");
    assert_eq!(before.as_array().unwrap().len(), 17);
    hold_back(shared, KEYSPACE, SiteId(1));
    // And of one site the servers have lost something.
    shared.run(&format!(
        "DELETE FROM {KEYSPACE}.checkpoints WHERE site = 3 AND day = '1970-01-01'"
    ));

    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.toml");
    fs::write(&rules, RULES).unwrap();
    let (rules, both) = (rules.to_str().unwrap(), "site0.test,site1.test");
    assert_success(&node.cli(&["reprocess", "--site", both, "--rules", rules]));
    assert_success(&node.cli(&["reprocess", "switch", "--site", both]));
    let after = pages(shared, &node, "site1.test");
    assert_eq!(after.as_array().unwrap().len(), 1, "{after}");
    until_decisions_are_mirrored(shared, &node, KEYSPACE);
    let is_as_before =
        |site: u64| format!("site{site}.test is as it was before it was derived anew");
    let data = until_restored(shared, KEYSPACE, |restored| {
        let said = &restored.said;
        assert!(said.contains("site 3 lacks all rows"), "{said}");
        assert!(said.contains(&is_as_before(0)), "{said}");
        !said.contains(&is_as_before(1))
    });
    drop(node.kill());

    let node = TestNode::start_in(data, &[]);
    assert_eq!(pages(shared, &node, "site0.test"), before);
    assert_eq!(pages(shared, &node, "site1.test"), after);
    assert_eq!(pages(shared, &node, "site2.test"), json!([]));
}

pub(crate) fn during_and_after_an_erasure(shared: &mut Shared) {
    const KEYSPACE: &str = "erasing";
    let (node, load) = mirrored(shared, KEYSPACE, 2);
    let token = node.token();
    let jane = Traces::of(&[JANES_PAGE], &[jane_comes(shared, &node, &token)]);
    load.until_equal(shared, slice::from_ref(&node), KEYSPACE);
    let erase = ["erase", "--site", "site0.test", "--visitor", "jane"];
    assert_success(&node.cli(&[&erase[..], &["--detach"]].concat()));
    until_decisions_are_mirrored(shared, &node, KEYSPACE);

    // Nothing has come of it yet, and nothing can where the site's history is not: whoever asked is told so.
    let restored = restore(shared, KEYSPACE).unwrap();
    let said = restored.said;
    assert!(
        said.contains("site0.test still counts whom erasure 1 means"),
        "{said}"
    );
    let other = TestNode::start_in(restored.data, &[]);
    let status = other.cli(&["erase", "status", "1"]);
    assert_success(&status);
    let status = String::from_utf8(status.stdout).unwrap();
    assert!(
        status.contains("refused") && status.contains("still counted them"),
        "{status}"
    );
    assert!(!status.contains("are gone"), "{status}");
    assert!(
        pages(shared, &other, "site0.test")
            .to_string()
            .contains(JANES_PAGE)
    );
    drop(other);

    done(&node, &erase);
    done(&node, &["site", "delete", "--site", "site1.test", "--yes"]);
    let expect = pages(shared, &node, "site0.test");
    drop(node.kill());
    let restored = restore(shared, KEYSPACE).unwrap();
    assert!(!restored.said.contains("site0.test"), "{}", restored.said);
    assert!(jane.find(restored.data.path()).is_empty());
    let node = TestNode::start_in(restored.data, &[]);
    assert_eq!(pages(shared, &node, "site0.test"), expect);
    assert!(!expect.to_string().contains(JANES_PAGE), "{expect}");
    let sites = shared
        .runtime
        .block_on(node.admin(Method::GET, "/api/v1/sites", json!({})));
    assert!(!sites.to_string().contains("site1.test"), "{sites}");
    // The new ring's node has nothing left to clear, and says so.
    let begin = Instant::now();
    loop {
        let status = node.cli(&["erase", "status", "--json"]);
        let status: Value = serde_json::from_slice(&status.stdout).unwrap();
        let erasures = status["erasures"].as_array().unwrap();
        assert_eq!(erasures.len(), 2, "{status:#}");
        if erasures
            .iter()
            .all(|erasure| erasure["state"] == json!("done"))
        {
            break;
        }
        assert!(begin.elapsed() < PATIENCE, "{status:#}");
        thread::sleep(LOOK);
    }
    assert!(jane.find(node.data.path()).is_empty());
}
