//! Basic operations on the table, each retried as a whole.

use std::{sync::Arc, time::Instant};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream::BoxStream};
use scylla::{
    deserialize::row::DeserializeRow,
    serialize::row::SerializeRow,
    statement::{
        batch::{Batch, BatchType},
        prepared::PreparedStatement,
    },
    value::{CqlDate, CqlTimestamp},
};

use super::{
    MirrorError,
    cells::{AssembledRow, ClusteringKey, ReadCell, RowAssembler, WriteCell},
    error::{from_execution_error, from_pager_error},
    link::{MirrorConnection, MirrorLink},
    row_location::PartitionKey,
    session::unexpected_response,
    statements::PreparedStatements,
};

/// The maximum batch size. A batch is one atomic mutation of one partition, and servers accept up to 16 MiB.
pub(super) const BATCH_BYTES_MAX: usize = 8 << 20;
/// The size limit for batches of several rows. Many small batches are faster than a few large ones.
const BATCH_BYTES: usize = 256 << 10;
const BATCH_CELLS: usize = 100;

/// The values bound to a statement. Type-erased, so that the driver is not compiled again for each type.
type Values<'a> = &'a (dyn SerializeRow + Sync);
type StatementSelector = fn(&PreparedStatements) -> &PreparedStatement;
type PutValues = (
    i64,
    CqlDate,
    i32,
    &'static str,
    CqlTimestamp,
    i64,
    i32,
    i32,
    Bytes,
    i64,
    i32,
);
/// Generation, kind, hour, number, chunk, chunks, value, and when it was written.
type CellColumns = (i32, String, CqlTimestamp, i64, i32, i32, Bytes, i64);

impl WriteCell {
    fn values(self) -> PutValues {
        let location = self.location;
        (
            location.partition.site,
            location.partition.day.column(),
            location.generation,
            location.kind,
            location.hour,
            location.number,
            self.chunk,
            self.chunks,
            self.value,
            self.write_time,
            self.ttl_seconds,
        )
    }

    fn bytes(&self) -> usize {
        /// The size of a cell without its value.
        const COLUMNS_BYTES: usize = 80;
        COLUMNS_BYTES + self.value.len()
    }
}

impl MirrorLink {
    /// Writes cells in concurrent, unordered batches. A row is written atomically if it fits in one batch.
    pub(super) async fn put_all(&self, cells: Vec<WriteCell>) -> Result<(), MirrorError> {
        futures::stream::iter(into_batches(cells))
            .map(Ok)
            .try_for_each_concurrent(self.options.concurrency_max.max(1), |batch| {
                self.put_atomically(batch)
            })
            .await
    }

    /// Writes cells of one partition atomically.
    pub(super) async fn put_atomically(&self, cells: Vec<WriteCell>) -> Result<(), MirrorError> {
        let started = Instant::now();
        let rows = cells.len() as u64;
        let bytes: usize = cells.iter().map(|cell| cell.value.len()).sum();
        let values: Vec<PutValues> = cells.into_iter().map(WriteCell::values).collect();
        self.call(
            |MirrorConnection {
                 session,
                 statements,
             }| {
                let values = values.clone();
                async move {
                    let response = match <[PutValues; 1]>::try_from(values) {
                        Ok([values]) => session.execute_unpaged(&statements.put, values).await,
                        Err(values) => {
                            let mut batch = Batch::new(BatchType::Unlogged);
                            batch.set_is_idempotent(true);
                            for _ in &values {
                                batch.append_statement(statements.put.clone());
                            }
                            session.batch(&batch, values).await
                        }
                    };
                    response
                        .map(drop)
                        .map_err(|error| from_execution_error(error, self.user()))
                }
            },
        )
        .await?;
        metrics::counter!("ringtail_mirror_written_rows_total").increment(rows);
        metrics::counter!("ringtail_mirror_written_bytes_total").increment(bytes as u64);
        metrics::histogram!("ringtail_mirror_write_seconds").record(started.elapsed());
        Ok(())
    }

    /// Streams all rows of a partition, of all generations. The stream ends at the first error.
    pub(super) fn partition(
        self: Arc<Self>,
        partition: PartitionKey,
    ) -> BoxStream<'static, Result<AssembledRow, MirrorError>> {
        let opened = async move {
            let link: &Self = &self;
            let values = (partition.site, partition.day.column());
            let cells = link
                .call(
                    |MirrorConnection {
                         session,
                         statements,
                     }| {
                        let prepared = statements.partition.clone();
                        async move {
                            let pager = session.execute_iter(prepared, values).await;
                            let pager =
                                pager.map_err(|error| from_pager_error(&error, link.user()))?;
                            pager
                                .rows_stream::<CellColumns>()
                                .map_err(unexpected_response)
                        }
                    },
                )
                .await?;
            let cells = cells.map_ok(read_cell).map_err(|error| no_response(&error));
            Ok::<_, MirrorError>(assemble_rows(cells))
        };
        futures::stream::once(opened).try_flatten().boxed()
    }

    /// Returns a generation's rows of one kind in a partition.
    pub(super) async fn rows_of_kind(
        &self,
        partition: PartitionKey,
        generation: i32,
        kind: &str,
    ) -> Result<Vec<AssembledRow>, MirrorError> {
        let values = (partition.site, partition.day.column(), generation, kind);
        let cells: Vec<CellColumns> = self.rows(|statements| &statements.kind, &values).await?;
        let mut assembler = RowAssembler::default();
        let cells = cells.into_iter().map(read_cell);
        let mut found: Vec<AssembledRow> = cells.filter_map(|cell| assembler.push(cell)).collect();
        found.extend(assembler.finish());
        Ok(found)
    }

    /// Returns the row number, chunk, chunk count and write timestamp of a generation's cells of one kind.
    pub(super) async fn chunks_of_kind(
        &self,
        partition: PartitionKey,
        generation: i32,
        kind: &str,
    ) -> Result<Vec<(i64, i32, i32, i64)>, MirrorError> {
        let values = (partition.site, partition.day.column(), generation, kind);
        self.rows(|statements| &statements.chunks, &values).await
    }

    /// Returns all rows of a query, from all result pages.
    pub(super) async fn rows<R>(
        &self,
        statement: StatementSelector,
        values: Values<'_>,
    ) -> Result<Vec<R>, MirrorError>
    where
        R: for<'frame, 'metadata> DeserializeRow<'frame, 'metadata> + 'static,
    {
        self.call(
            |MirrorConnection {
                 session,
                 statements,
             }| {
                let prepared = statement(&statements).clone();
                async move {
                    let pager = session.execute_iter(prepared, values).await;
                    let pager = pager.map_err(|error| from_pager_error(&error, self.user()))?;
                    let rows = pager.rows_stream::<R>().map_err(unexpected_response)?;
                    rows.try_collect::<Vec<R>>()
                        .await
                        .map_err(|error| no_response(&error))
                }
            },
        )
        .await
    }

    /// Runs a statement that returns no rows.
    pub(super) async fn run(
        &self,
        statement: StatementSelector,
        values: Values<'_>,
    ) -> Result<(), MirrorError> {
        self.call(
            |MirrorConnection {
                 session,
                 statements,
             }| {
                let prepared = statement(&statements).clone();
                async move {
                    let response = session.execute_unpaged(&prepared, values).await;
                    response
                        .map(drop)
                        .map_err(|error| from_execution_error(error, self.user()))
                }
            },
        )
        .await
    }
}

fn read_cell(columns: CellColumns) -> ReadCell {
    let (generation, kind, hour, number, chunk, chunks, value, at) = columns;
    metrics::counter!("ringtail_mirror_read_bytes_total").increment(value.len() as u64);
    ReadCell {
        name: ClusteringKey {
            generation,
            kind,
            hour,
            number,
        },
        chunk,
        chunks,
        value,
        write_time: at,
    }
}

/// Reassembles a stream of cells into rows.
fn assemble_rows(
    cells: impl futures::Stream<Item = Result<ReadCell, MirrorError>> + Send + 'static,
) -> BoxStream<'static, Result<AssembledRow, MirrorError>> {
    let state = (cells.fuse().boxed(), RowAssembler::default());
    let rows = futures::stream::try_unfold(state, async |(mut cells, mut assembler)| {
        while let Some(cell) = cells.try_next().await? {
            if let Some(found) = assembler.push(cell) {
                return Ok(Some((found, (cells, assembler))));
            }
        }
        let last = assembler.finish();
        Ok(last.map(|last| (last, (cells, assembler))))
    });
    rows.boxed()
}

/// Groups cells by partition into batches within the size limits. The cells of a row stay together unless they exceed
/// the maximum.
fn into_batches(mut cells: Vec<WriteCell>) -> Vec<Vec<WriteCell>> {
    cells.sort_by_key(|cell| cell.location.partition);
    let mut batches: Vec<Vec<WriteCell>> = Vec::new();
    let mut bytes = 0;
    for cell in cells {
        let size = cell.bytes();
        let fits = |batch: &Vec<WriteCell>| match batch.last() {
            Some(last) if last.location == cell.location => bytes + size <= BATCH_BYTES_MAX,
            Some(last) => {
                let is_same_partition = last.location.partition == cell.location.partition;
                is_same_partition && batch.len() < BATCH_CELLS && bytes + size <= BATCH_BYTES
            }
            None => false,
        };
        match batches.last_mut().filter(|batch| fits(batch)) {
            Some(batch) => {
                bytes += size;
                batch.push(cell);
            }
            None => {
                bytes = size;
                batches.push(vec![cell]);
            }
        }
    }
    batches
}

/// Returns the retryable error for a result page that did not arrive.
fn no_response(error: &impl std::fmt::Display) -> MirrorError {
    MirrorError::NoResponse {
        message: error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{HourStart, SiteGeneration, SiteId, SiteRow};

    use super::*;
    use crate::{cells::split_into_cells, row_location::RowLocation};

    const HOUR_MS: i64 = 3_600_000;

    #[test]
    fn a_row_is_in_one_batch_and_a_batch_in_one_partition() {
        let site = SiteGeneration::first(SiteId(7));
        let row = |hour: i64, bytes: usize| {
            let row = SiteRow::Rows(HourStart(hour * HOUR_MS));
            let location = RowLocation::for_row(site, row).expect("the row is mirrored");
            split_into_cells(location, Some(Bytes::from(vec![1; bytes])), 5)
        };
        let check = |cells: Vec<Vec<WriteCell>>, expect: &[usize]| {
            let batches = into_batches(cells.concat());
            let lengths: Vec<usize> = batches.iter().map(Vec::len).collect();
            assert_eq!(lengths, expect);
        };
        check(vec![row(1, 9), row(30, 9), row(2, 9)], &[2, 1]);
        check(vec![row(1, 9), row(2, 3 << 20), row(3, 9)], &[1, 12, 1]);
        check(vec![row(1, 9 << 20)], &[31, 5]);
    }
}
