//! The local abbreviations of currencies, such as `kr` and `zł`.

use std::borrow::Cow;

use ringtail_proto::CurrencyCode;

/// Replaces a mark of the currency before or after an amount with the currency's code.
pub(super) fn with_code(text: &str, currency: CurrencyCode) -> Cow<'_, str> {
    let is_mark = |letter: char| {
        !letter.is_numeric() && !letter.is_whitespace() && !"+-\u{2212},".contains(letter)
    };
    let Some(start) = text.find(|letter: char| is_mark(letter) && letter != '.') else {
        return Cow::Borrowed(text);
    };
    let (before, rest) = text.split_at(start);
    let (mark, after) = rest.split_at(rest.find(|letter| !is_mark(letter)).unwrap_or(rest.len()));
    let mark = mark.trim_end_matches('.').to_lowercase();
    if marks_of(currency.as_str()).contains(&mark.as_str()) {
        Cow::Owned(format!("{before}{currency}{after}"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Returns a currency's marks in lower case, without a final point.
fn marks_of(currency: &str) -> &'static [&'static str] {
    match currency {
        "AED" => &["dh", "dhs", "د.إ"],
        "BDT" => &["tk", "৳"],
        "BGN" => &["лв"],
        "CHF" => &["fr", "sfr"],
        "CNY" => &["元", "rmb"],
        "CZK" => &["kč", "kc"],
        "DKK" | "ISK" | "NOK" | "SEK" => &["kr"],
        "EGP" => &["le", "ج.م"],
        "EUR" => &["euro", "euros"],
        "HKD" | "TWD" => &["元"],
        "HUF" => &["ft"],
        "IDR" => &["rp"],
        "INR" | "LKR" | "NPR" | "PKR" => &["rs"],
        "JPY" => &["円", "yen"],
        "KES" => &["ksh"],
        "KRW" => &["원"],
        "KWD" => &["kd", "د.ك"],
        "MAD" => &["dh"],
        "MYR" => &["rm"],
        "PEN" => &["s/"],
        "PLN" => &["zł", "zl"],
        "RON" => &["lei"],
        "RSD" => &["din", "дин"],
        "RUB" => &["руб", "р"],
        "SAR" => &["sr", "ر.س", "﷼"],
        "THB" => &["฿", "บาท"],
        "TND" => &["dt"],
        "TRY" => &["tl"],
        "UAH" => &["грн"],
        "VND" => &["đ", "vnđ"],
        "ZAR" => &["r"],
        _ => &[],
    }
}
