//! Delivery of site settings from the metadata to the partition logs. This is necessary because the logs have no common
//! order.

use std::sync::Arc;

use futures::{StreamExt as _, stream};
use ringtail_metadata::{Actor, Metadata, MetadataView, SettingsPush, settings_of};
use ringtail_proto::{ErrorKind, Feature, SiteId, stored::site_command::Change};
use ringtail_router::{RouteError, Router};

use crate::error::ApiError;

/// The maximum number of sites in one round.
const ROUND_SITES_MAX: usize = 1_000;
/// The maximum number of commands in flight.
const IN_FLIGHT_MAX: usize = 256;

/// Delivers site settings after each change, and at startup if a crash left some undelivered.
pub struct SettingsPusher {
    metadata: Metadata,
    metadata_view: Arc<MetadataView>,
    router: Router,
    node: Actor,
}

impl SettingsPusher {
    /// Creates a pusher that writes through `router`.
    pub fn new(metadata: Metadata, router: Router, node: Actor) -> Self {
        let metadata_view = metadata.view();
        Self {
            metadata,
            metadata_view,
            router,
            node,
        }
    }

    /// Delivers one site's latest settings and records the delivery.
    pub async fn push(&self, site: SiteId) -> Result<(), ApiError> {
        let Some(site) = self.metadata_view.site(site) else {
            return Err(ApiError::new(
                ErrorKind::NotFound,
                format!("site {site} no longer exists"),
            ));
        };
        if !site.awaits_settings() {
            return Ok(());
        }
        let delivered = self.send(settings_of(&site)?).await?;
        Ok(self
            .metadata
            .confirm_settings_delivered(vec![delivered], &self.node)
            .await?)
    }

    /// Delivers all pending settings and returns the number of sites. Successful deliveries are recorded even if others
    /// fail.
    pub async fn push_all(&self) -> Result<usize, ApiError> {
        let mut count = 0;
        loop {
            let pushes = self.metadata_view.settings_to_push(ROUND_SITES_MAX)?;
            if pushes.is_empty() {
                return Ok(count);
            }
            let sent: Vec<Result<_, RouteError>> = stream::iter(pushes)
                .map(|push| self.send(push))
                .buffer_unordered(IN_FLIGHT_MAX)
                .collect()
                .await;
            let mut delivered = Vec::with_capacity(sent.len());
            let mut failure = None;
            for response in sent {
                match response {
                    Ok(site) => delivered.push(site),
                    Err(error) => failure = Some(error),
                }
            }
            count += delivered.len();
            self.metadata
                .confirm_settings_delivered(delivered, &self.node)
                .await?;
            if let Some(error) = failure {
                return Err(error.into());
            }
        }
    }

    /// Returns `true` if settings are pending and this node is responsible for them as the metadata leader.
    pub fn is_due(&self) -> bool {
        self.metadata_view.awaiting_settings_count() > 0 && self.metadata.is_leader()
    }

    async fn send(&self, mut push: SettingsPush) -> Result<(SiteId, u64), RouteError> {
        if let Some(Change::Settings(settings)) = &mut push.command.change {
            settings.keeps_property_slots =
                self.metadata_view.has_feature(Feature::StablePropertySlots);
        }
        self.router
            .command(push.site, push.command)?
            .applied()
            .await?;
        Ok((push.site, push.revision))
    }
}

impl From<RouteError> for ApiError {
    fn from(error: RouteError) -> Self {
        match error.kind() {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}
