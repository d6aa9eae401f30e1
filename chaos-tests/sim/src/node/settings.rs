//! Delivers site settings from the metadata to the partitions' logs.

use std::time::Duration;

use ringtail_metadata::{Actor, Metadata, settings_of};
use ringtail_router::Router;
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_millis(500);

/// Delivers pending settings while this node leads the metadata group.
pub(crate) async fn push(metadata: Metadata, router: Router, actor: Actor) {
    let directory = metadata.view();
    loop {
        sleep(INTERVAL).await;
        if !metadata.is_leader() {
            continue;
        }
        let waiting = directory
            .sites()
            .into_iter()
            .filter(|site| site.awaits_settings());
        for site in waiting.collect::<Vec<_>>() {
            let Ok(push) = settings_of(&site) else {
                continue;
            };
            let Ok(submitted) = router.command(push.site, push.command) else {
                continue;
            };
            if submitted.applied().await.is_ok() {
                // If the delivery is not recorded, the settings are pushed again, which is idempotent.
                drop(
                    metadata
                        .confirm_settings_delivered(vec![(push.site, push.revision)], &actor)
                        .await,
                );
            }
        }
    }
}
