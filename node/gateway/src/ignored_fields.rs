//! Invalid optional fields, which are ignored so that the event still counts.

use std::fmt;

use crate::dialects::fields::InvalidValue;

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
}

impl OptionalField {
    /// All fields, in bit order.
    pub(crate) const ALL: [Self; 12] = [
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
        }
    }
}

/// The set of fields of one event that were ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IgnoredFields(u16);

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
        let is_in = move |field: &OptionalField| self.0 & (1 << *field as u16) != 0;
        OptionalField::ALL.into_iter().filter(is_in)
    }

    pub(crate) const fn add(&mut self, field: OptionalField) {
        self.0 |= 1 << field as u16;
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
