//! Ensures that no process outlives the step or test that started it.
//!
//! This process adopts the orphans of its children, so a server that a failed test left running is found, reported and
//! killed by its id.

use std::fs;

use anyhow::{Context, bail};
use rustix::process::{
    Pid, Signal, WaitOptions, getpid, kill_process, kill_process_group, set_child_subreaper,
    waitpgid, waitpid,
};

/// Makes this process the parent of all future orphans of its children.
pub(crate) fn adopt_orphans() -> anyhow::Result<()> {
    set_child_subreaper(Some(getpid())).context("cannot adopt orphaned processes")
}

/// Kills the processes that the last step left running. Fails with their names if there were any.
pub(crate) fn check_no_leftovers() -> anyhow::Result<()> {
    let mut leftovers = Vec::new();
    for (pid, name) in children()? {
        // An orphan that has already exited only needs to be reaped.
        if !has_exited(pid) {
            leftovers.push(format!("{name} ({})", pid.as_raw_nonzero()));
            kill_and_reap(pid)?;
        }
    }
    if !leftovers.is_empty() {
        bail!(
            "killed processes that were left running: {}",
            leftovers.join(", ")
        );
    }
    Ok(())
}

/// Kills the rest of a process group whose leader has exited, and returns the names of the processes that were still
/// running.
///
/// Orphans must have been adopted, so that the children of each killed process can be reaped too.
pub(crate) fn kill_group(group: Pid) -> anyhow::Result<Vec<String>> {
    let members = processes()?;
    let running = members.iter().filter(|process| {
        process.group == group.as_raw_nonzero().get() && !matches!(process.state, 'Z' | 'X')
    });
    let leftovers: Vec<String> = running
        .map(|process| format!("{} ({})", process.name, process.id))
        .collect();
    if !leftovers.is_empty() {
        // The group may have exited in the meantime.
        let _ = kill_process_group(group, Signal::KILL);
    }
    while let Ok(Some(_)) = waitpgid(group, WaitOptions::empty()) {}
    Ok(leftovers)
}

fn has_exited(pid: Pid) -> bool {
    !matches!(waitpid(Some(pid), WaitOptions::NOHANG), Ok(None))
}

fn kill_and_reap(pid: Pid) -> anyhow::Result<()> {
    kill_process(pid, Signal::KILL).context("cannot kill a process that a step left running")?;
    waitpid(Some(pid), WaitOptions::empty()).context("cannot reap a killed process")?;
    Ok(())
}

/// Returns the id and name of each direct child.
fn children() -> anyhow::Result<Vec<(Pid, String)>> {
    let own_pid = getpid().as_raw_nonzero().get();
    let ours = processes()?
        .into_iter()
        .filter(|process| process.parent == own_pid);
    Ok(ours
        .filter_map(|process| Some((Pid::from_raw(process.id)?, process.name)))
        .collect())
}

/// A process as described by `/proc/PID/stat`.
#[derive(Debug, PartialEq, Eq)]
struct Process {
    id: i32,
    name: String,
    state: char,
    parent: i32,
    group: i32,
}

/// Returns all visible processes.
fn processes() -> anyhow::Result<Vec<Process>> {
    let mut found = Vec::new();
    for entry in fs::read_dir("/proc").context("/proc")? {
        // A process may exit during the listing, and not every entry is a process.
        let stat = fs::read_to_string(entry?.path().join("stat")).unwrap_or_default();
        found.extend(parse_stat(&stat));
    }
    Ok(found)
}

/// Parses `PID (NAME) STATE PARENT GROUP …`. The name may contain spaces and parentheses.
fn parse_stat(stat: &str) -> Option<Process> {
    let (head, tail) = stat.rsplit_once(')')?;
    let (id, name) = head.split_once(" (")?;
    let mut tail = tail.split_whitespace();
    Some(Process {
        id: id.parse().ok()?,
        name: name.to_owned(),
        state: tail.next()?.chars().next()?,
        parent: tail.next()?.parse().ok()?,
        group: tail.next()?.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_with_spaces_and_parentheses_is_parsed() {
        let expected = Process {
            id: 17,
            name: "a (b) c".to_owned(),
            state: 'S',
            parent: 42,
            group: 16,
        };
        assert_eq!(parse_stat("17 (a (b) c) S 42 16 17 0 -1"), Some(expected));
        assert_eq!(parse_stat("nonsense"), None);
    }
}
