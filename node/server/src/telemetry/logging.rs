//! Log filtering, formatting and output.

use std::{
    borrow::Cow,
    io::{self, IsTerminal as _, Write},
};

use serde::{Deserialize, Serialize};
use tracing::{Level, level_filters::LevelFilter};
use tracing_subscriber::{
    Registry,
    filter::{ParseError, Targets},
    fmt,
    layer::SubscriberExt as _,
    reload,
    util::SubscriberInitExt as _,
};

use super::traces::TraceExport;
use crate::exit::ExitError;

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// A handle for changing the log filter at run time.
pub(crate) struct LogFilterHandle(reload::Handle<Targets, Registry>);

impl LogFilterHandle {
    /// Starts logging to stderr, and passes sampled spans to `traces`.
    ///
    /// # Errors
    ///
    /// Fails if `levels` is not a valid filter.
    pub(crate) fn start(
        levels: &str,
        format: LogFormat,
        traces: Option<&TraceExport>,
    ) -> Result<Self, ExitError> {
        let (levels, handle) = reload::Layer::new(targets(levels).map_err(ExitError::failure)?);
        let is_json = format == LogFormat::Json;
        let text = fmt::layer()
            .with_ansi(io::stderr().is_terminal())
            .with_writer(|| StderrWriter)
            // The layer would report a failed write to stderr as well, which would end the process.
            .log_internal_errors(false);
        let json = fmt::layer()
            .json()
            .flatten_event(true)
            .with_writer(|| StderrWriter)
            .log_internal_errors(false);
        tracing_subscriber::registry()
            .with(levels)
            .with((!is_json).then_some(text))
            .with(is_json.then_some(json))
            .with(traces.map(TraceExport::layer))
            .try_init()
            .map_err(ExitError::failure)?;
        Ok(Self(handle))
    }

    /// Replaces the log filter.
    ///
    /// # Errors
    ///
    /// Fails if `levels` is not a valid filter.
    pub(crate) fn set_levels(&self, levels: &str) -> Result<(), ExitError> {
        let levels = targets(levels).map_err(ExitError::failure)?;
        self.0.reload(levels).map_err(ExitError::failure)
    }
}

/// Validates a log filter.
pub(crate) fn check_levels(levels: &str) -> Result<(), String> {
    let checked = match unknown_directive(levels) {
        Some(word) => Err(format!(
            "{word:?} is not a level; to select a module, write {word}=trace"
        )),
        None => targets(levels).map(drop).map_err(|error| error.to_string()),
    };
    checked.map_err(|error| {
        format!(
            "{levels:?} is not a valid log filter ({error}); use for example info, or \
             ringtail_partition=debug,warn"
        )
    })
}

/// Returns the first directive that is neither a level nor a module of this program. The filter syntax takes such a
/// word for a module, so a mistyped level would turn all logging off.
fn unknown_directive(filter: &str) -> Option<&str> {
    let mut directives = filter.split(',').map(str::trim);
    directives.find(|directive| {
        let is_module = directive.starts_with("ringtail") || directive.contains(['=', '_', ':']);
        !is_module && directive.parse::<LevelFilter>().is_err()
    })
}

/// Parses a log filter, which defaults to `info`, and restricts verbose libraries.
fn targets(filter: &str) -> Result<Targets, ParseError> {
    let targets = match filter.trim() {
        "" => Targets::new().with_default(Level::INFO),
        filter => filter.parse()?,
    };
    Ok(targets
        // These spans exist only for sampled requests, and are exported at any log level.
        .with_target(ringtail_runtime::trace::TARGET, Level::INFO)
        .with_target("openraft", Level::ERROR)
        // The mirror logs its own connection errors.
        .with_target("scylla", LevelFilter::OFF)
        .with_target("fjall", Level::WARN)
        .with_target("lsm_tree", Level::WARN)
        .with_target("actix_server", Level::WARN))
}

/// A writer to stderr that ignores errors, because stderr may be full or closed.
struct StderrWriter;

impl Write for StderrWriter {
    fn write(&mut self, entry: &[u8]) -> io::Result<usize> {
        // There is no other way to report this error.
        let _ = io::stderr().write_all(&one_line(entry));
        Ok(entry.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Joins a multi-line entry into one line. Entries can quote plans or user input.
fn one_line(entry: &[u8]) -> Cow<'_, [u8]> {
    let text = entry.trim_ascii_end();
    if !text.contains(&b'\n') {
        return Cow::Borrowed(entry);
    }
    let parts: Vec<&[u8]> = text
        .split(|byte| *byte == b'\n')
        .map(<[u8]>::trim_ascii)
        .collect();
    let mut line = parts.join(b"; ".as_slice());
    line.push(b'\n');
    Cow::Owned(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_selects_the_requested_levels() {
        let check = |filter: &str, target: &str, level: Level, expected: bool| {
            let targets = targets(filter).unwrap();
            let found = targets.would_enable(target, &level);
            assert_eq!(found, expected, "{filter}: {target} {level}");
        };
        check("", "ringtail", Level::INFO, true);
        check("", "ringtail", Level::DEBUG, false);
        check("", "openraft::engine", Level::WARN, false);
        check(
            "ringtail_raft=debug,warn",
            "ringtail_raft::log",
            Level::DEBUG,
            true,
        );
        check("ringtail_raft=debug,warn", "ringtail", Level::INFO, false);
        check("debug", "fjall", Level::INFO, false);
        assert!(check_levels("ringtail=loud").is_err());
    }

    #[test]
    fn an_entry_is_one_line() {
        let check = |entry: &str, expected: &str| {
            let line = one_line(entry.as_bytes());
            assert_eq!(std::str::from_utf8(&line).unwrap(), expected);
        };
        check("INFO ready\n", "INFO ready\n");
        check(
            "INFO plan=2 moves\n  1 -> 2\n  2 -> 3\n",
            "INFO plan=2 moves; 1 -> 2; 2 -> 3\n",
        );
    }
}
