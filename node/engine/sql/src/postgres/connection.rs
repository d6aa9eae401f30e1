//! Handles one client connection: receives statements and sends their rows.

use std::{collections::HashMap, sync::Arc, time::Duration};

use bytes::Bytes;
use datafusion::arrow::{
    array::{ArrayRef, RecordBatch, StringArray},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use datafusion_postgres::arrow_pg::datatypes::encode_recordbatch;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use pgwire::messages::{
    PgWireBackendMessage as Backend, PgWireFrontendMessage as Frontend,
    copy::{CopyData, CopyDone, CopyOutResponse},
    data::DataRow,
    response::{CommandComplete, EmptyQueryResponse, ReadyForQuery, TransactionStatus},
};
use ringtail_runtime::pause_for_urgent;
use tokio::sync::{Notify, mpsc};

use super::{
    command::Command,
    copy::{BINARY_TRAILER, CopyOptions},
    extended::PreparedStatement,
    session::PostgresSession,
    values,
    wire::{MessageReader, MessageWriter},
};
use crate::{
    engine::{EngineState, RowStream},
    error::{Result, SqlErrorKind},
    statement::tokens::Tokens,
};

/// The number of messages to read ahead. A disconnect can only be detected by reading.
const READ_AHEAD_MAX: usize = 8;
/// The interval between key checks, which close idle connections whose key was revoked.
const KEY_CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The maximum number of portals and cursors per connection.
const PORTALS_MAX: usize = 8;

pub(super) struct Connection {
    pub(super) shared: Arc<EngineState>,
    pub(super) session: PostgresSession,
    pub(super) writer: MessageWriter,
    pub(super) prepared: HashMap<String, PreparedStatement>,
    pub(super) portals: HashMap<String, Portal>,
    /// Transactions are read-only, so an error does not abort one, and each statement sees the data as of its own
    /// start.
    in_transaction: bool,
    /// True after an error in the extended protocol, until the next `Sync`.
    is_skipping: bool,
}

/// A bound statement and its progress in sending rows. Cursors are portals too.
pub(super) struct Portal {
    pub(super) command: Command,
    /// The protocol's format codes for the result columns: text or binary.
    pub(super) formats: Vec<i16>,
    /// The columns that the client expects.
    pub(super) described_schema: Option<SchemaRef>,
    /// True for a cursor declared `WITH HOLD`, which outlives its transaction.
    is_held: bool,
    /// True once the command has run to its end. The portal then holds no rows, and is discarded if space is needed.
    pub(super) is_finished: bool,
    rows: Option<RowStream>,
    /// Rows that were taken from `rows` but not sent yet.
    unsent: Option<RecordBatch>,
}

impl Portal {
    pub(super) const fn new(command: Command) -> Self {
        Self {
            command,
            formats: Vec::new(),
            described_schema: None,
            is_held: false,
            is_finished: false,
            rows: None,
            unsent: None,
        }
    }
}

impl Connection {
    pub(super) fn new(
        shared: Arc<EngineState>,
        session: PostgresSession,
        writer: MessageWriter,
    ) -> Self {
        Self {
            shared,
            session,
            writer,
            prepared: HashMap::new(),
            portals: HashMap::new(),
            in_transaction: false,
            is_skipping: false,
        }
    }

    /// Handles messages until the client disconnects, which also ends its running statements.
    pub(super) async fn run(mut self, mut reader: MessageReader, cancel: &Notify) -> Result<()> {
        let (sender, mut messages) = mpsc::channel(READ_AHEAD_MAX);
        let reading = async {
            while let Some(message) = reader.try_next().await? {
                // After `Terminate`, earlier messages are still answered until the client closes the socket.
                if sender.send(message).await.is_err() {
                    break;
                }
            }
            Ok(())
        };
        let caller = Arc::clone(&self.session.caller);
        let revocation = async {
            loop {
                tokio::time::sleep(KEY_CHECK_INTERVAL).await;
                caller.check()?;
            }
        };
        let handling = async {
            self.send_ready().await?;
            while let Some(message) = messages.recv().await {
                if matches!(message, Frontend::Terminate(_)) {
                    break;
                }
                pause_for_urgent();
                self.handle_message(message, cancel).await?;
            }
            Ok(())
        };
        let outcome = tokio::select! {
            outcome = reading => outcome,
            outcome = handling => outcome,
            outcome = revocation => outcome,
        };
        self.portals.clear();
        match outcome {
            Err(error) if !self.writer.is_broken => self.writer.send_fatal(&error).await,
            outcome => outcome,
        }
    }

    /// Handles one message and reports any error to the client. Fails only if the connection is broken.
    async fn handle_message(&mut self, message: Frontend, cancel: &Notify) -> Result<()> {
        let is_last = matches!(message, Frontend::Query(_) | Frontend::Sync(_));
        if self.is_skipping && !is_last {
            return Ok(());
        }
        let outcome = tokio::select! {
            outcome = self.dispatch(message) => outcome,
            () = cancel.notified() => Err(SqlErrorKind::Cancelled.error("the statement was cancelled by the client")),
        };
        self.is_skipping = outcome.is_err() && !is_last;
        match outcome {
            Err(error) if self.writer.is_broken => return Err(error),
            Err(error) => self.writer.send_error(&error).await?,
            Ok(()) => {}
        }
        if is_last {
            self.send_ready().await
        } else {
            Ok(())
        }
    }

    async fn dispatch(&mut self, message: Frontend) -> Result<()> {
        match message {
            Frontend::Query(query) => self.simple_query(&query.query).await,
            Frontend::Parse(parse) => self.parse(parse).await,
            Frontend::Bind(bind) => self.bind(bind).await,
            Frontend::Describe(describe) => self.describe(describe).await,
            Frontend::Execute(execute) => self.execute(execute).await,
            Frontend::Close(close) => self.close(close).await,
            Frontend::Flush(_) => self.writer.flush().await,
            Frontend::Sync(_) => Ok(()),
            _ => Err(SqlErrorKind::Protocol.error("unexpected protocol message")),
        }
    }

    async fn send_ready(&mut self) -> Result<()> {
        for status in self.session.take_changed_settings() {
            self.writer
                .enqueue(Backend::ParameterStatus(status))
                .await?;
        }
        let status = if self.in_transaction {
            TransactionStatus::Transaction
        } else {
            self.end_transaction();
            TransactionStatus::Idle
        };
        self.writer
            .enqueue(Backend::ReadyForQuery(ReadyForQuery::new(status)))
            .await?;
        self.writer.flush().await
    }

    async fn simple_query(&mut self, text: &str) -> Result<()> {
        let mut statements = Tokens::new(text)?.statements();
        if statements.is_empty() {
            statements.push("");
        }
        for sql in statements {
            let mut portal = Portal::new(self.command(sql)?);
            if let Some(schema) = self.start(&mut portal).await? {
                let columns = values::description(&values::fields(&schema, &[])?);
                self.writer
                    .enqueue(Backend::RowDescription(columns))
                    .await?;
            }
            self.run_portal(&mut portal, None).await?;
        }
        Ok(())
    }

    pub(super) fn store_portal(&mut self, name: String, portal: Portal) -> Result<()> {
        self.check_capacity(&name)?;
        self.portals.insert(name, portal);
        Ok(())
    }

    fn end_transaction(&mut self) {
        self.in_transaction = false;
        self.portals.retain(|_, portal| portal.is_held);
        self.session.end_transaction();
    }

    fn check_capacity(&mut self, name: &str) -> Result<()> {
        if self.portals.len() >= PORTALS_MAX {
            self.portals.retain(|_, portal| !portal.is_finished);
        }
        if self.portals.len() >= PORTALS_MAX && !self.portals.contains_key(name) {
            return Err(SqlErrorKind::Limit.error(format!(
                "a connection can have at most {PORTALS_MAX} portals and cursors; close some of them"
            )));
        }
        Ok(())
    }

    /// Removes and returns a portal, so that it is discarded if the next operation fails.
    pub(super) fn take_portal(&mut self, name: &str) -> Result<Portal> {
        let unknown =
            || SqlErrorKind::Unknown.error(format!("portal or cursor {name:?} does not exist"));
        self.portals.remove(name).ok_or_else(unknown)
    }

    /// Returns the columns of a command that the connection handles itself, or `None` if it returns no rows.
    pub(super) fn columns_of(&self, command: &Command) -> Result<Option<SchemaRef>> {
        Ok(match command {
            Command::Show(name) => Some(text_columns(&[self.session.show(name)?.0])),
            Command::ShowAll => Some(text_columns(&["name", "setting", "description"])),
            Command::SetConfig { .. } => Some(text_columns(&["set_config"])),
            Command::Fetch(name, _) => {
                let rows = self
                    .portals
                    .get(name)
                    .and_then(|cursor| cursor.rows.as_ref());
                rows.map(|rows| Arc::clone(&rows.schema))
            }
            _ => None,
        })
    }

    /// Starts the portal's statement if it returns rows and is not running yet. Returns its columns.
    pub(super) async fn start(&mut self, portal: &mut Portal) -> Result<Option<SchemaRef>> {
        let rows = match (
            portal.rows.take(),
            &portal.command,
            self.columns_of(&portal.command)?,
        ) {
            (Some(rows), ..) => rows,
            (None, Command::Query(sql), _) => {
                let statement = self.session.statement_request(&self.shared, sql.clone());
                let rows = self.shared.run(statement).await?;
                match portal.described_schema.take() {
                    Some(described) => {
                        let schema = values::with_decimals_of(&described, &rows.schema);
                        rows.cast_to(schema)
                    }
                    None => rows,
                }
            }
            (
                None,
                command @ (Command::Show(_) | Command::ShowAll | Command::SetConfig { .. }),
                Some(schema),
            ) => {
                let columns = self.setting_columns(command)?.into_iter();
                let columns = columns.map(|values| Arc::new(StringArray::from(values)) as ArrayRef);
                let batch = RecordBatch::try_new(Arc::clone(&schema), columns.collect())?;
                let batches = stream::iter([Ok(batch)]).boxed();
                RowStream { schema, batches }
            }
            (None, _, columns) => return Ok(columns),
        };
        Ok(Some(Arc::clone(&portal.rows.insert(rows).schema)))
    }

    /// Runs a command that returns settings, and returns the values of each column.
    fn setting_columns(&mut self, command: &Command) -> Result<Vec<Vec<String>>> {
        let value = match command {
            Command::Show(name) => self.session.show(name)?.1,
            Command::SetConfig {
                name,
                value,
                is_local,
            } => {
                if *is_local {
                    self.session.set_local(name, Some(value))?
                } else {
                    self.session.set(name, Some(value))?
                }
                self.session
                    .show(name)
                    .map_or(value.as_str(), |(_, value)| value)
            }
            _ => {
                let all = self.session.all();
                let (names, values): (Vec<_>, Vec<_>) = all
                    .map(|(name, value)| (name.to_owned(), value.to_owned()))
                    .unzip();
                let descriptions = vec![String::new(); names.len()];
                return Ok(vec![names, values, descriptions]);
            }
        };
        Ok(vec![vec![value.to_owned()]])
    }

    /// Sends the rows of a query as `COPY` data and returns their number.
    async fn copy_out(&mut self, sql: String, options: &CopyOptions) -> Result<usize> {
        let mut portal = Portal::new(Command::Query(sql));
        let schema = self
            .start(&mut portal)
            .await?
            .unwrap_or_else(|| text_columns(&[]));
        let columns = i16::try_from(schema.fields().len())
            .map_err(|_| SqlErrorKind::Limit.error("the result has too many columns"))?;
        let format = i8::from(options.is_binary());
        let formats = vec![i16::from(format); schema.fields().len()];
        let response = CopyOutResponse::new(format, columns, formats.clone());
        self.writer
            .enqueue(Backend::CopyOutResponse(response))
            .await?;
        let data = |bytes: Bytes| Backend::CopyData(CopyData::new(bytes));
        let mut header = options.header(schema.fields().iter().map(|field| field.name().as_str()));
        // Readers of the binary format expect its header in the message of the first row.
        if !options.is_binary() && !header.is_empty() {
            self.writer
                .enqueue(data(std::mem::take(&mut header)))
                .await?;
        }
        let mut after_header = |bytes: Bytes| {
            if header.is_empty() {
                data(bytes)
            } else {
                data([std::mem::take(&mut header), bytes].concat().into())
            }
        };
        let row = |row: DataRow| after_header(options.row(&row));
        let sent = self.send_rows(&mut portal, &formats, None, row).await?;
        if options.is_binary() {
            self.writer.enqueue(after_header(BINARY_TRAILER)).await?;
        }
        self.writer
            .enqueue(Backend::CopyDone(CopyDone::new()))
            .await?;
        Ok(sent)
    }

    /// Executes a started portal. Returns false if rows remain.
    pub(super) async fn run_portal(
        &mut self,
        portal: &mut Portal,
        rows_max: Option<usize>,
    ) -> Result<bool> {
        // A cursor may still hold rows that were read before the key was revoked.
        self.session.caller.check()?;
        let formats = portal.formats.clone();
        let tag = match portal.command.clone() {
            Command::Empty => {
                self.writer
                    .enqueue(Backend::EmptyQueryResponse(EmptyQueryResponse::new()))
                    .await?;
                return Ok(true);
            }
            command @ (Command::Query(_)
            | Command::Show(_)
            | Command::ShowAll
            | Command::SetConfig { .. }) => {
                let sent = self
                    .send_rows(portal, &formats, rows_max, Backend::DataRow)
                    .await?;
                match command {
                    _ if Some(sent) == rows_max => return Ok(false),
                    Command::Show(_) | Command::ShowAll => "SHOW".to_owned(),
                    _ => format!("SELECT {sent}"),
                }
            }
            Command::Copy(sql, options) => format!("COPY {}", self.copy_out(sql, &options).await?),
            Command::Prepare(prepare) => {
                self.prepare(prepare).await?;
                "PREPARE".to_owned()
            }
            Command::Declare { name, sql, is_held } => {
                self.check_capacity(&name)?;
                let mut cursor = Portal::new(Command::Query(sql));
                cursor.is_held = is_held;
                self.start(&mut cursor).await?;
                self.store_portal(name, cursor)?;
                "DECLARE CURSOR".to_owned()
            }
            Command::Fetch(name, rows_max) => {
                let mut cursor = self.take_portal(&name)?;
                let sent = self
                    .send_rows(&mut cursor, &formats, rows_max, Backend::DataRow)
                    .await?;
                self.store_portal(name, cursor)?;
                format!("FETCH {sent}")
            }
            command => self.apply_command(command)?.to_owned(),
        };
        self.writer
            .enqueue(Backend::CommandComplete(CommandComplete::new(tag)))
            .await?;
        Ok(true)
    }

    /// Applies a command that changes the connection state, and returns its command tag.
    fn apply_command(&mut self, command: Command) -> Result<&'static str> {
        Ok(match command {
            Command::Begin => {
                self.in_transaction = true;
                self.session.begin_transaction();
                "BEGIN"
            }
            Command::End(tag) => {
                if tag == "ROLLBACK" {
                    self.session.roll_back();
                }
                self.end_transaction();
                tag
            }
            Command::Set(name, value) => {
                self.session.set(&name, value.as_deref())?;
                "SET"
            }
            Command::SetLocal(name, value) => {
                self.session.set_local(&name, value.as_deref())?;
                "SET"
            }
            Command::ResetAll => {
                self.session.reset();
                "RESET"
            }
            Command::DiscardAll => {
                self.session.reset();
                self.prepared.clear();
                self.portals.clear();
                "DISCARD ALL"
            }
            Command::Deallocate(name) => {
                self.prepared
                    .retain(|existing, _| name.as_ref().is_some_and(|name| name != existing));
                if name.is_some() {
                    "DEALLOCATE"
                } else {
                    "DEALLOCATE ALL"
                }
            }
            Command::Close(name) => {
                self.portals
                    .retain(|existing, _| name.as_ref().is_some_and(|name| name != existing));
                "CLOSE CURSOR"
            }
            Command::NoOp(tag) => tag,
            _ => {
                return Err(SqlErrorKind::Internal
                    .error("the command does not change the connection state"));
            }
        })
    }

    /// Sends up to `rows_max` rows of a portal and returns their number.
    async fn send_rows(
        &mut self,
        portal: &mut Portal,
        formats: &[i16],
        rows_max: Option<usize>,
        mut to_message: impl FnMut(DataRow) -> Backend + Send,
    ) -> Result<usize> {
        let Some(rows) = &mut portal.rows else {
            return Ok(0);
        };
        let fields = Arc::new(values::fields(&rows.schema, formats)?);
        let (mut sent, rows_max) = (0, rows_max.unwrap_or(usize::MAX));
        while sent < rows_max {
            let batch = match portal.unsent.take() {
                Some(unsent) => unsent,
                None => match rows.batches.try_next().await? {
                    Some(batch) => batch,
                    None => {
                        rows.batches = stream::empty().boxed();
                        break;
                    }
                },
            };
            let (available, count) = (batch.num_rows(), batch.num_rows().min(rows_max - sent));
            portal.unsent = (count < available).then(|| batch.slice(count, available - count));
            let batch = values::in_postgres_form(&batch.slice(0, count), &fields)?;
            for row in encode_recordbatch(Arc::clone(&fields), batch) {
                self.writer.enqueue(to_message(row?)).await?;
            }
            sent += count;
        }
        Ok(sent)
    }
}

fn text_columns(names: &[&str]) -> SchemaRef {
    let fields = names
        .iter()
        .map(|name| Field::new(*name, DataType::Utf8, false));
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}
