//! Decides what an event may state about an order, and limits the order's further fields.

use ringtail_proto::{DropReason, EventRole, OrderDetails, UnixMillis, is_placeholder_id};

use super::{extras::PRICE_MICROS_MAX, limits::CLIENT_ID_BYTES_MAX};
use crate::{enricher::StepContext, ignored_fields::OptionalField};

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let hit = context.hit;
    if hit.extras.is_none() && hit.revenue.is_none() {
        return Ok(());
    }
    let (site, role) = (context.site()?, hit.role());
    let lacks_key = site.config().sales_need_key && !hit.is_trusted;
    let sent = hit
        .extras
        .as_ref()
        .and_then(|extras| extras.order.as_deref());
    let changes_order = role == EventRole::Update
        || sent.is_some_and(|it| it.status.is_some() || it.refunded_micros.is_some());
    let builder = &mut context.builder;
    let mut kept = None;
    match role {
        _ if site.lacks_order_records && changes_order => return Err(DropReason::UpgradePending),
        EventRole::Refund | EventRole::Update if lacks_key => return Err(DropReason::KeyRequired),
        EventRole::Plain if lacks_key && hit.revenue.is_some() => {
            builder.omits_revenue = true;
            builder.ignored_fields.add(OptionalField::Revenue);
        }
        EventRole::Order | EventRole::Mention if lacks_key => {
            builder.order = Some(Box::new(OrderDetails {
                is_visit_only: true,
                ..OrderDetails::default()
            }))
        }
        EventRole::Refund if sent.is_none_or(|it| !it.is_relayed) => {}
        EventRole::Order | EventRole::Mention | EventRole::Update | EventRole::Refund
            if !site.lacks_order_records =>
        {
            kept = sent.map(|sent| limit(sent.clone(), hit.is_trusted));
            builder.order = kept
                .clone()
                .map(|details| Box::new(without_future(details, context.received_at)));
        }
        _ => {}
    }
    if kept.as_ref() != sent {
        builder.ignored_fields.add(OptionalField::Order);
    }
    if role == EventRole::Mention && hit.revenue.is_some() && !site.lacks_order_records {
        builder.ignored_fields.add(OptionalField::Revenue);
    }
    if hit.has_replaced_order_id {
        builder.ignored_fields.add(OptionalField::OrderId);
    }
    Ok(())
}

fn limit(mut details: OrderDetails, is_trusted: bool) -> OrderDetails {
    for text in [&mut details.coupon, &mut details.document] {
        if text.len() > CLIENT_ID_BYTES_MAX {
            text.clear();
        }
    }
    for amount in [
        &mut details.discount_micros,
        &mut details.tax_micros,
        &mut details.shipping_micros,
        &mut details.refunded_micros,
    ] {
        amount.take_if(|micros| {
            !u64::try_from(*micros).is_ok_and(|micros| micros <= PRICE_MICROS_MAX)
        });
    }
    details.other_ids.retain(|id| {
        is_trusted && id.len() <= CLIENT_ID_BYTES_MAX && !is_placeholder_id(id.as_bytes())
    });
    details.other_ids.truncate(OrderDetails::OTHER_IDS_MAX);
    details
}

/// A statement that is dated in the future would outrank all that follow it.
fn without_future(details: OrderDetails, now: UnixMillis) -> OrderDetails {
    let [updated_ms, refunded_ms] =
        [details.updated_ms, details.refunded_ms].map(|ms| Some(ms?.min(now.0).max(0)));
    OrderDetails {
        refunded_ms,
        updated_ms,
        ..details
    }
}
