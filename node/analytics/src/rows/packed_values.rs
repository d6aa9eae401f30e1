//! The dictionary of an hour's rows: all texts behind each other, so that a question copies none but those that it shows.

use std::borrow::Cow;

use bytes::Bytes;
use ringtail_proto::Text;
use serde::{Deserialize, Serialize};

use super::{
    hour_rows::Folded,
    stored_hour::{RowError, damaged, pack_plain},
    stored_values::{StoredDetails, StoredDictionary, StoredValues},
    texts::text,
};
use crate::{Dimension, ValueId, cell::with_version, visit::details::Details};

#[derive(Serialize, Deserialize)]
struct Packed<'a, D> {
    /// How long each text is.
    lens: Vec<u32>,
    text: &'a str,
    clients: Vec<[u32; 7]>,
    places: Vec<[u32; 3]>,
    acquisitions: Vec<[u32; 8]>,
    /// [`StoredDetails`], or [`Details`], which are of the same bytes.
    details: Vec<D>,
    folded: Folded,
}

/// Fewer bytes of texts are unpacked sooner than a second dictionary is worth its room.
const EVENT_TEXT_BYTES_MIN: usize = 8 << 10;

/// A dictionary in bytes.
pub(crate) struct DictionaryBytes {
    pub(crate) whole: Vec<u8>,
    /// The same with empty texts for pages, hosts and names of events; nothing unless these are most of it.
    pub(crate) short: Vec<u8>,
    /// No position reaches this number.
    pub(crate) end: u32,
}

/// The bytes of a dictionary.
pub(crate) fn pack_values(dictionary: &StoredDictionary, folded: &Folded) -> DictionaryBytes {
    let values = &dictionary.values;
    let most = [
        values.texts.len(),
        values.clients.len(),
        values.places.len(),
        values.acquisitions.len(),
        dictionary.details.len(),
    ];
    let pack = |texts: &[&str]| {
        pack_plain(&Packed {
            lens: texts.iter().map(|text| text.len() as u32).collect(),
            text: &texts.concat(),
            clients: values.clients.clone(),
            places: values.places.clone(),
            acquisitions: values.acquisitions.clone(),
            details: dictionary.details.iter().collect(),
            folded: folded.clone(),
        })
    };
    let texts: Vec<&str> = values.texts.iter().map(String::as_str).collect();
    let whole = pack(&texts);
    let short = (whole.len() > EVENT_TEXT_BYTES_MIN).then(|| pack(&texts_of_rows(dictionary)));
    let short = short
        .filter(|short| whole.len() - short.len() >= EVENT_TEXT_BYTES_MIN.max(2 * short.len()));
    DictionaryBytes {
        whole,
        short: short.unwrap_or_default(),
        end: most.into_iter().max().unwrap_or_default() as u32,
    }
}

/// The texts that clients, places, acquisitions and details have, at their positions; the others are empty.
fn texts_of_rows(dictionary: &StoredDictionary) -> Vec<&str> {
    let values = &dictionary.values;
    let groups = [
        values.clients.as_flattened(),
        values.places.as_flattened(),
        values.acquisitions.as_flattened(),
    ];
    let details = dictionary.details.iter().flat_map(|(values, _)| values);
    let details = details.flat_map(|(_, key, value)| [key, value]);
    let mut texts = vec![""; values.texts.len()];
    for id in groups.into_iter().flatten().chain(details) {
        if let (Some(place), Some(text)) =
            (texts.get_mut(*id as usize), values.texts.get(*id as usize))
        {
            *place = text;
        }
    }
    texts
}

/// For merging.
pub(crate) fn unpack_values(bytes: &[u8]) -> Result<(StoredDictionary, Folded), RowError> {
    let packed: Packed<'_, StoredDetails> = postcard::from_bytes(bytes).map_err(damaged)?;
    let mut rest = packed.text;
    let mut texts = Vec::with_capacity(packed.lens.len());
    for len in packed.lens {
        let (text, later) = rest
            .split_at_checked(len as usize)
            .ok_or(RowError::Truncated)?;
        texts.push(text.to_owned());
        rest = later;
    }
    let dictionary = StoredDictionary {
        values: StoredValues {
            texts,
            clients: packed.clients,
            places: packed.places,
            acquisitions: packed.acquisitions,
        },
        details: packed.details,
    };
    Ok((dictionary, packed.folded))
}

/// The values as they stand in the row.
#[derive(Clone, Debug, Default)]
pub(crate) struct PackedValues {
    pub(super) text: Text,
    /// Where each text ends.
    pub(super) ends: Vec<u32>,
    pub(super) clients: Vec<[u32; 7]>,
    pub(super) places: Vec<[u32; 3]>,
    pub(super) acquisitions: Vec<[u32; 8]>,
    pub(super) details: Vec<Details>,
}

impl PackedValues {
    pub(crate) fn read(bytes: &Bytes) -> Result<Self, RowError> {
        let packed: Packed<'_, Details> = postcard::from_bytes(bytes).map_err(damaged)?;
        let mut end = 0_u32;
        let ends = packed.lens.into_iter().map(|len| {
            end = end.saturating_add(len);
            end
        });
        Ok(Self {
            ends: ends.collect(),
            text: Text::from_bytes(bytes.slice_ref(packed.text.as_bytes())),
            clients: packed.clients,
            places: packed.places,
            acquisitions: packed.acquisitions,
            details: packed.details,
        })
    }

    pub(crate) fn text(&self, id: ValueId) -> &str {
        text(&self.text, &self.ends, id)
    }

    pub(crate) fn details(&self, id: ValueId) -> Option<&Details> {
        self.details.get(id as usize)
    }

    /// About how many bytes it takes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.text.len()
            + size_of_val(self.ends.as_slice())
            + size_of_val(self.clients.as_slice())
            + size_of_val(self.places.as_slice())
            + size_of_val(self.acquisitions.as_slice())
            + size_of_val(self.details.as_slice())
    }

    /// What reports show of a value.
    pub(crate) fn value(&self, dimension: Dimension, id: ValueId) -> Cow<'_, str> {
        let row = id as usize;
        let client = |field: usize| self.field(self.clients.get(row), field);
        let place = |field: usize| self.field(self.places.get(row), field);
        let acquisition = |field: usize| self.field(self.acquisitions.get(row), field);
        Cow::Borrowed(match dimension {
            Dimension::Total => "",
            Dimension::Page
            | Dimension::Hostname
            | Dimension::EventName
            | Dimension::Goal
            | Dimension::Property(_)
            | Dimension::EntryPage
            | Dimension::ExitPage => self.text(id),
            Dimension::Country => place(0),
            Dimension::Region => place(1),
            Dimension::City => place(2),
            Dimension::Browser => client(0),
            Dimension::BrowserVersion => return with_version(client(0), client(1)),
            Dimension::Os => client(2),
            Dimension::OsVersion => return with_version(client(2), client(3)),
            Dimension::Device => client(4),
            Dimension::Screen => client(5),
            Dimension::Language => client(6),
            Dimension::Referrer => acquisition(0),
            Dimension::Source => acquisition(1),
            Dimension::Channel => acquisition(2),
            Dimension::UtmSource => acquisition(3),
            Dimension::UtmMedium => acquisition(4),
            Dimension::UtmCampaign => acquisition(5),
            Dimension::UtmContent => acquisition(6),
            Dimension::UtmTerm => acquisition(7),
        })
    }

    fn field<const N: usize>(&self, row: Option<&[u32; N]>, field: usize) -> &str {
        let text = row.and_then(|row| row.get(field));
        text.map_or("", |text| self.text(*text))
    }
}
