//! Which failures of a store pass by themselves, and how long we wait for that.

use std::{future::Future, io, time::Duration};

use ringtail_runtime::Backoff;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    contact::{Concern, Contact},
    error::ArchiveError,
};

/// Between attempts.
const PAUSE: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(5));

/// How patient we are with a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Patience {
    /// No attempt begins later than this after the first.
    pub(crate) retry_ms_max: u64,
    /// An attempt that takes longer failed.
    pub(crate) attempt_ms_max: u64,
}

/// Tries until it works, until the failure is one that stays, or until patience ends. The first failure that passes is no
/// news: stores are busy now and then.
pub(crate) async fn with_retries<T, Attempt>(
    patience: Patience,
    contact: &Contact,
    doing: &'static str,
    path: &str,
    attempt: impl Fn() -> Attempt,
) -> Result<T, ArchiveError>
where
    Attempt: Future<Output = object_store::Result<T>>,
{
    let concern = Concern::of(doing);
    let started = Instant::now();
    let mut attempts = 0;
    loop {
        attempts += 1;
        let outcome = timeout(Duration::from_millis(patience.attempt_ms_max), attempt()).await;
        let message = match outcome {
            Ok(Ok(value)) => {
                contact.renew(concern);
                return Ok(value);
            }
            Ok(Err(error)) => match lasting(doing, path, &error) {
                Some(error @ ArchiveError::Missing { .. }) => {
                    contact.renew(concern);
                    return Err(error);
                }
                Some(error) => {
                    contact.lose(concern, error.to_string());
                    return Err(error);
                }
                None => error.to_string(),
            },
            Err(_) => format!("no answer within {} ms", patience.attempt_ms_max),
        };
        if attempts > 1 {
            contact.lose(
                concern,
                format!("the object store cannot {doing} {path}: {message}"),
            );
        }
        let pause = PAUSE.after(attempts);
        if started.elapsed() + pause > Duration::from_millis(patience.retry_ms_max) {
            return Err(ArchiveError::Unavailable {
                doing,
                path: path.to_owned(),
                attempts,
                message,
            });
        }
        tracing::debug!(doing, path, attempts, %message, "object store failed, trying again");
        sleep(pause).await;
    }
}

/// The error of a failure that another attempt would meet again.
fn lasting(doing: &'static str, path: &str, error: &object_store::Error) -> Option<ArchiveError> {
    use object_store::Error;
    let path = path.to_owned();
    let message = error.to_string();
    match error {
        Error::NotFound { .. } if doing != "write" => Some(ArchiveError::Missing { path }),
        Error::NotFound { .. }
        | Error::InvalidPath { .. }
        | Error::NotSupported { .. }
        | Error::AlreadyExists { .. }
        | Error::Precondition { .. }
        | Error::NotModified { .. }
        | Error::NotImplemented { .. }
        | Error::PermissionDenied { .. }
        | Error::Unauthenticated { .. }
        | Error::UnknownConfigurationKey { .. } => Some(ArchiveError::Refused {
            doing,
            path,
            message,
        }),
        _ => match io_error(error)?.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                Some(ArchiveError::Full { path, message })
            }
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
                Some(ArchiveError::Refused {
                    doing,
                    path,
                    message,
                })
            }
            _ => None,
        },
    }
}

/// True when a store cannot write what is not there yet under that very condition: some S3 stores answer 501, and some file
/// systems have no hard links.
pub(crate) fn knows_no_conditions(error: &object_store::Error) -> bool {
    use object_store::Error;
    match error {
        Error::NotImplemented { .. } | Error::NotSupported { .. } => true,
        // Of a server's answer the client tells nothing but the text.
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

/// What the system said, when it was the system.
fn io_error<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a io::Error> {
    match error.downcast_ref::<io::Error>() {
        Some(error) => Some(error),
        None => io_error(error.source()?),
    }
}
