//! The failure of one attempt to deliver a message.

use std::{fmt::Display, time::Duration};

use tokio::time::timeout;

use crate::untrusted_text::sanitize;

/// The reason why a delivery attempt failed.
#[derive(Clone, Debug)]
pub struct DeliveryError {
    /// The reason, as one short line.
    pub message: String,
    /// True if retrying would fail in the same way.
    pub is_permanent: bool,
    /// The delay that the receiver requested before the next attempt.
    pub(crate) retry_after: Duration,
}

impl DeliveryError {
    /// Creates an error after which the delivery is retried.
    pub fn temporary(message: impl Display) -> Self {
        let message = sanitize(&message.to_string());
        Self {
            message,
            is_permanent: false,
            retry_after: Duration::ZERO,
        }
    }

    /// Creates an error that ends the delivery.
    pub fn permanent(message: impl Display) -> Self {
        Self {
            is_permanent: true,
            ..Self::temporary(message)
        }
    }
}

/// Runs one step of an attempt, which fails temporarily if it exceeds its time limit.
pub(crate) async fn within<T>(
    limit: Duration,
    step: impl Future<Output = T>,
) -> Result<T, DeliveryError> {
    let result = timeout(limit, step).await;
    result.map_err(|_elapsed| DeliveryError::temporary(format!("no response within {limit:?}")))
}
