//! The dictionary of an hour's rows. All strings are concatenated, so a query copies only those that it returns.

use std::{borrow::Cow, sync::OnceLock};

use bytes::Bytes;
use ringtail_proto::{Acquisition, AttributeGroup, ClientInfo, Geo, Text};
use serde::{Deserialize, Serialize};

use super::{
    error::{RowError, damaged},
    framing::pack_plain,
    hour_rows::RemainderCounts,
    stored_values::{StoredDetails, StoredDictionary, StoredValues},
    texts::{ends_of, text_at},
};
use crate::{
    Dimension, HitSelection, ValueId,
    cell::with_version,
    values::{ChunkedVec, Values},
    visit::{details::Details, hit_sum::HitKind},
};

/// The first part of a dictionary. It is followed by a list of [`StoredDetails`], which have the same encoding as
/// [`Details`], and by the [`RemainderCounts`].
#[derive(Serialize, Deserialize)]
struct PackedDictionary<'a> {
    /// The length of each string.
    lens: Vec<u32>,
    text: &'a str,
    clients: Vec<[u32; ClientInfo::LEN]>,
    geos: Vec<[u32; Geo::LEN]>,
    acquisitions: Vec<[u32; Acquisition::LEN]>,
}

/// Below this many bytes of event strings, decompression is fast enough that a second dictionary is not worth its
/// space.
const EVENT_TEXT_BYTES_MIN: usize = 8 << 10;

/// The approximate memory of decoded details with a title, an item and a few properties.
pub(crate) const DETAILS_BYTES: usize = size_of::<Details>() + 64;

/// An encoded dictionary.
pub(crate) struct DictionaryBytes {
    pub(crate) whole: Vec<u8>,
    /// The same dictionary with empty strings for pages, hosts and event names. It is empty unless those make up most
    /// of the full one.
    pub(crate) short: Vec<u8>,
    /// The exclusive upper bound of all value ids.
    pub(crate) end: u32,
}

/// Encodes a dictionary.
pub(crate) fn pack_values(
    dictionary: &StoredDictionary,
    remainder_counts: &RemainderCounts,
) -> DictionaryBytes {
    let values = &dictionary.values;
    let table_lens = [
        values.texts.len(),
        values.clients.len(),
        values.geos.len(),
        values.acquisitions.len(),
        dictionary.details.len(),
    ];
    let pack = |texts: &[&str]| {
        let packed = PackedDictionary {
            lens: texts.iter().map(|text| text.len() as u32).collect(),
            text: &texts.concat(),
            clients: values.clients.clone(),
            geos: values.geos.clone(),
            acquisitions: values.acquisitions.clone(),
        };
        pack_plain(&(packed, &dictionary.details, remainder_counts))
    };
    let texts: Vec<&str> = values.texts.iter().map(String::as_str).collect();
    let whole = pack(&texts);
    let short = (whole.len() > EVENT_TEXT_BYTES_MIN).then(|| pack(&attribute_texts(dictionary)));
    let short = short
        .filter(|short| whole.len() - short.len() >= EVENT_TEXT_BYTES_MIN.max(2 * short.len()));
    DictionaryBytes {
        whole,
        short: short.unwrap_or_default(),
        end: table_lens.into_iter().max().unwrap_or_default() as u32,
    }
}

/// Returns the strings used by clients, locations, acquisitions and details at their ids. All other strings are empty.
fn attribute_texts(dictionary: &StoredDictionary) -> Vec<&str> {
    let values = &dictionary.values;
    let groups = [
        values.clients.as_flattened(),
        values.geos.as_flattened(),
        values.acquisitions.as_flattened(),
    ];
    let details = dictionary.details.iter().flat_map(|(values, _)| values);
    let details = details.flat_map(|(_, key, value)| [key, value]);
    let mut texts = vec![""; values.texts.len()];
    for id in groups.into_iter().flatten().chain(details) {
        if let (Some(slot), Some(text)) =
            (texts.get_mut(*id as usize), values.texts.get(*id as usize))
        {
            *slot = text;
        }
    }
    texts
}

/// Decodes a dictionary into the owned form that merging needs.
pub(crate) fn unpack_values(bytes: &[u8]) -> Result<(StoredDictionary, RemainderCounts), RowError> {
    let (packed, details, remainder_counts): (PackedDictionary<'_>, Vec<StoredDetails>, _) =
        postcard::from_bytes(bytes).map_err(damaged)?;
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
            geos: packed.geos,
            acquisitions: packed.acquisitions,
        },
        details,
    };
    Ok((dictionary, remainder_counts))
}

/// Decodes a dictionary, and omits the event details that a fold over `selection` does not read. The ids of the values do not change.
pub(crate) fn unpack_for_fold(
    bytes: &[u8],
    selection: HitSelection,
) -> Result<(Values, RemainderCounts), RowError> {
    let ((packed, details_len), mut rest): ((PackedDictionary<'_>, usize), _) =
        postcard::take_from_bytes(bytes).map_err(damaged)?;
    let (mut values, ends) = (Values::default(), ends_of(packed.lens));
    if !ends
        .iter()
        .all(|end| packed.text.is_char_boundary(*end as usize))
    {
        return Err(RowError::Truncated);
    }
    for id in 0..ends.len() as ValueId {
        values.texts.push(text_at(packed.text, &ends, id).into());
    }
    values.clients = attribute_groups(&packed.clients, &values);
    values.geos = attribute_groups(&packed.geos, &values);
    values.acquisitions = attribute_groups(&packed.acquisitions, &values);
    for _ in 0..details_len {
        let mut details: Details;
        (details, rest) = postcard::take_from_bytes(rest).map_err(damaged)?;
        // A goal makes its visit engaged in every dimension.
        details.values.retain(|it| {
            it.kind == HitKind::GOAL || it.kind.has_cells() && selection.include(it.kind)
        });
        details.values.shrink_to_fit();
        values.details.push(details);
    }
    Ok((values, postcard::from_bytes(rest).map_err(damaged)?))
}

fn attribute_groups<T: AttributeGroup<N> + Clone, const N: usize>(
    rows: &[[u32; N]],
    values: &Values,
) -> ChunkedVec<T> {
    let mut groups = ChunkedVec::default();
    for row in rows {
        groups.push(T::from_attributes(
            row.map(|id| values.text(id).cloned().unwrap_or_default()),
        ));
    }
    groups
}

/// A dictionary that is read in place from the row's bytes.
#[derive(Clone, Debug, Default)]
pub struct PackedValues {
    pub(crate) text: Text,
    /// The end offset of each string.
    pub(crate) ends: Vec<u32>,
    pub(crate) clients: Vec<[u32; ClientInfo::LEN]>,
    pub(crate) geos: Vec<[u32; Geo::LEN]>,
    pub(crate) acquisitions: Vec<[u32; Acquisition::LEN]>,
    /// The details take most of the time and memory of decoding, and many queries do not need them.
    pub(crate) encoded_details: Bytes,
    pub(crate) details: OnceLock<Result<Vec<Details>, RowError>>,
}

impl PackedValues {
    pub(crate) fn read(bytes: &Bytes) -> Result<Self, RowError> {
        let (packed, rest): (PackedDictionary<'_>, _) =
            postcard::take_from_bytes(bytes).map_err(damaged)?;

        Ok(Self {
            ends: ends_of(packed.lens),
            text: Text::from_bytes(bytes.slice_ref(packed.text.as_bytes())),
            clients: packed.clients,
            geos: packed.geos,
            acquisitions: packed.acquisitions,
            encoded_details: bytes.slice_ref(rest),
            details: OnceLock::new(),
        })
    }

    #[inline]
    pub(crate) fn text(&self, id: ValueId) -> &str {
        text_at(&self.text, &self.ends, id)
    }

    #[inline]
    pub(crate) fn details(&self, id: ValueId) -> Option<&Details> {
        self.all_details().ok()?.get(id as usize)
    }

    /// Returns the details, which are decoded on first use.
    #[inline]
    pub(crate) fn all_details(&self) -> Result<&[Details], &RowError> {
        self.details
            .get_or_init(|| postcard::from_bytes(&self.encoded_details).map_err(damaged))
            .as_deref()
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.text.len()
            + size_of_val(self.ends.as_slice())
            + size_of_val(self.clients.as_slice())
            + size_of_val(self.geos.as_slice())
            + size_of_val(self.acquisitions.as_slice())
            + self.all_details().map_or(0, <[_]>::len) * DETAILS_BYTES
    }

    /// Returns the text that reports show for a value.
    pub(crate) fn value(&self, dimension: Dimension, id: ValueId) -> Cow<'_, str> {
        let row = id as usize;
        let client = |field: usize| self.field(self.clients.get(row), field);
        let geo = |field: usize| self.field(self.geos.get(row), field);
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
            Dimension::Country => geo(0),
            Dimension::Region => geo(1),
            Dimension::City => geo(2),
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
