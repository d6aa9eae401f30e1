//! Classification and retrying of object store failures.

use std::{future::Future, io, time::Duration};

use ringtail_runtime::Backoff;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    error::ArchiveError,
    health::{HealthAspect, StoreHealth},
};

/// The delay between attempts.
const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(5));

/// The time limits for requests to a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StoreRetryPolicy {
    /// No attempt starts later than this after the first.
    pub(crate) retry_ms_max: u64,
    /// The timeout of one attempt.
    pub(crate) attempt_ms_max: u64,
}

/// Retries a request until it succeeds, fails permanently or exceeds the retry policy. A first transient failure does
/// not mark the store as unhealthy, because stores are occasionally busy.
pub(crate) async fn with_retries<T, Attempt>(
    policy: StoreRetryPolicy,
    health: &StoreHealth,
    action: &'static str,
    path: &str,
    attempt: impl Fn() -> Attempt,
) -> Result<T, ArchiveError>
where
    Attempt: Future<Output = object_store::Result<T>>,
{
    let aspect = HealthAspect::for_action(action);
    let started = Instant::now();
    let mut attempts = 0;
    loop {
        attempts += 1;
        let outcome = timeout(Duration::from_millis(policy.attempt_ms_max), attempt()).await;
        let message = match outcome {
            Ok(Ok(value)) => {
                health.record_success(aspect);
                return Ok(value);
            }
            Ok(Err(error)) => match permanent_error(action, path, &error) {
                Some(error @ ArchiveError::Missing { .. }) => {
                    health.record_success(aspect);
                    return Err(error);
                }
                Some(error) => {
                    health.record_failure(aspect, error.to_string());
                    return Err(error);
                }
                None => error.to_string(),
            },
            Err(_) => format!("no response within {} ms", policy.attempt_ms_max),
        };
        if attempts > 1 {
            health.record_failure(
                aspect,
                format!("the object store cannot {action} {path}: {message}"),
            );
        }
        let pause = RETRY_BACKOFF.after(attempts);
        if started.elapsed() + pause > Duration::from_millis(policy.retry_ms_max) {
            return Err(ArchiveError::Unavailable {
                action,
                path: path.to_owned(),
                attempts,
                message,
            });
        }
        tracing::debug!(action, path, attempts, %message, "object store failed, trying again");
        sleep(pause).await;
    }
}

/// Converts a permanent failure. Returns `None` if the failure may be transient.
fn permanent_error(
    action: &'static str,
    path: &str,
    error: &object_store::Error,
) -> Option<ArchiveError> {
    use object_store::Error;
    let path = path.to_owned();
    let message = error.to_string();
    match error {
        Error::NotFound { .. } if action != "write" => Some(ArchiveError::Missing { path }),
        Error::NotFound { .. }
        | Error::InvalidPath { .. }
        | Error::NotSupported { .. }
        | Error::AlreadyExists { .. }
        | Error::Precondition { .. }
        | Error::NotModified { .. }
        | Error::NotImplemented { .. }
        | Error::PermissionDenied { .. }
        | Error::Unauthenticated { .. }
        | Error::UnknownConfigurationKey { .. } => Some(ArchiveError::Rejected {
            action,
            path,
            message,
        }),
        _ => match io_error(error)?.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                Some(ArchiveError::Full { path, message })
            }
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                Some(ArchiveError::Rejected {
                    action,
                    path,
                    message,
                })
            }
            _ => None,
        },
    }
}

/// Returns true if the store does not support create-if-absent writes. Some S3 stores respond with 501, and some file
/// systems have no hard links.
pub(crate) fn lacks_conditional_writes(error: &object_store::Error) -> bool {
    use object_store::Error;
    match error {
        Error::NotImplemented { .. } | Error::NotSupported { .. } => true,
        // The client exposes the server's status code only in the error text.
        Error::Generic { source, .. } if source.to_string().contains("status code: 501 ") => true,
        _ => io_error(error).is_some_and(|error| {
            let kind = error.kind();
            matches!(
                kind,
                io::ErrorKind::PermissionDenied | io::ErrorKind::Unsupported
            )
        }),
    }
}

/// Returns the underlying I/O error, if there is one.
fn io_error<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a io::Error> {
    match error.downcast_ref::<io::Error>() {
        Some(error) => Some(error),
        None => io_error(error.source()?),
    }
}
