//! Decides which field identifies the visitor. The visitor step hashes that field.

use ringtail_proto::{DropReason, EventFlags, EventRole, is_placeholder_id};

use crate::{
    Hit, SiteRules,
    enricher::{EnrichMode, StepContext},
    ignored_fields::OptionalField,
};

/// The field from which the visitor id is derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VisitorSource {
    /// The address and the user agent, hashed with a secret that expires.
    Address,
    /// The id that the sender chose.
    ClientId,
    /// The user id, if a server knows nothing about the device.
    UserId,
    /// The order id, if a server knows nothing about the buyer.
    OrderId,
}

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let hit = context.hit;
    if !hit.has_identifier() {
        return Ok(());
    }
    // An access log may have a host name in place of an address. Its hash does not last.
    if matches!(context.mode, EnrichMode::Import { .. }) {
        context.builder.visitor_source = VisitorSource::ClientId;
        return Ok(());
    }
    let site = context.site()?;
    let builder = &mut context.builder;
    if !site.lacks_extras {
        builder.visitor_source = source(hit, &site);
        builder.flags = flags(hit, &site, builder.visitor_source);
    } else if hit.role() != EventRole::Plain {
        return Err(DropReason::UpgradePending);
    } else if hit.is_trusted && hit.is_batched && hit.client_id().is_some() {
        // This is the only case in which older nodes use the id, and all nodes must agree.
        builder.visitor_source = VisitorSource::ClientId;
    }
    if hit.client_id().is_some() && builder.visitor_source != VisitorSource::ClientId {
        builder.ignored_fields.add(OptionalField::Visitor);
    }
    Ok(())
}

fn source(hit: &Hit<'_>, site: &SiteRules) -> VisitorSource {
    let has_visitor_address = hit.address.is_some() && !hit.has_server_address;
    if hit.client_id().is_some() && (hit.may_name_visitor() || site.accepts_client_ids()) {
        VisitorSource::ClientId
    } else if !hit.may_name_visitor() || has_visitor_address {
        VisitorSource::Address
    } else if hit
        .user()
        .is_some_and(|id| !is_placeholder_id(id.as_bytes()))
    {
        VisitorSource::UserId
    } else if !matches!(hit.role(), EventRole::Plain | EventRole::Identify) {
        VisitorSource::OrderId
    } else {
        VisitorSource::Address
    }
}

fn flags(hit: &Hit<'_>, site: &SiteRules, source: VisitorSource) -> EventFlags {
    // A beacon without a key comes from a browser, whose daily hash already identifies the device.
    let is_server_or_app =
        hit.is_trusted || (hit.is_batched && (hit.is_from_source || site.accepts_client_ids()));
    EventFlags(match source {
        VisitorSource::ClientId if hit.client_id() != hit.user() => EventFlags::LASTING_VISITOR,
        VisitorSource::ClientId | VisitorSource::UserId => {
            EventFlags::LASTING_VISITOR | EventFlags::FOLLOWS_USER
        }
        VisitorSource::Address if is_server_or_app && hit.user().is_some() => {
            EventFlags::FOLLOWS_USER
        }
        VisitorSource::Address | VisitorSource::OrderId => 0,
    })
}
