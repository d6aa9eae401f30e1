//! Cancellation of long requests when the client disconnects.

use std::{future::pending, time::Duration};

use actix_web::HttpRequest;
use ringtail_proto::ErrorKind;
use ringtail_services::ApiError;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// The grace period after a half-close. Some clients close their sending side after the request and still read the
/// response.
const HALF_CLOSE_GRACE_PERIOD: Duration = Duration::from_secs(1);

/// A per-connection token that is cancelled when the client closes its sending side.
#[derive(Clone)]
pub struct DisconnectToken(pub CancellationToken);

/// Runs `work` and cancels it if the client disconnects.
pub async fn cancel_on_disconnect<T>(
    request: &HttpRequest,
    work: impl Future<Output = Result<T, ApiError>>,
) -> Result<T, ApiError> {
    let disconnected = async {
        match request.conn_data::<DisconnectToken>() {
            Some(DisconnectToken(token)) => token.cancelled().await,
            None => pending().await,
        }
        sleep(HALF_CLOSE_GRACE_PERIOD).await;
    };
    tokio::select! {
        result = work => result,
        () = disconnected => Err(ApiError::new(ErrorKind::Unavailable, "the client disconnected")),
    }
}
