//! Tests of the cached links between visitors and users.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crate::{
    sources::{cache, source},
    support::{MONDAY, view},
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
    long.user_links().unwrap();

    // This limit is too low for reading the links again.
    let mut short = source(&state, &site.rows, &cache);
    short.limits.read_bytes_max = Some(0);
    let links = short.user_links().unwrap();
    assert_eq!(links.user_at(1, (MONDAY, MONDAY)), links.stated_user("kim"));
}
