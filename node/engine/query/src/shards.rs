//! Parallel processing of the visits of a large site.

use std::{panic::resume_unwind, thread::scope};

use ringtail_scan::Shard;

/// Runs `work` for each shard on its own thread. Returns all results or the first error.
pub(crate) fn map_shards<T: Send, E: Send>(
    threads: usize,
    work: impl Fn(Shard) -> Result<T, E> + Sync,
) -> Result<Vec<T>, E> {
    if threads <= 1 {
        return work(Shard::WHOLE).map(|output| vec![output]);
    }
    scope(|scope| {
        let work = &work;
        let running: Vec<_> = Shard::all(threads)
            .map(|shard| scope.spawn(move || work(shard)))
            .collect();
        let output = running.into_iter().map(|thread| thread.join());
        output
            .map(|output| output.unwrap_or_else(|panic| resume_unwind(panic)))
            .collect()
    })
}
