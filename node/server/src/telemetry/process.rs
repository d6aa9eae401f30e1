//! The standard Prometheus process metrics.

use metrics_process::collector::collect;

/// Renders the process metrics in the Prometheus text format, omitting those that the system does not provide.
pub(super) fn metrics() -> String {
    // The crate's own exporter is not used, because it rounds the processor time down to whole seconds.
    let process = collect();
    let float = |value: Option<u64>| value.map(|value| value as f64);
    let measured = [
        (
            "process_resident_memory_bytes gauge",
            "Resident memory of the process.",
            float(process.resident_memory_bytes),
        ),
        (
            "process_virtual_memory_bytes gauge",
            "Virtual memory of the process.",
            float(process.virtual_memory_bytes),
        ),
        (
            "process_open_fds gauge",
            "Open files and connections.",
            float(process.open_fds),
        ),
        (
            "process_max_fds gauge",
            "Limit on open files and connections.",
            // Zero stands for no limit.
            float(process.max_fds.filter(|limit| *limit > 0)),
        ),
        (
            "process_cpu_seconds_total counter",
            "Processor time spent.",
            process.cpu_seconds_total,
        ),
        (
            "process_start_time_seconds gauge",
            "Unix time at which the process started.",
            float(process.start_time_seconds),
        ),
    ];
    let mut text = format!(
        "# HELP ringtail_build_info The version that runs.\n# TYPE ringtail_build_info gauge\n\
         ringtail_build_info{{version=\"{}\"}} 1\n\n",
        env!("CARGO_PKG_VERSION")
    );
    for (metric, help, value) in measured {
        let (Some((name, kind)), Some(value)) = (metric.split_once(' '), value) else {
            continue;
        };
        text += &format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_process_metrics_are_plausible() {
        let text = metrics();
        let value = |name: &str| -> f64 {
            let line = text.lines().find_map(|line| line.strip_prefix(name));
            line.expect(name).trim().parse().unwrap()
        };
        let memory = value("process_resident_memory_bytes ");
        assert!(memory > 1e6 && memory < value("process_virtual_memory_bytes "));
        let open = value("process_open_fds ");
        assert!((3.0..=value("process_max_fds ")).contains(&open), "{open}");
        assert!(value("process_cpu_seconds_total ") < 1e6);
        let started = value("process_start_time_seconds ");
        let now = jiff::Timestamp::now().as_second() as f64;
        assert!((now - 86_400.0..=now + 1.0).contains(&started), "{started}");
    }
}
