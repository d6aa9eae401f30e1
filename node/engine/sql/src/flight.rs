//! The Arrow Flight SQL service. Tickets and handles contain the statement itself, so nodes keep no state between calls
//! and any node can serve any of them.

mod metadata;

use std::sync::Arc;

use arrow_flight::{
    Action, FlightData, FlightDescriptor, FlightEndpoint, FlightInfo, HandshakeRequest,
    HandshakeResponse, IpcMessage, SchemaAsIpc, Ticket,
    decode::FlightRecordBatchStream,
    encode::FlightDataEncoderBuilder,
    error::FlightError,
    sql::{
        ActionClosePreparedStatementRequest, ActionCreatePreparedStatementRequest,
        ActionCreatePreparedStatementResult, CommandGetCatalogs, CommandGetCrossReference,
        CommandGetDbSchemas, CommandGetExportedKeys, CommandGetImportedKeys, CommandGetPrimaryKeys,
        CommandGetSqlInfo, CommandGetTableTypes, CommandGetTables, CommandPreparedStatementQuery,
        CommandStatementQuery, DoPutPreparedStatementResult, ProstMessageExt as _, SqlInfo,
        TicketStatementQuery,
        server::{FlightSqlService, PeekableFlightDataStream},
    },
};
use async_trait::async_trait;
use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use bytes::Bytes;
use datafusion::{
    arrow::{
        array::RecordBatch,
        datatypes::{DataType, Field, Schema, SchemaRef},
        ipc::writer::IpcWriteOptions,
    },
    common::ScalarValue,
};
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use prost::Message as _;
use serde::{Deserialize, Serialize};
use tonic::{Request, Response, Status, Streaming, metadata::MetadataMap};

use self::metadata::{foreign_keys, primary_keys, sql_info};
use crate::{
    SqlCaller,
    catalog::{DATABASE, PUBLIC, UTC, comment},
    engine::{EngineState, RowStream, StatementRequest},
    error::{Result, SqlError, SqlErrorKind},
    statement::{parameters, tokens::Tokens},
    tables,
};

const AUTHORIZATION: &str = "authorization";
const TABLE: &str = "TABLE";
/// The metadata key of a column's comment.
const REMARKS: &str = "ARROW:FLIGHT:SQL:REMARKS";

pub(crate) type FlightStream = BoxStream<'static, std::result::Result<FlightData, Status>>;
type Reply<T> = std::result::Result<Response<T>, Status>;

pub(crate) struct FlightSql(pub(crate) Arc<EngineState>);

/// The handle of a prepared statement.
#[derive(Serialize, Deserialize)]
struct StatementHandle {
    sql: String,
    /// The bound parameters as SQL expressions.
    parameters: Vec<String>,
}

impl StatementHandle {
    fn encode(&self) -> Bytes {
        serde_json::to_vec(self)
            .expect("strings serialize to JSON")
            .into()
    }

    fn decode(bytes: &[u8]) -> Result<Self> {
        serde_json::from_slice(bytes)
            .map_err(|_| SqlErrorKind::Invalid.error("invalid prepared statement handle"))
    }
}

impl FlightSql {
    fn caller(&self, metadata: &MetadataMap) -> Result<Arc<dyn SqlCaller>> {
        self.0.ring.host.caller(&extract_secret(metadata)?)
    }

    fn statement_request(&self, metadata: &MetadataMap, sql: String) -> Result<StatementRequest> {
        Ok(StatementRequest {
            sql,
            caller: self.caller(metadata)?,
            zone: UTC.into(),
            deadline: self.0.deadline(),
            returns_durations: true,
        })
    }

    /// Returns the schema of a statement and the ticket that runs it.
    async fn statement_info(
        &self,
        request: Request<FlightDescriptor>,
        sql: String,
    ) -> Reply<FlightInfo> {
        let statement = self.statement_request(request.metadata(), sql.clone())?;
        let schema = self.0.describe(statement).await?.schema;
        let statement_handle = sql.into();
        let ticket = TicketStatementQuery { statement_handle }
            .as_any()
            .encode_to_vec();
        flight_info(
            request.into_inner(),
            &portable_schema(&schema),
            ticket.into(),
        )
    }

    /// Returns the schema and ticket of a catalog request. The request itself serves as the ticket.
    fn listing_info(
        &self,
        request: Request<FlightDescriptor>,
        schema: &Schema,
    ) -> Reply<FlightInfo> {
        self.caller(request.metadata())?;
        let ticket = request.get_ref().cmd.clone();
        flight_info(request.into_inner(), schema, ticket)
    }

    fn listing(
        &self,
        request: &Request<Ticket>,
        batch: std::result::Result<RecordBatch, FlightError>,
    ) -> Reply<FlightStream> {
        self.caller(request.metadata())?;
        let batch = batch?;
        // The schema is sent even if there are no rows.
        let encoder = FlightDataEncoderBuilder::new().with_schema(batch.schema());
        let data = encoder.build(stream::iter([Ok(batch)]));
        Ok(Response::new(data.err_into().boxed()))
    }
}

/// Extracts the key from `Bearer KEY`, or from basic authentication with any user name and the key as the password.
fn extract_secret(metadata: &MetadataMap) -> Result<String> {
    let lenient_padding =
        GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);
    let header = metadata.get(AUTHORIZATION).and_then(|it| it.to_str().ok());
    let secret = header.and_then(|header| match header.split_once(' ')? {
        (scheme, key) if scheme.eq_ignore_ascii_case("bearer") => Some(key.trim().to_owned()),
        (scheme, pair) if scheme.eq_ignore_ascii_case("basic") => {
            let pair = GeneralPurpose::new(&alphabet::STANDARD, lenient_padding)
                .decode(pair)
                .ok()?;
            Some(
                str::from_utf8(&pair)
                    .ok()?
                    .split_once(':')?
                    .1
                    .trim()
                    .to_owned(),
            )
        }
        _ => None,
    });
    secret.ok_or_else(|| {
        SqlErrorKind::Unauthenticated
            .error("a key is required; send it as the password or as `authorization: Bearer KEY`")
    })
}

fn flight_info(descriptor: FlightDescriptor, schema: &Schema, ticket: Bytes) -> Reply<FlightInfo> {
    let info = FlightInfo::new()
        .try_with_schema(schema)
        .map_err(SqlError::from)?;
    let endpoint = FlightEndpoint::new().with_ticket(Ticket { ticket });
    Ok(Response::new(
        info.with_endpoint(endpoint).with_descriptor(descriptor),
    ))
}

/// Converts a schema to types that every client supports. String views would also send all the buffers that they refer
/// to.
fn portable_schema(schema: &Schema) -> SchemaRef {
    let fields = schema.fields().iter().map(|field| {
        let data_type = match field.data_type() {
            DataType::Utf8View => DataType::Utf8,
            DataType::BinaryView => DataType::Binary,
            DataType::Dictionary(_, values) => (**values).clone(),
            data_type => data_type.clone(),
        };
        Field::new(field.name(), data_type, true)
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}

/// Returns the portable schema of a table with the comments of its columns.
fn with_remarks(table: &Schema) -> Schema {
    let portable = portable_schema(table);
    let fields = portable.fields().iter().zip(table.fields());
    let fields = fields.map(|(field, column)| {
        let remarks = comment(column).map(|text| (REMARKS.to_owned(), text.to_owned()));
        (**field)
            .clone()
            .with_metadata(remarks.into_iter().collect())
    });
    Schema::new(fields.collect::<Vec<_>>())
}

/// Encodes rows as a Flight stream on the SQL threads.
pub(crate) fn encode(shared: &EngineState, rows: RowStream) -> Response<FlightStream> {
    let schema = portable_schema(&rows.schema);
    let batches = rows.cast_to(Arc::clone(&schema)).batches;
    let batches = batches.map_err(|error| FlightError::ExternalError(Box::new(error)));
    let data = FlightDataEncoderBuilder::new()
        .with_schema(schema)
        .build(batches);
    let data = data.map_err(|error| match error {
        FlightError::ExternalError(error) => match error.downcast::<SqlError>() {
            Ok(sql_error) => *sql_error,
            Err(error) => SqlErrorKind::Internal.error(error),
        },
        error => SqlErrorKind::Internal.error(error),
    });
    Response::new(
        shared
            .deadline()
            .spawn_stream(&shared.runtime, data.boxed())
            .err_into()
            .boxed(),
    )
}

#[async_trait]
impl FlightSqlService for FlightSql {
    type FlightService = Self;

    async fn do_handshake(
        &self,
        request: Request<Streaming<HandshakeRequest>>,
    ) -> Reply<BoxStream<'static, std::result::Result<HandshakeResponse, Status>>> {
        self.caller(request.metadata())?;
        let bearer = format!("Bearer {}", extract_secret(request.metadata())?).parse();
        let bearer =
            bearer.map_err(|_| Status::unauthenticated("the key is not a valid header value"))?;
        let mut response = Response::new(stream::iter([Ok(HandshakeResponse::default())]).boxed());
        response.metadata_mut().insert(AUTHORIZATION, bearer);
        Ok(response)
    }

    async fn get_flight_info_statement(
        &self,
        query: CommandStatementQuery,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.statement_info(request, query.query).await
    }

    async fn do_get_statement(
        &self,
        ticket: TicketStatementQuery,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        let sql = String::from_utf8(ticket.statement_handle.into());
        let sql =
            sql.map_err(|_| SqlErrorKind::Invalid.error("the statement is not valid UTF-8"))?;
        let rows = self
            .0
            .run(self.statement_request(request.metadata(), sql)?)
            .await?;
        Ok(encode(&self.0, rows))
    }

    async fn do_action_create_prepared_statement(
        &self,
        query: ActionCreatePreparedStatementRequest,
        request: Request<Action>,
    ) -> std::result::Result<ActionCreatePreparedStatementResult, Status> {
        let statement = self.statement_request(request.metadata(), query.query.clone())?;
        let placeholders = 1..=parameters::count(&Tokens::new(&query.query)?);
        let placeholders: Vec<String> = placeholders.map(|number| format!("${number}")).collect();
        let sql = parameters::bind(&query.query, &placeholders)?;
        let described = self
            .0
            .describe(StatementRequest { sql, ..statement })
            .await?;
        let inferred = placeholders.iter().map(|name| {
            let data_type = described.parameters.get(name).cloned().flatten();
            Field::new(name, data_type.unwrap_or(DataType::Utf8), true)
        });
        let ipc = |schema: &Schema| -> Result<Bytes> {
            let (schema, options) = (portable_schema(schema), IpcWriteOptions::default());
            Ok(IpcMessage::try_from(SchemaAsIpc::new(&schema, &options))?.0)
        };
        let handle = StatementHandle {
            sql: query.query,
            parameters: Vec::new(),
        };
        Ok(ActionCreatePreparedStatementResult {
            prepared_statement_handle: handle.encode(),
            dataset_schema: ipc(&described.schema)?,
            parameter_schema: ipc(&Schema::new(inferred.collect::<Vec<_>>()))?,
        })
    }

    async fn do_put_prepared_statement_query(
        &self,
        query: CommandPreparedStatementQuery,
        request: Request<PeekableFlightDataStream>,
    ) -> std::result::Result<DoPutPreparedStatementResult, Status> {
        self.caller(request.metadata())?;
        let mut handle = StatementHandle::decode(&query.prepared_statement_handle)?;
        let data = request.into_inner().map_err(FlightError::from);
        let mut batches = FlightRecordBatchStream::new_from_flight_data(data);
        let mut rows = 0;
        while let Some(batch) = batches.try_next().await? {
            rows += batch.num_rows();
            if rows > 1 {
                return Err(SqlErrorKind::Invalid
                    .error("a query accepts only one row of parameters")
                    .into());
            }
            if batch.num_rows() == 1 {
                let values = batch
                    .columns()
                    .iter()
                    .map(|column| parameters::literal(&ScalarValue::try_from_array(column, 0)?));
                handle.parameters = values.collect::<Result<_>>()?;
            }
        }
        Ok(DoPutPreparedStatementResult {
            prepared_statement_handle: Some(handle.encode()),
        })
    }

    async fn get_flight_info_prepared_statement(
        &self,
        query: CommandPreparedStatementQuery,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.caller(request.metadata())?;
        let handle = StatementHandle::decode(&query.prepared_statement_handle)?;
        self.statement_info(request, parameters::bind(&handle.sql, &handle.parameters)?)
            .await
    }

    async fn do_action_close_prepared_statement(
        &self,
        _: ActionClosePreparedStatementRequest,
        _: Request<Action>,
    ) -> std::result::Result<(), Status> {
        Ok(())
    }

    async fn get_flight_info_catalogs(
        &self,
        query: CommandGetCatalogs,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &query.into_builder().schema())
    }

    async fn do_get_catalogs(
        &self,
        query: CommandGetCatalogs,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        let mut catalogs = query.into_builder();
        catalogs.append(DATABASE);
        self.listing(&request, catalogs.build())
    }

    async fn get_flight_info_schemas(
        &self,
        query: CommandGetDbSchemas,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &query.into_builder().schema())
    }

    async fn do_get_schemas(
        &self,
        query: CommandGetDbSchemas,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        let mut schemas = query.into_builder();
        schemas.append(DATABASE, PUBLIC);
        self.listing(&request, schemas.build())
    }

    async fn get_flight_info_tables(
        &self,
        query: CommandGetTables,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &query.into_builder().schema())
    }

    async fn do_get_tables(
        &self,
        query: CommandGetTables,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        let mut listed = query.into_builder();
        for (name, schema) in tables::schemas(&UTC.into()) {
            listed.append(DATABASE, PUBLIC, name, TABLE, &with_remarks(&schema))?;
        }
        self.listing(&request, listed.build())
    }

    async fn get_flight_info_table_types(
        &self,
        query: CommandGetTableTypes,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &query.into_builder().schema())
    }

    async fn do_get_table_types(
        &self,
        query: CommandGetTableTypes,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        let mut types = query.into_builder();
        types.append(TABLE);
        self.listing(&request, types.build())
    }

    async fn get_flight_info_primary_keys(
        &self,
        _: CommandGetPrimaryKeys,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &primary_keys().schema())
    }

    async fn do_get_primary_keys(
        &self,
        _: CommandGetPrimaryKeys,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        self.listing(&request, Ok(primary_keys()))
    }

    async fn get_flight_info_imported_keys(
        &self,
        _: CommandGetImportedKeys,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &foreign_keys().schema())
    }

    async fn do_get_imported_keys(
        &self,
        _: CommandGetImportedKeys,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        self.listing(&request, Ok(foreign_keys()))
    }

    async fn get_flight_info_exported_keys(
        &self,
        _: CommandGetExportedKeys,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &foreign_keys().schema())
    }

    async fn do_get_exported_keys(
        &self,
        _: CommandGetExportedKeys,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        self.listing(&request, Ok(foreign_keys()))
    }

    async fn get_flight_info_cross_reference(
        &self,
        _: CommandGetCrossReference,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &foreign_keys().schema())
    }

    async fn do_get_cross_reference(
        &self,
        _: CommandGetCrossReference,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        self.listing(&request, Ok(foreign_keys()))
    }

    async fn get_flight_info_sql_info(
        &self,
        query: CommandGetSqlInfo,
        request: Request<FlightDescriptor>,
    ) -> Reply<FlightInfo> {
        self.listing_info(request, &sql_info(query)?.schema())
    }

    async fn do_get_sql_info(
        &self,
        query: CommandGetSqlInfo,
        request: Request<Ticket>,
    ) -> Reply<FlightStream> {
        self.listing(&request, sql_info(query))
    }

    async fn register_sql_info(&self, _: i32, _: &SqlInfo) {}
}
