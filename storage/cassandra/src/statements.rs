//! The prepared statements of the mirror.

use scylla::{client::session::Session, statement::prepared::PreparedStatement};

use super::{CassandraOptions, MirrorError, error::from_prepare_error, session::user};

/// The number of rows per result page. Chunks are up to 256 KiB, and servers and readers hold several pages in memory
/// at once.
const PAGE_ROWS: i32 = 16;

/// The prepared statements. All are idempotent, because each specifies its rows and its write timestamp.
pub(super) struct PreparedStatements {
    pub(super) put: PreparedStatement,
    /// Selects all rows of a partition.
    pub(super) partition: PreparedStatement,
    /// Selects the write timestamp of a row's first chunk.
    pub(super) written: PreparedStatement,
    /// Selects the generation of every row in a partition.
    pub(super) generations: PreparedStatement,
    /// Selects a generation's rows of one kind.
    pub(super) kind: PreparedStatement,
    /// Selects the chunks of a generation's rows of one kind, without their values.
    pub(super) chunks: PreparedStatement,
    /// Deletes a generation's rows in a partition, including delayed writes with earlier timestamps.
    pub(super) remove: PreparedStatement,
}

/// The CQL texts of the statements for one keyspace.
pub(super) struct StatementTexts {
    pub(super) put: String,
    pub(super) partition: String,
    pub(super) written: String,
    pub(super) generations: String,
    pub(super) kind: String,
    pub(super) chunks: String,
    pub(super) remove: String,
}

impl StatementTexts {
    pub(super) fn new(keyspace: &str) -> Self {
        let table = format!("{keyspace}.checkpoints");
        let partition = "WHERE site = ? AND day = ?";
        let columns =
            "generation, kind, hour, number, chunk, chunks, value, WRITETIME(value) AS written";
        Self {
            put: format!(
                "INSERT INTO {table} (site, day, generation, kind, hour, number, chunk, chunks, value) \
                 VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP ? AND TTL ?"
            ),
            partition: format!("SELECT {columns} FROM {table} {partition}"),
            written: format!(
                "SELECT WRITETIME(value) AS written FROM {table} {partition} AND generation = ? AND kind = ? \
                 AND hour = 0 AND number = 0 AND chunk = 0"
            ),
            generations: format!("SELECT generation FROM {table} {partition}"),
            kind: format!(
                "SELECT {columns} FROM {table} {partition} AND generation = ? AND kind = ?"
            ),
            chunks: format!(
                "SELECT number, chunk, chunks, WRITETIME(value) AS written FROM {table} {partition} \
                 AND generation = ? AND kind = ?"
            ),
            remove: format!("DELETE FROM {table} USING TIMESTAMP ? {partition} AND generation = ?"),
        }
    }

    #[cfg(test)]
    pub(super) fn all(&self) -> [&str; 7] {
        let Self {
            put,
            partition,
            written,
            generations,
            kind,
            chunks,
            remove,
        } = self;
        [put, partition, written, generations, kind, chunks, remove].map(String::as_str)
    }
}

impl PreparedStatements {
    pub(super) async fn prepare(
        session: &Session,
        options: &CassandraOptions,
    ) -> Result<Self, MirrorError> {
        let texts = StatementTexts::new(&options.keyspace);
        let prepare = async |text: String| {
            let prepared = session.prepare(text).await;
            let mut prepared = prepared
                .map_err(|error| from_prepare_error(&error, error.to_string(), user(options)))?;
            prepared.set_is_idempotent(true);
            prepared.set_page_size(PAGE_ROWS);
            Ok::<_, MirrorError>(prepared)
        };
        Ok(Self {
            put: prepare(texts.put).await?,
            partition: prepare(texts.partition).await?,
            written: prepare(texts.written).await?,
            generations: prepare(texts.generations).await?,
            kind: prepare(texts.kind).await?,
            chunks: prepare(texts.chunks).await?,
            remove: prepare(texts.remove).await?,
        })
    }
}
