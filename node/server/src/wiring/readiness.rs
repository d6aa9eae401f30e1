//! From the start of the groups to readiness.

use std::{sync::Arc, time::Duration};

use futures::future::{join_all, try_join_all};
use ringtail_gateway::CollectorService;
use ringtail_membership::{
    LifecycleState, check_feature_level,
    data_directory::{DataDirectory, BOOTSTRAP_NODE},
};
use ringtail_metadata::{Actor, Key, Metadata, NewKey, Scope};
use ringtail_proto::wire::v1::collector_server::CollectorServer;
use ringtail_raft::Group;
use tokio::time::timeout;

use super::Node;
use crate::exit::{ExitError, exit_error};

/// How long a node of several waits for its groups' leaders before it serves without.
const LEADERS_WAIT_MAX: Duration = Duration::from_secs(10);
/// Pause before the ring's salts are asked for again.
const SALTS_RETRY_INTERVAL: Duration = Duration::from_millis(200);

impl Node {
    /// Waits until every group has applied what its log holds, then brings overdue settings in. That may take as long as it
    /// takes: a node that gave up would begin anew.
    pub(crate) async fn become_ready(&self, data: &DataDirectory) -> Result<(), ExitError> {
        self.until_led().await?;
        if !self.is_alone() {
            self.catch_up().await?;
        }
        // Again: the log may have told more than the store did.
        let level = self.description.feature_level;
        check_feature_level(&self.metadata.view(), level).map_err(exit_error)?;
        if let Err(error) = self.settings.push_all().await {
            tracing::warn!(%error, "settings wait for the next push");
        }
        ensure_admin_token(&self.metadata, data, &self.actor).await?;
        let gateway = Arc::clone(&self.gateway);
        // Rules and databases are loaded beside the first requests, which wait only for what they need.
        tokio::task::spawn_blocking(move || gateway.warm_up());
        self.health.advance(LifecycleState::Ready);
        self.grpc_health
            .set_serving::<CollectorServer<CollectorService>>()
            .await;
        Ok(())
    }

    /// Waits until every group here has a leader. In a ring of several nodes a group may have none for long: then the
    /// node goes on, and what is sent to the group waits in the spool.
    async fn until_led(&self) -> Result<(), ExitError> {
        let groups = self.raft.groups();
        let led = groups.iter().map(Group::ready);
        if self.is_alone() {
            let led = try_join_all(led).await;
            return led.map(drop).map_err(ExitError::failure);
        }
        // One that ends meanwhile has moved to other nodes; whether it failed is told by `Self::failed`.
        if timeout(LEADERS_WAIT_MAX, join_all(led)).await.is_err() {
            tracing::warn!("some groups have no leader yet");
        }
        Ok(())
    }

    /// Sites, keys and salts have to be the ring's before the first event is taken. A node that cannot ask for as long as
    /// this goes on with what it has: the others may be gone.
    async fn catch_up(&self) -> Result<(), ExitError> {
        let salts = self.salts_follower()?;
        let caught_up = async {
            if let Err(error) = self.metadata.read_barrier().await {
                tracing::warn!(%error, "metadata is that of the last run");
            }
            while let Err(error) = salts.fetch().await {
                tracing::debug!(error, "salts are asked for again");
                tokio::time::sleep(SALTS_RETRY_INTERVAL).await;
            }
        };
        if timeout(LEADERS_WAIT_MAX, caught_up).await.is_err() {
            tracing::warn!("salts are those of the last run, or new ones");
        }
        Ok(())
    }
}

/// Makes the admin token at the first start. It is written down before its key exists, so that a crash in between
/// leaves a token that the next start makes good.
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
    let adopted = metadata.adopt_key(key, &secret, actor, "first start").await;
    let adopted = adopted.map_err(ExitError::failure)?;
    if !is_known {
        tell_of_former(metadata, &adopted);
    }
    Ok(())
}

/// A token that was replaced may have been lost, or be another node's: only its owner knows whether it is to end.
fn tell_of_former(metadata: &Metadata, adopted: &Key) {
    let keys = metadata.view().keys();
    let former = keys
        .iter()
        .filter(|key| key.name == adopted.name && key.id != adopted.id && !key.is_revoked);
    for former in former {
        tracing::warn!(
            "the admin token is a new one, and a former one still opens everything: `ringtail key revoke {}` ends it",
            former.id
        );
    }
}
