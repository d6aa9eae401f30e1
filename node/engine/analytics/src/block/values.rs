//! The dictionary of a block.

use std::borrow::Cow;

use super::joined::JoinedDictionary;
use crate::{
    Dimension, ValueId, Values, cell::value_text, rows::packed_values::PackedValues,
    visit::details::Details,
};

/// The dictionary of a block.
#[derive(Clone, Debug)]
pub enum BlockValues {
    /// The dictionary of the hot state, or of a row of version 1.
    InMemory(Values),
    /// The dictionary of one columnar row, or of an excerpt in memory.
    FromRow(PackedValues),
    /// The dictionary of a row of a joined day.
    Joined(Box<JoinedDictionary>),
}

impl BlockValues {
    /// Returns a string, or an empty string if the id is unknown.
    #[inline]
    pub fn text(&self, id: ValueId) -> &str {
        match self {
            Self::InMemory(values) => values.text(id).map_or("", |text| text),
            Self::FromRow(values) => values.text(id),
            Self::Joined(values) => values.text(id),
        }
    }

    /// Returns the details with this id.
    #[inline]
    pub fn details(&self, id: ValueId) -> Option<&Details> {
        match self {
            Self::InMemory(values) => values.details(id),
            Self::FromRow(values) => values.details(id),
            Self::Joined(values) => values.details(id),
        }
    }

    /// Returns the text that reports show for a value, which is empty for "none".
    pub fn value(&self, dimension: Dimension, id: ValueId) -> Cow<'_, str> {
        match self {
            Self::InMemory(values) => value_text(dimension, id, values).to_string().into(),
            Self::FromRow(values) => values.value(dimension, id),
            Self::Joined(values) => match dimension {
                Dimension::Page
                | Dimension::EntryPage
                | Dimension::ExitPage
                | Dimension::Goal
                | Dimension::Property(_) => values.text(id).into(),
                _ => values.attributes.value(dimension, id),
            },
        }
    }
}
