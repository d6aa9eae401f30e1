//! The rows of a group that another node holds, as an Arrow Flight.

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

use super::{Pieces, Scan};
use crate::{
    Ring,
    engine::{Rows, Shared, conform},
    error::{Kind, Result, unavailable},
    flight::{FlightStream, encode},
};

/// Asks a node for a scan of one group.
pub(super) async fn open(ring: &Ring, node: NodeId, scan: Scan) -> Result<Pieces> {
    let fail = move |reason: &str| unavailable(format!("node {node}: {reason}"));
    let channel = ring.peers.separate_channel(node);
    let client = FlightServiceClient::new(channel.ok_or_else(|| fail("it is not known"))?);
    let statement_handle = scan.encode().into();
    let ticket = TicketStatementQuery { statement_handle }.as_any();
    let mut client = client.max_decoding_message_size(usize::MAX);
    let answer = client.do_get(Ticket::new(ticket.encode_to_vec())).await;
    let answer = answer
        .map_err(|status| fail(status.message()))?
        .into_inner();
    let batches = FlightRecordBatchStream::new_from_flight_data(answer.map_err(FlightError::from));
    let schema = scan.schema();
    let batches = batches.map(move |batch| match batch {
        Ok(batch) => conform(&batch, &schema),
        Err(FlightError::Tonic(status)) => Err(fail(status.message())),
        Err(error) => Err(fail(&error.to_string())),
    });
    Ok(stream::iter([Ok(batches.boxed())]).boxed())
}

/// Answers other nodes from the replicas here. It never asks further.
pub(crate) struct PeerScans(pub(crate) Arc<Shared>);

#[async_trait]
impl FlightSqlService for PeerScans {
    type FlightService = Self;

    async fn do_get_statement(
        &self,
        ticket: TicketStatementQuery,
        _: Request<Ticket>,
    ) -> std::result::Result<Response<FlightStream>, Status> {
        let scan = Scan::decode(&ticket.statement_handle)?;
        let group = scan.sites.keys().next();
        let group = group.ok_or_else(|| Kind::Protocol.error("the scan names no group"))?;
        let pieces = self.0.scanner.open_here(&scan, *group).await?;
        metrics::counter!("ringtail_sql_peer_scans_total").increment(1);
        let rows = Rows {
            schema: scan.schema(),
            batches: pieces.try_flatten().boxed(),
        };
        Ok(encode(&self.0, rows))
    }

    async fn register_sql_info(&self, _: i32, _: &SqlInfo) {}
}
