//! Scans a group on another node through Arrow Flight.

use std::sync::Arc;

use arrow_flight::{
    Ticket,
    decode::FlightRecordBatchStream,
    error::FlightError,
    flight_service_client::FlightServiceClient,
    sql::{ProstMessageExt as _, SqlInfo, TicketStatementQuery, server::FlightSqlService},
};
use async_trait::async_trait;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use prost::Message as _;
use ringtail_proto::NodeId;
use tonic::{Request, Response, Status};

use super::{Chunks, ScanSpec};
use crate::{
    RingAccess,
    engine::{EngineState, RowStream, cast_batch},
    error::{Result, SqlErrorKind, unavailable},
    flight::{FlightStream, encode},
    read_ahead::read_ahead,
};

/// Requests the scan of one group from a node.
pub(super) async fn open(ring: &RingAccess, node: NodeId, scan: ScanSpec) -> Result<Chunks> {
    let fail = move |reason: &str| unavailable(format!("node {node}: {reason}"));
    let channel = ring.peers.separate_channel(node);
    let client = FlightServiceClient::new(channel.ok_or_else(|| fail("unknown node"))?);
    let statement_handle = scan.encode().into();
    let ticket = TicketStatementQuery { statement_handle }.as_any();
    let mut client = client.max_decoding_message_size(usize::MAX);
    let response = client.do_get(Ticket::new(ticket.encode_to_vec())).await;
    let response = response
        .map_err(|status| fail(status.message()))?
        .into_inner();
    let batches =
        FlightRecordBatchStream::new_from_flight_data(response.map_err(FlightError::from));
    let schema = scan.schema();
    let batches = batches.map(move |batch| match batch {
        Ok(batch) => cast_batch(&batch, &schema),
        Err(FlightError::Tonic(status)) => Err(fail(&format!(
            "the scan was interrupted ({}); run the statement again",
            status.message()
        ))),
        Err(error) => Err(fail(&error.to_string())),
    });
    // Until this function returns, the caller can switch to another replica.
    let batches = read_ahead(batches.boxed()).await?;
    Ok(stream::iter([Ok(batches)]).boxed())
}

/// Serves scans to other nodes from the local replicas. It never forwards a request.
pub(crate) struct PeerScans(pub(crate) Arc<EngineState>);

#[async_trait]
impl FlightSqlService for PeerScans {
    type FlightService = Self;

    async fn do_get_statement(
        &self,
        ticket: TicketStatementQuery,
        _: Request<Ticket>,
    ) -> std::result::Result<Response<FlightStream>, Status> {
        let scan = ScanSpec::decode(&ticket.statement_handle)?;
        let group = scan.sites.keys().next();
        let group = group.ok_or_else(|| SqlErrorKind::Protocol.error("the scan has no group"))?;
        let chunks = self.0.scanner.open_local(&scan, *group).await?;
        metrics::counter!("ringtail_sql_peer_scans_total").increment(1);
        let rows = RowStream {
            schema: scan.schema(),
            batches: chunks.try_flatten().boxed(),
        };
        Ok(encode(&self.0, rows))
    }

    async fn register_sql_info(&self, _: i32, _: &SqlInfo) {}
}
