//! Tests of the mirror with real nodes and a real Cassandra.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stdout)]

mod equal;
mod erased;
mod evicted;
mod expired;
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
    "node_serves_before_the_keyspace_exists_and_mirrors_afterwards",
    startup::before_init,
)];

const SLOW_TESTS: &[SharedTest<MirrorFixture>] = &[
    (
        "keyspace_of_another_ring_is_rejected_and_the_node_still_serves",
        startup::other_ring,
    ),
    (
        "rejected_metadata_is_reported_in_the_status",
        startup::rejected_metadata,
    ),
    (
        "invalid_configuration_is_rejected_at_startup",
        startup::bad_configuration,
    ),
    (
        "the_mirror_of_three_nodes_holds_the_state_of_every_site",
        equal::three_nodes,
    ),
    (
        "rows_removed_while_the_mirror_was_off_are_removed_from_it",
        equal::after_a_pause,
    ),
    (
        "cassandra_outage_loses_no_event_and_the_mirror_catches_up",
        outage::under_load,
    ),
    (
        "replacement_node_loads_its_rows_from_the_mirror",
        replaced::from_the_mirror,
    ),
    (
        "ring_is_restored_from_the_mirror_alone",
        restored::from_the_mirror,
    ),
    (
        "restore_has_the_sealed_history",
        restored::with_sealed_history,
    ),
    (
        "restore_after_reprocessing_has_the_new_numbers_or_warns",
        lost::after_a_reprocessing,
    ),
    (
        "restore_has_all_sites_whichever_part_of_a_split_is_mirrored",
        lost::around_a_split,
    ),
    (
        "restore_omits_erased_visitors_or_warns",
        lost::during_and_after_an_erasure,
    ),
    (
        "mirror_written_by_the_released_version_is_upgraded",
        evicted::upgrades_old_mirror,
    ),
    (
        "mirror_keeps_no_data_of_an_erased_visitor_or_a_deleted_site",
        erased::leaves_no_data,
    ),
    (
        "mirror_keeps_only_the_totals_of_expired_days",
        expired::keeps_only_totals,
    ),
];

fn main() -> ExitCode {
    shared_server::run(&[TestGroup {
        name: "mirror",
        start: MirrorFixture::start,
        smoke: SMOKE_TESTS,
        slow: SLOW_TESTS,
    }])
}
