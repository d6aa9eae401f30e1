//! Finds the events that belong to an erased person only through an order, such as a server's copy or an imported row.

use std::collections::BTreeSet;

use ringtail_analytics::{ExclusionFilter, OrderSender, SiteView};
use ringtail_archive::IndexKey;
use ringtail_gateway::{hash_client_id, order_client_id};
use ringtail_metadata::{DeviceSpan, Erasure};
use ringtail_partition::ViewAt;
use ringtail_proto::{LogIndex, subject_hash};
use ringtail_runtime::spawn_background;

use super::{
    ErasureError, ErasureJob, identity::ResolvedIdentity, shared_devices::span_of_anonymous,
};

impl ErasureJob {
    /// Adds the other events of the orders that the subject placed. An event that names another user is left to that user.
    pub(super) async fn add_order_copies(
        &self,
        identity: &mut ResolvedIdentity,
        erasure: &Erasure,
        end: LogIndex,
    ) -> Result<(), ErasureError> {
        let (site, subject) = (
            erasure.site,
            ExclusionFilter::new(&identity.exclusions(erasure))?,
        );
        let snapshot: ViewAt<SiteView> = self
            .partitions
            .view(self.metadata.view().serving(site))
            .await?;
        let search = spawn_background(move || {
            let (mut candidates, mut copies) = (BTreeSet::new(), Vec::new());
            let mut order_ids = Vec::new();
            let is_subject =
                |it: &OrderSender<'_>| subject.contains(it.visitor, None, it.user_id, it.time);
            let searched = snapshot
                .view
                .for_each_order(&snapshot.reader, &mut |ids, senders| {
                    let others = senders
                        .iter()
                        .filter(|it| it.user_id.is_none() && !is_subject(it));
                    if senders.iter().any(|it| it.is_buyer && is_subject(it)) {
                        order_ids.extend(ids.last().map(|id| (*id).to_owned()));
                        let of_ids = ids.iter().map(|id| {
                            hash_client_id(
                                site,
                                snapshot.view.settings().sketch_key,
                                &order_client_id(id),
                            )
                        });
                        let anonymous = others
                            .clone()
                            .filter(|it| it.is_anonymous)
                            .map(|it| it.visitor);
                        candidates.extend(
                            of_ids
                                .chain(anonymous)
                                .map(|visitor| subject_hash::visitor(visitor.0)),
                        );
                        copies.extend(others.filter(|it| !it.is_anonymous).map(|it| DeviceSpan {
                            visitor: subject_hash::visitor(it.visitor.0),
                            from: it.time,
                            until: it.time,
                        }));
                    }
                });
            // Only its summary still names the visitor of an expired order.
            for id in order_ids {
                copies.extend(
                    snapshot
                        .view
                        .order_summary(&id, &snapshot.reader)?
                        .as_ref()
                        .and_then(span_of_anonymous),
                );
            }
            searched.map(|()| (candidates, copies))
        });
        let (candidates, copies) = search.await.map_err(|_| ErasureError::Stopping)??;
        identity.shared_devices.extend(copies);
        if candidates.is_empty() {
            return Ok(());
        }
        // A site can exclude only so many visitors, so those without events are left out.
        let keys = Vec::from_iter(
            candidates
                .iter()
                .map(|visitor| IndexKey::visitor(site, *visitor)),
        );
        let _permit = self.searches.acquire().await;
        let history = self.history(site, end)?;
        let searched = history.search(
            &keys,
            (candidates, Vec::new()),
            |(candidates, found), row| {
                found.extend(
                    row.visitor
                        .and_then(|visitor| candidates.take(&subject_hash::visitor(visitor.0))),
                );
            },
        );
        identity.visitors.extend(searched.await?.1);
        Ok(())
    }
}
