//! Tests of the cached links between visitors and users.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use ringtail_analytics::{LinkReach, block::key_of};
use ringtail_scan::SiteLinks;

use crate::{
    sources::{cache, on_two_threads, source},
    support::{HOUR, MONDAY, view},
    windows::stored,
};

#[test]
fn a_long_query_that_runs_out_of_time_leaves_the_links_for_the_next_one() {
    let mut login = view(1, MONDAY, "/").with_user_id("kim");
    login.uses_extras = true;
    let (site, cache) = (stored(30, vec![login]), cache());
    let (state, has_started) = (site.state().view(), AtomicBool::new(false));
    let is_cancelled = || has_started.swap(true, Relaxed);
    let mut long = source(&state, &site.rows, &cache);
    long.is_cancelled = &is_cancelled;
    SiteLinks::open(&long).unwrap();

    // This limit is too low for reading the links again.
    let mut short = source(&state, &site.rows, &cache);
    short.limits.read_bytes_max = Some(0);
    let links = SiteLinks::open(&short)
        .unwrap()
        .of(&short, [1], LinkReach::Users)
        .unwrap();
    assert_eq!(links.user_at(1, (MONDAY, MONDAY)), Some(key_of(b"kim")));
}

#[test]
fn several_threads_read_the_stored_and_the_unsaved_links() {
    let login = |visitor: u64, time| {
        let mut login = view(visitor, time, "/").with_user_id(&format!("customer-{visitor}"));
        login.uses_extras = true;
        login
    };
    let mut site = stored(30, (1..900).map(|it| login(it, MONDAY)).collect());
    site.apply(&Vec::from_iter(
        (900..1_000).map(|it| login(it, MONDAY + 400 * HOUR)),
    ));
    let (state, cache) = (site.state().view(), cache());
    let mut source = source(&state, &site.rows, &cache);
    source.run_on_threads = &on_two_threads;
    let links = SiteLinks::open(&source)
        .unwrap()
        .of(&source, [], LinkReach::Users)
        .unwrap();
    for visitor in 1..1_000 {
        assert_eq!(
            links.user_at(visitor, (MONDAY, MONDAY)),
            Some(key_of(format!("customer-{visitor}").as_bytes()))
        );
    }
}
