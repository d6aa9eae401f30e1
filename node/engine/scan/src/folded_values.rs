//! Detection of values that an hour has folded into its remainder. A filter cannot test them.

use ringtail_analytics::{
    Dimension, REMAINDER,
    block::{Detail, EventColumn, HitKind, VisitBlock, decode_id},
};

use crate::Field;

impl Field {
    /// Returns whether a block lacks some values of this field. The block must be decompressed for the field.
    pub(crate) fn is_folded_in(&self, block: &VisitBlock) -> bool {
        if block.is_joined() {
            return false;
        }
        let ids = |column| {
            block
                .column(column)
                .into_iter()
                .flat_map(|it| it.occurring())
                .map(|number| decode_id(*number))
        };
        let in_column = |column| ids(column).any(|id| id == REMAINDER);
        let in_details = |is_own: &dyn Fn(&Detail) -> bool| {
            let details = ids(EventColumn::Details).filter_map(|id| block.values()?.details(id));
            details
                .flat_map(|it| &it.values)
                .any(|it| it.value == REMAINDER && is_own(it))
        };
        match self {
            Self::Property(key) => in_details(&|it| {
                block
                    .values()
                    .is_some_and(|values| values.text(it.key) == key.as_str())
            }),
            Self::Title => in_details(&|it| it.kind == HitKind::TITLE),
            Self::SearchTerm => in_details(&|it| it.kind == HitKind::SEARCH_TERM),
            Self::Item(_) | Self::WholeItem => in_details(&|it| it.kind == HitKind::ITEM),
            Self::Goal => in_column(EventColumn::Name) || in_column(EventColumn::Page),
            Self::EntryHostname | Self::ExitHostname => in_column(EventColumn::Hostname),
            Self::Dimension(Dimension::EntryPage | Dimension::ExitPage) => {
                in_column(EventColumn::Page)
            }
            Self::Dimension(_) => match self.attribute() {
                Some(attribute) => block
                    .segments()
                    .iter()
                    .any(|segment| attribute.of(segment) == REMAINDER),
                None => self.column().is_some_and(in_column),
            },
            Self::PropertyName
            | Self::Revenue
            | Self::Currency
            | Self::OrderMark
            | Self::History(_) => false,
        }
    }
}
