//! Reading the start of a result in advance, while a failed node can still be replaced without the client noticing.

use datafusion::{arrow::array::RecordBatch, common::utils::memory::get_record_batch_memory_size};
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};

use crate::error::Result;

/// The amount of data to read in advance. This is enough for about 200,000 event ids.
const READ_AHEAD_BYTES: usize = 8 << 20;

/// Returns the same batches, but only once all of them or the first [`READ_AHEAD_BYTES`] have arrived. An error up to
/// that point is returned instead of the stream.
pub(crate) async fn read_ahead(
    mut batches: BoxStream<'static, Result<RecordBatch>>,
) -> Result<BoxStream<'static, Result<RecordBatch>>> {
    let (mut first, mut bytes) = (Vec::new(), 0);
    while bytes < READ_AHEAD_BYTES {
        let Some(batch) = batches.try_next().await? else {
            return Ok(stream::iter(first).boxed());
        };
        // Rows without columns have no buffers, but must count towards the limit.
        bytes += get_record_batch_memory_size(&batch).max(batch.num_rows());
        first.push(Ok(batch));
    }
    Ok(stream::iter(first).chain(batches).boxed())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use datafusion::arrow::array::{ArrayRef, UInt8Array};

    use super::*;
    use crate::error::unavailable;

    /// Returns batches of 1 MiB, followed by an error.
    fn failing_after(batches: usize) -> BoxStream<'static, Result<RecordBatch>> {
        let column: ArrayRef = Arc::new(UInt8Array::from(vec![0; 1 << 20]));
        let batch = RecordBatch::try_from_iter([("byte", column)]).unwrap();
        let failure = stream::iter([Err(unavailable("the node has left"))]);
        stream::repeat(Ok(batch))
            .take(batches)
            .chain(failure)
            .boxed()
    }

    #[tokio::test]
    async fn early_error_precedes_all_rows_and_late_error_follows_them() {
        assert!(read_ahead(failing_after(7)).await.is_err());
        let batches = read_ahead(failing_after(10)).await.unwrap();
        let outcomes: Vec<bool> = batches.map(|batch| batch.is_ok()).collect().await;
        assert_eq!(outcomes, [[true; 10].as_slice(), &[false]].concat());
    }
}
