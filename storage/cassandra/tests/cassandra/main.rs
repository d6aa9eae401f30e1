//! The mirror against a real Cassandra, with one server and with three.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stdout)]

mod encrypted;
mod faults;
mod open_errors;
mod released;
mod rows;
mod server;
mod upgrade;

use std::process::ExitCode;

use ringtail_testkit::shared_server::{self, SharedTest, TestGroup};
use server::Server;

const SINGLE_SERVER_TESTS: &[SharedTest<Server>] = &[
    ("key_columns_are_readable_in_cqlsh", rows::readable),
    (
        "the_newest_write_wins_regardless_of_arrival_order",
        rows::random_writes,
    ),
    (
        "a_site_is_visible_only_once_its_site_row_is_written",
        rows::unfinished,
    ),
    ("a_removed_site_stays_removed", rows::removed),
    (
        "thousands_of_writes_leave_no_tombstones",
        rows::without_tombstones,
    ),
    (
        "a_torn_group_state_leaves_the_previous_one_readable",
        rows::torn_group_state,
    ),
    ("invalid_writes_are_rejected", rows::bad_writes),
    (
        "a_keyspace_of_the_released_version_is_upgraded",
        upgrade::keyspace,
    ),
    (
        "statements_of_the_released_version_cannot_change_an_upgraded_keyspace",
        released::nodes,
    ),
    ("each_open_failure_has_its_own_error", open_errors::reasons),
    (
        "two_clusters_cannot_share_a_keyspace",
        open_errors::other_cluster,
    ),
    ("missing_permissions_are_reported", open_errors::permissions),
    ("server_certificates_are_verified", encrypted::connections),
    (
        "a_killed_server_keeps_all_acknowledged_writes",
        faults::killed,
    ),
    (
        "writes_resume_after_a_frozen_server_recovers",
        faults::frozen,
    ),
    (
        "a_node_starts_while_the_server_is_down_and_connects_later",
        faults::started_down,
    ),
];

/// Tests that need three servers.
const THREE_SERVER_TESTS: &[SharedTest<Server>] = &[
    (
        "the_newest_write_wins_regardless_of_arrival_order",
        rows::random_writes,
    ),
    (
        "one_of_three_servers_dies_and_nothing_fails",
        faults::one_of_three,
    ),
    (
        "without_a_quorum_no_write_is_acknowledged_or_lost",
        faults::two_of_three,
    ),
];

fn main() -> ExitCode {
    shared_server::run(&[
        TestGroup {
            name: "one_server",
            start: || Server::start(1),
            smoke: &[],
            slow: SINGLE_SERVER_TESTS,
        },
        TestGroup {
            name: "three_servers",
            start: || Server::start(3),
            smoke: &[],
            slow: THREE_SERVER_TESTS,
        },
    ])
}
