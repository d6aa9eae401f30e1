//! The addition of orders, refunds and other sales to the ledger.

use std::collections::BTreeMap;

use ringtail_proto::{
    EventExtras, EventFlags, EventRole, OrderDetails, OrderStatus, Revenue, RowReader, Verdict,
};

use super::{
    copies::CopyChange, error::StateError, event_fields::EventFields, expiry::ExpiryBounds,
    site_state::SiteState,
};
use crate::ledger::{
    CopyStatus, OrderEvent, OrderInput, SenderKind, Statement, key_of, order_mark,
};

/// The result of adding an event to the ledger.
pub(super) struct LedgerEffect {
    pub(super) verdict: Verdict,
    /// Set if the event is a copy of an order.
    pub(super) own_copy: Option<CopyChange>,
}

impl SiteState {
    /// Returns true if an event came with a key and its order does not have it yet.
    pub(super) fn is_new_keyed_sale(
        &self,
        event: &EventFields<'_>,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let Some((id, input)) = self.order_input(event, event.role()) else {
            return Ok(false);
        };
        Ok(input.event().is_trusted
            && self.status_after_expiry(&input, rows)?.is_none()
            && !self
                .ledger
                .find_order(id, rows)?
                .1
                .has_keyed_copy_of(&input))
    }

    /// Adds an event to its order if it has one, and appends the resulting changes of the order's earlier copies.
    pub(super) fn add_to_ledger(
        &mut self,
        event: &EventFields<'_>,
        role: EventRole,
        is_id_known: bool,
        changes: &mut Vec<CopyChange>,
        rows: &dyn RowReader,
    ) -> Result<LedgerEffect, StateError> {
        let plain_sale = self.plain_sale_input(event, is_id_known, rows)?;
        let record_id = plain_sale.as_ref().map(|it| it.order_id.clone());
        let plain_input = plain_sale.map(|it| OrderInput::Statement(Box::new(it)));
        let found = record_id.as_deref().zip(plain_input);
        let Some((id, mut input)) = found.or_else(|| self.order_input(event, role)) else {
            return Ok(LedgerEffect {
                verdict: Verdict::Accepted,
                own_copy: None,
            });
        };
        let (own, flags) = (input.event().origin(), EventFlags(event.flags));
        let expired_status = self.status_after_expiry(&input, rows)?;
        if let (Some(_), OrderInput::Statement(statement)) = (&expired_status, &mut input) {
            statement.withdraw();
        }
        let is_copy = role == EventRole::Order || record_id.is_some();
        let is_reversible = flags.uses_order_records()
            || expired_status.is_some()
            || self.ledger.find_order(id, rows)?.1.is_record();
        let outcome = if is_reversible {
            self.ledger_mut().add_to_record(id, input, rows)?
        } else {
            self.ledger_mut()
                .change_order(key_of(id.as_bytes()), rows, |order| {
                    order.add_before_order_records(id, input)
                })?
        };
        let change = |(copy, status)| CopyChange {
            copy,
            status,
            is_reversible,
            is_always_listed: flags.lists_orders(),
        };
        changes.extend(outcome.changed_copies().map(change));
        Ok(LedgerEffect {
            verdict: outcome.verdict,
            own_copy: is_copy
                .then(|| change((own, expired_status.unwrap_or_else(|| outcome.new_copy(own))))),
        })
    }

    fn status_after_expiry(
        &self,
        input: &OrderInput,
        rows: &dyn RowReader,
    ) -> Result<Option<CopyStatus>, StateError> {
        match input {
            OrderInput::Statement(statement) if self.expiry.applied != ExpiryBounds::NONE => {
                self.ledger.status_after_expiry(statement, rows)
            }
            _ => Ok(None),
        }
    }

    /// Returns the statement with which a sale that is not an order starts or joins a record.
    fn plain_sale_input(
        &self,
        fields: &EventFields<'_>,
        is_id_known: bool,
        rows: &dyn RowReader,
    ) -> Result<Option<Statement>, StateError> {
        let sale = fields.plain_sale().filter(|it| is_id_known || !it.is_keyed);
        let Some((sale, extras)) = sale.zip(fields.extras.as_ref()) else {
            return Ok(None);
        };
        let joined = sale
            .is_keyed
            .then(|| self.ledger.find_keyless_record(sale, rows))
            .transpose()?;
        // A sale with a key never starts a record.
        Ok((joined != Some(None)).then(|| Statement {
            event: OrderEvent {
                mark: sale.mark(),
                ..order_event(fields, extras, sale.is_keyed)
            },
            order_id: sale.record_id(),
            name: text(fields.name),
            placed_ms: Some(sale.time_ms),
            is_counted: true,
            imported_ms: None,
            details: OrderDetails {
                keyed_properties: sale.is_keyed.then(|| properties_of(fields)),
                other_ids: Vec::from_iter(joined.flatten()),
                protects_name: sale.is_keyed,
                is_plain_sale: true,
                ..OrderDetails::default()
            },
        }))
    }

    /// Returns the order id of an event and its effect on that order.
    fn order_input<'e>(
        &self,
        fields: &'e EventFields<'_>,
        role: EventRole,
    ) -> Option<(&'e str, OrderInput)> {
        let extras = fields
            .extras
            .as_ref()
            .filter(|_| !matches!(role, EventRole::Plain | EventRole::Identify))?;
        let (mut event, mut details) = (
            order_event(fields, extras, extras.trusted),
            extras.order.as_deref().cloned(),
        );
        if role == EventRole::Refund {
            if details.is_some_and(|it| it.is_relayed) {
                event.sender = SenderKind::Relay;
            }
            return Some((&extras.order_id, OrderInput::Refund(event)));
        }
        if role == EventRole::Mention {
            if EventRole::is_cancellation(fields.name) {
                details
                    .get_or_insert_default()
                    .status
                    .get_or_insert(OrderStatus::Cancelled);
            }
            details.as_ref()?;
            (event.amount, event.rate, event.items) = (None, None, Vec::new());
        }
        let mut details = details.unwrap_or_default();
        let is_protected = extras.trusted && EventFlags(fields.flags).uses_keyed_orders();
        details.protects_name = is_protected && EventFlags(fields.flags).detects_guessed_ids();
        details.is_plain_sale = false;
        details.keyed_properties = is_protected.then(|| match role {
            EventRole::Order => properties_of(fields),
            _ => BTreeMap::new(),
        });
        let is_from_file =
            EventFlags(fields.flags).is_from_event_file() && !details.document.is_empty();
        let statement = Statement {
            placed_ms: (role == EventRole::Order).then_some(event.time_ms),
            event,
            order_id: extras.order_id.clone(),
            name: text(fields.name),
            is_counted: role == EventRole::Order,
            imported_ms: is_from_file.then_some(self.leader_time.0),
            details,
        };
        Some((&extras.order_id, OrderInput::Statement(Box::new(statement))))
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Returns the properties of an event. A duplicate key counts with its first value.
fn properties_of(event: &EventFields<'_>) -> BTreeMap<String, String> {
    let properties = event.properties.iter().rev();
    properties
        .map(|&(key, value)| (text(key), text(value)))
        .collect()
}

fn order_event(event: &EventFields<'_>, extras: &EventExtras, is_trusted: bool) -> OrderEvent {
    let [browser, ..] = event.client;
    let sender = if extras.anonymous {
        SenderKind::Anonymous
    } else if is_trusted && browser.is_empty() {
        SenderKind::Server
    } else {
        SenderKind::Browser
    };
    OrderEvent {
        time_ms: event.time_ms,
        mark: order_mark(event.id, &extras.order_id),
        visitor: event.visitor,
        sender,
        is_trusted,
        user_id: text(event.user_id),
        amount: event.revenue.map(|(currency, amount_micros)| Revenue {
            amount_micros,
            currency,
        }),
        rate: extras.rate.clone(),
        items: extras.items.clone(),
    }
}
