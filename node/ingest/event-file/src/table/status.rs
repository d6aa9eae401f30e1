//! The status of an order or a refund.

use super::{cells::Cells, field::Field};

const UNPAID: &str = "cancelled canceled void voided failed declined expired draft checkout-draft auto-draft trash \
    storniert abgebrochen fehlgeschlagen entwurf annulé annulée cancelado cancelada annullato geannuleerd";
const REFUNDED: &str = "refunded erstattet rückerstattet";

impl Cells<'_> {
    /// Returns true if any column shows that no money was transferred.
    pub(super) fn is_cancelled(&self) -> bool {
        // Databases write a missing date as 0000-00-00.
        let is_date_or_one = self
            .get(Field::Cancelled)
            .contains(|it| matches!(it, '1'..='9'));
        is_date_or_one
            || self.is_any(Field::Cancelled, &["true", "yes", "ja"])
            || self.has_unpaid_status()
    }

    pub(super) fn has_unpaid_status(&self) -> bool {
        self.has_status(UNPAID)
    }

    pub(super) fn has_refunded_status(&self) -> bool {
        self.has_status(REFUNDED)
    }

    fn has_status(&self, words: &str) -> bool {
        self.columns.statuses.iter().any(|column| {
            let status = self.row.cell(*column).to_lowercase();
            let status = status.trim_start_matches("wc-");
            words.split(' ').any(|word| word == status)
        })
    }
}
