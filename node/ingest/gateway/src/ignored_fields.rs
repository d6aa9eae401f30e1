//! Invalid optional fields, which are ignored so that the event still counts.

use std::fmt;

use ringtail_fields::InvalidValue;

/// An optional field of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OptionalField {
    Url,
    Domain,
    Id,
    Referrer,
    Props,
    Revenue,
    Interactive,
    HashMode,
    ScrollDepth,
    EngagedTime,
    ScreenWidth,
    Language,
    Visitor,
    UserId,
    OrderId,
    Items,
    Rate,
    Title,
    SearchTerm,
    Vitals,
    Presence,
    Order,
}

impl OptionalField {
    /// All fields, in bit order.
    pub(crate) const ALL: [Self; 22] = [
        Self::Url,
        Self::Domain,
        Self::Id,
        Self::Referrer,
        Self::Props,
        Self::Revenue,
        Self::Interactive,
        Self::HashMode,
        Self::ScrollDepth,
        Self::EngagedTime,
        Self::ScreenWidth,
        Self::Language,
        Self::Visitor,
        Self::UserId,
        Self::OrderId,
        Self::Items,
        Self::Rate,
        Self::Title,
        Self::SearchTerm,
        Self::Vitals,
        Self::Presence,
        Self::Order,
    ];

    /// Returns the name used in responses and metrics, which is the same for all dialects.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Url => "url",
            Self::Domain => "domain",
            Self::Id => "id",
            Self::Referrer => "referrer",
            Self::Props => "props",
            Self::Revenue => "revenue",
            Self::Interactive => "interactive",
            Self::HashMode => "hash_mode",
            Self::ScrollDepth => "scroll_depth",
            Self::EngagedTime => "engaged_time",
            Self::ScreenWidth => "screen_width",
            Self::Language => "language",
            Self::Visitor => "visitor",
            Self::UserId => "user_id",
            Self::OrderId => "order_id",
            Self::Items => "items",
            Self::Rate => "rate",
            Self::Title => "title",
            Self::SearchTerm => "search_term",
            Self::Vitals => "vitals",
            Self::Presence => "presence",
            Self::Order => "order",
        }
    }
}

/// The set of fields of one event that were ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IgnoredFields(u32);

impl IgnoredFields {
    /// Returns true if no field was ignored.
    #[must_use]
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the names of the ignored fields.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        self.fields().map(OptionalField::name)
    }

    pub(crate) fn fields(self) -> impl Iterator<Item = OptionalField> {
        // The set is almost always empty, so the search ends at the highest bit.
        let candidates = OptionalField::ALL
            .into_iter()
            .take((u32::BITS - self.0.leading_zeros()) as usize);
        candidates.filter(move |field| self.contains(*field))
    }

    pub(crate) const fn contains(self, field: OptionalField) -> bool {
        self.0 & (1 << field as u32) != 0
    }

    pub(crate) const fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(crate) const fn add(&mut self, field: OptionalField) {
        self.0 |= 1 << field as u32;
    }

    /// Returns the parsed value, or records the field as ignored and returns the default.
    pub(crate) fn value_or_ignore<T: Default>(
        &mut self,
        field: OptionalField,
        parsed: Result<T, InvalidValue>,
    ) -> T {
        parsed.unwrap_or_else(|InvalidValue| {
            self.add(field);
            T::default()
        })
    }

    /// Returns a partially parsed value, and records the field as ignored if it is incomplete.
    pub(crate) fn partial_value<T>(
        &mut self,
        field: OptionalField,
        (parsed, is_complete): (T, bool),
    ) -> T {
        if !is_complete {
            self.add(field);
        }
        parsed
    }
}

impl fmt::Display for IgnoredFields {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, name) in self.names().enumerate() {
            let comma = if position > 0 { ", " } else { "" };
            write!(formatter, "{comma}{name}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_has_its_own_bit() {
        for (position, field) in OptionalField::ALL.into_iter().enumerate() {
            assert_eq!(field as usize, position);
            let mut ignored_fields = IgnoredFields::default();
            ignored_fields.add(field);
            assert_eq!(ignored_fields.to_string(), field.name());
        }
        let mut two = IgnoredFields::default();
        two.add(OptionalField::Revenue);
        two.add(OptionalField::Props);
        assert_eq!(two.to_string(), "props, revenue");
    }
}
