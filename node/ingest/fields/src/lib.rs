//! Reads the fields of events as people and programs write them: numbers, amounts, items and lenient JSON values.
//!
//! The dialects and the file parsers all use this crate, so that a spelling means the same in every input. It does not
//! decide whether an invalid field rejects its event, and it applies no limits of a site.

mod amount;
mod item;
mod json;
mod number;
mod unit;

pub use amount::{parse_amount, parse_numeric_amount, parse_price, parse_revenue};
pub use item::{ItemFields, ItemValue};
pub use json::{
    InvalidValue, JsonValue, PROPERTIES_MAX, Properties, normalize_number, parse_consent,
    parse_flag, parse_number,
};
pub use number::{DecimalMark, parse_fixed};
pub use unit::{NO_CURRENCY, NumberUnit};
