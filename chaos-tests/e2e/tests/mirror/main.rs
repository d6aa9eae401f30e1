//! Tests of the mirror with real nodes and a real Cassandra.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stdout)]

mod equal;
mod erased;
mod evicted;
mod fixture;
mod load;
mod lost;
mod outage;
mod replaced;
mod restored;
mod rows;
mod startup;

use std::process::ExitCode;

use fixture::MirrorFixture;
use ringtail_e2e as support;
use ringtail_testkit::shared_server::{self, SharedTest, TestGroup};

const SMOKE_TESTS: &[SharedTest<MirrorFixture>] = &[(
    "a_node_serves_before_the_keyspace_is_made_and_mirrors_afterwards",
    startup::before_init,
)];

const TRIALS: &[SharedTest<MirrorFixture>] = &[
    (
        "a_keyspace_of_another_ring_is_refused_and_the_node_serves",
        startup::other_ring,
    ),
    (
        "a_configuration_that_cannot_be_is_refused_at_the_start",
        startup::bad_configuration,
    ),
    (
        "the_mirror_of_three_nodes_holds_the_state_of_every_site",
        equal::three_nodes,
    ),
    (
        "servers_frozen_or_killed_cost_no_event_and_the_mirror_catches_up",
        outage::under_load,
    ),
    (
        "a_machine_without_its_disk_gets_its_rows_from_the_mirror",
        replaced::from_the_mirror,
    ),
    (
        "a_ring_is_made_again_from_the_mirror_alone",
        restored::from_the_mirror,
    ),
    (
        "a_ring_lost_after_a_reprocessing_has_its_numbers_or_says_that_it_has_not",
        lost::after_a_reprocessing,
    ),
    (
        "nobody_who_was_erased_comes_back_with_a_ring_or_it_is_said",
        lost::during_and_after_an_erasure,
    ),
    (
        "what_the_released_version_mirrored_is_taken_over",
        evicted::upgrades_old_mirror,
    ),
    (
        "the_mirror_has_nothing_that_knew_an_erased_visitor_or_a_deleted_site",
        erased::leaves_no_data,
    ),
];

fn main() -> ExitCode {
    shared_server::run(&[TestGroup {
        name: "mirror",
        start: MirrorFixture::start,
        smoke: SMOKE_TESTS,
        slow: TRIALS,
    }])
}
