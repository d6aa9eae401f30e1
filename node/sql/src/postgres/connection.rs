//! The conversation with one client: statements, and the rows that they give.

use std::{collections::HashMap, sync::Arc};

use datafusion::arrow::{
    array::{RecordBatch, StringArray},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use datafusion_postgres::arrow_pg::datatypes::encode_recordbatch;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use pgwire::messages::{
    PgWireBackendMessage as Backend, PgWireFrontendMessage as Frontend,
    response::{CommandComplete, EmptyQueryResponse, ReadyForQuery, TransactionStatus},
};
use ringtail_runtime::pause_for_urgent;
use tokio::sync::{Notify, mpsc};

use super::{
    command::Command,
    extended::Prepared,
    session::Session,
    values,
    wire::{Incoming, Outgoing},
};
use crate::{
    engine::{Rows, Shared},
    error::{Kind, Result},
    statement::tokens::Tokens,
};

/// Messages that are read ahead. Only who reads sees that the client has left.
const AHEAD_MAX: usize = 8;
/// Portals and cursors of a connection.
const PORTALS_MAX: usize = 8;

pub(super) struct Connection {
    pub(super) shared: Arc<Shared>,
    pub(super) session: Session,
    pub(super) out: Outgoing,
    pub(super) prepared: HashMap<String, Prepared>,
    pub(super) portals: HashMap<String, Portal>,
    /// Nothing is written, so an error spoils no transaction, and each statement sees what is there when it begins.
    in_transaction: bool,
    /// After an error in the extended protocol, until the next `Sync`.
    is_skipping: bool,
}

/// A statement with its parameters, and how far its rows are sent. A cursor is one, too.
pub(super) struct Portal {
    pub(super) command: Command,
    /// Text or binary, as the protocol says it.
    pub(super) formats: Vec<i16>,
    /// The columns that the client expects.
    pub(super) told: Option<SchemaRef>,
    /// A cursor `WITH HOLD`: it outlives its transaction.
    is_held: bool,
    rows: Option<Rows>,
    /// Taken from `rows` and not sent yet.
    rest: Option<RecordBatch>,
}

impl Portal {
    pub(super) const fn new(command: Command) -> Self {
        Self {
            command,
            formats: Vec::new(),
            told: None,
            is_held: false,
            rows: None,
            rest: None,
        }
    }
}

impl Connection {
    pub(super) fn new(shared: Arc<Shared>, session: Session, out: Outgoing) -> Self {
        Self {
            shared,
            session,
            out,
            prepared: HashMap::new(),
            portals: HashMap::new(),
            in_transaction: false,
            is_skipping: false,
        }
    }

    /// Answers until the client leaves; whatever runs for it ends then.
    pub(super) async fn converse(mut self, mut incoming: Incoming, cancel: &Notify) -> Result<()> {
        let (ahead, mut messages) = mpsc::channel(AHEAD_MAX);
        let reading = async {
            while let Some(message) = incoming.try_next().await? {
                if matches!(message, Frontend::Terminate(_)) || ahead.send(message).await.is_err() {
                    break;
                }
            }
            Ok(())
        };
        let answering = async {
            self.ready().await?;
            while let Some(message) = messages.recv().await {
                pause_for_urgent();
                self.take(message, cancel).await?;
            }
            Ok(())
        };
        let ended = tokio::select! {
            ended = reading => ended,
            ended = answering => ended,
        };
        self.portals.clear();
        match ended {
            Err(error) if !self.out.is_broken => self.out.end(&error).await,
            ended => ended,
        }
    }

    /// Fails only when the connection has.
    async fn take(&mut self, message: Frontend, cancel: &Notify) -> Result<()> {
        let is_last = matches!(message, Frontend::Query(_) | Frontend::Sync(_));
        if self.is_skipping && !is_last {
            return Ok(());
        }
        let answered = tokio::select! {
            answered = self.answer(message) => answered,
            () = cancel.notified() => Err(Kind::Cancelled.error("the client has cancelled the statement")),
        };
        self.is_skipping = answered.is_err() && !is_last;
        match answered {
            Err(error) if self.out.is_broken => return Err(error),
            Err(error) => self.out.fail(&error).await?,
            Ok(()) => {}
        }
        match is_last {
            true => self.ready().await,
            false => Ok(()),
        }
    }

    async fn answer(&mut self, message: Frontend) -> Result<()> {
        match message {
            Frontend::Query(query) => self.simple(&query.query).await,
            Frontend::Parse(parse) => self.parse(parse).await,
            Frontend::Bind(bind) => self.bind(bind).await,
            Frontend::Describe(describe) => self.describe(describe).await,
            Frontend::Execute(execute) => self.execute(execute).await,
            Frontend::Close(close) => self.close(close).await,
            Frontend::Flush(_) => self.out.flush().await,
            Frontend::Sync(_) => Ok(()),
            _ => Err(Kind::Protocol.error("this message has no place here")),
        }
    }

    async fn ready(&mut self) -> Result<()> {
        for status in self.session.news() {
            self.out.put(Backend::ParameterStatus(status)).await?;
        }
        let status = match self.in_transaction {
            true => TransactionStatus::Transaction,
            false => {
                self.end_transaction();
                TransactionStatus::Idle
            }
        };
        self.out
            .put(Backend::ReadyForQuery(ReadyForQuery::new(status)))
            .await?;
        self.out.flush().await
    }

    async fn simple(&mut self, text: &str) -> Result<()> {
        let mut statements = Tokens::of(text)?.statements();
        if statements.is_empty() {
            statements.push("");
        }
        for sql in statements {
            let mut portal = Portal::new(Command::of(sql)?);
            if let Some(schema) = self.start(&mut portal).await? {
                let columns = values::description(&values::fields(&schema, &[])?);
                self.out.put(Backend::RowDescription(columns)).await?;
            }
            self.perform(&mut portal, None).await?;
        }
        Ok(())
    }

    pub(super) fn keep(&mut self, name: String, portal: Portal) -> Result<()> {
        self.check_room(&name)?;
        self.portals.insert(name, portal);
        Ok(())
    }

    fn end_transaction(&mut self) {
        self.in_transaction = false;
        self.portals.retain(|_, portal| portal.is_held);
        self.session.end_transaction();
    }

    fn check_room(&self, name: &str) -> Result<()> {
        if self.portals.len() >= PORTALS_MAX && !self.portals.contains_key(name) {
            return Err(Kind::Limit.error(format!(
                "a connection has at most {PORTALS_MAX} portals and cursors: close some"
            )));
        }
        Ok(())
    }

    /// Takes a portal out, so that it is gone when what is done with it fails.
    pub(super) fn portal(&mut self, name: &str) -> Result<Portal> {
        let unknown = || Kind::Unknown.error(format!("there is no portal or cursor {name:?}"));
        self.portals.remove(name).ok_or_else(unknown)
    }

    /// The columns of a command that is not for the engine; none when it gives no rows.
    pub(super) fn columns_of(&self, command: &Command) -> Result<Option<SchemaRef>> {
        Ok(match command {
            Command::Show(name) => {
                let field = Field::new(self.session.show(name)?.0, DataType::Utf8, false);
                Some(Arc::new(Schema::new(vec![field])))
            }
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

    /// Starts what gives rows, unless it runs already; tells its columns.
    pub(super) async fn start(&mut self, portal: &mut Portal) -> Result<Option<SchemaRef>> {
        let rows = match (
            portal.rows.take(),
            &portal.command,
            self.columns_of(&portal.command)?,
        ) {
            (Some(rows), ..) => rows,
            (None, Command::Query(sql), _) => {
                let question = self.session.question(&self.shared, sql.clone());
                let rows = self.shared.run(question).await?;
                match portal.told.take() {
                    Some(told) => rows.conformed(told),
                    None => rows,
                }
            }
            (None, Command::Show(name), Some(schema)) => {
                let value = StringArray::from(vec![self.session.show(name)?.1]);
                let batch = RecordBatch::try_new(Arc::clone(&schema), vec![Arc::new(value)])?;
                let batches = stream::iter([Ok(batch)]).boxed();
                Rows { schema, batches }
            }
            (None, _, columns) => return Ok(columns),
        };
        Ok(Some(Arc::clone(&portal.rows.insert(rows).schema)))
    }

    /// Does what a started portal says. False when rows are left.
    pub(super) async fn perform(
        &mut self,
        portal: &mut Portal,
        rows_max: Option<usize>,
    ) -> Result<bool> {
        let formats = portal.formats.clone();
        let tag = match portal.command.clone() {
            Command::Empty => {
                self.out
                    .put(Backend::EmptyQueryResponse(EmptyQueryResponse::new()))
                    .await?;
                return Ok(true);
            }
            command @ (Command::Query(_) | Command::Show(_)) => {
                let sent = self.send(portal, &formats, rows_max).await?;
                match command {
                    _ if Some(sent) == rows_max => return Ok(false),
                    Command::Show(_) => "SHOW".to_owned(),
                    _ => format!("SELECT {sent}"),
                }
            }
            Command::Declare { name, sql, is_held } => {
                self.check_room(&name)?;
                let mut cursor = Portal::new(Command::Query(sql));
                cursor.is_held = is_held;
                self.start(&mut cursor).await?;
                self.keep(name, cursor)?;
                "DECLARE CURSOR".to_owned()
            }
            Command::Fetch(name, rows_max) => {
                let mut cursor = self.portal(&name)?;
                let sent = self.send(&mut cursor, &formats, rows_max).await?;
                self.keep(name, cursor)?;
                format!("FETCH {sent}")
            }
            command => self.change(command)?.to_owned(),
        };
        self.out
            .put(Backend::CommandComplete(CommandComplete::new(tag)))
            .await?;
        Ok(true)
    }

    /// Changes the connection; gives the command's tag.
    fn change(&mut self, command: Command) -> Result<&'static str> {
        Ok(match command {
            Command::Begin => {
                self.in_transaction = true;
                "BEGIN"
            }
            Command::End(tag) => {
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
                    .retain(|own, _| name.as_ref().is_some_and(|name| name != own));
                if name.is_some() {
                    "DEALLOCATE"
                } else {
                    "DEALLOCATE ALL"
                }
            }
            Command::Close(name) => {
                self.portals
                    .retain(|own, _| name.as_ref().is_some_and(|name| name != own));
                "CLOSE CURSOR"
            }
            Command::Nothing(tag) => tag,
            _ => return Err(Kind::Internal.error("the command changes nothing")),
        })
    }

    /// Sends rows of a portal; tells how many.
    async fn send(
        &mut self,
        portal: &mut Portal,
        formats: &[i16],
        rows_max: Option<usize>,
    ) -> Result<usize> {
        let Some(rows) = &mut portal.rows else {
            return Ok(0);
        };
        let fields = Arc::new(values::fields(&rows.schema, formats)?);
        let (mut sent, rows_max) = (0, rows_max.unwrap_or(usize::MAX));
        while sent < rows_max {
            let batch = match portal.rest.take() {
                Some(rest) => rest,
                None => match rows.batches.try_next().await? {
                    Some(batch) => batch,
                    None => {
                        rows.batches = stream::empty().boxed();
                        break;
                    }
                },
            };
            let (all, wanted) = (batch.num_rows(), batch.num_rows().min(rows_max - sent));
            portal.rest = (wanted < all).then(|| batch.slice(wanted, all - wanted));
            let batch = values::with_whole_offsets(&batch.slice(0, wanted), &fields)?;
            for row in encode_recordbatch(Arc::clone(&fields), batch) {
                self.out.put(Backend::DataRow(row?)).await?;
            }
            sent += wanted;
        }
        Ok(sent)
    }
}
