//! The conformance suite that every store implementation must pass.

mod checks;

use std::sync::Arc;

use crate::CheckpointStore;

/// Runs every check, each on a new store.
///
/// # Panics
/// Panics if the store violates the contract of the traits.
pub fn check_all(mut new_store: impl FnMut() -> Arc<dyn CheckpointStore>) {
    for check in checks::ALL {
        check(new_store().as_ref());
    }
}

/// Checks that persisted rows survive closing the store. `open` must open the same store each time.
///
/// # Panics
/// Panics if rows are missing or unexpected.
pub fn check_reopen(mut open: impl FnMut() -> Arc<dyn CheckpointStore>) {
    checks::write_before_reopen(open().as_ref());
    checks::find_after_reopen(open().as_ref());
    checks::find_after_reopen(open().as_ref());
}

/// Checks that replacing rows is atomic when the process is killed. The first call of `open` opens the store, and later
/// calls open it as it is after the kill. The first handle is dropped only at the end.
///
/// # Panics
/// Panics if rows are missing or unexpected.
pub fn check_replace_and_kill(mut open: impl FnMut() -> Arc<dyn CheckpointStore>) {
    let killed = open();
    let _unfinished = checks::replace_before_crash(killed.as_ref());
    checks::find_replaced_after_crash(open().as_ref());
    checks::find_replaced_after_crash(open().as_ref());
}
