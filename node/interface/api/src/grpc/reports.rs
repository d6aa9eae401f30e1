//! The gRPC service `ringtail.v1.Reports`.

use futures::{StreamExt as _, stream::BoxStream};
use ringtail_proto::wire::v1::{
    QueryRequest, QueryResponse, RealtimeRequest, RealtimeResponse, reports_server::Reports,
};
use ringtail_services::{ApiError, realtime::RealtimeService, reports::ReportService};
use tonic::{Request, Response, Status};

use super::caller;

/// The gRPC adapter for reports and realtime counts.
pub(crate) struct GrpcReportService {
    pub(crate) reports: ReportService,
    pub(crate) realtime: RealtimeService,
}

#[tonic::async_trait]
impl Reports for GrpcReportService {
    async fn query(
        &self,
        request: Request<QueryRequest>,
    ) -> Result<Response<QueryResponse>, Status> {
        let caller = caller(&request)?;
        let body = request.into_inner().json;
        let report = self.reports.query_json(&caller, body.as_bytes()).await?;
        let json = String::from_utf8(report.into()).map_err(ApiError::internal)?;
        Ok(Response::new(QueryResponse { json }))
    }

    type RealtimeStream = BoxStream<'static, Result<RealtimeResponse, Status>>;

    async fn realtime(
        &self,
        request: Request<RealtimeRequest>,
    ) -> Result<Response<Self::RealtimeStream>, Status> {
        let caller = caller(&request)?;
        let counts = self
            .realtime
            .stream_counts(&caller, &request.into_inner().site)?;
        let responses = counts.map(|count| {
            Ok(RealtimeResponse {
                visitors: count.visitors,
                as_of_unix_ms: count.as_of.0,
                is_stale: !count.is_fresh,
            })
        });
        Ok(Response::new(responses.boxed()))
    }
}
