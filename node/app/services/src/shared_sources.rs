//! Keeps the events of teams apart when their sites have the same id of a vendor.
//!
//! An event that does not identify its site goes to the site that had the id first. That ends while a site of another
//! team has the id too. It ends for good when such a site gives the id up, because its clients keep sending.

use ringtail_accounts::{Team, TeamSite};
use ringtail_metadata::{
    Actor, ClusterRecord as _, Metadata, MetadataError, MetadataView, VendorSource,
};
use ringtail_proto::{SiteId, Vendor};

/// Returns the record id and the site of the source that receives the events which do not identify their site.
pub(crate) fn default_source(
    view: &MetadataView,
    vendor: Vendor,
    public_id: &str,
) -> Option<(u64, SiteId)> {
    let records = view.cluster_records();
    let (source, first) = records.source(vendor, public_id)?;
    if !vendor.has_local_ids() {
        return Some((source, first));
    }
    let mut others = records.sites_sharing(vendor, public_id).into_iter();
    others
        .all(|other| is_same_team(view, first, other))
        .then_some((source, first))
}

/// Returns true if there is a team that does not own the site, or if a team owns it and the operator has sites too.
pub(crate) fn has_other_teams(view: &MetadataView, site: SiteId) -> bool {
    let records = view.cluster_records();
    match view.team_of(site) {
        Some(_) => {
            records.count(Team::KIND) > 1 || view.site_count() > records.count(TeamSite::KIND)
        }
        None => records.count(Team::KIND) > 0,
    }
}

/// Keeps other sites from receiving the events of a site that is about to be deleted.
pub(crate) async fn end_defaults_of_site(
    metadata: &Metadata,
    site: SiteId,
    actor: &Actor,
) -> Result<(), MetadataError> {
    let records = metadata.view().cluster_records();
    for source in records.of_site::<VendorSource>(site, 0, usize::MAX)? {
        end_default(metadata, &source.record, actor, |first| first != site).await?;
    }
    Ok(())
}

/// Keeps other teams from receiving the events of a source that is about to be removed.
pub(crate) async fn end_default_of_source(
    metadata: &Metadata,
    source: &VendorSource,
    actor: &Actor,
) -> Result<(), MetadataError> {
    let view = metadata.view();
    end_default(metadata, source, actor, |first| {
        !is_same_team(&view, first, source.site)
    })
    .await
}

/// Marks the first source with the id of `leaving` as shared, if `applies_to` its site.
async fn end_default(
    metadata: &Metadata,
    leaving: &VendorSource,
    actor: &Actor,
    applies_to: impl Fn(SiteId) -> bool,
) -> Result<(), MetadataError> {
    let records = metadata.view().cluster_records();
    let first = records.source(leaving.vendor, &leaving.public_id);
    let Some((first, _)) =
        first.filter(|(_, site)| leaving.vendor.has_local_ids() && applies_to(*site))
    else {
        return Ok(());
    };
    let share = |source: &mut VendorSource| {
        source.is_shared = true;
        Ok(())
    };
    let reason = "the clients of another site may still send this id";
    metadata
        .update_cluster_record(first, share, actor, reason)
        .await?;
    Ok(())
}

/// Sites without a team belong to the operator, and count as one team.
fn is_same_team(view: &MetadataView, site: SiteId, other: SiteId) -> bool {
    view.team_of(site) == view.team_of(other)
}
