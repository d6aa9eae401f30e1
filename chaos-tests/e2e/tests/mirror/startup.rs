//! Tests of nodes that start while the mirror is unavailable or misconfigured.

use serde_json::json;

use crate::{
    fixture::{MirrorFixture, assert_success, start, store_init},
    load::Load,
    support::{TestNode, failed_start_in},
};

pub(crate) fn before_init(fixture: &mut MirrorFixture) {
    let mut environment = fixture.environment("before_init");
    environment.push(("RINGTAIL_MIRROR_DATACENTER", "datacenter1".to_owned()));
    let node = start(&environment);
    fixture.wait_for_mirror(&node, "reports the missing keyspace", |mirror| {
        let error = mirror["error"].as_str().unwrap_or_default();
        mirror["state"] == json!("connecting") && error.contains("store init")
    });
    let mut load = Load::new(fixture, &node, 1);
    load.send(fixture, &node, 20);
    let shown = String::from_utf8(node.cli(&["status"]).stdout).unwrap();
    assert!(shown.contains("mirror: connecting"), "{shown}");

    assert_success(&store_init(&node, &environment));
    assert_success(&store_init(&node, &environment));
    fixture.wait_for_mirror(&node, "up", |mirror| mirror["state"] == json!("up"));
    load.wait_until_mirrored(fixture, std::slice::from_ref(&node), "before_init");

    // Cassandra responds but rejects every write.
    fixture.execute_cql("ALTER TABLE before_init.checkpoints DROP chunks");
    load.send(fixture, &node, 20);
    fixture.wait_for_mirror(&node, "refused", |mirror| {
        mirror["state"] == "up" && mirror["error"].is_string()
    });
    let status = node.cli(&["status", "--json"]);
    let shown: serde_json::Value = serde_json::from_slice(&status.stdout).unwrap();
    assert_eq!(
        shown["summary"]["findings"][0]["kind"], "mirror_fails",
        "{shown}"
    );
    assert_eq!(status.status.code(), Some(11));
}

pub(crate) fn rejected_metadata(fixture: &mut MirrorFixture) {
    let environment = fixture.environment("rejected_metadata");
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    fixture.wait_for_mirror(&node, "up to date", |mirror| {
        let groups = mirror["groups"].as_array().unwrap();
        let is_current = |group: &serde_json::Value| group["through"] != 0 && group["lag"] == 0;
        mirror["state"] == "up" && !groups.is_empty() && groups.iter().all(is_current)
    });
    fixture.execute_cql("ALTER TABLE rejected_metadata.checkpoints DROP chunks");
    // This changes the metadata but no partition.
    assert_success(&node.cli(&["token", "create"]));
    fixture.wait_for_mirror(&node, "reports the metadata", |mirror| {
        let error = mirror["error"].as_str().unwrap_or_default();
        error.contains("cannot write the metadata")
    });
    assert_eq!(node.cli(&["status"]).status.code(), Some(11));
    fixture.execute_cql("ALTER TABLE rejected_metadata.checkpoints ADD chunks int");
    fixture.wait_for_mirror(&node, "recovered", |mirror| mirror["error"].is_null());
}

pub(crate) fn other_ring(fixture: &mut MirrorFixture) {
    let environment = fixture.environment("other_ring");
    let (theirs, ours) = (start(&environment), start(&environment));
    assert_success(&store_init(&theirs, &environment));
    let rejected = store_init(&ours, &environment);
    let printed = String::from_utf8(rejected.stderr).unwrap();
    assert_eq!(rejected.status.code(), Some(4), "{printed}");
    let owner = theirs.cluster_id();
    assert!(printed.contains(&owner), "{printed}");
    fixture.wait_for_mirror(&ours, "reports the keyspace's owner", |mirror| {
        let error = mirror["error"].as_str().unwrap_or_default();
        error.contains(&owner)
    });
    let mut load = Load::new(fixture, &ours, 1);
    load.send(fixture, &ours, 5);
}

pub(crate) fn bad_configuration(_: &mut MirrorFixture) {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("ringtail.toml");
    for (text, expected) in [
        (
            "mirror_nodes = [\"127.0.0.1:1\"]\nmirror_keyspace = \"no such name\"\n",
            "keyspace name",
        ),
        (
            "mirror_nodes = [\"127.0.0.1:1\"]\nmirror_user = \"u\"\nmirror_password_file = \"/nowhere\"\n",
            "mirror_password_file /nowhere",
        ),
    ] {
        std::fs::write(&config, text).unwrap();
        let data = tempfile::tempdir().unwrap();
        let printed = failed_start_in(&data, &["--config", config.to_str().unwrap()]);
        assert!(printed.contains(expected), "{printed}");
    }
    // Nothing listens at this address, but the node still serves.
    let unreachable = [("RINGTAIL_MIRROR_NODES", "[\"127.0.0.1:1\"]")];
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &unreachable);
    let shown = String::from_utf8(node.cli(&["status"]).stdout).unwrap();
    assert!(shown.contains("mirror: connecting"), "{shown}");
}
