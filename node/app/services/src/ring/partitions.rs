//! The operator's requests for more partitions.

use ringtail_api_model::{PartitionsChange, PartitionsDocument, SplitDocument};
use ringtail_metadata::{GrowthChange, MetadataCommand, MetadataError, Scope, SplitStage};

use super::RingAdminService;
use crate::{access::ApiCaller, admin::AUDIT_REASON, error::ApiError};

impl RingAdminService {
    /// Returns the number of partitions, and the split that is under way.
    pub fn partitions(&self, caller: &ApiCaller) -> Result<PartitionsDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let cluster = self
            .metadata
            .view()
            .cluster()
            .ok_or(MetadataError::NotInitialised)?;
        let split = cluster.split().map(|it| SplitDocument {
            parent: it.parent.0,
            child: it.child.0,
            stage: stage_name(it.stage).to_owned(),
        });
        Ok(PartitionsDocument {
            count: cluster.groups,
            target: cluster.target(),
            split,
        })
    }

    /// Requests more partitions.
    pub async fn change_partitions(
        &self,
        caller: &ApiCaller,
        change: &PartitionsChange,
    ) -> Result<PartitionsDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.metadata.read_barrier().await?;
        let change = match (change.count, &change.site) {
            (Some(count), None) => GrowthChange::SetTarget(count),
            (None, Some(domain)) => {
                GrowthChange::Isolate(self.access.site(caller, Scope::Admin, domain)?.id.slot())
            }
            _ => return Err(ApiError::invalid("give either `count` or `site`")),
        };
        self.metadata
            .execute(
                MetadataCommand::ChangeGrowth(change),
                &caller.actor(),
                AUDIT_REASON,
            )
            .await?;
        self.partitions(caller)
    }
}

const fn stage_name(stage: SplitStage) -> &'static str {
    match stage {
        SplitStage::Cancelled => "cancelled",
        SplitStage::Copying => "copying",
        SplitStage::Switching => "switching",
        SplitStage::Dividing => "dividing",
        SplitStage::Cleaning => "cleaning",
    }
}
