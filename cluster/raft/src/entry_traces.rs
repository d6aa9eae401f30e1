//! The traces of sampled commands, which accompany log entries to the followers but are never stored.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use openraft::EntryPayload;
use parking_lot::Mutex;
use ringtail_runtime::trace::TraceParent;

use crate::types::{Entry, LogId};

/// The number of traces that a group keeps. An entry that is read after this many newer ones is no longer traced.
const TRACES_MAX: usize = 256;

/// The traces of a group's latest sampled entries. Nothing is allocated or locked until the first one arrives.
#[derive(Debug, Default)]
pub(crate) struct EntryTraces(OnceLock<Mutex<BTreeMap<LogId, TraceParent>>>);

impl EntryTraces {
    /// Keeps the trace of an entry that is being appended to the log.
    pub(crate) fn record(&self, entry: &Entry) {
        let Some(trace) = trace_of(entry) else {
            return;
        };
        let mut traces = self.0.get_or_init(Mutex::default).lock();
        traces.insert(entry.log_id, trace.clone());
        if traces.len() > TRACES_MAX {
            traces.pop_first();
        }
    }

    /// Adds the trace to an entry that was read from the log.
    pub(crate) fn restore(&self, mut entry: Entry) -> Entry {
        if let Some(traces) = self.0.get()
            && let Some(trace) = traces.lock().get(&entry.log_id)
        {
            set_trace(&mut entry, trace.clone());
        }
        entry
    }
}

/// Returns the trace of an entry if it is a sampled command.
pub(crate) fn trace_of(entry: &Entry) -> Option<&TraceParent> {
    match &entry.payload {
        EntryPayload::Normal(command) if command.trace.is_sampled() => Some(&command.trace),
        _ => None,
    }
}

/// Sets the trace of an entry if it is a command.
pub(crate) fn set_trace(entry: &mut Entry, trace: TraceParent) {
    if let EntryPayload::Normal(command) = &mut entry.payload {
        command.trace = trace;
    }
}
