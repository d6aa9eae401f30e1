//! The extended query protocol, in which statements are prepared, bound, described and executed in separate steps.

use std::sync::Arc;

use datafusion::arrow::datatypes::SchemaRef;
use datafusion_postgres::arrow_pg::datatypes::into_pg_type;
use pgwire::{
    api::Type,
    messages::{
        PgWireBackendMessage as Backend,
        data::{NoData, ParameterDescription},
        extendedquery::{
            Bind, BindComplete, Close, CloseComplete, Describe, Execute, Parse, ParseComplete,
            PortalSuspended, TARGET_TYPE_BYTE_STATEMENT,
        },
    },
};

use super::{
    command::Command,
    connection::{Connection, Portal},
    parameter_types, values,
};
use crate::{
    error::{Result, SqlErrorKind},
    statement::{self, parameters, tokens::Tokens},
};

/// The maximum number of prepared statements per connection. Drivers cache a few hundred.
const PREPARED_MAX: usize = 1_000;
const PREPARED_BYTES_MAX: usize = 8 << 20;

pub(super) struct PreparedStatement {
    sql: String,
    /// The type of each parameter, if the client specified it or it was inferred.
    pub(super) types: Vec<Option<Type>>,
    /// The result columns, once they have been described to the client.
    described_schema: Option<SchemaRef>,
}

impl PreparedStatement {
    /// Returns the statement with an expression in place of each parameter.
    pub(super) fn bound(&self, expressions: &[String]) -> Result<String> {
        if self.types.is_empty() {
            Ok(self.sql.clone())
        } else {
            parameters::bind(&self.sql, expressions)
        }
    }

    fn bytes(&self) -> usize {
        let columns = self
            .described_schema
            .as_ref()
            .map_or(0, |described_schema| described_schema.fields().size());
        self.sql.len() + size_of_val(self.types.as_slice()) + columns
    }
}

impl Connection {
    pub(super) async fn parse(&mut self, parse: Parse) -> Result<()> {
        let known_type = |oid: &u32| Type::from_oid(*oid).filter(|it| *it != Type::UNKNOWN);
        let types = parse.type_oids.iter().map(known_type).collect();
        self.add_statement(parse.name.unwrap_or_default(), parse.query, types)?;
        self.writer
            .enqueue(Backend::ParseComplete(ParseComplete::new()))
            .await
    }

    /// Stores a statement with the parameter types that the client specified, and infers the others from its text.
    pub(super) fn add_statement(
        &mut self,
        name: String,
        sql: String,
        mut types: Vec<Option<Type>>,
    ) -> Result<()> {
        let tokens = Tokens::new(&sql)?;
        // The placeholders in a `PREPARE` belong to the statement that it prepares.
        let is_prepare = tokens.words().first().is_some_and(|word| word == "prepare");
        let parameter_count = if is_prepare {
            0
        } else {
            parameters::count(&tokens)
        };
        types.resize(types.len().max(parameter_count), None);
        parameter_types::infer(&tokens, &mut types);
        // A placeholder may stand where the parser accepts only a literal.
        if parameter_count == 0 {
            check_syntax(&sql)?;
        }
        let prepared = PreparedStatement {
            sql: parameter_types::without_numeric_casts(&tokens, &types),
            types,
            described_schema: None,
        };
        self.store_prepared(name, prepared)
    }

    fn store_prepared(&mut self, name: String, prepared: PreparedStatement) -> Result<()> {
        self.prepared.remove(&name);
        // The unnamed statement is replaced by the next one and does not count, so a connection at its limit can still
        // run queries.
        let all = self.prepared.iter().chain([(&name, &prepared)]);
        let named = all.filter(|(name, _)| !name.is_empty());
        let sizes: Vec<usize> = named.map(|(name, it)| name.len() + it.bytes()).collect();
        if sizes.len() > PREPARED_MAX || sizes.iter().sum::<usize>() > PREPARED_BYTES_MAX {
            return Err(SqlErrorKind::Limit.error(format!(
                "a connection can have at most {PREPARED_MAX} prepared statements with {PREPARED_BYTES_MAX} \
                 bytes in total; close or DEALLOCATE some of them"
            )));
        }
        self.prepared.insert(name, prepared);
        Ok(())
    }

    pub(super) fn statement(&self, name: &str) -> Result<&PreparedStatement> {
        let unknown = || {
            SqlErrorKind::UnknownStatement
                .error(format!("prepared statement {name:?} does not exist"))
        };
        self.prepared.get(name).ok_or_else(unknown)
    }

    pub(super) async fn bind(&mut self, bind: Bind) -> Result<()> {
        let name = bind.statement_name.unwrap_or_default();
        let types = &self.statement(&name)?.types;
        if bind.parameters.len() != types.len() {
            return Err(SqlErrorKind::Protocol.error(format!(
                "the statement requires {} parameters, but {} were supplied",
                types.len(),
                bind.parameters.len()
            )));
        }
        let formats = values::formats(&bind.parameter_format_codes, bind.parameters.len())?;
        // A binary value cannot be decoded without its type.
        let is_untyped_binary =
            |(code, kind): (&i16, &Option<Type>)| *code == values::BINARY && kind.is_none();
        if formats.iter().zip(types).any(is_untyped_binary)
            && self.statement(&name)?.described_schema.is_none()
        {
            self.plan_statement(&name).await?;
        }
        let prepared = self.statement(&name)?;
        let given = bind.parameters.iter().zip(formats).zip(&prepared.types);
        let expressions = given
            .map(|((bytes, code), kind)| values::expression(bytes.as_ref(), code, kind.as_ref()));
        let sql = prepared.bound(&expressions.collect::<Result<Vec<_>>>()?)?;
        let mut portal = Portal::new(self.command(&sql)?);
        portal.formats = bind.result_column_format_codes;
        portal
            .described_schema
            .clone_from(&prepared.described_schema);
        self.store_portal(bind.portal_name.unwrap_or_default(), portal)?;
        self.writer
            .enqueue(Backend::BindComplete(BindComplete::new()))
            .await
    }

    pub(super) async fn describe(&mut self, describe: Describe) -> Result<()> {
        let name = describe.name.unwrap_or_default();
        let (columns, formats) = if describe.target_type == TARGET_TYPE_BYTE_STATEMENT {
            (self.describe_statement(name).await?, Vec::new())
        } else {
            let mut portal = self.take_portal(&name)?;
            let described = (self.start(&mut portal).await?, portal.formats.clone());
            self.store_portal(name, portal)?;
            described
        };
        let message = match columns {
            Some(schema) => {
                Backend::RowDescription(values::description(&values::fields(&schema, &formats)?))
            }
            None => Backend::NoData(NoData::new()),
        };
        self.writer.enqueue(message).await
    }

    /// Sends the parameter types and returns the result columns.
    async fn describe_statement(&mut self, name: String) -> Result<Option<SchemaRef>> {
        let columns = self.plan_statement(&name).await?;
        let types = self.statement(&name)?.types.iter();
        let oids = types.map(|kind| kind.as_ref().unwrap_or(&Type::TEXT).oid());
        let parameters = ParameterDescription::new(oids.collect());
        self.writer
            .enqueue(Backend::ParameterDescription(parameters))
            .await?;
        Ok(columns)
    }

    /// Plans a prepared statement to infer its remaining parameter types, and returns its result columns.
    pub(super) async fn plan_statement(&mut self, name: &str) -> Result<Option<SchemaRef>> {
        let PreparedStatement { sql, types, .. } = self.statement(name)?;
        let (sql, mut types) = (sql.clone(), types.clone());
        let lists = parameter_types::lists(&Tokens::new(&sql)?);
        // An array is planned as a list of one placeholder, which takes the type of the value that it is compared with.
        let placeholder = |(index, kind): (usize, &Option<Type>)| {
            let placeholder = format!("${}", index + 1);
            if kind
                .as_ref()
                .map_or(lists.contains(&index), parameter_types::is_array)
            {
                format!("ARRAY[{placeholder}]")
            } else {
                values::with_cast(&placeholder, kind.as_ref())
            }
        };
        let placeholders: Vec<String> = types.iter().enumerate().map(placeholder).collect();
        let (columns, described_schema) =
            match self.command(&self.statement(name)?.bound(&placeholders)?)? {
                Command::Query(typed) => {
                    let statement = self.session.statement_request(&self.shared, typed);
                    let description = self.shared.describe(statement).await?;
                    for (index, kind) in types
                        .iter_mut()
                        .enumerate()
                        .filter(|(_, kind)| kind.is_none())
                    {
                        let found = description.parameters.get(&format!("${}", index + 1));
                        *kind = found.and_then(|found| into_pg_type(found.as_ref()?).ok());
                        if lists.contains(&index) {
                            *kind = Some(parameter_types::array_of(
                                kind.as_ref().unwrap_or(&Type::TEXT),
                            ));
                        }
                    }
                    (
                        Some(Arc::clone(&description.schema)),
                        Some(description.schema),
                    )
                }
                command => (self.columns_of(&command)?, None),
            };
        let prepared = PreparedStatement {
            sql,
            types,
            described_schema,
        };
        self.store_prepared(name.to_owned(), prepared)?;
        Ok(columns)
    }

    pub(super) async fn execute(&mut self, execute: Execute) -> Result<()> {
        let name = execute.name.unwrap_or_default();
        let rows_max = usize::try_from(execute.max_rows)
            .ok()
            .filter(|limit| *limit > 0);
        let mut portal = self.take_portal(&name)?;
        self.start(&mut portal).await?;
        if self.run_portal(&mut portal, rows_max).await? {
            // A finished query can be described and executed again, without rows.
            if matches!(portal.command, Command::Query(_)) {
                portal.is_finished = true;
                self.store_portal(name, portal)?;
            }
            return Ok(());
        }
        self.store_portal(name, portal)?;
        self.writer
            .enqueue(Backend::PortalSuspended(PortalSuspended::new()))
            .await
    }

    pub(super) async fn close(&mut self, close: Close) -> Result<()> {
        let name = close.name.unwrap_or_default();
        match close.target_type {
            TARGET_TYPE_BYTE_STATEMENT => drop(self.prepared.remove(&name)),
            _ => drop(self.portals.remove(&name)),
        }
        self.writer
            .enqueue(Backend::CloseComplete(CloseComplete::new()))
            .await
    }
}

/// Fails if a statement without parameters is not valid SQL. Other errors are reported when it is described or run.
fn check_syntax(sql: &str) -> Result<()> {
    match Command::parse(sql) {
        Ok(Command::Query(sql)) => match statement::parse(&sql) {
            Err(error) if error.kind == SqlErrorKind::Syntax => Err(error),
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}
