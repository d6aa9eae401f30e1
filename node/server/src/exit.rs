//! Maps the errors of membership and of the data directory to exit codes.

pub(crate) use ringtail_cli::exit::{ExitError, ExitKind};
use ringtail_membership::{MembershipError, MembershipErrorKind};

/// Converts an error into the exit code and message with which the process ends.
pub(crate) fn exit_error(error: impl Into<MembershipError>) -> ExitError {
    let error = error.into();
    let exit = match error.kind {
        MembershipErrorKind::Usage => ExitKind::Usage,
        MembershipErrorKind::DataDirectory => ExitKind::DataDirectory,
        MembershipErrorKind::Address => ExitKind::Address,
        MembershipErrorKind::Left => ExitKind::Removed,
        MembershipErrorKind::Failure => ExitKind::Failure,
    };
    ExitError::new(exit, error)
}
