//! The extended protocol: statements are prepared, bound to values, described and run in steps.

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
    values,
};
use crate::{
    error::{Kind, Result},
    statement::{parameters, tokens::Tokens},
};

/// Prepared statements of a connection: drivers keep some hundred.
const PREPARED_MAX: usize = 1_000;
const PREPARED_BYTES_MAX: usize = 8 << 20;

pub(super) struct Prepared {
    sql: String,
    /// Of each parameter, where the client or the statement has said it.
    types: Vec<Option<Type>>,
    /// The columns, once the client was told them.
    told: Option<SchemaRef>,
}

impl Prepared {
    fn bytes(&self) -> usize {
        let columns = self.told.as_ref().map_or(0, |told| told.fields().size());
        self.sql.len() + size_of_val(self.types.as_slice()) + columns
    }
}

impl Connection {
    pub(super) async fn parse(&mut self, parse: Parse) -> Result<()> {
        let taken = parameters::count(&Tokens::of(&parse.query)?);
        let known = |oid: &u32| Type::from_oid(*oid).filter(|it| *it != Type::UNKNOWN);
        let mut types: Vec<_> = parse.type_oids.iter().map(known).collect();
        types.resize(types.len().max(taken), None);
        let prepared = Prepared {
            sql: parse.query,
            types,
            told: None,
        };
        self.remember(parse.name.unwrap_or_default(), prepared)?;
        self.out
            .put(Backend::ParseComplete(ParseComplete::new()))
            .await
    }

    fn remember(&mut self, name: String, prepared: Prepared) -> Result<()> {
        self.prepared.remove(&name);
        // The one without a name is replaced by the next: a connection that is full can still ask.
        let all = self.prepared.iter().chain([(&name, &prepared)]);
        let named = all.filter(|(name, _)| !name.is_empty());
        let sizes: Vec<usize> = named.map(|(name, it)| name.len() + it.bytes()).collect();
        if sizes.len() > PREPARED_MAX || sizes.iter().sum::<usize>() > PREPARED_BYTES_MAX {
            return Err(Kind::Limit.error(format!(
                "a connection has at most {PREPARED_MAX} prepared statements of {PREPARED_BYTES_MAX} bytes together: \
                 close or DEALLOCATE some"
            )));
        }
        self.prepared.insert(name, prepared);
        Ok(())
    }

    fn statement(&self, name: &str) -> Result<&Prepared> {
        let unknown = || Kind::Unknown.error(format!("there is no prepared statement {name:?}"));
        self.prepared.get(name).ok_or_else(unknown)
    }

    pub(super) async fn bind(&mut self, bind: Bind) -> Result<()> {
        let prepared = self.statement(&bind.statement_name.unwrap_or_default())?;
        let formats = values::formats(&bind.parameter_format_codes, bind.parameters.len())?;
        let given = bind.parameters.iter().zip(formats).zip(&prepared.types);
        let expressions = given
            .map(|((bytes, code), kind)| values::expression(bytes.as_ref(), code, kind.as_ref()));
        let sql = parameters::bind(&prepared.sql, &expressions.collect::<Result<Vec<_>>>()?)?;
        let mut portal = Portal::new(Command::of(&sql)?);
        portal.formats = bind.result_column_format_codes;
        portal.told.clone_from(&prepared.told);
        self.keep(bind.portal_name.unwrap_or_default(), portal)?;
        self.out
            .put(Backend::BindComplete(BindComplete::new()))
            .await
    }

    pub(super) async fn describe(&mut self, describe: Describe) -> Result<()> {
        let name = describe.name.unwrap_or_default();
        let (columns, formats) = if describe.target_type == TARGET_TYPE_BYTE_STATEMENT {
            (self.describe_statement(name).await?, Vec::new())
        } else {
            let mut portal = self.portal(&name)?;
            let described = (self.start(&mut portal).await?, portal.formats.clone());
            self.keep(name, portal)?;
            described
        };
        let message = match columns {
            Some(schema) => {
                Backend::RowDescription(values::description(&values::fields(&schema, &formats)?))
            }
            None => Backend::NoData(NoData::new()),
        };
        self.out.put(message).await
    }

    /// Tells the types of the parameters, and gives the columns.
    async fn describe_statement(&mut self, name: String) -> Result<Option<SchemaRef>> {
        let Prepared { sql, types, .. } = self.statement(&name)?;
        let (sql, mut types) = (sql.clone(), types.clone());
        let placeholders = (1..).zip(&types);
        let placeholders = placeholders
            .map(|(number, kind): (usize, _)| values::typed(&format!("${number}"), kind.as_ref()));
        let typed = parameters::bind(&sql, &placeholders.collect::<Vec<_>>())?;
        let (columns, told) = match Command::of(&typed)? {
            Command::Query(typed) => {
                let question = self.session.question(&self.shared, typed);
                let description = self.shared.describe(question).await?;
                for (number, kind) in (1..).zip(&mut types).filter(|(_, kind)| kind.is_none()) {
                    let found = description.parameters.get(&format!("${number}"));
                    *kind = found.and_then(|found| into_pg_type(found.as_ref()?).ok());
                }
                (
                    Some(Arc::clone(&description.schema)),
                    Some(description.schema),
                )
            }
            command => (self.columns_of(&command)?, None),
        };
        let oids = types
            .iter()
            .map(|kind| kind.as_ref().unwrap_or(&Type::TEXT).oid());
        let parameters = ParameterDescription::new(oids.collect());
        self.remember(name, Prepared { sql, types, told })?;
        self.out
            .put(Backend::ParameterDescription(parameters))
            .await?;
        Ok(columns)
    }

    pub(super) async fn execute(&mut self, execute: Execute) -> Result<()> {
        let name = execute.name.unwrap_or_default();
        let rows_max = usize::try_from(execute.max_rows)
            .ok()
            .filter(|most| *most > 0);
        let mut portal = self.portal(&name)?;
        self.start(&mut portal).await?;
        if self.perform(&mut portal, rows_max).await? {
            return Ok(());
        }
        self.keep(name, portal)?;
        self.out
            .put(Backend::PortalSuspended(PortalSuspended::new()))
            .await
    }

    pub(super) async fn close(&mut self, close: Close) -> Result<()> {
        let name = close.name.unwrap_or_default();
        match close.target_type {
            TARGET_TYPE_BYTE_STATEMENT => drop(self.prepared.remove(&name)),
            _ => drop(self.portals.remove(&name)),
        }
        self.out
            .put(Backend::CloseComplete(CloseComplete::new()))
            .await
    }
}
