//! The names of verdicts and drop reasons in their columns. Unknown codes from newer versions are stored as numbers and
//! round-trip.

use bytes::Bytes;
use ringtail_proto::{DropReason, Verdict};

/// The base code of dropped verdicts, to which the reason's code is added.
const DROPPED: u8 = 16;

/// Returns the verdict name and drop reason name of a verdict code.
pub(crate) fn to_names(code: u8) -> (Bytes, Option<Bytes>) {
    let verdict = match Verdict::from_code(code) {
        Some(Verdict::Accepted) => "accepted",
        Some(Verdict::Late) => "late",
        Some(Verdict::Duplicate) => "duplicate",
        Some(Verdict::Summary) => "summary",
        Some(Verdict::Dropped(_)) => "dropped",
        None if code >= DROPPED => "dropped",
        None => return (code_name(u32::from(code)), None),
    };
    let reason = code
        .checked_sub(DROPPED)
        .map(|code| reason_name(u32::from(code)));
    (Bytes::from_static(verdict.as_bytes()), reason)
}

/// Returns the code for a verdict name and drop reason name, or `None` if they are unknown.
pub(crate) fn from_names(verdict: &str, reason: Option<&str>) -> Option<u8> {
    match verdict {
        "accepted" => Some(Verdict::Accepted.code()),
        "late" => Some(Verdict::Late.code()),
        "duplicate" => Some(Verdict::Duplicate.code()),
        "summary" => Some(Verdict::Summary.code()),
        "dropped" => DROPPED.checked_add(u8::try_from(reason_code(reason?)?).ok()?),
        other => u8::try_from(parse_code_name(other)?).ok(),
    }
}

/// Returns the name of a reason code.
pub(crate) fn reason_name(code: u32) -> Bytes {
    match u8::try_from(code).ok().and_then(DropReason::from_code) {
        Some(reason) => Bytes::from_static(reason.name().as_bytes()),
        None => code_name(code),
    }
}

/// Returns the code of a reason name.
pub(crate) fn reason_code(name: &str) -> Option<u32> {
    DropReason::ALL
        .iter()
        .find(|reason| reason.name() == name)
        .map(|reason| u32::from(reason.code()))
        .or_else(|| parse_code_name(name))
}

fn code_name(code: u32) -> Bytes {
    format!("code_{code}").into()
}

fn parse_code_name(name: &str) -> Option<u32> {
    name.strip_prefix("code_")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_round_trips_through_its_names() {
        for code in 0..=u8::MAX {
            let (verdict, reason) = to_names(code);
            let text = |bytes: &Bytes| String::from_utf8(bytes.to_vec()).expect("names are UTF-8");
            let reason = reason.as_ref().map(text);
            assert_eq!(
                from_names(&text(&verdict), reason.as_deref()),
                Some(code),
                "{verdict:?} {reason:?}"
            );
        }
        assert_eq!(from_names("accepted?", None), None);
        assert_eq!(from_names("dropped", None), None);
    }

    #[test]
    fn reason_names_match_those_in_responses_and_metrics() {
        assert_eq!(
            to_names(Verdict::Dropped(DropReason::Bot).code()),
            ("dropped".into(), Some("bot".into()))
        );
    }
}
