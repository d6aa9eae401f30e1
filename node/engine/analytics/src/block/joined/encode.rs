//! Writes an excerpt in the [layout](super::layout) of joined days.

use bytes::Bytes;

use super::layout::{Header, PartialRun, StoredTexts, encode_flags};
use crate::{
    NO_VALUE, ValueId,
    block::{BlockSegment, BlockValues, VisitBlock},
    rows::{
        columns::{ColumnWriter, PackedColumn, decode_id, encode_id},
        dense_columns::encode_two_bit,
        event_columns::EventColumn,
        framing::pack_plain,
        packed_values::PackedValues,
        sections::pack_sections,
        stored_values::StoredDetails,
    },
};

/// Higher levels find more short matches, which take long to decompress.
const COMPRESSION_LEVEL: i32 = 1;

/// Gives new, consecutive ids to the strings of one section.
struct TextsWriter<'a> {
    from: &'a PackedValues,
    /// The new id of each string of `from`, or [`NO_VALUE`].
    ids: Vec<ValueId>,
    first_id: ValueId,
    texts: Vec<&'a str>,
}

impl<'a> TextsWriter<'a> {
    fn new(from: &'a PackedValues, first_id: ValueId) -> Self {
        Self {
            from,
            ids: vec![NO_VALUE; from.ends.len()],
            first_id,
            texts: Vec::new(),
        }
    }

    const fn next_id(&self) -> ValueId {
        self.first_id + self.texts.len() as ValueId
    }

    /// Adds a string unless the section has it, and returns its new id.
    fn add(&mut self, id: ValueId) -> ValueId {
        let next_id = self.next_id();
        let Some(new) = self.ids.get_mut(id as usize) else {
            return id;
        };
        if *new == NO_VALUE {
            *new = next_id;
            self.texts.push(self.from.text(id));
        }
        *new
    }

    fn add_column(&mut self, numbers: &mut [u32]) {
        for number in numbers {
            *number = encode_id(self.add(decode_id(*number))) as u32;
        }
    }

    fn add_rows<const N: usize>(&mut self, rows: &[[u32; N]]) -> Vec<[u32; N]> {
        rows.iter().map(|row| row.map(|id| self.add(id))).collect()
    }

    fn add_details(&mut self) -> Vec<StoredDetails> {
        let details = self
            .from
            .all_details()
            .unwrap_or_default()
            .iter()
            .map(|details| {
                let values = details
                    .values
                    .iter()
                    .map(|it| (it.kind.0, self.add(it.key), self.add(it.value)));
                (values.collect(), details.revenue)
            });
        details.collect()
    }

    /// Returns a section with the strings and the tables that refer to them.
    fn finish(&self, tables: impl serde::Serialize) -> Vec<u8> {
        let (lens, text) = (
            self.texts.iter().map(|text| text.len() as u32),
            self.texts.concat(),
        );
        let texts: StoredTexts<'_> = (self.first_id, lens.collect(), text.as_bytes());
        pack_plain(&(texts, tables))
    }
}

/// Encodes the result of an [`ExcerptWriter`](crate::block::ExcerptWriter). Equal hours give equal bytes.
/// Also returns the number of its strings.
pub(super) fn encode(block: &VisitBlock) -> (Bytes, ValueId) {
    let Some(BlockValues::FromRow(values)) = block.values() else {
        unreachable!("an excerpt has a packed dictionary");
    };
    let mut columns =
        EventColumn::ALL.map(|it| block.column(it).map_or_else(Vec::new, PackedColumn::to_vec));
    let [_, _, names, pages, hosts, ..] = &mut columns;

    // Names and hosts come first, so that their ids usually take one byte.
    let mut texts = TextsWriter::new(values, 0);
    texts.add_column(hosts);
    texts.add_column(names);
    let tables = (
        texts.add_rows(&values.clients),
        texts.add_rows(&values.geos),
        texts.add_rows(&values.acquisitions),
    );
    let attribute_values = texts.finish(tables);

    let mut texts = TextsWriter::new(values, texts.next_id());
    let details = texts.add_details();
    let detail_values = texts.finish(&details);

    // Sorted paths compress better.
    let mut texts = TextsWriter::new(values, texts.next_id());
    let paths = block
        .column(EventColumn::Page)
        .map_or(&[][..], PackedColumn::occurring)
        .iter()
        .map(|it| decode_id(*it));
    let mut paths = Vec::from_iter(paths.map(|id| (values.text(id), id)));
    paths.sort_unstable();
    for (_, id) in paths {
        texts.add(id);
    }
    texts.add_column(pages);
    let mut unlisted = block.unlisted.get().cloned().unwrap_or_default();
    for view in unlisted
        .iter_mut()
        .flat_map(|(_, it)| [&mut it.views.entry, &mut it.views.exit])
        .flatten()
    {
        view.page = texts.add(view.page);
    }

    let hours = block
        .segments()
        .chunk_by(|one, other| one.hour == other.hour);
    let mut sections = vec![pack_plain(&Header {
        hours: hours
            .filter_map(|it| Some((it.first()?.hour.0, it.len() as u32)))
            .collect(),
        events: block.events as u32,
        details: details.len() as u32,
        run_span: block.run_span,
    })];
    sections.extend(segment_sections(block.segments()));
    sections.extend([
        pack_plain(&unlisted),
        attribute_values,
        detail_values,
        texts.finish(()),
    ]);
    sections.extend(
        EventColumn::ALL
            .into_iter()
            .zip(columns)
            .map(|(column, numbers)| {
                if column == EventColumn::Kind {
                    return encode_two_bit(&numbers);
                }
                encode_column(&numbers)
            }),
    );
    (
        pack_sections(&sections, COMPRESSION_LEVEL).into(),
        texts.next_id(),
    )
}

/// Encodes the row of a description, whose strings are numbered from `first_id`.
pub(super) fn encode_description(
    values: &PackedValues,
    column: &[u32],
    first_id: ValueId,
) -> Bytes {
    let mut texts = TextsWriter::new(values, first_id);
    let details = texts.add_details();
    let sections = [
        texts.finish(&details),
        encode_column(column),
        pack_plain(&(details.len() as u32)),
    ];
    pack_sections(&sections, COMPRESSION_LEVEL).into()
}

fn encode_column(numbers: &[u32]) -> Vec<u8> {
    let mut writer = ColumnWriter::default();
    writer.push(numbers.iter().map(|number| u64::from(*number)));
    writer.0
}

/// Returns the sections from the visitors to the partial runs.
fn segment_sections(segments: &[BlockSegment]) -> [Vec<u8>; 5] {
    let columns = |fields: &[fn(&BlockSegment) -> u64]| {
        let mut writer = ColumnWriter::default();
        for field in fields {
            writer.push(Vec::from_iter(segments.iter().map(field)).iter().copied());
        }
        writer.0
    };
    let partial = (0..).zip(segments).filter(|(_, it)| !it.has_whole_run());
    let partial: Vec<PartialRun> = partial
        .map(|(number, it)| {
            (
                number,
                it.hour.0 + i64::from(it.first) - it.run.0,
                it.run.1 - it.hour.0 - i64::from(it.last),
            )
        })
        .collect();
    [
        segments
            .iter()
            .flat_map(|it| it.visitor.to_le_bytes())
            .collect(),
        columns(&[|it| it.first.into(), |it| (it.last - it.first).into()]),
        columns(&[
            |it| encode_id(it.client),
            |it| encode_id(it.geo),
            |it| encode_id(it.acquisition),
            |it| it.positions().len() as u64,
        ]),
        columns(&[
            |it| it.origin().map_or(0, |origin| 1 + origin - it.first).into(),
            |it| encode_flags(it.attendance, it.knows).into(),
        ]),
        pack_plain(&partial),
    ]
}
