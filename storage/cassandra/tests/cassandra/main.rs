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
    ("people_read_what_there_is_in_cqlsh", rows::readable),
    (
        "the_newest_write_wins_in_whatever_order_writes_come",
        rows::random_writes,
    ),
    ("a_site_counts_from_its_site_row_on", rows::unfinished),
    ("a_removed_site_is_gone_and_stays_so", rows::removed),
    (
        "thousands_of_writes_leave_no_tombstones",
        rows::without_tombstones,
    ),
    ("writes_that_cannot_be_are_refused", rows::bad_writes),
    (
        "a_keyspace_of_the_released_version_is_renewed",
        upgrade::keyspace,
    ),
    (
        "statements_of_the_released_version_fail_in_a_renewed_keyspace_or_touch_nothing_of_ours",
        released::nodes,
    ),
    (
        "each_reason_not_to_open_has_its_own_error",
        open_errors::reasons,
    ),
    (
        "two_clusters_do_not_get_one_keyspace",
        open_errors::other_cluster,
    ),
    ("a_user_without_rights_is_told_so", open_errors::permissions),
    (
        "servers_are_known_by_their_certificates",
        encrypted::connections,
    ),
    (
        "a_killed_server_comes_back_with_all_that_it_acknowledged",
        faults::killed,
    ),
    (
        "a_frozen_server_is_written_to_again_once_it_thaws",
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
        "the_newest_write_wins_in_whatever_order_writes_come",
        rows::random_writes,
    ),
    (
        "one_of_three_servers_dies_and_nothing_fails",
        faults::one_of_three,
    ),
    (
        "without_a_quorum_nothing_is_acknowledged_and_nothing_lost",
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
