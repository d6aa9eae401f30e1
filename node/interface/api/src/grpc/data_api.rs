//! The gRPC service `google.analytics.data.v1beta.BetaAnalyticsData`.

use ringtail_data_api::wire::{
    BatchRunReportsRequest, BatchRunReportsResponse, GetMetadataRequest, Metadata,
    RunRealtimeReportRequest, RunRealtimeReportResponse, RunReportRequest, RunReportResponse,
    beta_analytics_data_server::{BetaAnalyticsData, BetaAnalyticsDataServer},
};
use ringtail_services::data_api::DataApiService;
use tonic::{Request, Response, Status};

use super::caller;
use crate::http::JSON_BYTES_MAX;

/// The gRPC adapter for Google's Data API.
pub(crate) struct GrpcDataApiService(DataApiService);

pub(super) fn server(service: DataApiService) -> BetaAnalyticsDataServer<GrpcDataApiService> {
    BetaAnalyticsDataServer::new(GrpcDataApiService(service))
        .max_decoding_message_size(JSON_BYTES_MAX)
}

#[tonic::async_trait]
impl BetaAnalyticsData for GrpcDataApiService {
    async fn run_report(
        &self,
        request: Request<RunReportRequest>,
    ) -> Result<Response<RunReportResponse>, Status> {
        let (caller, request) = (caller(&request)?, request.into_inner());
        Ok(self.0.run_report(&caller, request).await?.into())
    }

    async fn batch_run_reports(
        &self,
        request: Request<BatchRunReportsRequest>,
    ) -> Result<Response<BatchRunReportsResponse>, Status> {
        let (caller, request) = (caller(&request)?, request.into_inner());
        Ok(self.0.batch_run_reports(&caller, request).await?.into())
    }

    async fn run_realtime_report(
        &self,
        request: Request<RunRealtimeReportRequest>,
    ) -> Result<Response<RunRealtimeReportResponse>, Status> {
        let (caller, request) = (caller(&request)?, request.into_inner());
        Ok(self.0.run_realtime_report(&caller, request).await?.into())
    }

    async fn get_metadata(
        &self,
        request: Request<GetMetadataRequest>,
    ) -> Result<Response<Metadata>, Status> {
        let (caller, request) = (caller(&request)?, request.into_inner());
        Ok(self.0.metadata(&caller, request.name).await?.into())
    }
}
