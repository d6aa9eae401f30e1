//! Tests restoring a ring from its mirror alone.

use anyhow::bail;
use reqwest::Method;
use ringtail_e2e::block_for;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    evicted::wait_for_count,
    fixture::{MirrorFixture, assert_success, borrow_environment, start, store_init},
    load::Load,
    support::{
        TestNode, ringtail,
        sealed_shop::{assert_reports, sealed_node},
    },
};

const KEYSPACE: &str = "restored";

pub(crate) fn from_the_mirror(fixture: &mut MirrorFixture) {
    let mut environment = fixture.environment(KEYSPACE);
    environment.push(("RINGTAIL_PARTITIONS", "4".to_owned()));
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    // The sites are added afterwards, so a mirror that has them also has these records.
    let run = |node: &TestNode, line: &str| {
        let output = node.cli(&Vec::from_iter(line.split(' ')));
        assert_success(&output);
        String::from_utf8(output.stdout).unwrap()
    };
    run(&node, "user add jo@shop.test");
    let team = fixture.runtime.block_on(node.admin(
        Method::POST,
        "/api/v1/teams",
        json!({"name": "Shop"}),
    ))["id"]
        .take();
    run(
        &node,
        &format!("member add --team {team} jo@shop.test --role owner"),
    );
    let mut load = Load::new(fixture, &node, 5);
    load.send(fixture, &node, 4_000);
    load.wait_until_mirrored(fixture, std::slice::from_ref(&node), KEYSPACE);
    let (held, hours) = (
        load.node_hashes(fixture, &node),
        wait_for_count(fixture, &node, 800),
    );
    let data = restore_until(fixture, KEYSPACE, |restored| restored.sites == load.sites);
    // The old node's data is not used from here on.
    drop(node.kill());

    let node = TestNode::start_with(data, &[], &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")]);
    load.token = node.token();
    assert!(run(&node, &format!("member list --team {team}")).contains("jo@shop.test"));
    assert_eq!(wait_for_count(fixture, &node, 800), hours);
    assert_eq!(load.node_hashes(fixture, &node), held);
    // The restored ring accepts new events and deduplicates those counted before.
    load.sent = 0;
    load.send(fixture, &node, 5_000);
    wait_for_count(fixture, &node, 1_000);
}

pub(crate) fn with_sealed_history(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "restored_sealed";
    let mut environment = fixture.environment(KEYSPACE);
    environment.push(("RINGTAIL_ARCHIVE_SEAL_SECONDS_MAX", "1".to_owned()));
    let (node, _, reports) = fixture
        .runtime
        .block_on(sealed_node(&borrow_environment(&environment)));
    // The keyspace is created only now, so that the mirror must read the sealed files.
    assert_success(&store_init(&node, &environment));
    let mut load = Load::new(fixture, &node, 0);
    load.sites = 1;
    load.wait_until_mirrored(fixture, std::slice::from_ref(&node), KEYSPACE);
    let data = restore_until(fixture, KEYSPACE, |restored| restored.sites == 1);
    drop(node);
    let node = TestNode::start_in(data, &[]);
    fixture
        .runtime
        .block_on(assert_reports(&node, &node.token(), &reports));
}

/// The data directory of a restored ring's first node.
pub(crate) struct Restored {
    pub(crate) data: TempDir,
    /// The number of restored site generations.
    pub(crate) sites: u64,
    pub(crate) stderr: String,
}

/// Restores a ring from the mirror. Returns the command's stderr if it fails.
pub(crate) fn restore(fixture: &MirrorFixture, keyspace: &str) -> Result<Restored, String> {
    let address = fixture.cassandra.addresses()[0];
    let from = format!("cql://{address}/{keyspace}");
    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let arguments = ["restore", "--from", &from, "--data-dir", path, "--json"];
    let output = ringtail(&arguments, &[]);
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    if !output.status.success() {
        return Err(printed);
    }
    let document: Value = serde_json::from_slice(&output.stdout).unwrap();
    let groups = document["groups"].as_array().unwrap().iter();
    let sites = groups.map(|group| group["parts"].as_u64().unwrap()).sum();
    Ok(Restored {
        data,
        sites,
        stderr: printed,
    })
}

/// Repeats the restore until `predicate` holds. Groups mirror their site list only every ten seconds.
pub(crate) fn restore_until(
    fixture: &MirrorFixture,
    keyspace: &str,
    predicate: impl Fn(&Restored) -> bool,
) -> TempDir {
    block_for(|| match restore(fixture, keyspace) {
        Ok(restored) if predicate(&restored) => Ok(restored.data),
        Ok(restored) => bail!(restored.stderr),
        Err(printed) => bail!(printed),
    })
}
