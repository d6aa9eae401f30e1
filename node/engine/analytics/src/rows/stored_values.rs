//! The dictionary of a stored row. It is sorted, so equal content gives equal bytes.

use hashbrown::HashMap;
use ringtail_proto::{Acquisition, AttributeGroup, ClientInfo, Geo, Text};
use serde::{Deserialize, Serialize};

use crate::{
    Money, NO_VALUE, REMAINDER, ValueId, Values,
    interner::Interner,
    visit::{
        details::{Detail, Details},
        hit_sum::HitKind,
        remap::Remap,
    },
};

/// Sorted, distinct strings, and attribute groups as the indexes of their strings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredValues {
    pub(super) texts: Vec<String>,
    pub(super) clients: Vec<[u32; ClientInfo::LEN]>,
    pub(super) geos: Vec<[u32; Geo::LEN]>,
    pub(super) acquisitions: Vec<[u32; Acquisition::LEN]>,
}

/// [`StoredValues`] plus the details of listed events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredDictionary {
    pub(crate) values: StoredValues,
    pub(crate) details: Vec<StoredDetails>,
}

/// The kind, key and value of each detail, and the revenue.
pub(crate) type StoredDetails = (Vec<(u8, ValueId, ValueId)>, Option<Money>);

/// Collects the values that a set of rows uses, and then translates their ids to stored ids.
pub(crate) struct ValuesWriter<'a> {
    values: &'a Values,
    texts: HashMap<ValueId, ValueId>,
    clients: HashMap<ValueId, ValueId>,
    geos: HashMap<ValueId, ValueId>,
    acquisitions: HashMap<ValueId, ValueId>,
    details: HashMap<ValueId, ValueId>,
}

impl<'a> ValuesWriter<'a> {
    pub(crate) fn new(values: &'a Values) -> Self {
        Self {
            values,
            texts: HashMap::new(),
            clients: HashMap::new(),
            geos: HashMap::new(),
            acquisitions: HashMap::new(),
            details: HashMap::new(),
        }
    }

    /// Returns the dictionary of all collected values. Afterwards the writer translates ids instead of collecting them.
    pub(crate) fn finish(&mut self) -> StoredDictionary {
        let values = self.values;
        let mut attributes: HashMap<&str, ValueId> = HashMap::new();
        let of_clients = self
            .clients
            .keys()
            .flat_map(|id| attributes_of(values.client(*id)));
        let of_geos = self
            .geos
            .keys()
            .flat_map(|id| attributes_of(values.geo(*id)));
        let of_acquisitions = self
            .acquisitions
            .keys()
            .flat_map(|id| attributes_of(values.acquisition(*id)));
        attributes.extend(
            of_clients
                .chain(of_geos)
                .chain(of_acquisitions)
                .map(|text| (text, 0)),
        );
        let of_events = self
            .texts
            .iter_mut()
            .map(|(id, stored)| (values.text(*id).map_or("", Text::as_str), stored));
        let texts = sort_and_number(
            of_events.chain(attributes.iter_mut().map(|(text, stored)| (*text, stored))),
        );
        let index_of = |text: &str| attributes.get(text).copied().unwrap_or_default();
        let clients = assign_sorted_ids(&mut self.clients, |id| {
            attributes_of(values.client(id)).map(index_of)
        });
        let geos = assign_sorted_ids(&mut self.geos, |id| {
            attributes_of(values.geo(id)).map(index_of)
        });
        let acquisitions = assign_sorted_ids(&mut self.acquisitions, |id| {
            attributes_of(values.acquisition(id)).map(index_of)
        });
        StoredDictionary {
            details: self.finish_details(),
            values: StoredValues {
                texts: texts.into_iter().map(str::to_owned).collect(),
                clients,
                geos,
                acquisitions,
            },
        }
    }

    /// Builds the details table. The strings must already have their stored ids.
    fn finish_details(&mut self) -> Vec<StoredDetails> {
        let mut known = std::mem::take(&mut self.details);
        let mut fields = |id: ValueId| -> StoredDetails {
            let Some(details) = self.values.details(id) else {
                return StoredDetails::default();
            };
            let values = details.values.iter().map(|it| {
                let [key, value] = [it.key, it.value].map(|id| translate(&mut self.texts, id));
                (it.kind.0, key, value)
            });
            let mut values = Vec::from_iter(values);
            values.sort_unstable();
            (values, details.revenue)
        };
        let rows = sort_and_number(known.iter_mut().map(|(id, stored)| (fields(*id), stored)));
        self.details = known;
        rows
    }
}

impl Remap for ValuesWriter<'_> {
    fn text(&mut self, _kind: HitKind, value: ValueId) -> ValueId {
        translate(&mut self.texts, value)
    }

    fn client(&mut self, value: ValueId) -> ValueId {
        translate(&mut self.clients, value)
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        translate(&mut self.geos, value)
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        translate(&mut self.acquisitions, value)
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        if !is_special(value)
            && !self.details.contains_key(&value)
            && let Some(details) = self.values.details(value)
        {
            for id in details.values.iter().flat_map(|it| [it.key, it.value]) {
                translate(&mut self.texts, id);
            }
        }
        translate(&mut self.details, value)
    }
}

/// Returns the stored id of a value, or registers the value while collecting.
fn translate(known: &mut HashMap<ValueId, ValueId>, value: ValueId) -> ValueId {
    if is_special(value) {
        return value;
    }
    *known.entry(value).or_insert(0)
}

const fn is_special(value: ValueId) -> bool {
    value == NO_VALUE || value == REMAINDER
}

fn assign_sorted_ids<const N: usize>(
    ids: &mut HashMap<ValueId, ValueId>,
    fields: impl Fn(ValueId) -> [u32; N],
) -> Vec<[u32; N]> {
    sort_and_number(ids.iter_mut().map(|(id, stored)| (fields(*id), stored)))
}

/// Returns the distinct values in order, and sets the stored id of each to its position.
fn sort_and_number<'a, T: Ord>(values: impl Iterator<Item = (T, &'a mut ValueId)>) -> Vec<T> {
    let mut values = Vec::from_iter(values);
    values.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
    let mut distinct = Vec::with_capacity(values.len());
    for (value, stored) in values {
        if distinct.last() != Some(&value) {
            distinct.push(value);
        }
        *stored = distinct.len() as ValueId - 1;
    }
    distinct
}

/// Returns the attributes of a group, which are empty if there is none.
fn attributes_of<T: AttributeGroup<N>, const N: usize>(group: Option<&T>) -> [&str; N] {
    group.map_or([""; N], |it| it.attributes().map(Text::as_str))
}

/// Maps the ids of a stored dictionary to those of another dictionary.
#[derive(Debug, Default)]
pub(crate) struct IdTranslation {
    pub(super) texts: Vec<ValueId>,
    pub(super) clients: Vec<ValueId>,
    pub(super) geos: Vec<ValueId>,
    pub(super) acquisitions: Vec<ValueId>,
    pub(super) details: Vec<ValueId>,
}

impl From<StoredValues> for StoredDictionary {
    fn from(values: StoredValues) -> Self {
        Self {
            values,
            details: Vec::new(),
        }
    }
}

impl From<&StoredDetails> for Details {
    fn from((values, revenue): &StoredDetails) -> Self {
        let values = values.iter().map(|(kind, key, value)| Detail {
            kind: HitKind(*kind),
            key: *key,
            value: *value,
        });
        Self {
            values: values.collect(),
            revenue: *revenue,
        }
    }
}

impl StoredDictionary {
    /// Interns all values. Out-of-range ids become empty strings.
    pub(crate) fn load(&self, interner: &mut Interner) -> IdTranslation {
        let mut translation = self.values.load(interner);
        let details = self.details.iter().map(|details| {
            let mut details = Details::from(details);
            for detail in &mut details.values {
                detail.key = look_up(&translation.texts, detail.key);
                detail.value = look_up(&translation.texts, detail.value);
            }
            interner.details(details)
        });
        let details = details.collect();
        translation.details = details;
        translation
    }
}

impl StoredValues {
    /// Interns all values. Out-of-range ids become empty strings.
    pub(crate) fn load(&self, interner: &mut Interner) -> IdTranslation {
        let text = |position: u32| {
            self.texts
                .get(position as usize)
                .map_or(&[][..], String::as_bytes)
        };
        let clients = self
            .clients
            .iter()
            .map(|row| interner.client_fields(row.map(text)));
        let clients = clients.collect();
        let geos = self
            .geos
            .iter()
            .map(|row| interner.geo_fields(row.map(text)));
        let geos = geos.collect();
        let acquisitions = self
            .acquisitions
            .iter()
            .map(|row| interner.acquisition_fields(row.map(text)));
        let acquisitions = acquisitions.collect();
        IdTranslation {
            texts: self.texts.iter().map(|text| interner.text(text)).collect(),
            clients,
            geos,
            acquisitions,
            details: Vec::new(),
        }
    }
}

impl Remap for IdTranslation {
    fn text(&mut self, _kind: HitKind, value: ValueId) -> ValueId {
        look_up(&self.texts, value)
    }

    fn client(&mut self, value: ValueId) -> ValueId {
        look_up(&self.clients, value)
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        look_up(&self.geos, value)
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        look_up(&self.acquisitions, value)
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        look_up(&self.details, value)
    }
}

pub(super) fn look_up(positions: &[ValueId], value: ValueId) -> ValueId {
    if is_special(value) {
        return value;
    }
    positions.get(value as usize).copied().unwrap_or(NO_VALUE)
}

/// Copies values from a dictionary into an interner and caches the mapping of their ids.
pub(crate) struct ValueTransfer<'a> {
    from: &'a Values,
    to: &'a mut Interner,
    texts: HashMap<ValueId, ValueId>,
    clients: HashMap<ValueId, ValueId>,
    geos: HashMap<ValueId, ValueId>,
    acquisitions: HashMap<ValueId, ValueId>,
    details: HashMap<ValueId, ValueId>,
}

impl<'a> ValueTransfer<'a> {
    pub(crate) fn new(from: &'a Values, to: &'a mut Interner) -> Self {
        Self {
            from,
            to,
            texts: HashMap::new(),
            clients: HashMap::new(),
            geos: HashMap::new(),
            acquisitions: HashMap::new(),
            details: HashMap::new(),
        }
    }
}

impl Remap for ValueTransfer<'_> {
    fn text(&mut self, _kind: HitKind, value: ValueId) -> ValueId {
        let Some(text) = self.from.text(value) else {
            return value;
        };
        let to = &mut self.to;
        *self.texts.entry(value).or_insert_with(|| to.text(text))
    }

    fn client(&mut self, value: ValueId) -> ValueId {
        let Some(client) = self.from.client(value) else {
            return value;
        };
        let to = &mut self.to;
        *self
            .clients
            .entry(value)
            .or_insert_with(|| to.client(client))
    }

    fn geo(&mut self, value: ValueId) -> ValueId {
        let Some(geo) = self.from.geo(value) else {
            return value;
        };
        let to = &mut self.to;
        *self.geos.entry(value).or_insert_with(|| to.geo(geo))
    }

    fn acquisition(&mut self, value: ValueId) -> ValueId {
        let Some(acquisition) = self.from.acquisition(value) else {
            return value;
        };
        let to = &mut self.to;
        *self
            .acquisitions
            .entry(value)
            .or_insert_with(|| to.acquisition(acquisition))
    }

    fn details(&mut self, value: ValueId) -> ValueId {
        if let Some(known) = self.details.get(&value) {
            return *known;
        }
        let Some(details) = self.from.details(value) else {
            return value;
        };
        let details = details.remapped(self);
        let position = self.to.details(details);
        self.details.insert(value, position);
        position
    }
}
