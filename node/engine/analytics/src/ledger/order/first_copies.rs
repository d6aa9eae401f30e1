//! The rules for orders before feature level 9, under which the earliest copy of the most trusted sender wins.

use std::collections::BTreeMap;

use ringtail_proto::{OrderDetails, Revenue, UnixMillis, Verdict};

use super::{Order, OrderEvent, OrderInput, OrderOutcome, Sale, Statement};

impl Order {
    pub(crate) fn add_before_order_records(&mut self, id: &str, input: OrderInput) -> OrderOutcome {
        let before = self.copy_statuses();
        let verdict = match input {
            OrderInput::Refund(refund) => self.add_refund(id, refund),
            OrderInput::Statement(statement) => {
                self.add_copy(id, statement.event);
                Verdict::Accepted
            }
        };
        OrderOutcome {
            verdict,
            before,
            after: self.copy_statuses(),
        }
    }

    /// Returns one statement with the merged content of the copies, so that the newer rules start from the same order.
    pub(super) fn copies_as_statement(&self) -> Option<Statement> {
        let Sale {
            order_id,
            time,
            user_id,
            amount,
            items,
            rate,
            ..
        } = self.merged_copies()?;
        let is_trusted = self.copies.iter().any(|copy| copy.is_trusted);
        Some(Statement {
            event: OrderEvent {
                is_trusted,
                user_id,
                amount,
                rate,
                items,
                ..*self.best_for_visit()?
            },
            order_id,
            name: Self::DEFAULT_NAME.to_owned(),
            placed_ms: Some(time.0),
            is_counted: true,
            imported_ms: None,
            details: OrderDetails {
                updated_ms: Some(time.0),
                ..OrderDetails::default()
            },
        })
    }

    fn best_for_visit(&self) -> Option<&OrderEvent> {
        self.copies.iter().min_by_key(|copy| copy.sender)
    }

    /// Returns the earliest copy that has a part, preferring trusted senders.
    fn best_with(&self, has_part: fn(&OrderEvent) -> bool) -> Option<&OrderEvent> {
        let copies = self.copies.iter().filter(|copy| has_part(copy));
        copies.min_by_key(|copy| !copy.is_trusted)
    }

    /// Returns the copies that supply the amount, the rate, the items and the user id.
    fn best_for_content(&self) -> [Option<&OrderEvent>; 4] {
        [
            self.best_with(|copy| copy.amount.is_some()),
            self.best_with(|copy| copy.rate.is_some()),
            self.best_with(|copy| !copy.items.is_empty()),
            self.best_with(|copy| !copy.user_id.is_empty()),
        ]
    }

    fn add_copy(&mut self, id: &str, copy: OrderEvent) {
        id.clone_into(&mut self.id);
        self.received += 1;
        self.copies.push(copy);
        self.copies.sort_unstable();
        let best = [self.copies.first(), self.best_for_visit()].into_iter();
        let mut best: Vec<_> = best.chain(self.best_for_content()).flatten().collect();
        best.sort_unstable();
        best.dedup();
        self.copies = best.into_iter().cloned().collect();
    }

    /// Returns the order without its refunds, or `None` if only refunds have arrived.
    pub(super) fn merged_copies(&self) -> Option<Sale> {
        let time = UnixMillis(self.copies.first()?.time_ms);
        let [priced, rated, itemized, identified] = self.best_for_content();
        let amount = priced.and_then(|copy| copy.amount);
        let currency = |amount: Option<Revenue>| amount.map(|amount| amount.currency);
        let rated = rated.filter(|copy| currency(copy.amount) == currency(amount));
        let item_amount = itemized.and_then(|copy| copy.amount).or(amount);
        Some(Sale {
            order_id: self.id.clone(),
            is_refund: false,
            time,
            origin: self.best_for_visit().map(OrderEvent::origin),
            user_id: identified
                .map(|copy| copy.user_id.clone())
                .unwrap_or_default(),
            amount,
            items: itemized.map(|copy| copy.items.clone()).unwrap_or_default(),
            item_currency: currency(item_amount),
            rate: rated.and_then(|copy| copy.rate.clone()),
            rate_time: time,
            keyed_properties: BTreeMap::new(),
            is_plain: false,
        })
    }
}
