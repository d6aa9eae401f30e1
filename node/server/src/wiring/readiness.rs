//! The startup steps between opening the groups and becoming ready.

use std::{sync::Arc, time::Duration};

use futures::future::{join_all, try_join_all};
use ringtail_gateway::CollectorService;
use ringtail_membership::{
    LifecycleState, check_feature_level,
    data_directory::{BOOTSTRAP_NODE, DataDirectory},
};
use ringtail_metadata::{Actor, Key, Metadata, MetadataError, NewKey, Scope};
use ringtail_proto::wire::v1::collector_server::CollectorServer;
use ringtail_raft::Group;
use tokio::time::timeout;

use super::RunningNode;
use crate::exit::{ExitError, exit_error};

/// How long a node in a multi-node ring waits for its groups' leaders before it serves anyway.
const LEADERS_WAIT_MAX: Duration = Duration::from_secs(10);
/// The delay between attempts to fetch the ring's salts.
const SALTS_RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The delay between attempts to register a new admin token.
const TOKEN_RETRY_INTERVAL: Duration = Duration::from_secs(1);

impl RunningNode {
    /// Waits until every group has applied its log, then delivers pending settings. Replay has no time limit, because a
    /// restart would only repeat it.
    pub(crate) async fn become_ready(&self, data: &DataDirectory) -> Result<(), ExitError> {
        self.wait_for_leaders().await?;
        if !self.is_single_node() {
            self.catch_up().await?;
        }
        // Check again, because replaying the log may have raised the ring's feature level.
        let level = self.node_info.feature_level;
        check_feature_level(&self.metadata.view(), level).map_err(exit_error)?;
        if let Err(error) = self.settings.push_all().await {
            tracing::warn!(%error, "cannot deliver pending settings; will retry");
        }
        ensure_admin_token(&self.metadata, data, &self.actor).await?;
        // Load rules and databases concurrently with the first requests, which wait only for the parts they need. An
        // unoptimized build loads them on first use, because most nodes in tests never need them.
        if !cfg!(debug_assertions) {
            let gateway = Arc::clone(&self.gateway);
            tokio::task::spawn_blocking(move || gateway.warm_up());
        }
        self.health.advance(LifecycleState::Ready);
        self.grpc_health
            .set_serving::<CollectorServer<CollectorService>>()
            .await;
        Ok(())
    }

    /// Waits until every local group has a leader. In a multi-node ring this can time out; events for a leaderless
    /// group are then spooled.
    async fn wait_for_leaders(&self) -> Result<(), ExitError> {
        let groups = self.raft.groups();
        let led = groups.iter().map(Group::ready);
        if self.is_single_node() {
            let led = try_join_all(led).await;
            return led.map(drop).map_err(ExitError::failure);
        }
        // A group that closes meanwhile has moved to other nodes. `Self::failed` reports actual failures.
        if timeout(LEADERS_WAIT_MAX, join_all(led)).await.is_err() {
            tracing::warn!("some groups have no leader yet");
        }
        Ok(())
    }

    /// Fetches the ring's current sites, keys and salts before the first event is accepted. After a timeout the node
    /// continues with its local state, because the other nodes may be down.
    async fn catch_up(&self) -> Result<(), ExitError> {
        let salts = self.salts_follower()?;
        let caught_up = async {
            if let Err(error) = self.metadata.read_barrier().await {
                tracing::warn!(%error, "cannot refresh the metadata; using that of the last run");
            }
            while let Err(error) = salts.fetch().await {
                tracing::debug!(error, "cannot fetch the salts; retrying");
                tokio::time::sleep(SALTS_RETRY_INTERVAL).await;
            }
        };
        if timeout(LEADERS_WAIT_MAX, caught_up).await.is_err() {
            tracing::warn!("cannot fetch the salts; using those of the last run or new ones");
        }
        Ok(())
    }
}

/// Creates the admin token on the first start. The token is written before its key is registered, so the next start can
/// recover from a crash in between.
async fn ensure_admin_token(
    metadata: &Metadata,
    data: &DataDirectory,
    actor: &Actor,
) -> Result<(), ExitError> {
    let secret = match data.admin_token().map_err(exit_error)? {
        Some(secret) => secret,
        None if metadata.view().key_count() > 0 || data.identity.node != BOOTSTRAP_NODE => {
            return Ok(());
        }
        None => {
            let secret = metadata.new_secret(Scope::Admin);
            data.write_admin_token(&secret).map_err(exit_error)?;
            secret
        }
    };
    let key = NewKey {
        name: "admin.token".to_owned(),
        scope: Scope::Admin,
        site: None,
        expires: None,
    };
    let is_known = metadata.view().key_of_hash(&secret.hash()).is_some();
    let adopted = loop {
        match metadata
            .adopt_key(key.clone(), &secret, actor, "first start")
            .await
        {
            Ok(adopted) => break adopted,
            // `KeyExists` means that an attempt with an unknown outcome has succeeded.
            Err(
                error @ (MetadataError::Unavailable { .. }
                | MetadataError::InDoubt { .. }
                | MetadataError::KeyExists { .. }),
            ) => {
                tracing::warn!(%error, "waiting for a majority of the nodes to register the new admin.token");
                tokio::time::sleep(TOKEN_RETRY_INTERVAL).await;
            }
            Err(error) => {
                let message = format!("cannot register the new admin.token: {error}");
                return Err(ExitError::failure(message));
            }
        }
    };
    if !is_known {
        warn_about_previous_tokens(metadata, &adopted);
    }
    Ok(())
}

/// Warns about earlier admin tokens that are still valid. They may be lost or belong to another node, so only the
/// operator can decide to revoke them.
fn warn_about_previous_tokens(metadata: &Metadata, adopted: &Key) {
    let keys = metadata.view().keys();
    let former = keys
        .iter()
        .filter(|key| key.name == adopted.name && key.id != adopted.id && !key.is_revoked);
    for former in former {
        tracing::warn!(
            "the admin token has changed, but a previous one is still valid; revoke it with `ringtail key \
             revoke {}`",
            former.id
        );
    }
}
