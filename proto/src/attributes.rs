//! The groups of attributes that many events share: the client, the location and the acquisition.
//!
//! Each group lists its attributes once, and other crates handle them as arrays in that order. Rows, journals and the
//! archive store those arrays, so the order is a stored format.

use bytes::Bytes;

use crate::{Text, stored};

/// The name of a field of a stored group, and its accessor.
pub type StoredField<T> = (&'static str, fn(&T) -> &Bytes);

/// A group of `N` attributes. The original header of a group is not an attribute, because reports never show it.
pub trait AttributeGroup<const N: usize>: Default {
    /// Returns the attributes in their order.
    fn attributes(&self) -> [&Text; N];

    /// Creates a group without a header.
    fn from_attributes(attributes: [Text; N]) -> Self;
}

macro_rules! attribute_group {
    (
        $(#[$doc:meta])*
        $name:ident, stored as $stored:ident { $($(#[$attribute_doc:meta])* $attribute:ident,)+ }
        $(with header { $(#[$header_doc:meta])* $header:ident, })?
    ) => {
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub struct $name {
            $($(#[$attribute_doc])* pub $attribute: Text,)+
            $($(#[$header_doc])* pub $header: Text,)?
        }

        impl $name {
            /// The number of attributes.
            pub const LEN: usize = [$(stringify!($attribute),)+].len();

            /// Returns the length of all texts in bytes, including the header.
            #[must_use]
            pub fn text_bytes(&self) -> usize {
                0 $(+ self.$attribute.len())+ $(+ self.$header.len())?
            }

            pub(crate) fn to_stored(&self) -> stored::$stored {
                stored::$stored {
                    $($attribute: self.$attribute.to_bytes(),)+
                    $($header: self.$header.to_bytes(),)?
                }
            }
        }

        impl AttributeGroup<{ $name::LEN }> for $name {
            #[inline]
            fn attributes(&self) -> [&Text; $name::LEN] {
                [$(&self.$attribute,)+]
            }

            fn from_attributes([$($attribute,)+]: [Text; $name::LEN]) -> Self {
                Self { $($attribute,)+ $($header: Text::default(),)? }
            }
        }

        impl stored::$stored {
            /// The number of fields.
            pub const LEN: usize = [$(stringify!($attribute),)+ $(stringify!($header),)?].len();

            /// The attributes in their order, followed by the header.
            pub const FIELDS: [StoredField<Self>; Self::LEN] = [
                $((stringify!($attribute), |group| &group.$attribute),)+
                $((stringify!($header), |group| &group.$header),)?
            ];

            /// Creates a group from values in the order of [`Self::FIELDS`].
            #[must_use]
            pub fn from_fields([$($attribute,)+ $($header,)?]: [Bytes; Self::LEN]) -> Self {
                Self { $($attribute,)+ $($header,)? }
            }

            /// Returns the attributes in their order.
            #[inline]
            #[must_use]
            pub fn attributes(&self) -> [&[u8]; $name::LEN] {
                [$(&self.$attribute,)+]
            }
        }
    };
}

attribute_group! {
    /// The visitor's browser, operating system and device.
    ClientInfo, stored as Client {
        /// Browser family.
        browser,
        /// Browser version, major and minor.
        browser_version,
        /// Operating system family.
        os,
        /// Operating system version.
        os_version,
        /// `Desktop`, `Mobile`, `Tablet`, …
        device,
        /// Screen class.
        screen,
        /// BCP 47 language.
        language,
    }
    with header {
        /// The original header, kept for reprocessing.
        raw_user_agent,
    }
}

attribute_group! {
    /// The visitor's geographic location.
    Geo, stored as Place {
        /// ISO 3166-1 alpha-2.
        country,
        /// ISO 3166-2, or the name if the database has no codes.
        region,
        /// Name of the city.
        city,
    }
}

attribute_group! {
    /// The traffic source and campaign that brought the visitor.
    Acquisition, stored as Acquisition {
        /// Referring page without query, or empty.
        referrer,
        /// Name of the source.
        source,
        /// Channel by GA4's default rules, plus AI assistants.
        channel,
        /// `utm_source`.
        utm_source,
        /// `utm_medium`.
        utm_medium,
        /// `utm_campaign`.
        utm_campaign,
        /// `utm_content`.
        utm_content,
        /// `utm_term`.
        utm_term,
    }
    with header {
        /// The original header, kept for reprocessing.
        raw_referrer,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_of_the_fields_is_that_of_released_data() {
        fn names<T>(fields: &[StoredField<T>]) -> String {
            let names: Vec<_> = fields.iter().map(|(name, _)| *name).collect();
            names.join(" ")
        }
        assert_eq!(
            names(&stored::Client::FIELDS),
            "browser browser_version os os_version device screen language raw_user_agent"
        );
        assert_eq!(names(&stored::Place::FIELDS), "country region city");
        assert_eq!(
            names(&stored::Acquisition::FIELDS),
            "referrer source channel utm_source utm_medium utm_campaign utm_content utm_term raw_referrer"
        );
    }
}
