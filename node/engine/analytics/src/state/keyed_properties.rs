//! Gives a browser's copy of an order the properties that a key has sent.
//!
//! Another copy may represent the order later, so the copy's own properties stay in its details as JSON.

use std::collections::BTreeMap;

use crate::{
    AppliedSettings, NO_VALUE, REMAINDER, ValueId,
    interner::Interner,
    visit::{details::Detail, hit_sum::HitKind},
};

/// The kind, the key and the value of a property. A value beyond an hour's limit is `None`.
type Property = (HitKind, String, Option<String>);

/// Returns details in which the keyed properties replace those with the same keys.
pub(super) fn with_keyed_properties(
    details: ValueId,
    keyed: &BTreeMap<String, String>,
    settings: &AppliedSettings,
    interner: &mut Interner,
) -> ValueId {
    if keyed.is_empty() {
        return details;
    }
    let values = interner.values();
    let text = |id| values.text(id).map(|text| text.as_str().to_owned());
    let all = values
        .details(details)
        .into_iter()
        .flat_map(|it| &it.values);
    let own: Vec<Property> = all
        .filter(|it| it.key != NO_VALUE)
        .map(|it| (it.kind, text(it.key).unwrap_or_default(), text(it.value)))
        .collect();
    let mut merged = own.clone();
    merged.retain(|(_, key, _)| !keyed.contains_key(key));
    merged.extend(keyed.iter().map(|(key, value)| {
        let kind = settings
            .property_slot(key.as_bytes())
            .map_or(HitKind::UNCOUNTED, HitKind::property);
        (kind, key.clone(), Some(value.clone()))
    }));
    let former =
        interner.text(&serde_json::to_string(&own).expect("properties serialize into memory"));
    let details = with_properties(details, &merged, interner);
    interner.change_details(details, |it| it.add(HitKind::FORMER_PROPERTIES, former))
}

/// Undoes [`with_keyed_properties`].
pub(super) fn with_own_properties(details: ValueId, interner: &mut Interner) -> ValueId {
    let values = interner.values();
    let former = values
        .details(details)
        .and_then(|it| it.values_of(HitKind::FORMER_PROPERTIES).next());
    match former.and_then(|id| serde_json::from_str::<Vec<Property>>(values.text(id)?).ok()) {
        Some(own) => with_properties(details, &own, interner),
        None => details,
    }
}

fn with_properties(details: ValueId, properties: &[Property], interner: &mut Interner) -> ValueId {
    let interned = Vec::from_iter(properties.iter().map(|(kind, key, value)| {
        Detail {
            kind: *kind,
            key: interner.text(key),
            value: value
                .as_ref()
                .map_or(REMAINDER, |value| interner.text(value)),
        }
    }));
    interner.change_details(details, |details| {
        details.remove(HitKind::FORMER_PROPERTIES);
        details.values.retain(|it| it.key == NO_VALUE);
        // An event's properties follow its goals, and restored details must equal the original ones.
        let goals = details.values_of(HitKind::GOAL).count();
        details.values.insert_from_slice(goals, &interned);
    })
}
