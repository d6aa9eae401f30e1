//! Column scans for a query engine, which fetch only the pages that may hold selected rows.

use std::{fmt::Debug, ops::Range, sync::Arc};

use arrow_array::RecordBatch;
use bytes::Bytes;
use futures::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use parquet::{
    DecodeResult,
    arrow::{
        ProjectionMask,
        arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions},
        push_decoder::{ParquetPushDecoder, ParquetPushDecoderBuilder},
    },
    errors::ParquetError,
    file::metadata::{PageIndexPolicy, ParquetMetaDataPushDecoder},
};
use quick_cache::{Weighter, sync::Cache};
use ringtail_proto::stored::{ArchiveObject, EventBatch, SiteEvents};
use ringtail_runtime::boxed;

use crate::{
    Archive, ArchiveError, ArchiveSelection, EntryHead, TableKind,
    archive::path_of,
    event::writer::EventWriter,
    layout::ObjectLayout,
    object_reader::{BATCH_ROWS_MAX, check_file_metadata},
    pruning::Pruner,
    table::EXTRAS_COLUMN,
};

/// The size of the cache of scanned objects' footers.
const FOOTERS_BYTES_MAX: u64 = 64 << 20;
/// The expected number of cached footers. It is low enough that a large footer fits in one cache shard.
const FOOTERS_EXPECTED: usize = 128;

/// The rows of one row group, in order. Nothing is fetched until the stream is polled.
pub type RowGroup = BoxStream<'static, Result<RecordBatch, ArchiveError>>;

/// A cache of footers, keyed by object hash.
pub(crate) struct FooterCache(Cache<Bytes, ArrowReaderMetadata, FooterSize>);

#[derive(Clone)]
struct FooterSize;

impl Weighter<Bytes, ArrowReaderMetadata> for FooterSize {
    fn weight(&self, _: &Bytes, footer: &ArrowReaderMetadata) -> u64 {
        footer.metadata().memory_size() as u64
    }
}

impl Default for FooterCache {
    fn default() -> Self {
        Self(Cache::with_weighter(
            FOOTERS_EXPECTED,
            FOOTERS_BYTES_MAX,
            FooterSize,
        ))
    }
}

impl Archive {
    /// Returns the named columns of the row groups that may hold selected rows. The streams include other rows too,
    /// which the caller must filter. The column `extras` is null if the object does not have it.
    ///
    /// # Errors
    /// Fails if the object is missing or damaged, or the store stays unavailable.
    #[boxed]
    pub async fn scan(
        self: Arc<Self>,
        table: TableKind,
        object: ArchiveObject,
        selection: ArchiveSelection,
        columns: Vec<&'static str>,
    ) -> Result<Vec<RowGroup>, ArchiveError> {
        let path = path_of(&object)?.to_owned();
        let footer = self.footer(table, &object).await?;
        let object = Arc::new(object);
        let pruning = Pruner {
            metadata: footer.metadata(),
            table,
            selection: &selection,
        };
        let fields = footer.schema().fields().iter().enumerate();
        let projected = fields.filter(|(_, field)| columns.contains(&field.name().as_str()));
        let mask = ProjectionMask::roots(footer.parquet_schema(), projected.map(|(at, _)| at));
        let has_extras = columns.contains(&EXTRAS_COLUMN);
        let layout = ObjectLayout { table, has_extras };
        let groups = pruning.row_groups().into_iter().map(|group| {
            let decoder = ParquetPushDecoderBuilder::new_with_metadata(footer.clone())
                .with_batch_size(BATCH_ROWS_MAX)
                .with_projection(mask.clone())
                .with_row_groups(vec![group])
                .with_row_selection(pruning.pages(&[group]))
                .build();
            let decoder = decoder.map_err(|error| ArchiveError::damaged(&path, error))?;
            let state = (Arc::clone(&self), Arc::clone(&object), decoder);
            let batches = stream::try_unfold(state, |(archive, object, mut decoder)| async {
                let batch = archive.decode(&object, &mut decoder).await?;
                Ok(batch.map(|batch| (batch, (archive, object, decoder))))
            });
            Ok(batches
                .map(move |batch: Result<_, ArchiveError>| layout.conform(batch?))
                .boxed())
        });
        groups.collect()
    }

    /// Returns false if no row of the object has extras. Only the footer is read, which a scan then reuses.
    ///
    /// # Errors
    /// Fails if the object is missing or damaged, or the store stays unavailable.
    #[boxed]
    pub async fn may_have_extras(
        &self,
        table: TableKind,
        object: &ArchiveObject,
    ) -> Result<bool, ArchiveError> {
        let footer = self.footer(table, object).await?;
        Ok(ObjectLayout::of_footer(table, footer.metadata()).has_extras)
    }

    pub(crate) async fn footer(
        &self,
        table: TableKind,
        object: &ArchiveObject,
    ) -> Result<ArrowReaderMetadata, ArchiveError> {
        if let Some(footer) = self.footers.0.get(&object.hash) {
            return Ok(footer);
        }
        let path = path_of(object)?;
        let damaged = |error| ArchiveError::damaged(path, error);
        let mut decoder = ParquetMetaDataPushDecoder::try_new(object.bytes)
            .map_err(damaged)?
            .with_page_index_policy(PageIndexPolicy::Required);
        let footer = self.decode(object, &mut decoder).await?;
        let footer = footer.ok_or_else(|| ArchiveError::damaged(path, "it has no footer"))?;
        check_file_metadata(path, table, &footer)?;
        let schema = ObjectLayout::of_footer(table, &footer).schema();
        let options = ArrowReaderOptions::new().with_schema(schema);
        let footer = ArrowReaderMetadata::try_new(Arc::new(footer), options).map_err(damaged)?;
        self.footers.0.insert(object.hash.clone(), footer.clone());
        Ok(footer)
    }

    /// Fetches the ranges that a decoder requests until it yields an item. Returns `None` at the end.
    async fn decode<D: PushDecoder>(
        &self,
        object: &ArchiveObject,
        decoder: &mut D,
    ) -> Result<Option<D::Item>, ArchiveError> {
        let path = path_of(object)?;
        let damaged = |error| ArchiveError::damaged(path, error);
        loop {
            let ranges = match decoder.decode().map_err(damaged)? {
                DecodeResult::Data(item) => return Ok(Some(item)),
                DecodeResult::Finished => return Ok(None),
                DecodeResult::NeedsData(ranges) => ranges,
            };
            let bytes = self.read_ranges(object, &ranges).await?;
            decoder.push(ranges, bytes).map_err(damaged)?;
        }
    }
}

/// The common interface of the footer decoder and the row decoder.
trait PushDecoder: Send {
    type Item: Debug + Send;

    fn decode(&mut self) -> Result<DecodeResult<Self::Item>, ParquetError>;
    fn push(&mut self, ranges: Vec<Range<u64>>, bytes: Vec<Bytes>) -> Result<(), ParquetError>;
}

impl PushDecoder for ParquetMetaDataPushDecoder {
    type Item = parquet::file::metadata::ParquetMetaData;

    fn decode(&mut self) -> Result<DecodeResult<Self::Item>, ParquetError> {
        self.try_decode()
    }

    fn push(&mut self, ranges: Vec<Range<u64>>, bytes: Vec<Bytes>) -> Result<(), ParquetError> {
        self.push_ranges(ranges, bytes)
    }
}

impl PushDecoder for ParquetPushDecoder {
    type Item = RecordBatch;

    fn decode(&mut self) -> Result<DecodeResult<Self::Item>, ParquetError> {
        self.try_decode()
    }

    fn push(&mut self, ranges: Vec<Range<u64>>, bytes: Vec<Bytes>) -> Result<(), ParquetError> {
        self.push_ranges(ranges, bytes)
    }
}

/// Converts slices of log entries, each with its verdict codes, to rows of the table `events`.
///
/// # Errors
/// Fails if the rows cannot be encoded.
pub fn event_rows<'a>(
    slices: impl Iterator<Item = (EntryHead, &'a EventBatch, &'a SiteEvents, &'a [u8])>,
) -> Result<RecordBatch, ArchiveError> {
    let mut writer = EventWriter::default();
    for (slice, (entry, batch, events, codes)) in (0..).zip(slices) {
        writer.push_slice(entry, slice, batch, events, codes);
    }
    writer.finish()
}
