//! Lets any node accept a sign-in link. A code ends with the id of the node that holds it, and other nodes forward it
//! there.

use std::{sync::Arc, time::Duration};

use ringtail_metadata::Secret;
use ringtail_peers::Peers;
use ringtail_proto::{
    ErrorKind, NodeId,
    wire::peer::{
        ExchangeCodeReply, ExchangeCodeRequest,
        sign_in_codes_client::SignInCodesClient,
        sign_in_codes_server::{SignInCodes, SignInCodesServer},
    },
};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::sign_in_links::{SignInLinks, invalid_code};
use crate::{error::ApiError, quotas::SharePermit};

/// The time limit for the other node's response.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(10);

/// The sign-in links of the whole ring.
#[derive(Clone)]
pub struct SignInService {
    pub(crate) node: NodeId,
    pub(crate) peers: Peers,
    pub(crate) local: Arc<SignInLinks>,
}

impl SignInService {
    /// Creates a code that any node exchanges for `token`.
    pub fn create(
        &self,
        token: Secret,
        acquire: impl FnOnce() -> Result<SharePermit, ApiError>,
    ) -> Result<String, ApiError> {
        let code = self.local.create(token, acquire)?;
        Ok(format!("{code}-{}", self.node.0))
    }

    /// Consumes a code at the node that created it, and returns its token.
    pub async fn exchange(&self, code: &str) -> Result<Secret, ApiError> {
        let (code, node) = code.split_once('-').ok_or_else(invalid_code)?;
        let node = NodeId(node.parse().map_err(|_| invalid_code())?);
        if node == self.node {
            return self.local.exchange(code);
        }
        let channel = self.peers.channel(node).ok_or_else(invalid_code)?;
        let mut client = SignInCodesClient::new(channel);
        let code = code.to_owned();
        let exchanging = client.exchange(ExchangeCodeRequest { code });
        let Ok(Ok(reply)) = timeout(FORWARD_TIMEOUT, exchanging).await else {
            let message = "the node that created this sign-in link does not respond";
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        };
        let token = reply.into_inner().token;
        token
            .as_deref()
            .and_then(Secret::from_text)
            .ok_or_else(invalid_code)
    }

    /// Returns the service for other nodes. It must be restricted to ring members.
    pub(crate) fn server(&self) -> SignInCodesServer<Self> {
        SignInCodesServer::new(self.clone())
    }
}

#[tonic::async_trait]
impl SignInCodes for SignInService {
    async fn exchange(
        &self,
        request: Request<ExchangeCodeRequest>,
    ) -> Result<Response<ExchangeCodeReply>, Status> {
        let token = self.local.exchange(&request.get_ref().code).ok();
        let token = token.map(|token| token.expose().to_owned());
        Ok(Response::new(ExchangeCodeReply { token }))
    }
}
