//! The open file limit. The node raises it as far as allowed and derives its connection limit from it.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The file descriptors reserved for the log and the store.
const RESERVED_FILES: u64 = 512;
/// The maximum number of connections, regardless of the system limit.
const CONNECTIONS_MAX: u64 = 50_000;
/// The limit assumed if the system has none.
const UNLIMITED: u64 = 1 << 20;

/// Raises the soft limit on open files to the hard limit. Returns the maximum number of connections for all servers
/// together.
pub(crate) fn raise() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        maximum: limit.maximum,
    };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        tracing::warn!(%error, "cannot raise the open file limit");
    }
    current_connections_max()
}

/// Returns the maximum number of connections under the current limit on open files.
pub(crate) fn current_connections_max() -> u64 {
    connections_max(getrlimit(Resource::Nofile).current.unwrap_or(UNLIMITED))
}

fn connections_max(files: u64) -> u64 {
    files
        .saturating_sub(RESERVED_FILES)
        .clamp(64, CONNECTIONS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_limit_reserves_files_for_log_and_store() {
        for (files, expected) in [(1_024, 512), (256, 64), (20_000, 19_488), (1 << 20, 50_000)] {
            assert_eq!(connections_max(files), expected, "{files}");
        }
    }
}
