//! Enforces the access policy of a gRPC call before its message is read.

use std::task::{Context, Poll};

use futures::future::BoxFuture;
use ringtail_api_model::AccessPolicy;
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller, RequestTarget, bearer_secret},
};
use tonic::{
    Request, Status,
    body::Body,
    codegen::{Service, http},
    server::NamedService,
};

/// A gRPC service that serves only calls that satisfy their policy.
#[derive(Clone)]
pub(super) struct AuthorizedService<S> {
    access: AccessControl,
    inner: S,
}

impl<S> AuthorizedService<S> {
    pub(super) fn new(access: &AccessControl, inner: S) -> Self {
        let access = access.clone();
        Self { access, inner }
    }

    fn authorized_caller(&self, request: &http::Request<Body>) -> Result<ApiCaller, Status> {
        let path = request.uri().path();
        let policy = AccessPolicy::of_rpc(path)
            .ok_or_else(|| Status::unimplemented(format!("unknown call {path}")))?;
        let header = request.headers().get(http::header::AUTHORIZATION);
        let caller = self
            .access
            .authenticate(bearer_secret(header.and_then(|value| value.to_str().ok()))?)?;
        self.access
            .authorize(&caller, policy, &RequestTarget::default())?;
        // As over HTTP, reading and revoking do not count as changes.
        if policy.is_administrative() && !path.contains("/List") && !is_revocation(path) {
            self.access.count_change(&caller, None)?;
        }
        Ok(caller)
    }
}

impl<S: NamedService> NamedService for AuthorizedService<S> {
    const NAME: &'static str = S::NAME;
}

impl<
    S: Service<http::Request<Body>, Response = http::Response<Body>, Future: Send>
        + Clone
        + Send
        + 'static,
> Service<http::Request<Body>> for AuthorizedService<S>
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<S::Response, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: http::Request<Body>) -> Self::Future {
        let (caller, access, next) = (
            self.authorized_caller(&request),
            self.access.clone(),
            self.inner.clone(),
        );
        // Only the service that was polled is known to be ready.
        let mut inner = std::mem::replace(&mut self.inner, next);
        let is_limited = !is_revocation(request.uri().path());
        let admission = async move {
            let caller = caller?;
            let turn = if is_limited {
                access.wait_for_turn(&caller, None).await?
            } else {
                None
            };
            Ok::<_, Status>((caller, turn))
        };
        Box::pin(async move {
            match admission.await {
                Ok((caller, _turn)) => {
                    request.extensions_mut().insert(caller);
                    inner.call(request).await
                }
                Err(status) => Ok(status.into_http()),
            }
        })
    }
}

fn is_revocation(path: &str) -> bool {
    path.ends_with("/RevokeKey")
}

/// Returns the caller that [`AuthorizedService`] accepted.
pub(super) fn caller<T>(request: &Request<T>) -> Result<ApiCaller, ApiError> {
    let caller = request.extensions().get::<ApiCaller>().cloned();
    caller.ok_or_else(|| ApiError::internal("a gRPC service is not wrapped in AuthorizedService"))
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use prost_types::FileDescriptorSet;
    use ringtail_api_model::RPC_POLICIES;
    use ringtail_proto::wire::DESCRIPTORS;

    use super::*;

    /// Returns the paths of all calls in the `.proto` files.
    fn declared_calls() -> Vec<String> {
        let mut calls = Vec::new();
        let sets = [DESCRIPTORS, ringtail_data_api::wire::DESCRIPTORS];
        for file in sets
            .into_iter()
            .flat_map(|set| FileDescriptorSet::decode(set).unwrap().file)
        {
            for service in &file.service {
                let prefix = format!("/{}.{}", file.package(), service.name());
                calls.extend(
                    service
                        .method
                        .iter()
                        .map(|method| format!("{prefix}/{}", method.name())),
                );
            }
        }
        calls
    }

    #[test]
    fn every_rpc_has_a_policy_and_every_policy_has_an_rpc() {
        let calls = declared_calls();
        for call in &calls {
            assert!(
                AccessPolicy::of_rpc(call).is_some(),
                "add {call} to RPC_POLICIES"
            );
        }
        for (name, _) in RPC_POLICIES.iter().filter(|(name, _)| !name.ends_with('*')) {
            assert!(
                calls.contains(&format!("/{name}")),
                "{name} is not in a .proto file"
            );
        }
        assert_eq!(
            AccessPolicy::of_rpc("/ringtail.v1.Admin/AddSiteLater"),
            None
        );
    }
}
