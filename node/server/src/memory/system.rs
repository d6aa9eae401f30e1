//! The memory of the machine, the container and the process, as Linux reports it.

use std::{fs, path::Path};

/// Returns the memory of the machine, or the limit of the process's control group if that is lower.
pub(super) fn memory_bytes() -> Option<u64> {
    let machine = read_kibibytes("/proc/meminfo", "MemTotal:");
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let container = control_group_limit(Path::new("/sys/fs/cgroup"), &groups);
    machine.into_iter().chain(container).min()
}

/// Returns the resident memory of the process.
pub(super) fn resident_bytes() -> Option<u64> {
    read_kibibytes("/proc/self/status", "VmRSS:")
}

/// Reads a line such as `MemTotal: 4096 kB` and returns its value in bytes.
fn read_kibibytes(path: &str, label: &str) -> Option<u64> {
    let text = fs::read_to_string(path).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(label))?;
    value
        .split_whitespace()
        .next()?
        .parse::<u64>()
        .ok()?
        .checked_mul(1 << 10)
}

/// Returns the lowest memory limit of the listed groups and their ancestors, in either version of control groups.
fn control_group_limit(root: &Path, groups: &str) -> Option<u64> {
    let files = groups.lines().filter_map(|line| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        match controllers {
            "" => Some((root.to_owned(), group, "memory.max")),
            "memory" => Some((root.join("memory"), group, "memory.limit_in_bytes")),
            _ => None,
        }
    });
    let limits = files.flat_map(|(root, group, file)| {
        Path::new(group).ancestors().filter_map(move |group| {
            // A group without a limit has the value `max`.
            let limit = fs::read_to_string(root.join(group).join(file)).ok()?;
            limit.trim().parse::<u64>().ok()
        })
    });
    limits.min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lowest_limit_of_a_group_and_its_ancestors_applies() {
        let root = tempfile::tempdir().unwrap();
        for (path, limit) in [
            ("pods/memory.max", "1000\n"),
            ("pods/node/memory.max", "max\n"),
            ("pods/small/memory.max", "10\n"),
            ("memory/memory.limit_in_bytes", "500\n"),
        ] {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, limit).unwrap();
        }
        for (groups, expected) in [
            ("0::/pods/node\n", Some(1_000)),
            ("0::/pods/small\n", Some(10)),
            ("0::/\n", None),
            // A container sees its own group at the root, under the path that the group has on the host.
            ("5:cpu:/docker/a\n4:memory:/docker/a\n", Some(500)),
            ("", None),
        ] {
            assert_eq!(
                control_group_limit(root.path(), groups),
                expected,
                "{groups}"
            );
        }
    }

    #[test]
    fn process_fits_into_the_machine() {
        assert!((1 << 20..memory_bytes().unwrap()).contains(&resident_bytes().unwrap()));
    }
}
