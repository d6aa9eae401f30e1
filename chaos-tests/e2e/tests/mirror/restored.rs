//! A ring of which nothing is left but its mirror.

use std::{thread, time::Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::{
    evicted::until_counted,
    load::Load,
    shared::{LOOK, PATIENCE, Shared, assert_success, start, store_init},
    support::{TestNode, ringtail},
};

const KEYSPACE: &str = "restored";

pub(crate) fn from_the_mirror(shared: &mut Shared) {
    let mut environment = shared.environment(KEYSPACE);
    environment.push(("RINGTAIL_PARTITIONS", "4".to_owned()));
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    let mut load = Load::new(shared, &node, 5);
    load.send(shared, &node, 4_000);
    load.until_equal(shared, std::slice::from_ref(&node), KEYSPACE);
    let (held, hours) = (load.held(shared, &node), until_counted(shared, &node, 800));
    let data = until_restored(shared, KEYSPACE, |restored| restored.sites == load.sites);
    // Nothing of it is read any more.
    drop(node.kill());

    let node = TestNode::start_with(data, &[], &[("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")]);
    load.token = node.token();
    assert_eq!(until_counted(shared, &node, 800), hours);
    assert_eq!(load.held(shared, &node), held);
    // It goes on, and knows what was counted before.
    load.sent = 0;
    load.send(shared, &node, 5_000);
    until_counted(shared, &node, 1_000);
}

/// The directory of a new ring's first node.
pub(crate) struct Restored {
    pub(crate) data: TempDir,
    /// How many generations of sites it has.
    pub(crate) sites: u64,
    pub(crate) said: String,
}

/// Makes a ring of a mirror; what is said when there is none to be made.
pub(crate) fn restore(shared: &Shared, keyspace: &str) -> Result<Restored, String> {
    let address = shared.cassandra.addresses()[0];
    let from = format!("cql://{address}/{keyspace}");
    let data = tempfile::tempdir().unwrap();
    let path = data.path().to_str().unwrap();
    let arguments = ["restore", "--from", &from, "--data-dir", path, "--json"];
    let made = ringtail(&arguments, &[]);
    let said = String::from_utf8_lossy(&made.stderr).into_owned();
    if !made.status.success() {
        return Err(said);
    }
    let document: Value = serde_json::from_slice(&made.stdout).unwrap();
    let groups = document["groups"].as_array().unwrap().iter();
    let sites = groups.map(|group| group["parts"].as_u64().unwrap()).sum();
    Ok(Restored { data, sites, said })
}

/// Does so until it is as described: groups tell of their sites every ten seconds.
pub(crate) fn until_restored(
    shared: &Shared,
    keyspace: &str,
    is_so: impl Fn(&Restored) -> bool,
) -> TempDir {
    let begin = Instant::now();
    loop {
        let said = match restore(shared, keyspace) {
            Ok(restored) if is_so(&restored) => return restored.data,
            Ok(restored) => restored.said,
            Err(said) => said,
        };
        assert!(begin.elapsed() < PATIENCE, "{said}");
        thread::sleep(LOOK);
    }
}
