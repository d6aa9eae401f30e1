//! The dictionary of a stored row. It is sorted, so equal content gives equal bytes.

use hashbrown::HashMap;
use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};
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
    pub(super) clients: Vec<[u32; 7]>,
    pub(super) geos: Vec<[u32; 3]>,
    pub(super) acquisitions: Vec<[u32; 8]>,
}

/// [`StoredValues`] plus the details of listed events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredDictionary {
    pub(crate) values: StoredValues,
    pub(super) details: Vec<StoredDetails>,
}

/// The kind, key and value of each detail, and the revenue.
pub(super) type StoredDetails = (Vec<(u8, ValueId, ValueId)>, Option<Money>);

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
        let mut texts: Vec<Text> = Vec::new();
        texts.extend(self.texts.keys().map(|id| text_of(values, *id)));
        for id in self.clients.keys() {
            texts.extend(client_fields(
                values.client(*id).unwrap_or(&ClientInfo::default()),
            ));
        }
        for id in self.geos.keys() {
            texts.extend(geo_fields(values.geo(*id).unwrap_or(&Geo::default())));
        }
        for id in self.acquisitions.keys() {
            let acquisition = values.acquisition(*id);
            texts.extend(acquisition_fields(
                acquisition.unwrap_or(&Acquisition::default()),
            ));
        }
        texts.sort_unstable();
        texts.dedup();
        let index_of = |text: Text| texts.binary_search(&text).unwrap_or(0) as u32;
        for (id, position) in &mut self.texts {
            *position = index_of(text_of(values, *id));
        }
        let clients = assign_sorted_ids(&mut self.clients, |id| {
            client_fields(values.client(id).unwrap_or(&ClientInfo::default())).map(index_of)
        });
        let geos = assign_sorted_ids(&mut self.geos, |id| {
            geo_fields(values.geo(id).unwrap_or(&Geo::default())).map(index_of)
        });
        let acquisitions = assign_sorted_ids(&mut self.acquisitions, |id| {
            acquisition_fields(values.acquisition(id).unwrap_or(&Acquisition::default()))
                .map(index_of)
        });
        StoredDictionary {
            details: self.finish_details(),
            values: StoredValues {
                texts: texts.iter().map(|text| text.as_str().to_owned()).collect(),
                clients,
                geos,
                acquisitions,
            },
        }
    }

    /// Builds the details table. The strings must already have their stored ids.
    fn finish_details(&mut self) -> Vec<StoredDetails> {
        let mut known = std::mem::take(&mut self.details);
        let mut fields = |id: ValueId| {
            let details = self.values.details(id).cloned().unwrap_or_default();
            let mut values: Vec<_> = details
                .remapped(self)
                .values
                .iter()
                .map(|detail| (detail.kind.0, detail.key, detail.value))
                .collect();
            values.sort_unstable();
            (values, details.revenue)
        };
        let by_id: Vec<(ValueId, StoredDetails)> =
            known.keys().map(|id| (*id, fields(*id))).collect();
        let mut rows: Vec<StoredDetails> = by_id.iter().map(|(_, fields)| fields.clone()).collect();
        rows.sort_unstable();
        rows.dedup();
        for (id, fields) in by_id {
            known.insert(id, rows.binary_search(&fields).unwrap_or(0) as u32);
        }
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
            details.remapped(self);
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
    let mut rows: Vec<[u32; N]> = ids.keys().map(|id| fields(*id)).collect();
    rows.sort_unstable();
    rows.dedup();
    for (id, position) in ids {
        *position = rows.binary_search(&fields(*id)).unwrap_or(0) as u32;
    }
    rows
}

fn text_of(values: &Values, id: ValueId) -> Text {
    values.text(id).cloned().unwrap_or_default()
}

fn client_fields(client: &ClientInfo) -> [Text; 7] {
    [
        client.browser.clone(),
        client.browser_version.clone(),
        client.os.clone(),
        client.os_version.clone(),
        client.device.clone(),
        client.screen.clone(),
        client.language.clone(),
    ]
}

fn geo_fields(geo: &Geo) -> [Text; 3] {
    [geo.country.clone(), geo.region.clone(), geo.city.clone()]
}

fn acquisition_fields(acquisition: &Acquisition) -> [Text; 8] {
    [
        acquisition.referrer.clone(),
        acquisition.source.clone(),
        acquisition.channel.clone(),
        acquisition.utm_source.clone(),
        acquisition.utm_medium.clone(),
        acquisition.utm_campaign.clone(),
        acquisition.utm_content.clone(),
        acquisition.utm_term.clone(),
    ]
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
        let texts: Vec<Text> = self
            .texts
            .iter()
            .map(|text| Text::from(text.as_str()))
            .collect();
        let text = |position: &u32| texts.get(*position as usize).cloned().unwrap_or_default();
        let clients = self.clients.iter().map(|row| {
            let [
                browser,
                browser_version,
                os,
                os_version,
                device,
                screen,
                language,
            ] = row;
            interner.client(&ClientInfo {
                browser: text(browser),
                browser_version: text(browser_version),
                os: text(os),
                os_version: text(os_version),
                device: text(device),
                screen: text(screen),
                language: text(language),
                raw_user_agent: Text::default(),
            })
        });
        let clients = clients.collect();
        let geos = self.geos.iter().map(|[country, region, city]| {
            interner.geo(&Geo {
                country: text(country),
                region: text(region),
                city: text(city),
            })
        });
        let geos = geos.collect();
        let acquisitions = self.acquisitions.iter().map(|row| {
            let [referrer, source, channel, campaigns @ ..] = row;
            let [utm_source, utm_medium, utm_campaign, utm_content, utm_term] = campaigns;
            interner.acquisition(&Acquisition {
                referrer: text(referrer),
                source: text(source),
                channel: text(channel),
                utm_source: text(utm_source),
                utm_medium: text(utm_medium),
                utm_campaign: text(utm_campaign),
                utm_content: text(utm_content),
                utm_term: text(utm_term),
                raw_referrer: Text::default(),
            })
        });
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
