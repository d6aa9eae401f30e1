//! The peer service for reads from this node's replicas. It never forwards a request.

use ringtail_proto::{
    CurrencyCode, EventId, Generation, ImportPeriod, SiteId, UnixMillis,
    wire::peer::{
        self,
        queries_server::{Queries, QueriesServer},
    },
};
use ringtail_query::SiteInfo;
use ringtail_runtime::{
    stage_span,
    trace::{self, TraceParent},
};
use tonic::{Request, Response, Status};
use tracing::Instrument as _;

use crate::{
    imports::ImportService,
    lookup::EventLookupService,
    read_path::{Freshness, MergePolicy, from_wire},
    realtime::RealtimeService,
    reports::{AuthorizedQuery, ReadPolicy, ReadRequest, ReportService},
};

/// The maximum request size. The public API has a lower limit.
const REQUEST_BYTES_MAX: usize = 1 << 20;

/// Serves reads for other nodes of the ring.
pub(crate) struct PeerQueryService {
    pub(crate) reports: ReportService,
    pub(crate) realtime: RealtimeService,
    pub(crate) lookup: EventLookupService,
    pub(crate) imports: ImportService,
}

impl PeerQueryService {
    pub(crate) fn server(self) -> QueriesServer<Self> {
        QueriesServer::new(self).max_decoding_message_size(REQUEST_BYTES_MAX)
    }
}

#[tonic::async_trait]
impl Queries for PeerQueryService {
    async fn report(
        &self,
        request: Request<peer::ReportRequest>,
    ) -> Result<Response<peer::ReportReply>, Status> {
        let message = request.into_inner();
        let policy = ReadPolicy {
            freshness: freshness(message.may_be_stale),
            merge_policy: if message.must_not_merge {
                MergePolicy::Never
            } else {
                MergePolicy::IfNeeded
            },
        };
        let query = AuthorizedQuery {
            request: ReadRequest::decode(&message.request)?,
            site: SiteInfo {
                currency: self
                    .reports
                    .reporting_currency(CurrencyCode::parse(message.currency.as_bytes())),
                id: SiteId(message.site),
                tenant: self
                    .reports
                    .access
                    .metadata_view
                    .tenant_of(SiteId(message.site)),
                domain: message.domain,
                timezone: message.timezone,
                generation: Generation(message.generation),
                switches: message.switches,
            },
            read_position: from_wire(message.seen),
            now: UnixMillis(message.now_ms),
        };
        let span = stage_span!(
            TraceParent::from_peer(&message.traceparent),
            "query",
            site = message.site
        );
        let response = self
            .reports
            .report_local(query, policy)
            .instrument(span.clone())
            .await;
        let response =
            response.inspect_err(|error| trace::record_error(&span, error.kind.name()))?;
        Ok(Response::new(peer::ReportReply { response }))
    }

    async fn current_visitors(
        &self,
        request: Request<peer::CurrentVisitorsRequest>,
    ) -> Result<Response<peer::CurrentVisitorsReply>, Status> {
        let message = request.into_inner();
        let (site, freshness) = (SiteId(message.site), freshness(message.may_be_stale));
        let count = self.realtime.count_local(site, freshness).await?;
        Ok(Response::new(peer::CurrentVisitorsReply {
            visitors: count.visitors,
            as_of_unix_ms: count.as_of.0,
            is_stale: !count.is_fresh,
        }))
    }

    async fn find_event(
        &self,
        request: Request<peer::FindEventRequest>,
    ) -> Result<Response<peer::FindEventReply>, Status> {
        let message = request.into_inner();
        let id: [u8; 16] = (&*message.id)
            .try_into()
            .map_err(|_| Status::invalid_argument("an event id has 16 bytes"))?;
        let id = EventId(u128::from_be_bytes(id));
        let found = self.lookup.find_local(SiteId(message.site), id).await?;
        Ok(Response::new(peer::FindEventReply { found }))
    }

    async fn import_position(
        &self,
        request: Request<peer::ImportPositionRequest>,
    ) -> Result<Response<peer::ImportPositionReply>, Status> {
        let message = request.into_inner();
        let site = SiteId(message.site);
        let source = self.imports.validate_peer_request(site, &message.source)?;
        let cursor = self.imports.local_cursor(site, source).await?;
        Ok(Response::new(peer::ImportPositionReply {
            lines: cursor.position.lines,
            hash: cursor.position.hash.to_vec().into(),
            index: cursor.index.0,
        }))
    }

    async fn import_key(
        &self,
        request: Request<peer::ImportKeyRequest>,
    ) -> Result<Response<peer::ImportKeyReply>, Status> {
        let message = request.into_inner();
        let site = SiteId(message.site);
        let source = self.imports.validate_peer_request(site, &message.source)?;
        let key = self.imports.local_import_key(site, source).await?;
        Ok(Response::new(peer::ImportKeyReply {
            key: key.to_bytes().to_vec().into(),
        }))
    }

    async fn store_import_key(
        &self,
        request: Request<peer::StoreImportKeyRequest>,
    ) -> Result<Response<peer::StoreImportKeyReply>, Status> {
        let message = request.into_inner();
        let period = ImportPeriod::parse(&message.period)
            .ok_or_else(|| Status::invalid_argument("the import period is not valid"))?;
        self.imports
            .store_import_key(SiteId(message.site), period, &message.key)
            .await?;
        Ok(Response::new(peer::StoreImportKeyReply {}))
    }

    async fn finish_import(
        &self,
        request: Request<peer::FinishImportRequest>,
    ) -> Result<Response<peer::FinishImportReply>, Status> {
        let message = request.into_inner();
        let (site, read_position) = (SiteId(message.site), from_wire(message.seen));
        self.imports.validate_peer_request(site, &message.source)?;
        self.imports.finish_locally(site, read_position).await?;
        Ok(Response::new(peer::FinishImportReply {}))
    }
}

fn freshness(may_be_stale: bool) -> Freshness {
    if may_be_stale {
        Freshness::Any
    } else {
        Freshness::Fresh
    }
}
