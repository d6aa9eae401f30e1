//! The statements about an order, and the choice of its time and its visit.

use std::collections::BTreeSet;

use ringtail_proto::{
    DropReason, EventRole, OrderDetails, OrderStatus, UnixMillis, Verdict, is_placeholder_id,
};
use serde::{Deserialize, Serialize};

use super::{CopyStatuses, ExpiredOrder, OrderEvent, Sale, SaleOrigin, versions::Versions};
use crate::{
    DAY_MS, HOUR_MS,
    ledger::{VisitorLink, key_of},
    zone::MINUTE_MS,
};

/// The maximum number of an order's retained statements with a key, and again of those without one.
const STATEMENTS_MAX: usize = 250;
/// The maximum number of items in an order's retained statements without a key. Each event of the order reads them all.
const KEYLESS_ITEMS_MAX: usize = 2_000;
/// The number of statements from which those without an effect are dropped.
const PRUNED_STATEMENTS_MIN: usize = 8;
/// How long after an order a copy can supply its visit. A later copy comes from a status page or a reload.
const COPY_DELAY_MS_MAX: i64 = HOUR_MS;
/// The same limit for an order from a file, which may state only a date.
const FILE_COPY_DELAY_MS_MAX: i64 = DAY_MS + 2 * HOUR_MS;

/// The ids of an order and the statements about it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OrderRecord {
    pub(super) ids: BTreeSet<String>,
    /// Sorted by time.
    pub(super) statements: Vec<Statement>,
    /// Whether a refund has come with a key.
    pub(super) has_keyed_refund: bool,
    /// Whether a statement with a key was dropped because it had no effect.
    pub(super) has_pruned_keyed: bool,
    /// Set once retention has deleted the order and left some of its refunds.
    pub(super) expired: Option<ExpiredOrder>,
}

/// An event that places or changes an order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Statement {
    pub(crate) event: OrderEvent,
    /// The id by which the event names the order.
    pub(crate) order_id: String,
    pub(crate) name: String,
    /// The time at which the event places the order, if it does.
    pub(crate) placed_ms: Option<i64>,
    /// Whether reports count the event as a copy of the order.
    pub(crate) is_counted: bool,
    /// The time of the import, if the event comes from a table of orders.
    pub(crate) imported_ms: Option<i64>,
    #[serde(with = "super::codec")]
    pub(crate) details: OrderDetails,
}

/// The way in which reports count one copy of an order. Only the first variant has revenue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyStatus {
    /// The copy represents the order.
    Order(Box<Sale>),
    /// The copy is the first with another name, which it keeps together with its goals.
    OtherName,
    /// A better copy has the same name.
    Repeat,
    /// The copy would represent the order, which is cancelled.
    Cancelled,
    /// The site accepts sales only with a key, and no copy has come with one.
    Unconfirmed,
}

impl CopyStatus {
    /// Returns the name that replaces that of the event, unless the event is a page view.
    #[must_use]
    pub const fn name(&self) -> Option<&'static str> {
        match self {
            Self::Order(_) | Self::OtherName => None,
            Self::Repeat => Some("repeated_order"),
            Self::Cancelled => Some("cancelled_order"),
            Self::Unconfirmed => Some("unconfirmed_order"),
        }
    }
}

impl Statement {
    /// Takes all effects from a copy of an expired order. The ledger keeps the copy, because an erasure finds it by its order.
    pub(crate) const fn withdraw(&mut self) {
        (self.placed_ms, self.is_counted, self.details.is_visit_only) = (None, false, true);
    }

    /// Returns true if the name shows that the event is the purchase itself, and not a step before or after it.
    pub(super) fn is_purchase(&self) -> bool {
        EventRole::is_purchase(self.name.as_bytes()) || self.name == "pageview"
    }

    /// Returns true if both can come from the same row of two exports. Spreadsheets drop the seconds.
    pub(super) fn is_same_row(&self, other: &Self) -> bool {
        let key = |it: &Self| {
            (
                it.event.visitor,
                it.event.time_ms.div_euclid(MINUTE_MS),
                it.placed_ms.is_some(),
            )
        };
        key(self) == key(other)
    }
}

impl OrderRecord {
    pub(super) fn add(&mut self, statement: Statement) -> Verdict {
        let (mark, is_trusted) = (statement.event.mark, statement.event.is_trusted);
        let peers = self
            .statements
            .iter()
            .filter(|known| known.event.is_trusted == is_trusted);
        if peers.clone().any(|known| known.event.mark == mark) {
            return Verdict::Duplicate;
        }
        let items: usize = peers.clone().map(|it| it.event.items.len()).sum();
        let has_too_many_items =
            !is_trusted && items + statement.event.items.len() > KEYLESS_ITEMS_MAX;
        if peers.count() >= STATEMENTS_MAX || has_too_many_items {
            return Verdict::Dropped(DropReason::TooLong);
        }
        let document = statement.details.document.clone();
        self.statements.insert(
            self.statements.partition_point(|known| *known < statement),
            statement,
        );
        if self.statements.len() >= PRUNED_STATEMENTS_MIN {
            self.prune(&document);
        }
        Verdict::Accepted
    }

    /// Drops the statements without an effect, except those of a document whose other parts may still arrive.
    fn prune(&mut self, open_document: &str) {
        let mut marks = self.versions().marks_in_use();
        marks.extend(self.placement().map(|it| it.event.mark));
        marks.extend(self.hidden_keyed_copy().map(|it| it.event.mark));
        marks.extend(
            self.copy_statuses()
                .into_iter()
                .filter(|(_, status)| *status != CopyStatus::Repeat)
                .map(|(copy, _)| copy.mark),
        );
        self.statements.retain(|it| {
            let is_kept = marks.contains(&it.event.mark)
                || !open_document.is_empty() && it.details.document == open_document;
            self.has_pruned_keyed |= !is_kept && it.event.is_trusted;
            is_kept
        });
    }

    /// Returns true if the order was placed with a key. Events without one can then only supply its visit.
    pub(super) fn is_keyed(&self) -> bool {
        self.statements
            .iter()
            .any(|it| it.event.is_trusted && it.placed_ms.is_some())
    }

    /// Returns the statements that may affect the content of the order.
    fn accepted(&self) -> impl Iterator<Item = &Statement> {
        let needs_key = self.is_keyed();
        // Once a key has changed a browser's order, other events can only place it again.
        let is_protected =
            self.has_keyed_refund || self.statements.iter().any(|it| it.event.is_trusted);
        let is_change = |it: &Statement| {
            it.placed_ms.is_none()
                || it.details.status > Some(OrderStatus::Placed)
                || it.details.refunded_micros > Some(0)
        };
        self.statements.iter().filter(move |it| {
            !it.details.is_visit_only
                && (it.event.is_trusted || !(needs_key || is_protected && is_change(it)))
        })
    }

    pub(super) fn versions(&self) -> Versions<'_> {
        Versions::rank(self.accepted())
    }

    /// Returns the statement that gives the order its time.
    fn placement(&self) -> Option<&Statement> {
        self.accepted()
            .filter(|it| it.placed_ms.is_some())
            .min_by_key(|it| (!it.is_purchase(), !it.is_counted, it.placed_ms))
    }

    pub(super) fn first_ms(&self) -> Option<i64> {
        self.placement()
            .and_then(|it| it.placed_ms)
            .or(Some(self.statements.first()?.event.time_ms))
    }

    /// Returns the statements with a key that feature level 10 protects from the copies without one.
    fn with_keyed_properties(&self) -> impl Iterator<Item = &Statement> {
        self.statements
            .iter()
            .filter(|it| it.details.keyed_properties.is_some())
    }

    /// Returns true if a copy without a key has no amount, user or visitor that a key has stated. Its sender may have
    /// guessed the order's id.
    fn may_be_guessed(&self, copy: &OrderEvent) -> bool {
        let agrees = |keyed: &OrderEvent| {
            keyed.amount.is_some() && keyed.amount == copy.amount
                || !keyed.user_id.is_empty() && keyed.user_id == copy.user_id
                || keyed.visitor == copy.visitor
        };
        !copy.is_trusted
            && self
                .with_keyed_properties()
                .any(|it| it.placed_ms.is_some())
            && !self.with_keyed_properties().any(|it| agrees(&it.event))
            && copy
                .amount
                .is_none_or(|amount| self.versions().amount() != Some(amount))
    }

    /// Returns the best copy with a key, if one without a key represents the order in its place.
    fn hidden_keyed_copy(&self) -> Option<&Statement> {
        self.with_keyed_properties().next()?;
        let mut copies = self.ranked_copies().into_iter();
        copies.next().filter(|first| !first.event.is_trusted)?;
        copies.find(|it| it.details.keyed_properties.is_some())
    }

    pub(super) fn buyer_link(&self) -> Option<(u64, VisitorLink)> {
        let has_user = |it: &&Statement| !is_placeholder_id(it.event.user_id.as_bytes());
        self.with_keyed_properties().find(has_user)?;
        let origin = &self
            .ranked_copies()
            .into_iter()
            .next()
            .filter(|it| !has_user(it) && !self.may_be_guessed(&it.event))?
            .event;
        let user_id = self.placed()?.user_id;
        Some((
            key_of(user_id.as_bytes()),
            VisitorLink::of_buyer(origin.visitor, origin.time_ms),
        ))
    }

    /// Returns the counted copies, starting with the one that knows the most about the visit of the purchase.
    fn ranked_copies(&self) -> Vec<&Statement> {
        let placed_ms = self.first_ms().unwrap_or_default();
        let is_from_file = self.placement().is_some_and(|it| it.imported_ms.is_some());
        let delay_ms_max = if is_from_file {
            FILE_COPY_DELAY_MS_MAX
        } else {
            COPY_DELAY_MS_MAX
        };
        let protected_name = self
            .placement()
            .filter(|it| it.details.protects_name)
            .map(|it| &it.name);
        let mut copies = Vec::from_iter(self.statements.iter().filter(|it| it.is_counted));
        copies.sort_by_cached_key(|it| {
            let may_be_guessed = self.may_be_guessed(&it.event);
            let lead_ms_max = if may_be_guessed {
                delay_ms_max
            } else {
                SaleOrigin::LEAD_MS_MAX
            };
            let period = placed_ms - lead_ms_max..=placed_ms + delay_ms_max;
            (
                // The copy would move the revenue away from the goals of the order's own name.
                may_be_guessed && protected_name.is_some_and(|name| *name != it.name),
                !it.placed_ms.is_some_and(|ms| period.contains(&ms)),
                !it.is_purchase(),
                it.event.sender,
                it.imported_ms.is_some(),
                !it.event.is_trusted,
                may_be_guessed,
            )
        });
        copies
    }

    pub(super) fn placed(&self) -> Option<Sale> {
        let (time, versions) = (UnixMillis(self.placement()?.placed_ms?), self.versions());
        let origin = self.ranked_copies().first().map(|it| &it.event);
        versions
            .sale(time, origin)
            .filter(|_| !versions.is_cancelled())
    }

    pub(super) fn copy_statuses(&self) -> CopyStatuses {
        let mut first = Some(match self.placed() {
            Some(order) => {
                let keyed = self
                    .hidden_keyed_copy()
                    .and_then(|it| it.details.keyed_properties.clone());
                CopyStatus::Order(Box::new(Sale {
                    keyed_properties: keyed.unwrap_or_default(),
                    ..order
                }))
            }
            None if self.placement().is_some() => CopyStatus::Cancelled,
            None => CopyStatus::Unconfirmed,
        });
        let mut names = BTreeSet::new();
        let copies = self.ranked_copies().into_iter().map(|copy| {
            let status = if names.insert(&copy.name) {
                CopyStatus::OtherName
            } else {
                CopyStatus::Repeat
            };
            (copy.event.origin(), first.take().unwrap_or(status))
        });
        copies.collect()
    }
}
