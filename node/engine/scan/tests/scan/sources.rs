//! Creates the sources of scans for tests and benchmarks.

use ringtail_analytics::SiteView;
use ringtail_proto::{Generation, RowReader};
use ringtail_scan::{ScanCache, ScanLimits, ScanSource};

/// Returns a cache without room for hours.
pub fn cache() -> ScanCache {
    ScanCache::new(0, 1 << 30)
}

/// Returns a source with one thread, and with the limits of a large node.
pub fn source<'a>(
    view: &'a SiteView,
    rows: &'a dyn RowReader,
    cache: &'a ScanCache,
) -> ScanSource<'a> {
    ScanSource {
        view,
        rows,
        generation: Generation(0),
        cache,
        limits: ScanLimits {
            rows_max: usize::MAX,
            read_bytes_max: None,
            window_bytes: 64 << 20,
            ids_bytes_max: 256 << 20,
            links_bytes_max: 256 << 20,
        },
        is_cancelled: &|| false,
        run_on_threads: &|work| work(),
        read_bytes: 0.into(),
    }
}

pub fn on_two_threads(work: &(dyn Fn() + Sync)) {
    std::thread::scope(|scope| {
        scope.spawn(work);
        work();
    });
}
