//! Long work for clients that may go.

use std::{future::pending, time::Duration};

use actix_web::HttpRequest;
use ringtail_proto::ErrorKind;
use ringtail_services::ApiError;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// Some clients close their side once they have asked, and still read.
const HALF_CLOSED_MAX: Duration = Duration::from_secs(1);

/// Noted for each connection: cancelled when its client sends nothing more.
#[derive(Clone)]
pub struct HungUp(pub CancellationToken);

/// Ends the work when nobody waits for it any more.
pub async fn while_waited_for<T>(
    request: &HttpRequest,
    work: impl Future<Output = Result<T, ApiError>>,
) -> Result<T, ApiError> {
    let left = async {
        match request.conn_data::<HungUp>() {
            Some(HungUp(noted)) => noted.cancelled().await,
            None => pending().await,
        }
        sleep(HALF_CLOSED_MAX).await;
    };
    tokio::select! {
        done = work => done,
        () = left => Err(ApiError::new(ErrorKind::Unavailable, "the client has gone")),
    }
}
