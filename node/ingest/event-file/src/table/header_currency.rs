//! Currencies in column names, such as `Total (EUR)`.

use ringtail_proto::CurrencyCode;

use super::field::Field;

/// The recognized codes. Accepting any three letters would also match `Total (net)` and `Total VAT`.
const CODES: &str = "aed ars aud bdt bgn bhd brl cad chf clp cny cop czk dkk egp eur gbp ghs hkd huf idr ils inr isk \
    jod jpy kes krw kwd kzt lkr mad mxn myr ngn nok nzd omr pen php pkr pln qar ron rsd rub sar sek sgd thb tnd try \
    twd uah usd uyu vnd xaf xof zar";

/// Finds the column whose key is that of a money field followed by a currency code.
pub(super) fn find_with_code(keys: &[String], field: Field) -> Option<(usize, CurrencyCode)> {
    if !Field::MONEY.contains(&field) {
        return None;
    }
    field.keys().find_map(|name| {
        keys.iter().enumerate().find_map(|(column, key)| {
            let suffix = key.strip_prefix(name)?;
            let code = CODES
                .split(' ')
                .find(|code| matches!(suffix.strip_suffix(code), Some("" | "in")))?;
            Some((column, CurrencyCode::parse(code.as_bytes())?))
        })
    })
}

/// Returns the currency of a sign in the text, unless several currencies share the sign.
pub(super) fn currency_of_sign(text: &str) -> Option<CurrencyCode> {
    let signs = [("€", b"EUR"), ("£", b"GBP"), ("₹", b"INR"), ("R$", b"BRL")];
    let (_, code) = signs.into_iter().find(|(sign, _)| text.contains(*sign))?;
    CurrencyCode::parse(code)
}
