//! The currency signs, codes and local abbreviations that may stand beside a number.

use ringtail_proto::CurrencyCode;

/// The ISO 4217 code for no currency.
pub const NO_CURRENCY: &str = "XXX";

/// Currency codes, and their abbreviations in lower case and without a final point.
const ABBREVIATIONS: &[(&str, &[&str])] = &[
    ("AED", &["dh", "dhs", "د.إ"]),
    ("BDT", &["tk", "৳"]),
    ("BGN", &["лв"]),
    ("BRL", &["r$"]),
    ("CHF", &["fr", "sfr"]),
    ("CNY", &["元", "rmb"]),
    ("CZK", &["kč", "kc"]),
    ("DKK ISK NOK SEK", &["kr"]),
    ("DOP", &["rd$"]),
    ("EGP", &["le", "ج.م"]),
    ("EUR", &["euro", "euros"]),
    ("HKD TWD", &["元"]),
    ("HUF", &["ft"]),
    ("IDR", &["rp"]),
    ("INR LKR NPR PKR", &["rs"]),
    ("JPY", &["円", "yen"]),
    ("KES", &["ksh"]),
    ("KRW", &["원"]),
    ("KWD", &["kd", "د.ك"]),
    ("MAD", &["dh"]),
    ("MYR", &["rm"]),
    ("NIO", &["c$"]),
    ("PEN", &["s/"]),
    ("PLN", &["zł", "zl"]),
    ("RON", &["lei"]),
    ("RSD", &["din", "дин"]),
    ("RUB", &["руб", "р"]),
    ("SAR", &["sr", "ر.س", "﷼"]),
    ("THB", &["฿", "บาท"]),
    ("TND", &["dt"]),
    ("TRY", &["tl"]),
    ("TWD", &["nt$"]),
    ("UAH", &["грн"]),
    ("VND", &["đ", "vnđ"]),
    ("XCD", &["ec$"]),
    ("ZAR", &["r"]),
];

/// The unit of a number, which limits the text that may stand beside it. A currency sign is always accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NumberUnit {
    /// Anything but money.
    Plain,
    /// Money in a currency that is not known yet.
    AnyCurrency,
    /// Money in this currency.
    Currency(CurrencyCode),
}

impl NumberUnit {
    /// Returns true for a unit such as `$`, `US$`, `EUR` or `kr`. Other letters are rejected because they may scale the
    /// number, as in `10k` and `10 ct`.
    pub(crate) fn accepts(self, text: &str) -> bool {
        if text.chars().all(is_sign) {
            return true;
        }
        let code = match &self {
            Self::Plain => return false,
            Self::AnyCurrency => None,
            Self::Currency(code) => Some(code.as_str()),
        };
        let stated = CurrencyCode::parse(text.as_bytes());
        let is_code = stated.is_some_and(|stated| code.is_none_or(|code| code == stated.as_str()));
        is_code || is_sign_with_country(text, code) || is_abbreviation(text, code)
    }
}

const fn is_sign(letter: char) -> bool {
    matches!(
        letter,
        '$' | '£' | '¥' | '＄' | '￡' | '￥' | '￦' | '\u{20a0}'..='\u{20cf}'
    )
}

/// Returns true for a sign such as `US$` or `A$`, whose letters begin the currency's code.
fn is_sign_with_country(text: &str, code: Option<&str>) -> bool {
    text.strip_suffix(is_sign).is_some_and(|country| {
        country.len() <= 2
            && country.bytes().all(|letter| letter.is_ascii_uppercase())
            && code.is_none_or(|code| code == NO_CURRENCY || code.starts_with(country))
    })
}

fn is_abbreviation(text: &str, code: Option<&str>) -> bool {
    let letters = text
        .trim_end_matches('.')
        .chars()
        .flat_map(char::to_lowercase);
    let currencies = ABBREVIATIONS.iter();
    let currencies = currencies.filter(|(codes, _)| code.is_none_or(|code| codes.contains(code)));
    let mut known = currencies.flat_map(|(_, abbreviations)| *abbreviations);
    known.any(|abbreviation| abbreviation.chars().eq(letters.clone()))
}
