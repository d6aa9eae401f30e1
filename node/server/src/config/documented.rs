//! Makes the doc comments of the settings available to `ringtail config` and the settings reference.

/// Declares a struct together with a `descriptions` function that returns the doc comment of each field.
macro_rules! documented_settings {
    (
        $(#[$attribute:meta])*
        $visibility:vis struct $name:ident {$(
            $(#[doc = $doc:literal])+
            $(#[serde $options:tt])?
            pub $field:ident: $type:ty,
        )+}
    ) => {
        $(#[$attribute])*
        $visibility struct $name {$(
            $(#[doc = $doc])+
            $(#[serde $options])?
            pub $field: $type,
        )+}

        impl $name {
            /// Returns the name and description of each setting, in the order of declaration.
            $visibility fn descriptions() -> impl Iterator<Item = (&'static str, &'static str)> {
                [$((stringify!($field), concat!($($doc),+).trim())),+].into_iter()
            }
        }
    };
}

pub(super) use documented_settings;
