//! A progress bar on stderr for commands that wait for a node.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use crate::exit::ExitError;

/// The interval between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const TEMPLATE: &str = "{prefix} {bar:40} {percent:>3}% {msg}";

/// Calls `poll`, which updates the bar, until it returns a result.
pub(super) async fn poll_until_done<T>(
    name: &str,
    mut poll: impl AsyncFnMut(&ProgressBar) -> Result<Option<T>, ExitError>,
) -> Result<T, ExitError> {
    let bar = ProgressBar::with_draw_target(Some(1), ProgressDrawTarget::stderr());
    if let Ok(style) = ProgressStyle::with_template(TEMPLATE) {
        bar.set_style(style);
    }
    bar.set_prefix(name.to_owned());
    loop {
        if let Some(result) = poll(&bar).await? {
            bar.finish_and_clear();
            return Ok(result);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
