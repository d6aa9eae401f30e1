//! The sizes of expensive tests, which are smaller in the default run.

use std::env;

use crate::tools::FULL_SIZE;

/// Returns `full` in `cargo xtask test --full`, and a quarter of it otherwise.
pub fn scaled(full: u32) -> u32 {
    if env::var_os(FULL_SIZE).is_some() {
        full
    } else {
        full.div_ceil(4)
    }
}
