//! `ringtail licences`: the licence notices that every copy of the binary must carry.

#[cfg(test)]
mod generate;

use std::io::{self, ErrorKind, Write as _};

use crate::exit::ExitError;

const OWN_LICENCE: &str = include_str!("../../../../LICENSE");
const THIRD_PARTY: &str = include_str!("../../licences/third-party.txt");

pub(super) fn run() -> Result<(), ExitError> {
    match write!(io::stdout(), "Ringtail\n\n{OWN_LICENCE}\n{THIRD_PARTY}") {
        // The reader is often a pager that exits early.
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(ExitError::failure(error)),
        _ => Ok(()),
    }
}
